import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import type { Domain } from '../domain.ts';
import type { RemovalReason } from '../engine-options.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';

const KEY = Buffer.from('key');
const BEGIN_MS = 1_800_000_000_000;

interface Field {
  readonly value: string;
  /** 0 means no expiry. */
  readonly deadlineMs: number;
}

/** A hash in an engine with constant compaction, and its reference model. */
class Pair {
  readonly removed: RemovalReason[] = [];
  told = 0;
  readonly engine = new Engine({
    memoryBytes: 4 * 1024 * 1024,
    random: sequence(3),
    onRemoval: (_domain, _octets, _start, _length, reason) => this.removed.push(reason),
    onFieldsExpired: () => this.told++,
  });
  readonly domain: Domain = this.engine.addDomain(0, 'noeviction');
  readonly model = new Map<string, Field>();

  constructor(entriesMax: number) {
    this.engine.nowMs = BEGIN_MS;
    this.engine.collections.store.limits.hashEntriesMax = entriesMax;
  }

  get ref(): number {
    return this.engine.find(this.domain, KEY, 0, KEY.length);
  }

  /** @param value undefined removes the field */
  change(field: string, value: string | undefined): void {
    this.#edit(() => {
      const { hash } = this.engine.collections;
      const name = Buffer.from(field);
      const data = Buffer.from(value ?? '');
      if (value === undefined) {
        strictEqual(hash.cut(name, 0, name.length), this.model.delete(field));
        return;
      }
      const isNew = hash.put(name, 0, name.length, data, 0, data.length);
      strictEqual(isNew, !this.model.has(field));
      this.model.set(field, { value, deadlineMs: 0 });
    });
  }

  /** Sets a value and a TTL together. */
  give(field: string, value: string, afterMs: number): void {
    this.#edit(() => {
      const { hash } = this.engine.collections;
      const [name, data] = [Buffer.from(field), Buffer.from(value)];
      const deadlineMs = afterMs === 0 ? 0 : this.engine.nowMs + afterMs;
      strictEqual(hash.find(name, 0, name.length), this.model.has(field));
      const isNew = hash.give(name, 0, name.length, data, 0, data.length, deadlineMs);
      strictEqual(isNew, !this.model.has(field));
      this.model.set(field, { value, deadlineMs });
    });
  }

  time(field: string, afterMs: number): void {
    if (this.model.size === 0) return;
    this.#edit(() => {
      const name = Buffer.from(field);
      const deadlineMs = afterMs === 0 ? 0 : this.engine.nowMs + afterMs;
      const { hash } = this.engine.collections;
      const old = this.model.get(field);
      strictEqual(hash.setDeadline(name, 0, name.length, deadlineMs), old !== undefined);
      if (old !== undefined) this.model.set(field, { value: old.value, deadlineMs });
    });
  }

  #edit(change: () => void): void {
    const { engine, domain } = this;
    const { collections } = engine;
    ok(engine.reserveParts(domain, 16 * 1024));
    const { ref } = this;
    if (ref === 0) ok(collections.create(domain, KEY, 0, KEY.length, collections.hash));
    else collections.hash.edit(domain, ref);
    change();
    strictEqual(collections.hash.count, this.model.size);
    const closed = collections.hash.close();
    if (this.model.size === 0) engine.remove(domain, closed);
  }

  /** Advances the clock. */
  pass(milliseconds: number): void {
    this.engine.nowMs += milliseconds;
    for (const [field, { deadlineMs }] of this.model) {
      if (deadlineMs !== 0 && deadlineMs <= this.engine.nowMs) this.model.delete(field);
    }
  }

  keepHouse(): void {
    for (let turn = 0; turn < 8; turn++) this.engine.maintain(64 * 1024);
  }

  compare(): void {
    const { engine, domain, ref, model } = this;
    strictEqual(ref === 0, model.size === 0);
    if (ref === 0) return;
    const { hash } = engine.collections;
    hash.open(ref);
    strictEqual(hash.count, model.size);
    const seen = new Map<string, Field>();
    const note = (): void => {
      const { octets, nameStart, valueStart, valueLength, deadlineMs } = hash;
      const value = Buffer.from(octets.slice(valueStart, valueStart + valueLength)).toString();
      const name = Buffer.from(octets.slice(nameStart, valueStart)).toString();
      seen.set(name, { value, deadlineMs });
    };
    for (hash.begin(); hash.next();) note();
    deepStrictEqual(seen, model);
    seen.clear();
    for (let cursor = 0; ;) {
      cursor = hash.scan(cursor, 3, note);
      if (cursor === 0) break;
    }
    strictEqual(seen.size, model.size);
    for (let field = 0; field < 40; field++) {
      const name = Buffer.from(`field-${field}`);
      strictEqual(hash.find(name, 0, name.length), model.has(`field-${field}`));
    }
    strictEqual(domain.bytes, engine.arena.recordBytes(ref));
  }
}

const step = fc.oneof(
  fc.record({
    kind: fc.constant('change' as const),
    field: fc.nat(40),
    length: fc.option(fc.constantFrom(0, 1, 127, 128, 300, 5000), { nil: undefined }),
  }),
  fc.record({
    kind: fc.constant('give' as const),
    field: fc.nat(40),
    length: fc.constantFrom(1, 1, 128, 5000),
    afterMs: fc.constantFrom(0, 1, 10, 1000),
  }),
  fc.record({
    kind: fc.constant('time' as const),
    field: fc.nat(40),
    afterMs: fc.constantFrom(0, 1, 10, 10, 20, 1000),
  }),
  fc.record({
    kind: fc.constant('pass' as const),
    ms: fc.constantFrom(1, 9, 30),
    keeps: fc.boolean(),
  }),
);

describe('fields of a hash', () => {
  it('are visible until they expire and never after, in every encoding', () => {
    fc.assert(
      fc.property(
        fc.constantFrom(2, 8, 512),
        fc.array(step, { minLength: 1, maxLength: 200 }),
        (entriesMax, steps) => {
          const pair = new Pair(entriesMax);
          for (const of of steps) {
            const field = 'field' in of ? `field-${of.field}` : '';
            if (of.kind === 'change') {
              pair.change(field, of.length === undefined ? undefined : 'v'.repeat(of.length));
            } else if (of.kind === 'give') {
              pair.give(field, 'g'.repeat(of.length), of.afterMs);
            } else if (of.kind === 'time') {
              pair.time(field, of.afterMs);
            } else {
              pair.pass(of.ms);
              if (of.keeps) pair.keepHouse();
            }
            pair.compare();
          }
          pair.pass(2000);
          pair.keepHouse();
          pair.compare();
          strictEqual(pair.engine.arena.bytesLive, pair.domain.bytes);
        },
      ),
      { numRuns: 60 * EFFORT },
    );
  });

  it('expire incrementally, and the hash is deleted with the last one', () => {
    const pair = new Pair(512);
    for (let at = 0; at < 20_000; at++) {
      pair.change(`member:${at}`, 'value');
      // All expire together, except one that expires later.
      pair.time(`member:${at}`, at === 7 ? 5000 : 1000);
    }
    const { engine, domain } = pair;
    pair.pass(1000);
    pair.compare();
    expect(engine.maintain(4096)).toBe('behind');
    expect(domain.bytes).toBeGreaterThan(500_000);
    while (engine.maintain(4096) !== 'done');
    expect(domain.bytes).toBeLessThan(300);
    expect(pair.told).toBeGreaterThan(100);
    expect(domain.expiredFields).toBe(19_999);
    pair.compare();
    pair.pass(4000);
    pair.keepHouse();
    expect([domain.items, engine.arena.bytesLive, pair.removed]).toEqual([0, 0, ['emptied']]);
    expect(domain.expiredFields).toBe(20_000);
  });

  it('use no extra memory without a TTL, and free it when the TTL is removed', () => {
    const [plain, timed] = [new Pair(512), new Pair(512)];
    for (const pair of [plain, timed]) {
      for (let at = 0; at < 1000; at++) pair.change(`member:${at}`, 'value');
    }
    const { bytes } = plain.domain;
    expect(timed.domain.bytes).toBe(bytes);
    for (let at = 0; at < 1000; at++) timed.time(`member:${at}`, 1000);
    expect(timed.domain.bytes - bytes).toBeGreaterThan(20_000);
    for (let at = 0; at < 1000; at++) timed.time(`member:${at}`, 0);
    // Parts that have shrunk keep some spare capacity.
    expect(timed.domain.bytes - bytes).toBeLessThan(bytes / 4);
    timed.pass(2000);
    timed.keepHouse();
    timed.compare();
  });

  it('keep their TTLs after a rename and on a replica', () => {
    const pair = new Pair(8);
    const { engine, domain } = pair;
    for (let at = 0; at < 30; at++) {
      pair.change(`field-${at}`, `${at}`);
      if (at % 2 === 0) pair.time(`field-${at}`, 100 + at);
    }
    const { collections } = engine;
    const { journal } = collections.store;
    journal.isOn = true;
    collections.describe(pair.ref, journal);
    const noted = journal.out.bytes.slice(0, journal.out.length);
    journal.isOn = false;
    const name = Buffer.from('other');
    ok(engine.reserveParts(domain, 64 * 1024));
    const bytes = Buffer.concat([name, noted]);
    engine.isApplying = true;
    collections.apply(domain, bytes, 0, name.length, name.length, bytes.length, 0);
    engine.isApplying = false;
    const old = pair.ref;
    const to = collections.rename(domain, old, Buffer.from('third'), 0, 5);
    engine.remove(domain, pair.ref);
    pair.pass(115);
    for (const ref of [to, engine.findCopy(domain, name, 0, name.length)]) {
      collections.hash.open(ref);
      expect(collections.hash.count).toBe(pair.model.size);
    }
    expect(pair.model.size).toBe(22);
    pair.keepHouse();
    collections.hash.open(engine.find(domain, Buffer.from('third'), 0, 5));
    expect(collections.hash.tree.count).toBe(22);
    // A replica leaves expiry to its primary.
    collections.hash.open(engine.findCopy(domain, name, 0, name.length));
    expect(collections.hash.tree.count).toBe(30);
  });
});
