import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ImportRecord } from './import-record.ts';

function bytesOf(record: ImportRecord): Buffer {
  const pieces: Uint8Array[] = [];
  record.encode((bytes) => pieces.push(bytes));
  return Buffer.concat(pieces);
}

test('a stored record has the latest outcome of each key, under the mapped database', () => {
  const OUTCOMES = ['copied', 'skipped', 'deleted'] as const;
  // Enough keys that many of them collide in the tables.
  const KEYS = 12_000;
  const rounds = fc.array(fc.tuple(fc.constantFrom(...OUTCOMES), fc.integer({ min: 2, max: 5 })), {
    minLength: 1,
    maxLength: 3,
  });
  fc.assert(
    fc.property(rounds, (later) => {
      const record = new ImportRecord(2 ** 45 + 1, new Map([[3, 0]]));
      const latest: string[] = [];
      for (const [outcome, step] of [['copied', 1] as const, ...later]) {
        for (let key = 0; key < KEYS; key += step) {
          record.note(outcome, 3, Buffer.from(`${key}`));
          latest[key] = outcome;
        }
      }
      const read = ImportRecord.decode(bytesOf(record)) ?? assert.fail();
      for (const [key, outcome] of latest.entries()) {
        assert.equal(read.wasCopied(0, Buffer.from(`${key}`)), outcome === 'copied');
        assert.equal(read.wasSkipped(0, Buffer.from(`${key}`)), outcome === 'skipped');
      }
      assert.equal(read.datasetId, 2 ** 45 + 1);
      assert(!read.wasCopied(3, Buffer.from('1')));
    }),
    { numRuns: 4 },
  );
});

test('a damaged record proves nothing', () => {
  const record = new ImportRecord(1);
  record.note('copied', 0, Buffer.from('key'));
  const bytes = bytesOf(record);
  const damaged = [Buffer.of(), bytes.subarray(0, -1), Buffer.from(bytes).fill(7, 20, 21)];
  expect(damaged.map((each) => ImportRecord.decode(each))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});
