import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import type { Domain } from '../domain.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';

const KEY = Buffer.from('key');
const NONE = new Uint8Array(0);

const byName = ([one]: [string, string], [other]: [string, string]): number =>
  one < other ? -1 : 1;

/** A hash in an engine with constant compaction, and its reference model. */
class Pair {
  readonly engine = new Engine({ memoryBytes: 4 * 1024 * 1024, random: sequence(3) });
  readonly domain: Domain = this.engine.addDomain(0, 'noeviction');
  readonly model = new Map<string, string>();

  constructor(entriesMax: number) {
    this.engine.collections.store.limits.hashEntriesMax = entriesMax;
  }

  #ref(): number {
    return this.engine.find(this.domain, KEY, 0, KEY.length);
  }

  change(field: string, value: string | undefined): void {
    const { engine, domain, model } = this;
    const name = Buffer.from(field);
    const data = Buffer.from(value ?? '');
    ok(engine.reserveParts(domain, 4096 + data.length));
    const { collections } = engine;
    const { hash } = collections;
    const ref = this.#ref();
    if (ref === 0) ok(collections.create(domain, KEY, 0, KEY.length, hash));
    else hash.edit(domain, ref);
    if (value === undefined) {
      strictEqual(hash.cut(name, 0, name.length), model.delete(field));
    } else {
      const isNew = hash.put(name, 0, name.length, data, 0, data.length);
      strictEqual(isNew, !model.has(field));
      model.set(field, value);
    }
    strictEqual(hash.count, model.size);
    const closed = hash.close();
    if (model.size === 0) engine.remove(domain, closed);
  }

  /** Runs compaction, which moves live parts and records between segments. */
  clean(): void {
    for (let turn = 0; turn < 8; turn++) this.engine.maintain(64 * 1024);
  }

  compare(isOrdered: boolean): void {
    const ref = this.#ref();
    strictEqual(ref === 0, this.model.size === 0);
    if (ref === 0) return;
    const { hash } = this.engine.collections;
    hash.open(ref);
    const found: Array<[string, string]> = [];
    for (hash.begin(); hash.next();) {
      found.push([
        Buffer.from(hash.octets.slice(hash.nameStart, hash.valueStart)).toString(),
        Buffer.from(
          hash.octets.slice(hash.valueStart, hash.valueStart + hash.valueLength),
        ).toString(),
      ]);
    }
    const wanted = [...this.model];
    if (!isOrdered) for (const each of [found, wanted]) each.sort(byName);
    deepStrictEqual(found, wanted);
    for (const [field, value] of this.model) {
      const name = Buffer.from(field);
      ok(hash.find(name, 0, name.length));
      strictEqual(hash.valueLength, Buffer.byteLength(value));
    }
    const { domain, engine } = this;
    strictEqual(domain.bytes, engine.arena.bytesLive);
    strictEqual(domain.bytes, engine.arena.recordBytes(ref));
  }
}

describe('a hash in the engine', () => {
  it('matches a Map in every encoding while compaction moves its parts', () => {
    const change = fc.record({
      field: fc.integer({ min: 0, max: 60 }),
      length: fc.constantFrom(0, 1, 20, 127, 128, 300, 5000),
      nameLength: fc.constantFrom(0, 0, 0, 127, 128, 2000),
      isCut: fc.boolean(),
    });
    fc.assert(
      fc.property(
        fc.constantFrom(2, 8, 512),
        fc.array(change, { minLength: 1, maxLength: 150 }),
        (entriesMax, changes) => {
          const pair = new Pair(entriesMax);
          for (const [at, { field, length, nameLength, isCut }] of changes.entries()) {
            // Long names differ only before the bytes that their tag depends on.
            pair.change(
              `field-${field}`.padEnd(nameLength, '.'),
              isCut ? undefined : 'v'.repeat(length),
            );
            if (at % 16 === 0) pair.clean();
          }
          pair.compare(false);
        },
      ),
      { numRuns: 60 * EFFORT },
    );
  });

  it('keeps insertion order while it is small', () => {
    const pair = new Pair(512);
    for (let at = 0; at < 200; at++) pair.change(`f${(at * 37) % 200}`, `${at}`);
    pair.change('f37', 'changed');
    pair.change('f74', undefined);
    pair.change('f74', 'again');
    pair.compare(true);
  });

  it('holds thousands of fields, scans each once, and frees all its memory', () => {
    const pair = new Pair(512);
    for (let at = 0; at < 20_000; at++) pair.change(`member:${at}`, `${at}`);
    pair.compare(false);
    const { hash } = pair.engine.collections;
    const seen = new Map<string, number>();
    let cursor = 0;
    do {
      hash.open(pair.engine.find(pair.domain, KEY, 0, KEY.length));
      cursor = hash.scan(cursor, 50, () => {
        const name = Buffer.from(hash.octets.slice(hash.nameStart, hash.valueStart)).toString();
        seen.set(name, (seen.get(name) ?? 0) + 1);
      });
      // A field that exists throughout the scan is returned once, despite other changes.
      for (let more = 0; more < 20; more++) pair.change(`other:${seen.size}:${more}`, 'x');
      for (let less = 0; less < 40; less++)
        pair.change(`member:${10_000 + seen.size + less}`, undefined);
    } while (cursor !== 0);
    for (let at = 0; at < 10_000; at++) strictEqual(seen.get(`member:${at}`), 1, `member:${at}`);
    for (const field of pair.model.keys()) pair.change(field, undefined);
    expect(pair.engine.arena.bytesLive).toBe(0);
  });

  it('is freed incrementally after it is deleted', () => {
    const pair = new Pair(512);
    for (let at = 0; at < 20_000; at++) pair.change(`member:${at}`, 'value');
    const { engine, domain } = pair;
    engine.remove(domain, engine.find(domain, KEY, 0, KEY.length));
    expect(domain.bytes).toBe(0);
    expect(engine.arena.bytesLive).toBeGreaterThan(100_000);
    while (engine.maintain(64 * 1024) !== 'done');
    expect(engine.arena.bytesLive).toBe(0);
  });

  it('can be overwritten by a string without leaking memory', () => {
    const pair = new Pair(512);
    pair.change('a', 'b');
    const { engine, domain } = pair;
    engine.set(domain, KEY, 0, KEY.length, NONE, 0, 0, 0);
    expect(engine.arena.isCollection(engine.find(domain, KEY, 0, KEY.length))).toBe(false);
    expect(domain.bytes).toBe(engine.arena.bytesLive);
    pair.model.clear();
    engine.remove(domain, engine.find(domain, KEY, 0, KEY.length));
    expect(engine.arena.bytesLive).toBe(0);
  });
});
