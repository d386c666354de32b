import { equal, ok } from 'node:assert';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../test/harness/effort.ts';
import type { LentBytes } from '../base/runtime/index.ts';
import { canRenameInPlace, Engine, POLICY_NAMES, renameInPlace, type Domain } from './index.ts';
import { sequence } from './test-support.ts';

const KEYS = [1, 2, 7, 8, 30, 900, 3000].map((length) => Buffer.alloc(length, length));
const ACTIONS = ['set', 'set', 'set', 'lend', 'lend', 'rename', 'rename', 'move'] as const;
const step = fc.record({
  action: fc.constantFrom(...ACTIONS, 'edit', 'grow', 'remove', 'release', 'wait', 'flush'),
  domain: fc.nat(1),
  key: fc.constantFrom(...KEYS),
  other: fc.constantFrom(...KEYS),
  // Segments have 16 KiB, and a record above 4 KiB has its own.
  length: fc.oneof(fc.constantFrom(3000, 4070, 8192, 150_000), fc.integer({ min: 1, max: 20_000 })),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** An engine that is small enough to evict, beside the values that it should have. */
class Model {
  readonly engine = new Engine({ memoryBytes: 1024 * 1024, random: sequence(1) });
  readonly domains: Domain[];
  readonly loans: Array<{ lent: LentBytes; expected: Buffer }> = [];
  readonly #values = [new Map<Buffer, Buffer>(), new Map<Buffer, Buffer>()];
  renames = 0;
  #version = 0;

  constructor(policy: (typeof POLICY_NAMES)[number]) {
    this.domains = [0, 1].map((id) => this.engine.addDomain(id, policy));
  }

  apply({ action, domain: id, key, other, length }: Step): void {
    const { engine } = this;
    const { arena } = engine;
    const [domain, values] = [this.domains[id], this.#values[id]];
    const ref = engine.find(domain, key, 0, key.length);
    const old = values.get(key) ?? Buffer.alloc(0);
    if (action === 'set') {
      const value = Buffer.alloc(length, `${++this.#version},`);
      const deadlineMs = length % 3 === 0 ? engine.nowMs + 10 : 0;
      if (engine.set(domain, key, 0, key.length, value, 0, length, deadlineMs) !== 0)
        values.set(key, value);
    } else if (action === 'release') {
      this.loans.shift()?.lent.release();
    } else if (action === 'wait') {
      engine.nowMs += 6;
      engine.maintain(1024 * 1024);
    } else if (action === 'flush') {
      engine.flush(domain);
    } else if (ref === 0) {
      values.delete(key);
    } else if (action === 'lend') {
      this.loans.push({ lent: arena.loans.lend(ref), expected: old });
    } else if (action === 'remove') {
      engine.remove(domain, ref);
    } else if (action === 'edit') {
      arena.octets(ref)[arena.valueStart(ref)] = 0;
      values.set(key, Buffer.concat([Buffer.of(0), old.subarray(1)]));
    } else if (action === 'grow') {
      if (!engine.reserve(domain, key.length, old.length + 5, ref)) return;
      if (engine.find(domain, key, 0, key.length) === 0) return;
      engine.resize(domain, key, 0, key.length, old.length + 5);
      values.set(key, Buffer.concat([old, Buffer.alloc(5)]));
    } else if (action === 'move') {
      const target = this.domains[1 - id];
      const isTaken = engine.find(target, key, 0, key.length) !== 0;
      if (isTaken || !canRenameInPlace(arena, ref, key.length)) return;
      const deadlineMs = arena.deadline(ref);
      renameInPlace(engine, target, ref, key, domain);
      values.delete(key);
      this.#values[1 - id].set(key, old);
      equal(engine.find(target, key, 0, key.length), ref);
      equal(arena.deadline(ref), deadlineMs);
    } else if (other !== key && canRenameInPlace(arena, ref, other.length)) {
      const replaced = engine.find(domain, other, 0, other.length);
      if (replaced !== 0) engine.remove(domain, replaced);
      const deadlineMs = arena.deadline(ref);
      renameInPlace(engine, domain, ref, other);
      values.set(other, old).delete(key);
      equal(engine.find(domain, other, 0, other.length), ref);
      equal(arena.deadline(ref), deadlineMs);
      this.renames++;
    }
  }

  /** Avoids `valueStart`, which would recall the loans. */
  check(): void {
    const { engine } = this;
    const { arena } = engine;
    for (const { lent, expected } of this.loans)
      ok(expected.equals(lent.view(0)), 'a loan changed');
    for (const [id, domain] of this.domains.entries()) {
      let [bytes, payloadBytes] = [0, 0];
      for (const key of KEYS) {
        const ref = engine.find(domain, key, 0, key.length);
        if (ref === 0) continue;
        const expected = Buffer.concat([key, this.#values[id].get(key) ?? Buffer.alloc(0)]);
        const start = arena.keyStart(ref);
        const end = start + arena.keyLength(ref) + arena.valueLength(ref);
        ok(expected.equals(arena.octets(ref).subarray(start, end)), 'a record changed');
        bytes += arena.recordBytes(ref);
        payloadBytes += expected.length;
      }
      equal(domain.bytes, bytes);
      equal(domain.payloadBytes, payloadBytes);
    }
  }
}

test('lent and renamed values keep their bytes, whatever happens to the records', () => {
  let renames = 0;
  const steps = fc.array(step, { minLength: 100, maxLength: 150 });
  fc.assert(
    fc.property(fc.constantFrom(...POLICY_NAMES), steps, (policy, all) => {
      const model = new Model(policy);
      for (const each of all) {
        model.apply(each);
        model.check();
      }
      for (const { lent } of model.loans) lent.release();
      equal(model.engine.arena.loans.areOut, false);
      renames += model.renames;
    }),
    { numRuns: runs(80) },
  );
  expect(renames).toBeGreaterThan(runs(40));
});
