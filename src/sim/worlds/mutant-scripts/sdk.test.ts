/** Each mutant of the SDK has a script in which a checker catches it. */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { SDK_MUTANTS, type SdkMutantName } from '../sdk/mutants.ts';
import type { SdkOptions } from '../sdk/scenario.ts';
import type { CallKind } from '../sdk/types.ts';
import { SdkSubject, sdkWorld } from '../sdk/world.ts';
import {
  assertCatches,
  calmScenario,
  Director,
  META_PEERS,
  runScript,
  SMALL_CLUSTER,
  until,
  type Script,
} from './test-support.ts';

const NODES = ['n1', 'n2'];

const SERVICE: SdkOptions['service'] = {
  ...{ tenant: 'default', reading: 'leases', timeoutMs: 1000, loadTimeoutMs: 2000 },
  ...{ ttlMs: 600_000, jitter: 0, graceMs: 0, softTimeoutMs: 0, negativeTtlMs: 0, refreshAhead: 0 },
  ...{ hedge: false, nearTtlMs: 0, journal: false },
};

class SdkDirector extends Director<SdkSubject> {
  service(name: string) {
    return this.subject.serviceOf(this.process(name)) ?? assert.fail(`${name} is no service`);
  }

  /** Starts a call, and returns a condition that waits for it to complete. */
  call(name: string, kind: CallKind, key = 'shared:0') {
    let isOver = false;
    this.enter(name, () => {
      void this.service(name)
        .call({ kind, key, bytes: 0 })
        .then(() => (isOver = true));
    });
    return until(`the ${kind} call of ${name} ends`, () => isOver);
  }

  saved(name: string) {
    return until(`the origin has the writes of ${name}`, () => this.service(name).waiting === 0);
  }
}

interface Case {
  readonly violation: RegExp;
  readonly service?: Partial<SdkOptions['service']>;
  readonly origin?: Partial<SdkOptions['origin']>;
  play(world: SdkDirector): Script;
}

const CASES: Readonly<Record<SdkMutantName, Case>> = {
  'stores-what-is-old': {
    violation: /^old-value: s2 read first/,
    origin: { capacity: 1 },
    *play(world) {
      // The origin serves the load before the write, but the loaded value reaches the cache last.
      const read = world.call('s1', 'read');
      yield until('s1 loads', () => world.service('s1').cache?.stats().loads === 1);
      const heal = world.cut('s1', NODES);
      yield world.call('s2', 'aside');
      heal();
      yield read;
      yield world.elapsed(100);
      yield world.call('s2', 'read');
    },
  },
  'near-and-deaf': {
    violation: /^old-value: s1 read first \(near\)/,
    service: { nearTtlMs: 60_000 },
    *play(world) {
      while (world.service('s1').cache?.stats().nearHits === 0) yield world.call('s1', 'read');
      yield world.call('s2', 'aside');
      yield world.elapsed(4000);
      yield world.call('s1', 'read');
    },
  },
  'stale-for-ever': {
    violation: /^expired: s1 read first \(stale\)/,
    service: { ttlMs: 300, graceMs: 600, timeoutMs: 250 },
    origin: { outages: [{ atMs: 200, forMs: 10_000 }] },
    *play(world) {
      for (let reads = 0; reads < 25; reads++) {
        yield world.call('s1', 'read');
        yield world.elapsed(100);
      }
    },
  },
  'waits-for-the-connection': {
    violation: /^overdue: /,
    service: { timeoutMs: 100 },
    *play(world) {
      yield world.call('s1', 'get');
      world.cut(NODES, 's1');
      yield world.call('s1', 'get');
    },
  },
  'always-tries-again': {
    violation: /^budget: s1 retried/,
    *play(world) {
      yield world.call('s1', 'get');
      const heal = world.cut(NODES, 's1');
      const calls = Array.from({ length: 100 }, (_, key) => world.call('s1', 'get', `key:${key}`));
      yield world.elapsed(50);
      for (const { from, to } of world.links(NODES, 's1'))
        world.simulation.network.resetConnections(from, to);
      heal();
      yield* calls;
    },
  },
  'forgets-what-failed': {
    violation: /^write-behind: .* but the origin has first/,
    origin: { failures: 1 },
    *play(world) {
      // Several batches, since the origin applies some of those that it reports as failed.
      for (let key = 0; key < 6; key++) {
        yield world.call('s1', 'behind', `behind:${key}`);
        yield world.elapsed(200);
      }
    },
  },
  'own-writes-last': {
    violation: /^write-behind: .* accepted from s2, but the origin has s1/,
    *play(world) {
      yield world.call('s1', 'behind', 'behind:0');
      world.process('s1').pause();
      yield world.elapsed(10);
      yield world.call('s2', 'behind', 'behind:0');
      yield world.saved('s2');
    },
  },
  'accepts-before-the-disk': {
    violation: /^write-behind: .* but the origin has first/,
    service: { journal: true },
    *play(world) {
      yield world.call('s1', 'behind', 'behind:0');
      world.process('s1').kill();
    },
  },
};

const build = (...args: ConstructorParameters<typeof SdkSubject>) => new SdkSubject(...args);

test.each(SDK_MUTANTS)('$name is caught: $mistake', async ({ name, make }) => {
  const { violation, service, origin, play } = CASES[name];
  await assertCatches(violation, async (seed, isMutated) => {
    const scenario = calmScenario(sdkWorld, seed, [...META_PEERS, ...NODES, 's1', 's2'], {
      ...SMALL_CLUSTER,
      service: { ...SERVICE, ...service },
      origin: { latencyMs: 20, capacity: 100, failures: 0, outages: [], ...origin },
      serviceKeys: 1,
    });
    const restore = isMutated ? make() : undefined;
    try {
      return await runScript({ ...sdkWorld, build }, scenario, (...built) =>
        play(new SdkDirector(...built)),
      );
    } finally {
      restore?.();
    }
  });
});
