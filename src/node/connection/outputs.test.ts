import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { Outputs } from './outputs.ts';
import { ParkedOutput } from './parked-output.ts';
import { SharedMessages } from './shared-messages.ts';

const CLIENTS = 3;

const step = fc.record({
  client: fc.nat(CLIENTS - 1),
  action: fc.constantFrom('reply', 'reply', 'message', 'broadcast', 'broadcast', 'send'),
  length: fc.oneof(fc.integer({ min: 1, max: 600 }), fc.integer({ min: 1, max: 100_000 })),
  /** Whether the socket accepts the write immediately. */
  isTaken: fc.boolean(),
});

it("delivers each client's output in order, even under backpressure", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const outputs = new Outputs();
      const out = new OutputBuffer();
      const clients = Array.from({ length: CLIENTS }, () => ({
        parked: new ParkedOutput(outputs),
        expected: [] as Uint8Array[],
        sent: [] as Uint8Array[],
      }));
      const send = (client: (typeof clients)[number], output: OutputBuffer, isTaken: boolean) => {
        // Bytes that the socket still holds must not change, so they are checked at the end.
        client.sent.push(isTaken ? output.view().slice() : output.view());
        if (isTaken) output.clear();
        else output.release();
      };
      /** All but the last encrypt. */
      const connectionOf = (client: (typeof clients)[number]) => {
        const sendFrom = (bytes: Uint8Array, start: number, end: number) =>
          void client.sent.push(bytes.slice(start, end));
        return client === clients.at(-1) ? {} : { sendFrom };
      };
      const sendAll = (client: (typeof clients)[number], isTaken: boolean) => {
        if (client.parked.bytes > 0 && client.parked.sendInPlace(connectionOf(client))) return;
        for (let part = client.parked.take(); part !== undefined; part = client.parked.take())
          send(client, part, isTaken);
      };
      for (const [number, { client: index, action, length, isTaken }] of steps.entries()) {
        const client = clients[index];
        const bytes = new Uint8Array(length).fill(number);
        if (action === 'send') {
          sendAll(client, isTaken);
          continue;
        }
        if (action !== 'reply') {
          const message = new SharedMessages(bytes);
          for (const each of action === 'broadcast' ? clients : [client]) {
            each.expected.push(bytes);
            each.parked.addShared(message);
          }
          continue;
        }
        client.expected.push(bytes);
        out.append(bytes);
        if (client.parked.addReplies(out, connectionOf(client))) continue;
        sendAll(client, isTaken);
        send(client, outputs.fitted(out), isTaken);
      }
      for (const client of clients) {
        sendAll(client, true);
        deepStrictEqual(Buffer.concat(client.sent), Buffer.concat(client.expected));
      }
    }),
  );
});

it('encrypts a reply from the array that it was written to, however many came before', () => {
  const parked = new ParkedOutput(new Outputs());
  const out = new OutputBuffer(16 * 1024);
  for (let reply = 0; reply < 100; reply++) {
    out.append(new Uint8Array(500));
    const written = out.bytes;
    const sent: Uint8Array[] = [];
    const connection = { sendFrom: (bytes: Uint8Array) => void sent.push(bytes) };
    parked.addReplies(out, connection);
    expect(out.bytes).not.toBe(written);
    parked.sendInPlace(connection);
    expect(sent.map((bytes) => bytes === written)).toEqual([true]);
  }
});

it('shares one copy of a message among all recipients', () => {
  const outputs = new Outputs();
  const message = new Uint8Array(1000);
  const arrays = Array.from({ length: 10 }, () => {
    const parked = new ParkedOutput(outputs);
    parked.addShared(new SharedMessages(message));
    return parked.take()?.view();
  });
  expect(new Set(arrays)).toEqual(new Set([message]));
});

it('keeps one list for the clients that get the same messages', () => {
  const rooms = [1, 2].map((room) => new SharedMessages(Uint8Array.of(room)));
  const toAll = Uint8Array.of(3);
  const lists = Array.from({ length: 10 }, (_, client) => rooms[client % 2].followedBy(toAll));
  expect(new Set(lists).size).toBe(rooms.length);
});

it('gives the socket a small buffer for a short reply', () => {
  const outputs = new Outputs();
  const out = new OutputBuffer();
  out.append(Buffer.from('+OK\r\n'));
  expect(outputs.fitted(out).bytes.length).toBeLessThanOrEqual(64);
});
