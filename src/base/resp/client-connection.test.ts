import fc from 'fast-check';
import { expect, test } from 'vitest';
import { OutputBuffer, type Connection } from '../runtime/index.ts';
import { MemoryNetwork } from '../runtime/memory-network.ts';
import { ClientConnection, encodeRequest, ReplyParser, type Reply } from './index.ts';

const address = { host: 'server', port: 1 };

/** A client whose greeting is accepted if the reply is 0, and a server that the test controls. */
function connected() {
  const deferred: Array<() => void> = [];
  const network = new MemoryNetwork({
    after: () => expect.unreachable(),
    defer: (callback) => deferred.push(callback),
  });
  const settle = (): void => {
    while (deferred.length > 0) deferred.shift()?.();
  };
  const seen = { received: '', closes: [] as string[], batches: [] as Reply[][] };
  let server: Connection | undefined;
  network.listen(address, {
    onListening() {},
    onError: () => expect.unreachable(),
    onConnection: (connection) => {
      server = connection;
      const onData = (bytes: Uint8Array) => (seen.received += Buffer.from(bytes).toString());
      connection.start({ onData, onDrain() {}, onEnd() {}, onClose() {} });
    },
  });
  const client = new ClientConnection<Reply>(network, {
    address,
    decoder: new ReplyParser(),
    greeting: { request: ['HELLO'], accepts: (reply) => reply === 0 },
    onData() {},
    onClose: (reason) => seen.closes.push(reason),
  });
  settle();
  const ask = (count: number): void => {
    for (let left = count; left > 0; left--) encodeRequest(client.out, ['PING']);
    client.expect(count, (replies) => seen.batches.push(replies));
  };
  const reply = (text: string): void => {
    const out = new OutputBuffer();
    out.append(Buffer.from(text));
    server?.send(out);
    settle();
  };
  return { client, seen, ask, reply };
}

test('each batch gets its own replies once, wherever the stream is split or ends', () => {
  const counts = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 8 });
  fc.assert(
    fc.property(counts, fc.nat(40), fc.integer({ min: 1, max: 30 }), (sizes, answered, step) => {
      const { client, seen, ask, reply } = connected();
      reply(':0\r\n');
      for (const size of sizes) ask(size);
      client.flush();
      const stream = Array.from({ length: answered }, (_, n) => `>1\r\n:-1\r\n:${n}\r\n`).join('');
      for (let at = 0; at < stream.length; at += step) reply(stream.slice(at, at + step));
      client.close();
      let next = 0;
      const expected = sizes.map((length) =>
        Array.from({ length }, () => next++).filter((n) => n < answered),
      );
      expect(seen.batches).toEqual(expected);
      expect(seen.closes).toEqual([
        answered > next ? 'sent an unexpected reply' : 'the connection was closed',
      ]);
    }),
  );
});

test.each([
  ['-ERR no\r\n', 'refused the greeting'],
  [':0\r\n:1\r\n', 'sent an unexpected reply'],
])('after %j a waiting request is neither sent nor answered', (text, reason) => {
  const { client, seen, ask, reply } = connected();
  ask(1);
  client.flush();
  reply(text);
  expect(seen).toEqual({ received: '*1\r\n$5\r\nHELLO\r\n', closes: [reason], batches: [[]] });
});
