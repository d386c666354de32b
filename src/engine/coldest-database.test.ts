/** The databases of a namespace share its limit, and evict as one. */
import { describe, expect, test } from 'vitest';
import { DomainAccount } from './domain-account.ts';
import type { Domain } from './domain.ts';
import { Engine } from './engine.ts';
import { POLICY_NAMES, type PolicyName } from './policy/index.ts';
import { sequence } from './test-support.ts';

const MIB = 1024 ** 2;
const VALUE = new Uint8Array(1000);
const HOUR_MS = 3_600_000;
const EVICTING = POLICY_NAMES.filter((name) => name !== 'noeviction');

/** Each namespace holds fewer than 4,000 keys. */
class Databases {
  readonly engine: Engine;
  readonly all: Domain[];
  #keys = 0;

  constructor(policy: PolicyName, limit: 'node' | 'quota') {
    const memoryBytes = limit === 'node' ? 4 * MIB : 16 * MIB;
    this.engine = new Engine({ memoryBytes, random: sequence(1) });
    const account = new DomainAccount(limit === 'node' ? Infinity : 3.5 * MIB);
    this.all = [0, 1, 2].map((id) => this.engine.addDomain(id, policy, account));
  }

  /** Returns how many were admitted and stored. */
  write(database: number, count: number, hasTtl = true): number {
    const [{ engine }, domain] = [this, this.all[database]];
    let stored = 0;
    for (let left = count; left > 0; left--) {
      const key = Buffer.from(`key:${this.#keys++}`);
      const deadline = hasTtl ? engine.nowMs + 24 * HOUR_MS : 0;
      if (engine.allocator.isFull(domain)) continue;
      if (engine.set(domain, key, 0, key.length, VALUE, 0, VALUE.length, deadline) !== 0) stored++;
    }
    return stored;
  }

  waitAnHour(): void {
    this.engine.nowMs += HOUR_MS;
    for (const { policy } of this.all) policy.nowSeconds += HOUR_MS / 1000;
  }
}

describe.each(['node', 'quota'] as const)('at the limit of the %s', (limit) => {
  test.each(EVICTING)('%s makes room in one database for another', (policy) => {
    const databases = new Databases(policy, limit);
    databases.write(0, 5000);
    expect([databases.write(1, 500), databases.write(2, 500)]).toEqual([500, 500]);
  });

  test.each(EVICTING.filter((name) => name.startsWith('volatile')))(
    '%s evicts beside a larger database of permanent keys',
    (policy) => {
      const databases = new Databases(policy, limit);
      databases.write(0, 2800, false);
      expect([databases.write(1, 5000), databases.all[0].items]).toEqual([5000, 2800]);
    },
  );

  test.each(EVICTING.filter((name) => !name.endsWith('random')))(
    '%s evicts the old keys of a small database before the new ones of a large one',
    (policy) => {
      const databases = new Databases(policy, limit);
      databases.write(0, 1000);
      databases.waitAnHour();
      databases.write(1, 3000);
      expect(databases.all[0].items).toBeLessThan(1000);
      expect(databases.all[1].items).toBe(3000);
    },
  );

  /** A script enlarges a key in database 0. Database 1 has an older key of that name. */
  function afterReplacing(policy: PolicyName, usesOther: boolean): Domain[] {
    const databases = new Databases(policy, limit);
    const { engine, all } = databases;
    const key = Buffer.from('same');
    const set = (domain: Domain, value: Uint8Array) =>
      engine.set(domain, key, 0, key.length, value, 0, value.length, engine.nowMs + 2 * HOUR_MS);
    set(all[1], VALUE);
    databases.waitAnHour();
    databases.write(0, 3000);
    engine.allocator.claim.begin(all[0]);
    if (usesOther) engine.pin(all[1], key, 0, key.length);
    set(all[0], VALUE);
    set(all[0], new Uint8Array(MIB));
    return all;
  }

  test.each(EVICTING)("%s spares a script's key that has the name of one it replaces", (policy) => {
    const [own, other] = afterReplacing(policy, true);
    expect([own.evicted > 0, other.items]).toEqual([true, 1]);
  });

  test.each(EVICTING.filter((name) => !name.endsWith('random')))(
    "%s evicts a key with the name of a script's key in another database",
    (policy) => {
      const [own, other] = afterReplacing(policy, false);
      expect([own.items > 0, other.items]).toEqual([true, 0]);
    },
  );

  test.each(EVICTING)('%s evicts from other databases for a script', (policy) => {
    const databases = new Databases(policy, limit);
    const { claim } = databases.engine.allocator;
    for (const database of [1, 2]) databases.write(database, 2000);
    claim.begin(databases.all[0]);
    expect([databases.write(0, 2800), databases.all[0].items]).toEqual([2800, 2800]);
  });
});
