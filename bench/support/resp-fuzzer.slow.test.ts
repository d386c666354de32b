import { expect, test } from 'vitest';
import { collect } from './collect.ts';
import { RespFuzzer } from './resp-fuzzer.ts';

/** `npm run bench -- fuzz-resp` does a hundred times as many. */
const INPUTS = 10_000;

function bytesHeld(): number {
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test('random and mutated inputs crash nothing, depend on no cut, and leave nothing behind @all', () => {
  const fuzzer = new RespFuzzer(1);
  fuzzer.run(INPUTS);
  const { counts } = fuzzer;
  expect(counts.inputs).toBe(INPUTS);
  expect(counts.requests).toBeGreaterThan(INPUTS);
  expect(counts.oversized).toBeGreaterThan(INPUTS / 100);
  expect(counts.protocolErrors).toBeGreaterThan(INPUTS / 10);
  expect(counts.replies).toBeGreaterThan(INPUTS);
  expect(counts.carryBytesMax).toBeLessThan(32 * 1024);
  // What is left behind is so each time; what else this process does is not.
  const grownBytes = [2, 3, 4].map((seed) => {
    const before = bytesHeld();
    new RespFuzzer(seed).run(INPUTS / 2);
    return bytesHeld() - before;
  });
  expect(Math.min(...grownBytes)).toBeLessThan(INPUTS * 40);
});
