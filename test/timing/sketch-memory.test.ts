/** The memory that a sketch allocates, measured in a process of its own. */
import { expect, test } from 'vitest';
import { FrequencySketch } from '../../src/engine/policy/frequency-sketch.ts';
import { hashOf } from '../../src/engine/policy/test-support.ts';

const MIB = 1024 * 1024;
const CHUNK_BYTES = 16 * 1024;

test('a sketch doubles without copying, and allocates chunks as keys are written', () => {
  const sketch = new FrequencySketch();
  for (let doubling = 0; doubling < 10; doubling++) sketch.double();
  for (let key = 0; key < 1000; key++) sketch.raise(hashOf(key), 1 + (key % 15));
  const start = process.memoryUsage().arrayBuffers;
  const taken = (): number => process.memoryUsage().arrayBuffers - start;
  for (let doubling = 0; doubling < 6; doubling++) sketch.double();
  expect(sketch.counterBytes).toBe(64 * MIB);
  expect(taken()).toBeLessThan(MIB);
  for (let key = 0; key < 100; key++) sketch.raise(hashOf(key), 3);
  expect(taken()).toBeLessThan(100 * CHUNK_BYTES + MIB);
  for (let key = 0; key < 60_000; key++) sketch.raise(hashOf(key), 3);
  expect(taken()).toBeGreaterThan(60 * MIB);
  expect(taken()).toBeLessThan(68 * MIB);
  expect(sketch.bytes).toBe(64 * MIB + (64 * MIB * 8) / CHUNK_BYTES);
  sketch.clear();
  expect(sketch.bytes).toBeLessThan(2048);
});
