import { Writable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LineOutput } from './line-output.ts';

const describeLoss = (lines: number, reason: string) => `lost ${lines}: ${reason}\n`;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout'] }));
afterEach(() => void vi.useRealTimers());

const settled = async () => new Promise((resolve) => setImmediate(resolve));

test('a stalled reader causes dropped lines, not unbounded memory growth', async () => {
  let take: (() => void) | undefined;
  const taken: string[] = [];
  const stream = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      taken.push(chunk);
      if (take === undefined) take = done;
      else done();
    },
  });
  const output = new LineOutput(stream, describeLoss);
  const line = `${'x'.repeat(1023)}\n`;
  for (let count = 0; count < 10_000; count++) output.write(line);
  expect(stream.writableLength).toBeLessThan(1.1 * 1024 * 1024);
  take?.();
  await settled();
  vi.advanceTimersByTime(1000);
  await settled();
  const kept = taken.filter((chunk) => chunk === line).length;
  expect(taken.at(-1)).toBe(`lost ${10_000 - kept}: its reader is too slow\n`);
});
