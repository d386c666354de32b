import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import type { Domain } from '../domain.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';
import type { Collection } from './collection.ts';
import { FieldTable } from './field-table.ts';
import { List } from './list.ts';
import type { Snapshot } from './snapshots.ts';
import { SortedSet } from './sorted-set.ts';

const KEY = Buffer.from('key');
const OTHER_KEY = Buffer.from('other');
const SCORE = Buffer.alloc(8);
const TYPES = ['hash', 'set', 'sortedSet', 'list'] as const;
const NAMES = 400;

/** Iterates over a snapshot of a collection, a few elements at a time. */
class Reader {
  readonly found: string[] = [];
  readonly wanted: readonly string[];
  readonly #engine: Engine;
  readonly #collection: Collection;
  readonly #snapshot: Snapshot;
  #isDone = false;

  constructor(engine: Engine, domain: Domain, collection: Collection) {
    this.#engine = engine;
    this.#collection = collection;
    const { collections } = engine;
    this.#snapshot = collections.store.snapshots.take([collection.ref], domain);
    collections.giveAway([collection]);
    const wanted: string[] = [];
    for (collection.begin(); collection.next();) wanted.push(nameIn(collection));
    this.wanted = wanted;
  }

  read(count: number): void {
    if (this.#isDone) return;
    const { snapshots } = this.#engine.collections.store;
    const collection = this.#collection;
    snapshots.enter(this.#snapshot);
    if (this.found.length > 0) collection.resume();
    else collection.begin();
    for (let left = count; left > 0 && !this.#isDone; left--) {
      this.#isDone = !collection.next();
      if (!this.#isDone) this.found.push(nameIn(collection));
    }
    snapshots.leave();
    if (this.#isDone) snapshots.end(this.#snapshot);
  }

  finish(): void {
    this.read(Infinity);
    deepStrictEqual(this.found, this.wanted);
  }
}

function nameIn(collection: Collection): string {
  const { octets, nameStart, nameLength } = collection;
  const valueLength = collection instanceof FieldTable ? collection.valueLength : 0;
  const text = Buffer.from(octets.slice(nameStart, nameStart + nameLength + valueLength));
  return text.toString('latin1') + (collection instanceof SortedSet ? collection.score : '');
}

class World {
  readonly engine = new Engine({ memoryBytes: 8 * 1024 * 1024, random: sequence(3) });
  readonly domain: Domain = this.engine.addDomain(0, 'noeviction');
  readonly #type: (typeof TYPES)[number];

  constructor(type: (typeof TYPES)[number], isCompact = false) {
    this.#type = type;
    this.engine.collections.store.limits.listSizeMax = 8;
    // A sorted set that stays compact is one large part, whose scores change in place.
    const compact = { sortedSetValueBytesMax: 5000, sortedSetEntriesMax: NAMES };
    if (isCompact) Object.assign(this.engine.collections.store.limits, compact);
  }

  get #collection(): Collection {
    return this.engine.collections[this.#type];
  }

  find(key: Buffer): number {
    return this.engine.find(this.domain, key, 0, key.length);
  }

  /** Adds or removes elements. Removing the last one deletes the collection. */
  change(first: number, count: number, isToStay: boolean): void {
    const { engine, domain } = this;
    const { collections } = engine;
    const collection = this.#collection;
    ok(engine.reserveParts(domain, 64 * 1024));
    const ref = this.find(KEY);
    if (ref === 0) ok(collections.create(domain, KEY, 0, KEY.length, collection));
    else collection.edit(domain, ref);
    for (let at = first; at < first + count; at++) {
      // A large element's part is saved only when it changes.
      const name = Buffer.from(`${at % NAMES}`.padStart(at % 40 === 0 ? 5000 : 12, '.'));
      SCORE.writeDoubleLE((at % NAMES) + count / 1000);
      const valueLength = this.#type === 'set' ? 0 : SCORE.length;
      if (isToStay) collection.put(name, 0, name.length, SCORE, 0, valueLength);
      else if (!(collection instanceof List)) collection.cut(name, 0, name.length);
      else if (collection.count > 0) collection.remove(at % collection.count, 1);
    }
    const closed = collection.close();
    if (collection.count === 0) engine.remove(domain, closed);
  }

  rename(from: Buffer, to: Buffer): void {
    const { engine, domain } = this;
    const ref = this.find(from);
    if (ref === 0) return;
    ok(engine.reserve(domain, to.length, 64));
    engine.collections.rename(domain, ref, to, 0, to.length);
    engine.remove(domain, this.find(from));
  }

  remove(): void {
    const ref = this.find(KEY);
    if (ref !== 0) this.engine.remove(this.domain, ref);
  }

  clean(): void {
    for (let turn = 0; turn < 4; turn++) this.engine.maintain(64 * 1024);
  }

  /** Returns undefined if the key does not exist. */
  read(): Reader | undefined {
    const ref = this.find(KEY);
    if (ref === 0) return undefined;
    const collection = this.#collection;
    collection.open(ref);
    return new Reader(this.engine, this.domain, collection);
  }
}

type Step = (world: World, readers: Reader[]) => void;

const change = fc.tuple(fc.nat(NAMES), fc.integer({ min: 1, max: 200 }), fc.boolean()).map(
  ([first, count, isToStay]): Step =>
    (world) =>
      world.change(first, count, isToStay),
);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: change },
  fc.nat(60).map(
    (count): Step =>
      (_, readers) =>
        readers.forEach((reader) => reader.read(count)),
  ),
  fc.constantFrom<Step>(
    (world, readers) => readers.push(...[world.read() ?? []].flat()),
    (world) => world.clean(),
    (world) => world.remove(),
    (world) => world.rename(KEY, OTHER_KEY),
    (world) => world.rename(OTHER_KEY, KEY),
    (world) => world.engine.flush(world.domain),
  ),
);

describe.each(TYPES)('a reader that iterates over a %s across turns', (type) => {
  it('sees the initial contents despite later changes', () => {
    const property = fc.property(
      fc.array(step, { minLength: 4, maxLength: 40 }),
      fc.boolean(),
      (steps, isCompact) => {
        const world = new World(type, isCompact);
        world.change(0, 300, true);
        const readers = [world.read()].filter((reader) => reader !== undefined);
        for (const take of steps) take(world, readers);
        for (const reader of readers) reader.finish();
        // Finished readers retain no memory.
        world.engine.flush(world.domain);
        for (let turn = 0; turn < 100; turn++) world.clean();
        strictEqual(world.engine.report().liveBytes, 0);
      },
    );
    fc.assert(property, { numRuns: runs(50) * EFFORT });
  });
});

it('gives up a snapshot whose copies would exceed its limit', () => {
  const world = new World('hash');
  world.change(0, NAMES, true);
  const { snapshots } = world.engine.collections.store;
  const [limited, other] = [0, 1].map(() => snapshots.take([world.find(KEY)], world.domain));
  limited.bytesMax = 20_000;
  world.change(0, NAMES, false);
  deepStrictEqual([limited.isLost, other.isLost], [true, false]);
  ok(limited.bytes <= limited.bytesMax && other.bytes > limited.bytesMax);
});
