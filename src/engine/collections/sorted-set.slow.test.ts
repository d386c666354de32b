import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import type { Domain } from '../domain.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';
import { MEMBER_ENTRY_BYTES } from './member-index.ts';
import type { SortedSet } from './sorted-set.ts';

const KEY = Buffer.from('key');

interface Scored {
  readonly member: string;
  readonly score: number;
}

function inOrder(one: Scored, other: Scored): number {
  return (
    one.score - other.score || Buffer.compare(Buffer.from(one.member), Buffer.from(other.member))
  );
}

/** A sorted set in an engine with constant compaction, and its reference model. */
class Pair {
  readonly engine = new Engine({ memoryBytes: 8 * 1024 * 1024, random: sequence(3) });
  readonly domain: Domain = this.engine.addDomain(0, 'noeviction');
  readonly model = new Map<string, number>();

  constructor(entriesMax: number) {
    this.engine.collections.store.limits.sortedSetEntriesMax = entriesMax;
  }

  get #ref(): number {
    return this.engine.find(this.domain, KEY, 0, KEY.length);
  }

  change(member: string, score: number | undefined): void {
    const { engine, domain, model } = this;
    const { collections } = engine;
    const { sortedSet: set } = collections;
    const name = Buffer.from(member);
    ok(engine.reserveParts(domain, 4096 + name.length));
    if (this.#ref === 0) ok(collections.create(domain, KEY, 0, KEY.length, set));
    else set.edit(domain, this.#ref);
    if (score === undefined) {
      strictEqual(set.cut(name, 0, name.length), model.delete(member));
    } else {
      strictEqual(set.set(name, 0, name.length, score), !model.has(member));
      model.set(member, score);
    }
    strictEqual(set.count, model.size);
    const closed = set.close();
    if (model.size === 0) engine.remove(domain, closed);
  }

  removeRange(rank: number, count: number): void {
    const { engine, domain, model, wanted } = this;
    const { sortedSet: set } = engine.collections;
    ok(engine.reserveParts(domain, 16 * 1024));
    set.edit(domain, this.#ref);
    set.removeRange(rank, count);
    const closed = set.close();
    for (const { member } of wanted.slice(rank, rank + count)) model.delete(member);
    strictEqual(set.count, model.size);
    if (model.size === 0) engine.remove(domain, closed);
  }

  clean(): void {
    for (let turn = 0; turn < 8; turn++) this.engine.maintain(64 * 1024);
  }

  open(): SortedSet {
    const { sortedSet } = this.engine.collections;
    sortedSet.open(this.#ref);
    return sortedSet;
  }

  get wanted(): Scored[] {
    return Array.from(this.model, ([member, score]) => ({ member, score })).toSorted(inOrder);
  }

  compare(): void {
    const { wanted } = this;
    strictEqual(this.#ref === 0, wanted.length === 0);
    if (wanted.length === 0) return;
    const set = this.open();
    const found: Scored[] = [];
    for (set.begin(); set.next();) found.push(present(set));
    deepStrictEqual(found, wanted);
    const backwards: Scored[] = [];
    set.walk(set.count - 1, Infinity, -1, () => backwards.push(present(set)));
    deepStrictEqual(backwards.toReversed(), wanted);
    for (const [rank, { member, score }] of wanted.entries()) {
      const name = Buffer.from(member);
      ok(set.find(name, 0, name.length));
      strictEqual(set.score, score);
      strictEqual(set.rankOf(name, 0, name.length), rank);
      strictEqual(
        set.rankOfScore(score, false),
        wanted.findIndex((one) => one.score === score),
      );
      strictEqual(
        set.rankOfScore(score, true),
        wanted.findLastIndex((one) => one.score === score) + 1,
      );
    }
    const seen = new Set<string>();
    let cursor = 0;
    do cursor = set.scan(cursor, 5, () => seen.add(present(set).member));
    while (cursor !== 0);
    strictEqual(seen.size, wanted.length);
    strictEqual(this.domain.bytes, this.engine.arena.bytesLive);
  }
}

function present({ octets, nameStart, nameLength, score }: SortedSet): Scored {
  const member = Buffer.from(octets.slice(nameStart, nameStart + nameLength)).toString();
  return { member, score };
}

describe('a sorted set in the engine', () => {
  it('keeps its members ordered in every encoding while compaction moves its parts', () => {
    const change = fc.record({
      member: fc.integer({ min: 0, max: 80 }),
      length: fc.constantFrom(0, 0, 10, 130, 900, 1100),
      score: fc.oneof(
        fc.constantFrom(0, 1, 2, -1, 1.5, Infinity, -Infinity, 1e300),
        fc.constantFrom(252, 253, 32_767, 32_768, -32_768, -32_769, 2 ** 31 - 1, 2 ** 31),
      ),
      isCut: fc.boolean(),
    });
    fc.assert(
      fc.property(
        fc.constantFrom(2, 8, 128),
        fc.array(change, { minLength: 1, maxLength: 200 }),
        (entriesMax, changes) => {
          const pair = new Pair(entriesMax);
          for (const [at, { member, length, score, isCut }] of changes.entries()) {
            const name = `${'m'.repeat(length)}${member}`;
            pair.change(name, isCut ? undefined : score);
            if (at % 16 === 0) pair.clean();
          }
          pair.compare();
        },
      ),
      { numRuns: 60 * EFFORT },
    );
  });

  it('stores a small score in one byte in the compact encoding', () => {
    const bytesWith = (scoreOf: (at: number) => number): number => {
      const pair = new Pair(10);
      for (let at = 0; at < 10; at++) pair.change(`member:${at}`, scoreOf(at));
      return pair.domain.bytes;
    };
    expect(bytesWith((at) => at + 0.5) - bytesWith((at) => at)).toBe(80);
  });

  it('removes ranges, and is charged only for the remaining members', () => {
    fc.assert(
      fc.property(
        fc.constantFrom(2, 128),
        fc.constantFrom(5, 60, 3000),
        fc.array(fc.tuple(fc.nat(2999), fc.integer({ min: 1, max: 3000 })), { maxLength: 4 }),
        (entriesMax, members, ranges) => {
          const pair = new Pair(entriesMax);
          for (let at = 0; at < members; at++) pair.change(`${at % 7}:${at}`, at % 11);
          for (const [from, length] of ranges) {
            const rank = from % Math.max(1, pair.model.size);
            const count = Math.min(length, pair.model.size - rank);
            if (count > 0) pair.removeRange(rank, count);
            while (pair.engine.maintain(64 * 1024) !== 'done');
            pair.compare();
          }
        },
      ),
      { numRuns: 12 * EFFORT },
    );
  });

  it('holds thousands of members with equal or distinct scores, and frees them', () => {
    for (const scoreOf of [() => 0, (at: number) => at, (at: number) => (at * 7919) % 5000]) {
      const pair = new Pair(128);
      for (let at = 0; at < 5000; at++) pair.change(`member:${(at * 31) % 5000}`, scoreOf(at));
      for (let at = 0; at < 5000; at += 3) pair.change(`member:${at}`, undefined);
      const set = pair.open();
      const { wanted } = pair;
      for (const rank of [0, 1, 500, 1700, wanted.length - 1]) {
        set.seek(rank);
        expect(present(set)).toEqual(wanted[rank]);
      }
      for (const member of [...pair.model.keys()]) pair.change(member, undefined);
      expect(pair.engine.arena.bytesLive).toBe(0);
    }
  });
});

it('removes ranges from a set whose index has several levels', () => {
  const pair = new Pair(128);
  for (let at = 0; at < 30_000; at++) pair.change(`member ${at}`, at % 977);
  const { engine, domain } = pair;
  const { sortedSet: set, store } = engine.collections;
  const { tree } = set['index'];
  expect(tree.depth).toBeGreaterThan(1);
  for (let round = 0; pair.model.size > 6000; round++) {
    pair.removeRange((round * 7919) % 3000, 3000);
    set.open(engine.find(domain, KEY, 0, KEY.length));
    expect(tree.count).toBe(pair.model.size);
    tree.seekRank(0);
    do strictEqual(tree.leafCount * MEMBER_ENTRY_BYTES, store.parts.used(tree.leaf));
    while (tree.step(1));
    for (const name of pair.model.keys()) ok(set.find(Buffer.from(name), 0, name.length));
  }
});
