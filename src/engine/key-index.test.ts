import { strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { Arena, STREAM_WRITES } from './arena.ts';
import { KeyHash } from './hash.ts';
import { KeyIndex } from './key-index.ts';
import { GatheredRecords } from './key-search.ts';
import { UNPOOLED } from './policy/index.ts';
import { Slabs } from './slabs.ts';

const DOMAIN = 0;

/** An index of numeric keys. */
class NumberIndex {
  readonly #arena = new Arena(new Slabs(64 * 1024, 1024 * 1024));
  readonly #hash = new KeyHash(1, 2);
  readonly index = new KeyIndex(this.#arena, this.#hash, UNPOOLED);
  readonly #refs = new Map<number, number>();

  add(key: number): void {
    if (this.#refs.has(key)) return;
    const bytes = Buffer.from(`${key}`);
    const size = Arena.bytesFor(bytes.length, 0);
    if (!this.#arena.fits(size, STREAM_WRITES)) this.#arena.openSegment(size, STREAM_WRITES);
    const ref = this.#arena.append(bytes, 0, bytes.length, 0, DOMAIN, STREAM_WRITES);
    this.#refs.set(key, ref);
    this.index.insert(this.#hash.of(bytes, 0, bytes.length), ref);
  }

  remove(key: number): void {
    const ref = this.#refs.get(key);
    if (ref === undefined) return;
    const bytes = Buffer.from(`${key}`);
    this.#refs.delete(key);
    this.index.remove(this.#hash.of(bytes, 0, bytes.length), ref);
    this.#arena.free(ref);
  }

  keyOf(ref: number): number {
    const start = this.#arena.keyStart(ref);
    const octets = this.#arena.octets(ref);
    return Number(Buffer.from(octets.slice(start, start + this.#arena.keyLength(ref))).toString());
  }
}

it('visits each key that stays present once, while the table grows and shrinks', () => {
  const sizes = fc.tuple(
    fc.integer({ min: 1, max: 200 }),
    fc.nat(1000),
    fc.integer({ min: 1, max: 9 }),
  );
  fc.assert(
    fc.property(sizes, ([count, extras, period]) => {
      const numbers = new NumberIndex();
      for (let key = 0; key < count; key++) numbers.add(key);
      const seen = new Map<number, number>();
      let cursor = 0;
      let turn = 0;
      do {
        const phase = turn++ % (2 * period);
        for (let key = count; key < count + extras; key++) {
          if (phase === 0) numbers.add(key);
          else if (phase === period) numbers.remove(key);
        }
        cursor = numbers.index.scan(cursor, (ref) => {
          const key = numbers.keyOf(ref);
          seen.set(key, (seen.get(key) ?? 0) + 1);
        });
      } while (cursor !== 0);
      for (let key = 0; key < count; key++) strictEqual(seen.get(key), 1);
    }),
    { numRuns: 8 },
  );
});

it('gathers the same records as a scan, even from a cursor in a merged bucket', () => {
  const turns = fc.tuple(fc.nat(3000), fc.nat(3000), fc.integer({ min: 1, max: 70 }), fc.nat(40));
  fc.assert(
    fc.property(turns, ([keys, extras, bucketsMax, skipped]) => {
      const numbers = new NumberIndex();
      for (let key = 0; key < keys + extras; key++) numbers.add(key);
      let cursor = 0;
      for (let bucket = 0; bucket < skipped; bucket++)
        cursor = numbers.index.scan(cursor, () => {});
      for (let key = keys; key < keys + extras; key++) numbers.remove(key);
      const records = new GatheredRecords();
      do {
        const next = numbers.index.gather(cursor, records, bucketsMax);
        const visited: number[] = [];
        do cursor = numbers.index.scan(cursor, (ref) => visited.push(ref));
        while (cursor !== next);
        const gathered = records.refs.slice(0, records.count);
        expect(gathered.sort()).toEqual(Int32Array.from(visited).sort());
      } while (cursor !== 0);
    }),
    { numRuns: 8 * EFFORT },
  );
});

it('has at most four buckets for each key, after any removals or expectation', () => {
  fc.assert(
    fc.property(fc.nat(3000), fc.nat(50), fc.boolean(), (peak, left, wasExpected) => {
      const numbers = new NumberIndex();
      if (wasExpected) numbers.index.expect(peak);
      for (let key = 0; key < (wasExpected ? left : left + peak); key++) numbers.add(key);
      for (let key = left; key < left + peak; key++) numbers.remove(key);
      if (wasExpected) numbers.index.trim();
      let [cursor, buckets, keys] = [0, 0, 0];
      const count = (): void => void keys++;
      do {
        cursor = numbers.index.scan(cursor, count);
        buckets++;
      } while (cursor !== 0);
      expect(keys).toBe(left);
      expect(buckets).toBeLessThanOrEqual(Math.max(16, 4 * left));
    }),
    { numRuns: 16 },
  );
});
