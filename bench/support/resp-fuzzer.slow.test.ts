import { expect, test } from 'vitest';
import { collect } from './collect.ts';
import { RespFuzzer } from './resp-fuzzer.ts';

const INPUTS = 10_000;

function bytesHeld(): number {
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test('random and mutated inputs never crash, leak, or parse differently when split @all', () => {
  const fuzzer = new RespFuzzer(1);
  fuzzer.run(INPUTS);
  const { counts } = fuzzer;
  expect(counts.inputs).toBe(INPUTS);
  expect(counts.requests).toBeGreaterThan(INPUTS);
  expect(counts.oversized).toBeGreaterThan(INPUTS / 100);
  expect(counts.protocolErrors).toBeGreaterThan(INPUTS / 10);
  expect(counts.replies).toBeGreaterThan(INPUTS);
  expect(counts.carryBytesMax).toBeLessThan(32 * 1024);
  // A leak shows in every run, while unrelated heap growth does not.
  const grownBytes = [2, 3, 4].map((seed) => {
    const before = bytesHeld();
    new RespFuzzer(seed).run(INPUTS / 2);
    return bytesHeld() - before;
  });
  expect(Math.min(...grownBytes)).toBeLessThan(INPUTS * 40);
});
