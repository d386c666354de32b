import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';
import { IS_LARGE, type Collection } from './collection.ts';
import { Journal } from './journal.ts';
import { SortedSet } from './sorted-set.ts';

const TYPES = ['hash', 'set', 'sortedSet', 'list'] as const;
const [LOADED, PUT, OTHER] = ['loaded', 'put', 'other'].map((name) => Buffer.from(name));
type Element = readonly [name: Buffer, value: Buffer];

/** Collections of one type. */
class Shelf {
  readonly engine = new Engine({ memoryBytes: 16 * 1024 * 1024, random: sequence(3) });
  readonly domain = this.engine.addDomain(0, 'noeviction');
  readonly collection: Collection;

  constructor(type: (typeof TYPES)[number]) {
    this.collection = this.engine.collections[type];
  }

  refOf(key: Buffer): number {
    return this.engine.find(this.domain, key, 0, key.length);
  }

  /** Loads the elements as a replica does. */
  load(key: Buffer, elements: readonly Element[]): void {
    const { engine, domain } = this;
    const journal = new Journal();
    journal.isOn = true;
    if (this.refOf(key) === 0) journal.begin(this.collection.type, 0);
    for (const [name, value] of elements) journal.put(name, 0, name.length, value, 0, value.length);
    const bytes = Buffer.concat([key, journal.out.view()]);
    const { length } = key;
    ok(engine.collections.apply(domain, bytes, 0, length, length, bytes.length, this.refOf(key)));
  }

  put(key: Buffer, elements: readonly Element[]): void {
    const { engine, domain, collection } = this;
    if (this.refOf(key) === 0)
      ok(engine.collections.create(domain, key, 0, key.length, collection));
    else collection.edit(domain, this.refOf(key));
    for (const [name, value] of elements) {
      collection.put(name, 0, name.length, value, 0, value.length);
    }
    collection.close();
  }

  cut(key: Buffer, elements: readonly Element[]): boolean[] {
    const { collection } = this;
    collection.edit(this.domain, this.refOf(key));
    const found = elements.map(([name]) => collection.cut(name, 0, name.length));
    collection.close();
    return found;
  }

  contents(key: Buffer) {
    const { collection } = this;
    const { hash } = this.engine.collections;
    const elements: string[] = [];
    collection.open(this.refOf(key));
    for (collection.begin(); collection.next();) {
      const { octets, nameStart, nameLength } = collection;
      const end = nameStart + nameLength + (collection === hash ? hash.valueLength : 0);
      const score = collection instanceof SortedSet ? 1 / collection.score : '';
      elements.push(
        `${nameLength} ${Buffer.from(octets.slice(nameStart, end)).toString()} ${score}`,
      );
    }
    const isList = collection === this.engine.collections.list;
    const hasOrder = isList || collection instanceof SortedSet || !collection.isLarge;
    // A list's IS_LARGE flag depends on its memory usage.
    const flags = isList ? collection.flags & ~IS_LARGE : collection.flags;
    return { count: collection.count, flags, elements: hasOrder ? elements : elements.toSorted() };
  }
}

const shape = fc.record({
  type: fc.constantFrom(...TYPES),
  count: fc.constantFrom(1, 3, 24, 25, 128, 129, 512, 513, 900, 4200),
  pieceCount: fc.constantFrom(1, 63, 64, 300, Infinity, Infinity),
  prefix: fc.constantFrom('', '', 'm', 'm'.repeat(62), 'm'.repeat(126)),
  valueLength: fc.constantFrom(0, 5, 65, 300),
  scores: fc.constantFrom(1, 7, Infinity),
  isInOrder: fc.constantFrom(true, true, false),
  repeated: fc.option(fc.nat(), { freq: 2 }),
});

function elementsOf(given: typeof shape extends fc.Arbitrary<infer It> ? It : never, shelf: Shelf) {
  const { type, count, prefix, valueLength, scores, isInOrder, repeated } = given;
  const valueOf = (at: number): Buffer => {
    if (type !== 'sortedSet')
      return Buffer.alloc(type === 'hash' ? valueLength : 0, 97 + (at % 26));
    return Buffer.from(Float64Array.of(-((at % scores) * 100.5)).buffer);
  };
  const elements = Array.from({ length: count }, (_, at): Element => {
    return [Buffer.from(`${prefix}${at}`), valueOf(at)];
  });
  if (repeated !== null) elements.push([elements[repeated % count][0], valueOf(count)]);
  if (!isInOrder) return elements;
  const keyOf = ([name, value]: Element): number =>
    type === 'sortedSet' ? value.readDoubleLE() : shelf.engine.hash.of(name, 0, name.length) >>> 0;
  return elements.toSorted((a, b) => keyOf(a) - keyOf(b) || Buffer.compare(a[0], b[0]));
}

describe('bulk-loaded elements', () => {
  it('give the same collection as single inserts, and can be changed and freed', () => {
    const property = fc.property(shape, (given) => {
      const shelf = new Shelf(given.type);
      const elements = elementsOf(given, shelf);
      for (let at = 0; at < elements.length; at += given.pieceCount) {
        shelf.load(LOADED, elements.slice(at, at + given.pieceCount));
      }
      shelf.put(PUT, elements);
      deepStrictEqual(shelf.contents(LOADED), shelf.contents(PUT));
      const some = elements.filter((_, at) => at % 3 === 1);
      deepStrictEqual(shelf.cut(LOADED, some), shelf.cut(PUT, some));
      for (const key of [LOADED, PUT]) shelf.put(key, elements.toReversed());
      deepStrictEqual(shelf.contents(LOADED), shelf.contents(PUT));
      const { engine, domain } = shelf;
      strictEqual(domain.bytes, engine.arena.bytesLive);
      for (const key of [LOADED, PUT]) engine.remove(domain, shelf.refOf(key));
      while (engine.arena.bytesLive > 0 && engine.maintain(64 * 1024) !== 'done');
      strictEqual(engine.arena.bytesLive, 0);
    });
    fc.assert(property, { numRuns: runs(80) * EFFORT });
  });
});

describe('a set that is compared with another', () => {
  const counts = fc.constantFrom(1, 20, 400, 1100, 3000);
  const members = (count: number, prefix: string, step: number): Element[] =>
    Array.from({ length: count }, (_, at) => [Buffer.from(`${prefix}${at * step}`), Buffer.of()]);

  it('agrees with lookups on membership, also after pauses and with skewed hashes', () => {
    const prefixes = fc.constantFrom('', 'm');
    const property = fc.property(counts, counts, prefixes, fc.boolean(), (a, b, prefix, isCut) => {
      const shelf = new Shelf('set');
      const { collections, hash } = shelf.engine;
      const own = members(a, prefix, 1);
      shelf.put(PUT, own);
      shelf.put(OTHER, members(b, prefix, 2));
      const isLow = ([name]: Element, at: number) => at > 0 && hash.of(name, 0, name.length) > 0;
      if (isCut) shelf.cut(PUT, own.filter(isLow));
      const [walked, compared, searched] = [0, 1, 2].map((place) => collections.anotherSet(place));
      walked.open(shelf.refOf(PUT));
      for (const set of [compared, searched]) set.open(shelf.refOf(OTHER));
      let seen = 0;
      for (walked.begin(); walked.next(); seen++) {
        const { octets, nameStart, nameLength } = walked;
        strictEqual(compared.hasMemberOf(walked), searched.find(octets, nameStart, nameLength));
        if (seen % 101 === 100) walked.resume();
      }
      strictEqual(seen, walked.count);
    });
    fc.assert(property, { numRuns: runs(30) * EFFORT });
  });
});
