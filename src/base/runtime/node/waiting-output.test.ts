import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { OutputBuffer } from '../ports.ts';
import { SharedOutput } from '../shared-output.ts';
import { WaitingOutput } from './waiting-output.ts';

const outputs = fc.array(
  fc.record({ length: fc.integer({ min: 1, max: 40_000 }), isShared: fc.boolean() }),
);

it('keeps all output, in order', () => {
  fc.assert(
    fc.property(outputs, (given) => {
      const waiting = new WaitingOutput();
      const output = new OutputBuffer();
      const shared = new SharedOutput();
      const expected = given.map(({ length, isShared }, index) => {
        const bytes = new Uint8Array(length).fill(index);
        if (isShared) {
          waiting.add(shared.show(bytes));
        } else {
          output.append(bytes);
          waiting.add(output);
        }
        return bytes;
      });
      expect(waiting.bytes).toBe(expected.reduce((sum, { length }) => sum + length, 0));
      deepStrictEqual(Buffer.concat(waiting.end()), Buffer.concat(expected));
    }),
  );
});

it('uses little more memory than the unread output', () => {
  const waiting = new WaitingOutput();
  const output = new OutputBuffer(16 * 1024);
  for (let reply = 0; reply < 10_000; reply++) {
    output.append(Buffer.from('+OK\r\n'));
    waiting.add(output);
  }
  const pieces = waiting.end();
  expect(pieces.length).toBeLessThan(10);
  const held = pieces.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  expect(held).toBeLessThan(3 * waiting.bytes);
});

it('does not copy shared output', () => {
  const message = new Uint8Array(100);
  const waiting = new WaitingOutput();
  waiting.add(new SharedOutput().show(message));
  expect(waiting.end()[0]).toBe(message);
});
