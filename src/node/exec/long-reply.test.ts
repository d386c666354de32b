import fc from 'fast-check';
import { expect, test } from 'vitest';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { LongReply } from './long-reply.ts';

const CLIENTS = 3;
const action = fc.record({
  client: fc.nat(CLIENTS - 1),
  kind: fc.constantFrom('write', 'write', 'write', 'send', 'send', 'leave'),
  bytes: fc.oneof(fc.nat(100), fc.nat(100_000), fc.nat(700_000)),
});

const newClient = () => ({
  reply: new LongReply(),
  written: [] as Buffer[],
  received: undefined as OutputBuffer | undefined,
});

test('replies that reuse memory in any order contain only their own bytes', () => {
  fc.assert(
    fc.property(fc.array(action, { minLength: 20, maxLength: 60 }), (actions) => {
      const clients = Array.from({ length: CLIENTS }, newClient);
      for (const [at, { client, kind, bytes }] of actions.entries()) {
        const { reply, written, received } = clients[client];
        if (kind === 'leave') {
          reply.end();
          // Work that has not yet noticed that its client disconnected.
          reply.out.append(Buffer.alloc(bytes, 255));
          clients[client] = newClient();
        } else if (kind === 'write' && received === undefined) {
          written.push(Buffer.alloc(bytes, at));
          reply.out.append(written[written.length - 1]);
          reply.pack();
        } else {
          const out = (clients[client].received ??= new OutputBuffer());
          if (!reply.more(out)) continue;
          expect(Buffer.compare(out.view(), Buffer.concat(written))).toBe(0);
          clients[client] = newClient();
        }
      }
    }),
    { numRuns: 30 },
  );
});
