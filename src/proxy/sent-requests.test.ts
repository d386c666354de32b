import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Connection, OutputBuffer } from '../base/runtime/index.ts';
import { CHANGES, DISCARD_REPLY, READS } from './request.ts';
import { SentRequests } from './sent-requests.ts';

const step = fc.oneof(
  fc.integer({ min: 1, max: 5000 }),
  // Twice as likely, so that the queue sometimes drains.
  fc.constantFrom('answer' as const),
  fc.constantFrom('answer' as const),
  fc.constantFrom('send' as const, 'take' as const),
);

test('each request is returned once, in order, with its original bytes', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
      const requests = new SentRequests({ bytes: 0, bytesMax: 0 });
      const wanted: Array<{ number: number; text: string; isSent: boolean }> = [];
      let wire = '';
      let written = '';
      /** Buffers that the socket has not yet consumed. */
      const queued: Uint8Array[] = [];
      let isTakenAtOnce = true;
      const take = (): void => {
        wire += Buffer.concat(queued.splice(0)).toString('latin1');
      };
      const connection = {
        get bytesQueued() {
          return Buffer.concat(queued).length;
        },
        send(out: OutputBuffer) {
          queued.push(out.view());
          out.release();
          if (isTakenAtOnce) take();
        },
      } as unknown as Connection;
      for (const [number, one] of steps.entries()) {
        if (one === 'send') {
          requests.sendTo(connection);
          for (const request of wanted) request.isSent = true;
        } else if (one === 'take') {
          take();
          isTakenAtOnce = !isTakenAtOnce;
        } else if (one === 'answer') {
          if (!(wanted[0]?.isSent ?? false)) continue;
          expect(requests.number).toBe(wanted.shift()?.number);
          requests.drop();
        } else {
          const text = `${number}:`.repeat(one).slice(0, one);
          requests.out.append(Buffer.from(text));
          requests.add(
            DISCARD_REPLY,
            number,
            number % 7,
            number % 2 === 0 ? READS : CHANGES,
            1,
            number,
          );
          wanted.push({ number, text, isSent: false });
          written += text;
        }
        expect(requests.count).toBe(wanted.length);
      }
      take();
      expect(written.startsWith(wire)).toBe(true);
      const { sent, unsent } = requests.takeAll();
      const left = [...sent, ...unsent].map(({ number, bytes }) => ({
        number,
        text: Buffer.from(bytes).toString('latin1'),
      }));
      expect(left).toEqual(wanted.map(({ number, text }) => ({ number, text })));
      expect(sent).toHaveLength(wanted.filter(({ isSent }) => isSent).length);
    }),
  );
});
