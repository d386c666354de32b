import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { asRevision, type Namespace, type Push, type Tenant } from '../../model/index.ts';
import { Engine, type Domain } from '../../engine/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { Tenants } from './tenants.ts';

function createTenants(): { tenants: Tenants; engine: Engine } {
  const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
  const engine = new Engine({ memoryBytes: 1024 ** 2, random });
  return { tenants: new Tenants(engine, engine.addDomain(0, 'lru')), engine };
}

/** The leader's store, with the state at every revision. */
class Store {
  readonly states: Array<{ tenants: Map<string, Tenant>; namespaces: Map<string, Namespace> }> = [];
  #tenantNumber = 1;
  #namespaceNumber = 1;

  constructor() {
    this.states.push({
      tenants: new Map([['default', tenantOf('default', 0)]]),
      namespaces: new Map([['default/default', namespaceOf('default', 'default', 0)]]),
    });
  }

  get revision(): number {
    return this.states.length;
  }

  at(revision: number): Store['states'][number] {
    return this.states[revision - 1];
  }

  change({ kind, name }: { kind: string; name: string }): void {
    const before = this.at(this.revision);
    const tenants = new Map(before.tenants);
    const namespaces = new Map(before.namespaces);
    if (kind === 'create' && !tenants.has(name)) {
      tenants.set(name, tenantOf(name, this.#tenantNumber++));
      namespaces.set(`${name}/default`, namespaceOf(name, 'default', this.#namespaceNumber++));
    } else if (kind === 'namespace' && tenants.has(name) && !namespaces.has(`${name}/more`)) {
      namespaces.set(`${name}/more`, namespaceOf(name, 'more', this.#namespaceNumber++));
    } else if (kind === 'drop namespace') {
      namespaces.delete(`${name}/more`);
    } else if (kind === 'delete') {
      tenants.delete(name);
      for (const path of ['default', 'more']) namespaces.delete(`${name}/${path}`);
    }
    this.states.push({ tenants, namespaces });
  }

  /** The records changed after `since`, as of `revision`. */
  push(since: number, revision: number): Push<'tenants'> {
    const now = this.at(revision);
    const tenants = this.#touched('tenants', since, revision);
    const namespaces = this.#touched('namespaces', since, revision);
    return {
      since: asRevision(since),
      revision: asRevision(revision),
      tenants: tenants.map((key) => now.tenants.get(key)).filter((it) => it !== undefined),
      namespaces: namespaces.map((key) => now.namespaces.get(key)).filter((it) => it !== undefined),
      removedTenants: since === 0 ? [] : tenants.filter((key) => !now.tenants.has(key)),
      removedNamespaces: (since === 0 ? [] : namespaces)
        .filter((key) => !now.namespaces.has(key))
        .map((path) => {
          const [tenant, name] = path.split('/');
          return { tenant, name };
        }),
      namespaceNext: this.#namespaceNext(revision),
    };
  }

  #namespaceNext(revision: number): number {
    const made = this.states
      .slice(0, revision)
      .flatMap(({ namespaces }) => [...namespaces.values()]);
    return Math.max(0, ...made.map(({ number }) => number)) + 1;
  }

  #touched(what: 'tenants' | 'namespaces', since: number, revision: number): string[] {
    if (since === 0) return [...this.at(revision)[what].keys()];
    const touched = new Set<string>();
    for (let at = since + 1; at <= revision; at++) {
      const [before, after] = [this.at(at - 1)[what], this.at(at)[what]];
      for (const key of [...before.keys(), ...after.keys()]) {
        if (before.get(key) !== after.get(key)) touched.add(key);
      }
    }
    return [...touched];
  }
}

const change = fc.record({
  kind: fc.constantFrom('create', 'create', 'namespace', 'drop namespace', 'delete'),
  name: fc.constantFrom('a', 'b', 'c'),
});

describe('tenants', () => {
  test('keep a namespace pinned to its slot, even if an older release omits the slot', () => {
    const { tenants } = createTenants();
    const all = [tenantOf('default', 0)];
    const first = namespaceOf('default', 'default', 0);
    const jobs = namespaceOf('default', 'jobs', 1);
    tenants.apply({ ...tenantsPush(1, all, [first]), oneShard: [{ ...jobs, slot: 7 }] }, 0);
    tenants.apply(tenantsPush(2, all, [first, jobs]), 0);
    const found = tenants.find('default', 'jobs');
    if (found === undefined) throw new Error('the namespace is not there');
    expect([0, 1].map((database) => tenants.databaseOf(found, database)?.slot)).toEqual([7, 7]);
    expect(tenants.areHome(0, 7) && !tenants.areHome(8, 9)).toBe(true);
  });

  test('match the store after any mix of full, incremental and overlapping pushes', () => {
    const pushes = fc.array(fc.tuple(fc.nat(6), fc.integer({ min: 1, max: 12 })), {
      maxLength: 12,
    });
    fc.assert(
      fc.property(fc.array(change, { maxLength: 40 }), pushes, (changes, drawn) => {
        const store = new Store();
        for (const one of changes) store.change(one);
        const { tenants, engine } = createTenants();
        let known = 0;
        for (const [back, forward] of [...drawn, [0, store.revision] as const]) {
          // As `MetaLink` guarantees: never backwards, and never with a gap.
          const since = Math.max(0, known - back);
          const to = Math.min(store.revision, known + forward);
          if (to === known) continue;
          const gone = tenants.apply(store.push(since, to), 0);
          known = to;
          for (const { databases } of gone) {
            for (const domain of databases.values()) expect(domain.isLeaving).toBe(true);
          }
          for (const path of store.at(known).namespaces.keys()) {
            const [tenant, name] = path.split('/');
            const namespace = tenants.find(tenant, name);
            for (const database of [0, 7]) {
              const domain = namespace && tenants.databaseOf(namespace, database);
              expect(domain?.isLeaving).toBe(false);
              if (domain === undefined) continue;
              const key = Buffer.from(`${tenants.numberOf(domain)}`);
              engine.set(domain, key, 0, key.length, key, 0, key.length, 0);
            }
          }
        }
        const { namespaces } = store.at(known);
        for (const tenant of ['a', 'b', 'c', 'default']) {
          for (const name of ['default', 'more']) {
            const record = namespaces.get(`${tenant}/${name}`);
            const found = tenants.find(tenant, name);
            expect(found?.record.number).toBe(record?.number);
            for (const [database, domain] of found?.databases ?? []) {
              const number = tenants.numberOf(domain);
              if (database === 0) expect(number).toBe(record?.number);
              expect(tenants.numbered(number)).toBe(domain);
              expect(tenants.namespaceOf(domain)).toBe(found);
              expect(tenants.databaseNumberOf(domain)).toBe(database);
              // No data is inherited from an earlier namespace with the same name.
              expect(domain.items).toBe(1);
            }
          }
        }
        const domains = [...tenants.domains()];
        expect(new Set(domains).size).toBe(domains.length);
        for (let number = 1; number < 60; number++) {
          const was = store.states
            .slice(0, known)
            .some((state) => [...state.namespaces.values()].some((it) => it.number === number));
          const is = [...namespaces.values()].some((it) => it.number === number);
          if (is) expect(tenants.wasRemoved(number)).toBe(false);
          else if (tenants.wasRemoved(number)) expect(was).toBe(true);
        }
      }),
      { numRuns: 80 * EFFORT },
    );
  });

  test('are marked as removed if they were created and deleted between two pushes', () => {
    const { tenants } = createTenants();
    tenants.apply(
      tenantsPush(5, [tenantOf('default', 0)], [namespaceOf('default', 'default', 0)]),
      0,
    );
    expect(tenants.wasRemoved(1)).toBe(false);
    const later = { since: asRevision(5), removedTenants: ['shop'], namespaceNext: 2 };
    tenants.apply({ ...tenantsPush(8, [], []), ...later }, 0);
    expect(tenants.wasRemoved(1)).toBe(true);
    expect(tenants.wasRemoved(2)).toBe(false);
  });

  test('keep each namespace within its share of its memory limit', () => {
    fc.assert(
      fc.property(
        fc.option(fc.integer({ min: 8192, max: 200_000 }), { nil: undefined }),
        fc.integer({ min: 4096, max: 60_000 }),
        fc.integer({ min: 1, max: 3 }),
        fc.array(fc.record({ isBounded: fc.boolean(), length: fc.nat(900) }), {
          minLength: 50,
          maxLength: 200,
        }),
        (ofTenant, ofNamespace, nodes, writes) => {
          const { tenants, engine } = createTenants();
          tenants.mapChanged(nodes, false, 0);
          const limit = ofTenant === undefined ? {} : { maxMemoryBytes: ofTenant };
          const tenant = { ...tenantOf('shop', 1), ...limit };
          const carts = { ...namespaceOf('shop', 'carts', 2), maxMemoryBytes: ofNamespace };
          const push: Push<'tenants'> = {
            since: asRevision(0),
            revision: asRevision(1),
            tenants: [tenant],
            namespaces: [namespaceOf('shop', 'default', 1), carts],
            removedTenants: [],
            removedNamespaces: [],
            namespaceNext: 3,
          };
          tenants.apply(push, 0);
          const divide = (bytes: number): void => {
            const namespaces = [{ name: 'carts', bytes }];
            tenants.applyQuotas({ ttlMs: 4000, shares: [{ tenant: 'shop', namespaces }] }, 0);
          };
          divide(Math.floor(ofNamespace / nodes));
          const own = tenants.numbered(2);
          const others = tenants.numbered(1);
          if (own === undefined || others === undefined) throw new Error('no domains');
          const write = (domain: Domain, key: string, length: number): void => {
            const bytes = Buffer.from(key);
            engine.set(domain, bytes, 0, bytes.length, Buffer.alloc(length), 0, length, 0);
          };
          for (const [number, { isBounded, length }] of writes.entries()) {
            write(isBounded ? own : others, `key:${number}`, length);
            expect(own.bytes).toBeLessThanOrEqual(ofNamespace / nodes);
          }
          const more = { ...carts, maxMemoryBytes: ofNamespace * 2 };
          const later = { since: asRevision(1), revision: asRevision(2), tenants: [] };
          tenants.apply({ ...push, ...later, namespaces: [more] }, 0);
          divide(Math.floor((ofNamespace * 2) / nodes));
          expect(own.account.bytesMax).toBeGreaterThan((ofNamespace * 1.9) / nodes);
          const { maxMemoryBytes: _none, ...unbounded } = carts;
          tenants.apply({ ...push, ...later, namespaces: [unbounded] }, 0);
          expect(own.account.bytesMax).toBe(Infinity);
        },
      ),
      { numRuns: 15 * EFFORT },
    );
  });

  test('let a namespace use its whole memory limit, across any of its databases', () => {
    const { tenants, engine } = createTenants();
    const carts = { ...namespaceOf('shop', 'carts', 1), maxMemoryBytes: 100_000 };
    tenants.apply(tenantsPush(2, [tenantOf('shop', 1)], [carts]), 0);
    const space = tenants.find('shop', 'carts');
    if (space === undefined) throw new Error('the namespace was pushed');
    const databases = Array.from({ length: 16 }, (_, number) => {
      const domain = tenants.databaseOf(space, number);
      if (domain === undefined) throw new Error('there is room for more databases');
      return domain;
    });
    const fill = (domain: Domain, count: number): void => {
      for (let number = 0; number < count; number++) {
        const key = Buffer.from(`key:${number}`);
        engine.set(domain, key, 0, key.length, Buffer.alloc(400), 0, 400, 0);
      }
    };
    fill(databases[3], 1000);
    expect(databases[3].bytes).toBeGreaterThan(99_000);
    fill(databases[5], 1000);
    const [one, other] = [databases[3].bytes, databases[5].bytes];
    expect(one + other).toBeGreaterThan(99_000);
    expect(one + other).toBeLessThanOrEqual(100_000);
    expect(Math.min(one, other)).toBeGreaterThan(5000);
  });

  test('get an equal share of a rate until the leader assigns one, which they keep without a leader', () => {
    const { tenants } = createTenants();
    const shop = tenantOf('shop', 1, {
      maxQps: 900,
      maxMemoryBytes: 9 * 1024 ** 2,
      maxConnections: 10,
    });
    const store: Push<'tenants'> = {
      since: asRevision(0),
      revision: asRevision(2),
      tenants: [shop],
      namespaces: [namespaceOf('default', 'default', 0), namespaceOf('shop', 'default', 1)],
      removedTenants: [],
      removedNamespaces: [],
      namespaceNext: 2,
    };
    tenants.apply(store, 0);
    tenants.mapChanged(3, false, 0);
    const state = tenants.find('shop', 'default')?.tenant;
    if (state === undefined) throw new Error('the tenant was pushed');
    const admitted = (fromUs: number): number => {
      let count = 0;
      for (let nowUs = fromUs; nowUs < fromUs + 10_000_000; nowUs += 1000) {
        if (state.refusal(nowUs) === undefined) count++;
      }
      return count;
    };
    const about = (rate: number) => ({ min: rate * 9.9, max: rate * 10.1 + 50 });
    const expectRate = (fromUs: number, rate: number): void => {
      const count = admitted(fromUs);
      expect(count).toBeGreaterThanOrEqual(about(rate).min);
      expect(count).toBeLessThanOrEqual(about(rate).max);
    };
    tenants.wake(state, 0);
    expectRate(0, 300);
    // Eviction is irreversible, so the node does not guess a memory share.
    expect(state.account.bytesMax).toBe(9 * 1024 ** 2);
    expect(state.connectionsMax).toBe(4);
    const share = { tenant: 'shop', opsPerSecond: 600, memoryBytes: 5 * 1024 ** 2, connections: 7 };
    tenants.applyQuotas({ ttlMs: 15_000, shares: [share] }, 10_000_000);
    expectRate(10_000_000, 600);
    tenants.tick(25_000_000);
    expectRate(25_000_000, 600);
    expect(state.account.bytesMax).toBe(5 * 1024 ** 2);
    expect(state.connectionsMax).toBe(7);
    tenants.applyQuotas({ ttlMs: 15_000, shares: [share] }, 40_000_000);
    expectRate(40_000_000, 600);
    // An idle tenant returns to an equal share, however small its last share was.
    tenants.applyQuotas({ ttlMs: 4000, shares: [{ ...share, opsPerSecond: 12 }] }, 50_000_000);
    state.isActive = false;
    tenants.tick(54_000_000);
    expectRate(54_000_000, 300);
    expect(state.connectionsMax).toBe(7);
  });

  test('get whole rate quotas, and memory for their new data, on a node that has just gained shards', () => {
    const { tenants } = createTenants();
    const MIB = 1024 ** 2;
    const quotas = { maxQps: 1000, maxMemoryBytes: 8 * MIB, maxConnections: 10 };
    tenants.apply(
      tenantsPush(2, [tenantOf('shop', 1, quotas)], [namespaceOf('shop', 'default', 1)]),
      0,
    );
    const shop = tenants.named('shop');
    if (shop === undefined) throw new Error('the tenant was pushed');
    const report = (memoryBytes: number, nowUs: number): void => {
      const share = { tenant: 'shop', opsPerSecond: 10, connections: 1, memoryBytes };
      tenants.applyQuotas({ ttlMs: 15_000, shares: [share] }, nowUs);
    };
    const admitted = (fromUs: number): number => {
      const calls = Array.from({ length: 900 }, (_, call) => fromUs + call * 1000);
      return calls.filter((nowUs) => shop.refusal(nowUs) === undefined).length;
    };
    report(MIB, 0);
    expect([shop.account.bytesMax, shop.connectionsMax]).toEqual([MIB, 1]);
    shop.account.addTakenBytes(1.9 * MIB);
    tenants.mapChanged(2, true, 1_000_000);
    // This share includes other tenants' data, and the next is based on the node's earlier shards.
    report(7 * MIB, 1_100_000);
    report(MIB, 1_500_000);
    expect([shop.account.bytesMax, shop.connectionsMax]).toEqual([3 * MIB, 1]);
    expect(admitted(2_000_000)).toBeGreaterThan(890);
    tenants.tick(4_100_000);
    expect([shop.account.bytesMax, shop.connectionsMax]).toEqual([3 * MIB, 1]);
    // A burst is allowed once, regardless of the share.
    expect(admitted(4_200_000)).toBeLessThan(260);
    expect(admitted(5_100_000)).toBeLessThan(60);
    report(2 * MIB, 6_000_000);
    expect(shop.account.bytesMax).toBe(2 * MIB);
    // As at the end of a warm restart.
    shop.account.addBytes(4 * MIB);
    tenants.mapChanged(2, true, 7_000_000);
    expect(shop.account.bytesMax).toBe(4 * MIB);
  });

  describe('that were full when their replica last got a memory share', () => {
    function replica() {
      const { tenants } = createTenants();
      const records = [tenantOf('shop', 1, { maxMemoryBytes: 1000 })];
      tenants.apply(tenantsPush(2, records, [namespaceOf('shop', 'default', 1)]), 0);
      const { account } = tenants.named('shop') ?? expect.unreachable();
      const copy = (bytes: number): void => {
        account.addBytes(bytes);
        account.addCopyBytes(bytes);
      };
      const share = (memoryBytes: number, nowUs: number): void =>
        tenants.applyQuotas({ ttlMs: 4000, shares: [{ tenant: 'shop', memoryBytes }] }, nowUs);
      copy(950);
      share(0, 0);
      return { tenants, account, copy, share };
    }

    test('have what they have freed since then after its promotion', () => {
      const { tenants, account, copy } = replica();
      copy(-475);
      tenants.mapChanged(2, true, 100_000);
      expect(account.bytesMax).toBe(500);
    });

    test('have their whole quota after its promotion if that share has expired', () => {
      const { tenants, account } = replica();
      tenants.tick(5_000_000);
      tenants.mapChanged(2, true, 5_000_000);
      expect(account.bytesMax).toBe(1000);
    });

    test('get a new one even if its shards never stop changing', () => {
      const { tenants, account, share } = replica();
      for (let nowUs = 0; nowUs < 2_000_000; nowUs += 100_000) {
        tenants.mapChanged(2, true, nowUs);
        share(600, nowUs + 1000);
      }
      expect(account.bytesMax).toBe(600);
    });
  });

  test('gain what is added to a memory quota before the next division', () => {
    const { tenants } = createTenants();
    const push = (revision: number, maxMemoryBytes: number): void => {
      const space = { ...namespaceOf('shop', 'default', 1), maxMemoryBytes: maxMemoryBytes / 2 };
      tenants.apply(tenantsPush(revision, [tenantOf('shop', 1, { maxMemoryBytes })], [space]), 0);
    };
    const limits = (): unknown[] => {
      const { account } = tenants.numbered(1) ?? expect.unreachable();
      return [account.top.bytesMax, account.bytesMax];
    };
    push(2, 800);
    const share = {
      tenant: 'shop',
      memoryBytes: 300,
      namespaces: [{ name: 'default', bytes: 100 }],
    };
    tenants.applyQuotas({ ttlMs: 4000, shares: [share] }, 0);
    expect(limits()).toEqual([300, 100]);
    push(3, 1000);
    expect(limits()).toEqual([500, 200]);
    tenants.applyQuotas({ ttlMs: 4000, shares: [share] }, 0);
    expect(limits()).toEqual([300, 100]);
    push(4, 160);
    expect(limits()).toEqual([160, 80]);
  });

  test('never get more than a quota from a share, nor less memory right after a takeover', () => {
    const anyAmount = fc.integer({ min: 1, max: 500 });
    const anyEvent = fc.oneof(
      fc.record({ kind: fc.constant('quota'), amount: anyAmount }),
      fc.record({ kind: fc.constant('share'), amount: anyAmount }),
      fc.record({ kind: fc.constant('takeover') }),
      fc.record({ kind: fc.constant('wait'), ms: fc.constantFrom(500, 2000, 4000) }),
    );
    fc.assert(
      fc.property(fc.array(anyEvent, { maxLength: 12, size: 'max' }), (events) => {
        const { tenants } = createTenants();
        let [nowUs, settledAtUs, quota] = [0, 0, 0];
        let floors = [0, 0];
        const limitsNow = (): number[] => {
          const account = tenants.find('shop', 'carts')?.account;
          return account === undefined ? [] : [account.top.bytesMax, account.bytesMax];
        };
        for (const event of events) {
          if (event.kind === 'quota') {
            // The first one creates the tenant.
            quota = event.amount;
            floors = floors.map((bytes) => Math.min(bytes, quota));
            const limits = { maxMemoryBytes: quota, maxConnections: quota, maxQps: quota };
            const carts = { ...namespaceOf('shop', 'carts', 1), maxMemoryBytes: quota };
            tenants.apply(tenantsPush(2, [tenantOf('shop', 1, limits)], [carts]), nowUs);
          } else if (event.kind === 'share') {
            const { amount } = event;
            const share = { memoryBytes: amount, connections: amount, opsPerSecond: amount };
            const namespaces = [{ name: 'carts', bytes: amount }];
            const shares = [{ tenant: 'shop', ...share, namespaces }];
            tenants.applyQuotas({ ttlMs: 60_000, shares }, nowUs);
          } else if (event.kind === 'takeover') {
            floors = limitsNow();
            tenants.mapChanged(3, true, nowUs);
            if (quota > 0) settledAtUs = nowUs + 3_000_000;
          } else {
            nowUs += event.ms * 1000;
            tenants.tick(nowUs);
          }
          const carts = tenants.find('shop', 'carts');
          if (carts === undefined) continue;
          expect(carts.tenant.connectionsMax).toBeLessThanOrEqual(quota);
          for (const [at, limit] of limitsNow().entries()) {
            if (nowUs < settledAtUs) expect(limit).toBeGreaterThanOrEqual(floors[at]);
            expect(limit).toBeLessThanOrEqual(quota);
          }
        }
        const shop = tenants.named('shop');
        if (shop === undefined) return;
        // The first ten seconds use up any burst.
        const calls = Array.from({ length: 11_000 }, (_, call) => nowUs + call * 1000);
        const lastSecond = calls.map((atUs) => shop.refusal(atUs)).slice(-1000);
        expect(lastSecond.filter((it) => it === undefined).length).toBeLessThanOrEqual(quota + 1);
      }),
      { numRuns: 200 * EFFORT },
    );
  });

  test.each([
    { given: 10, rate: 250 },
    { given: 600, rate: 600 },
  ])(
    'get a rate of $rate when a node with a share of $given gains shards but no new share',
    ({ given, rate }) => {
      const { tenants } = createTenants();
      const record = tenantOf('shop', 1, { maxQps: 1000 });
      tenants.apply(tenantsPush(2, [record], [namespaceOf('shop', 'default', 1)]), 0);
      const shop = tenants.named('shop');
      if (shop === undefined) throw new Error('the tenant was pushed');
      const report = (nowUs: number): void => {
        const shares = [{ tenant: 'shop', opsPerSecond: given }];
        tenants.applyQuotas({ ttlMs: 60_000, shares }, nowUs);
      };
      /** Counts the last of 20 seconds, by when any burst has been paid back. */
      const admitted = (fromUs: number): number => {
        const calls = Array.from({ length: 20_000 }, (_, call) => fromUs + call * 1000);
        const refusals = calls.map((nowUs) => shop.refusal(nowUs));
        return refusals.slice(-1000).filter((refusal) => refusal === undefined).length;
      };
      report(0);
      tenants.mapChanged(4, true, 1_000_000);
      tenants.tick(4_100_000);
      expect(admitted(5_000_000)).toBeCloseTo(rate, -1);
      report(25_000_000);
      expect(admitted(25_000_000)).toBeLessThanOrEqual(given + 1);
    },
  );
});
