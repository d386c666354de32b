import { expect, it } from 'vitest';
import { Engine } from './engine.ts';
import { TURN_BYTES } from './housekeeping.ts';
import { OtherTables } from './other-tables.ts';
import { CHUNK_BYTES } from './policy/index.ts';
import { sequence } from './test-support.ts';

const MEMORY_BYTES = 8 * 1024 ** 2;

it('evicts records for other tables, and reuses the memory once they release it', () => {
  const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
  const domain = engine.addDomain(0, 'lru');
  const value = new Uint8Array(100);
  const write = (): void => {
    for (let i = 0; i < 100_000; i++) {
      const key = Buffer.from(`key:${i}`);
      engine.set(domain, key, 0, key.length, value, 0, value.length, 0);
    }
  };
  write();
  const itemsAlone = domain.items;
  const tables = new OtherTables(engine);
  const chunks: number[] = [];
  while (chunks.length * CHUNK_BYTES < MEMORY_BYTES / 4) {
    const chunk = tables.take();
    if (chunk !== undefined) chunks.push(chunk);
    else while (engine.maintain(TURN_BYTES) !== 'done');
    expect(engine.usedBytes).toBeLessThanOrEqual(MEMORY_BYTES * 1.02);
  }
  write();
  expect(engine.usedBytes).toBeLessThanOrEqual(MEMORY_BYTES);
  expect(domain.items / itemsAlone).toBeCloseTo(0.74, 1);
  for (const chunk of chunks) tables.give(chunk);
  write();
  expect(domain.items / itemsAlone).toBeCloseTo(1, 1);
});
