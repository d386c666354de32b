/** Expired keys are reclaimed before any live key is evicted or any write is rejected. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { DeadlineIndex } from './deadline-index.ts';
import { Engine, POLICY_NAMES, TURN_BYTES, type Domain, type PolicyName } from './index.ts';
import { randomRecord, sequence } from './test-support.ts';

const MIB = 1024 * 1024;

/** An engine with a few domains, and a reference model of its contents. */
class Model {
  readonly engine: Engine;
  readonly domains: readonly Domain[];
  /** Expiry time by domain and key. 0 means no expiry. */
  readonly deadlines = new Map<string, number>();

  constructor(policy: PolicyName, memoryBytes: number) {
    this.engine = new Engine({
      memoryBytes,
      random: sequence(3),
      onRemoval: (domain, octets, start, length, reason) => {
        const name = `${domain.id}/${Buffer.from(octets.slice(start, start + length)).toString()}`;
        if (reason === 'evicted') expect(this.expired()).toEqual([]);
        else expect(this.expired()).toContain(name);
        this.deadlines.delete(name);
      },
    });
    this.engine.nowMs = 1_700_000_000_000;
    this.domains = [0, 1, 2].map((id) => this.engine.addDomain(id, policy));
  }

  expired(): string[] {
    const { nowMs } = this.engine;
    return [...this.deadlines].filter(([, at]) => at !== 0 && at <= nowMs).map(([name]) => name);
  }

  set(id: number, name: string, bytes: number, ttlMs: number): boolean {
    const { engine } = this;
    const key = Buffer.from(name);
    const deadline = ttlMs === 0 ? 0 : engine.nowMs + ttlMs;
    const value = new Uint8Array(bytes);
    const ref = engine.set(this.domains[id], key, 0, key.length, value, 0, bytes, deadline);
    if (ref !== 0) this.deadlines.set(`${id}/${name}`, deadline);
    return ref !== 0;
  }

  expire(id: number, name: string, ttlMs: number): void {
    const { engine } = this;
    const key = Buffer.from(name);
    const ref = engine.find(this.domains[id], key, 0, key.length);
    if (ref === 0) return;
    const deadline = ttlMs === 0 ? 0 : engine.nowMs + ttlMs;
    engine.setDeadline(this.domains[id], ref, deadline);
    this.deadlines.set(`${id}/${name}`, deadline);
  }
}

describe.each(POLICY_NAMES)('with %s', (policy) => {
  test('no live key is evicted and no write is rejected while expired keys remain', () => {
    const ttl = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 3000 }), fc.constant(10 ** 9));
    const step = fc.record({
      do: fc.constantFrom(...(['set', 'set', 'set', 'set', 'expire', 'wait', 'maintain'] as const)),
      domain: fc.nat(2),
      key: fc.nat(200),
      bytes: fc.oneof(fc.nat(300), fc.nat(15_000)),
      ttl,
    });
    fc.assert(
      fc.property(fc.array(step, { minLength: 150, maxLength: 300, size: 'max' }), (steps) => {
        const model = new Model(policy, MIB);
        for (const { do: what, domain, key, bytes, ttl: ttlMs } of steps) {
          if (what === 'wait') model.engine.nowMs += ttlMs % 5000;
          else if (what === 'maintain') model.engine.maintain(bytes);
          else if (what === 'expire') model.expire(domain, `key:${key}`, ttlMs);
          else if (!model.set(domain, `key:${key}`, bytes, ttlMs)) {
            expect(model.expired()).toEqual([]);
          }
        }
      }),
      { numRuns: 5 * EFFORT },
    );
  });
});

test('finds a few expired keys among many live ones', () => {
  const model = new Model('lru', 4 * MIB);
  const { engine } = model;
  let count = 0;
  // One key in 300, spread over the whole memory.
  while (engine.arena.bytesLive < 3 * MIB) {
    model.set(count % 3, `key:${count}`, 100, count % 300 === 0 ? 1000 : 10 ** 6);
    count++;
  }
  engine.nowMs += 1001;
  const expired = model.expired().length;
  expect(expired).toBeGreaterThan(50);
  let turns = 0;
  while (engine.maintain(TURN_BYTES) === 'behind') turns++;
  expect(model.expired()).toEqual([]);
  expect(turns).toBeLessThan(expired / 20);
});

describe('while expiry is paused', () => {
  test('expired keys are not reclaimed, but are not returned either', () => {
    const model = new Model('lru', 4 * MIB);
    const { engine, domains } = model;
    for (let i = 0; i < 100; i++) model.set(0, `key:${i}`, 100, i < 50 ? 1000 : 0);
    engine.sweep.isPaused = true;
    engine.nowMs += 2000;
    engine.setMemoryBytes(MIB);
    while (engine.maintain(TURN_BYTES) === 'behind');
    const find = (name: string) => engine.read(domains[0], Buffer.from(name), 0, name.length);
    expect(find('key:7')).toBe(0);
    expect(find('key:70')).not.toBe(0);
    const drawn = randomRecord(engine, domains[0]);
    expect(drawn).not.toBe(0);
    expect(engine.arena.isExpired(drawn, engine.nowMs)).toBe(false);
    expect([domains[0].items, domains[0].expired]).toEqual([100, 0]);
    // A write to an expired key replaces it with a new key.
    model.set(0, 'key:7', 10, 0);
    expect([domains[0].items, domains[0].expired]).toEqual([100, 1]);
    engine.sweep.isPaused = false;
    while (engine.maintain(TURN_BYTES) === 'behind');
    expect([domains[0].items, domains[0].expired]).toEqual([51, 50]);
  });

  test('a database with only expired keys has no random key', () => {
    const model = new Model('lru', MIB);
    for (let i = 0; i < 9; i++) model.set(0, `key:${i}`, 100, 1);
    model.engine.sweep.isPaused = true;
    model.engine.nowMs += 2;
    expect(randomRecord(model.engine, model.domains[0])).toBe(0);
    expect(model.domains[0].items).toBe(9);
  });
});

test('the work of freeing a record does not grow with its size', () => {
  const turnsFor = (bytes: number): number => {
    const model = new Model('lru', 16 * MIB);
    for (let i = 0; i < 500; i++) model.set(0, `key:${i}`, bytes, 1000);
    model.engine.nowMs += 2000;
    let turns = 1;
    while (model.engine.maintain(TURN_BYTES) === 'behind') turns++;
    expect(model.deadlines.size).toBe(0);
    return turns;
  };
  expect(turnsFor(20_000)).toBeLessThanOrEqual(turnsFor(100) * 3);
});

test('the expiry index finds each due page, as a reference model does', () => {
  const step = fc.record({
    do: fc.constantFrom(...(['lower', 'lower', 'lower', 'sweep', 'empty'] as const)),
    segment: fc.oneof(fc.nat(3), fc.nat(500)),
    unit: fc.nat(2 ** 13 - 1),
    at: fc.nat(1000),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const index = new DeadlineIndex(13);
      const pages = new Map<number, number>();
      for (let segment = 0; segment <= 500; segment++) index.empty(segment);
      for (const { do: what, segment, unit, at } of steps) {
        const ref = segment * 2 ** 13 + unit;
        const page = ref >>> 11;
        if (what === 'lower') {
          index.lower(ref, at);
          pages.set(page, Math.min(at, pages.get(page) ?? Infinity));
        } else if (what === 'empty') {
          index.empty(segment);
          for (let i = 0; i < 4; i++) pages.delete(segment * 4 + i);
        } else {
          const due = index.pageDue(at);
          expect(due === -1).toBe([...pages.values()].every((earliest) => earliest > at));
          if (due === -1) continue;
          expect(pages.get(due)).toBeLessThanOrEqual(at);
          index.setEarliest(due, Infinity);
          pages.delete(due);
        }
        expect(index.earliestMs).toBe(Math.min(Infinity, ...pages.values()));
      }
    }),
  );
});
