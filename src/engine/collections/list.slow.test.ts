import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import type { Domain } from '../domain.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';
import { frontierAfter, Journal } from './journal.ts';
import type { List } from './list.ts';

const KEY = Buffer.from('key');
/** The index of the last element. */
const LAST = -1;

type Change =
  | { readonly do: 'insert' | 'replace'; readonly at: number; readonly length: number }
  | { readonly do: 'remove'; readonly at: number; readonly count: number };

/** A list in an engine with constant compaction, and its reference model. */
class Pair {
  readonly engine = new Engine({ memoryBytes: 8 * 1024 * 1024, random: sequence(3) });
  readonly domain: Domain = this.engine.addDomain(0, 'noeviction');
  readonly model: string[] = [];
  #number = 0;

  get ref(): number {
    return this.engine.find(this.domain, KEY, 0, KEY.length);
  }

  change(change: Change): void {
    const { engine, domain, model } = this;
    const { collections } = engine;
    const { list } = collections;
    ok(engine.reserveParts(domain, 16 * 1024));
    if (this.ref === 0) ok(collections.create(domain, KEY, 0, KEY.length, list));
    else list.edit(domain, this.ref);
    const rank =
      change.at === LAST ? Math.max(0, model.length - 1) : Math.min(change.at, model.length);
    if (change.do === 'remove') {
      const count = Math.min(change.count, model.length - rank);
      if (count === 1 && change.count === 1) {
        list.seek(rank);
        list.removeFound(rank);
      } else if (count > 0) {
        list.remove(rank, count);
      }
      model.splice(rank, count);
    } else {
      const text = `${this.#number++}${'x'.repeat(change.length)}`;
      const bytes = Buffer.from(text);
      const isThere = change.do === 'replace' && rank < model.length;
      if (isThere) list.replace(rank, bytes, 0, bytes.length);
      else list.insert(rank, bytes, 0, bytes.length);
      model.splice(rank, isThere ? 1 : 0, text);
    }
    strictEqual(list.count, model.length);
    const closed = list.close();
    if (model.length === 0) engine.remove(domain, closed);
  }

  compare(): void {
    strictEqual(this.ref === 0, this.model.length === 0);
    if (this.ref === 0) return;
    const { list } = this.engine.collections;
    list.open(this.ref);
    deepStrictEqual(all(list), this.model);
    const backwards: string[] = [];
    list.walk(list.count - 1, Infinity, -1, () => backwards.push(present(list)));
    deepStrictEqual(backwards.toReversed(), this.model);
    for (const rank of this.model.keys()) {
      list.seek(rank);
      strictEqual(present(list), this.model[rank]);
    }
    strictEqual(this.domain.bytes, this.engine.arena.bytesLive);
  }
}

function present({ octets, nameStart, nameLength }: List): string {
  return Buffer.from(octets.slice(nameStart, nameStart + nameLength)).toString();
}

function all(list: List): string[] {
  const found: string[] = [];
  for (list.begin(); list.next();) found.push(present(list));
  return found;
}

const place = fc.oneof(fc.constantFrom(0, 1000), fc.nat(60));
const anyChange: fc.Arbitrary<Change> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constantFrom('insert', 'insert', 'replace'),
      at: place,
      length: fc.constantFrom(0, 10, 126, 127, 500, 3000),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('remove' as const),
      at: place,
      count: fc.constantFrom(1, 1, 2, 10, 100),
    }),
  },
);

describe('a list in the engine', () => {
  it('matches an array while compaction moves its parts', () => {
    fc.assert(
      fc.property(fc.array(anyChange, { minLength: 1, maxLength: 200 }), (changes) => {
        const pair = new Pair();
        for (const [at, each] of changes.entries()) {
          pair.change(each);
          if (at % 16 === 0) pair.engine.maintain(64 * 1024);
        }
        pair.compare();
      }),
      { numRuns: runs(60) * EFFORT },
    );
  });

  it('is copied in chunks while it changes, and both sides agree on the progress', () => {
    fc.assert(
      fc.property(
        fc.array(anyChange, { minLength: 20, maxLength: 150 }),
        fc.integer({ min: 1, max: 9 }),
        (changes, piece) => {
          const pair = new Pair();
          const [before, after] = [changes.slice(0, 15), changes.slice(15)];
          for (const each of before) pair.change(each);
          const { collections } = pair.engine;
          const { journal } = collections.store;
          const copy: string[] = [];
          let sent = 0;
          journal.isOn = true;
          for (const each of after) {
            pair.change(each);
            applyTo(copy, each, pair.model);
            sent = frontierAfter(sent, journal.out);
            strictEqual(sent, copy.length);
            const next = pair.model.slice(sent, sent + piece);
            copy.push(...next);
            sent += next.length;
            deepStrictEqual(copy, pair.model.slice(0, sent));
          }
        },
      ),
      { numRuns: runs(100) * EFFORT },
    );
  });

  it('holds thousands of elements and frees all its memory', () => {
    const pair = new Pair();
    for (let at = 0; at < 20_000; at++) {
      pair.change({ do: 'insert', at: at % 2 === 0 ? 0 : Infinity, length: 10 });
    }
    pair.change({ do: 'remove', at: 5000, count: 10_000 });
    const { list } = pair.engine.collections;
    list.open(pair.ref);
    expect(all(list)).toEqual(pair.model);
    pair.change({ do: 'remove', at: 0, count: Infinity });
    while (pair.engine.maintain(64 * 1024) !== 'done');
    expect(pair.engine.arena.bytesLive).toBe(0);
  });

  it('is charged only for the remaining elements after a large removal', () => {
    for (const at of [100, 0]) {
      const pair = new Pair();
      for (let added = 0; added < 20_000; added++) {
        pair.change({ do: 'insert', at: Infinity, length: 10 });
      }
      pair.change({ do: 'remove', at, count: 19_900 });
      expect(pair.domain.bytes).toBeLessThan(3000);
      expect(pair.engine.arena.bytesLive).toBeGreaterThan(200_000);
      while (pair.engine.maintain(64 * 1024) !== 'done');
      pair.compare();
    }
  });

  it('packs the elements that are inserted one by one before a large one', () => {
    const pair = new Pair();
    pair.change({ do: 'insert', at: 0, length: 3000 });
    for (let at = 0; at < 2000; at++) pair.change({ do: 'insert', at, length: 16 });
    pair.compare();
    const packedBytes = pair.model.reduce((sum, text) => sum + 2 + text.length, 0);
    expect(pair.domain.bytes).toBeLessThan(1.1 * packedBytes);
  });

  it('keeps no spare capacity in full parts', () => {
    const pair = new Pair();
    for (let added = 0; added < 20_000; added++) {
      pair.change({ do: 'insert', at: Infinity, length: 16 });
    }
    const packedBytes = pair.model.reduce((sum, text) => sum + 2 + text.length, 0);
    expect(pair.domain.bytes / packedBytes).toBeLessThan(1.04);
  });

  it.each([0, 10, 300, 3000])('works as a deque with elements of %i bytes', (length) => {
    const turn = fc.record({ isAdding: fc.boolean(), isFront: fc.boolean(), times: fc.nat(150) });
    fc.assert(
      fc.property(fc.array(turn, { maxLength: 10 }), (turns) => {
        const pair = new Pair();
        for (const { isAdding, isFront, times } of turns) {
          for (let left = times; left > 0; left--) {
            if (isAdding) pair.change({ do: 'insert', at: isFront ? 0 : Infinity, length });
            else pair.change({ do: 'remove', at: isFront ? 0 : LAST, count: 1 });
          }
        }
        pair.compare();
      }),
      { numRuns: runs(12) * EFFORT },
    );
  });

  it('reallocates a part only a few times while a queue passes through it', () => {
    const pair = new Pair();
    for (let added = 0; added < 1000; added++) pair.change({ do: 'insert', at: 0, length: 16 });
    const { freed } = pair.engine.arena;
    for (let turn = 0; turn < 5000; turn++) {
      pair.change({ do: 'insert', at: 0, length: 16 });
      pair.change({ do: 'remove', at: LAST, count: 1 });
    }
    expect(pair.engine.arena.freed - freed).toBeLessThan(200);
  });

  it('records nothing while the journal is off', () => {
    const journal = new Journal();
    journal.remove(0, 1);
    expect(journal.out.length).toBe(0);
  });
});

/** Applies a change to a replica that has only a prefix of the list. */
function applyTo(copy: string[], change: Change, model: readonly string[]): void {
  const lengthBefore = model.length;
  if (change.do === 'remove') {
    copy.splice(change.at, change.count);
  } else if (change.at < copy.length) {
    const rank = Math.min(change.at, lengthBefore);
    copy.splice(rank, change.do === 'replace' ? 1 : 0, model[rank]);
  }
}

it('counts its leaves at each depth', () => {
  const pair = new Pair();
  const { list } = pair.engine.collections;
  // Two such elements never share a leaf.
  for (let count = 1; count <= 200; count++) {
    pair.change({ do: 'insert', at: count, length: 1500 });
    list.open(pair.ref);
    strictEqual(list.tree.leaves, count);
  }
  expect(list.tree.depth).toBe(2);
});
