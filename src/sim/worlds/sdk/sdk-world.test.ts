import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { NEVER } from '../../kernel/keyed-random.ts';
import { runScenarioAsync } from '../../runner/run.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { sdkWorld } from './index.ts';
import type { SdkScenario } from './scenario.ts';

test('generated scenarios are valid, and have one to four services', () => {
  const schema = scenarioSchema('sdk', sdkWorld.options, sdkWorld.operation);
  const sizes = new Set<number>();
  for (let seed = 0; seed < 40; seed += 1) {
    const scenario = sdkWorld.draw(seed);
    expect(schema.parse(scenario)).toEqual(scenario);
    sizes.add(scenario.peers.filter(({ name }) => name.startsWith('s')).length);
  }
  expect(sizes).toEqual(new Set([1, 2, 3, 4]));
});

test('a replay makes the same random draws @all', async () => {
  // Seed 7 has a short run.
  for (let seed = 7; seed < 7 + EFFORT; seed += 1) {
    const scenario = sdkWorld.draw(seed);
    const { drawLog, traceHash, failure } = await runScenarioAsync(sdkWorld, scenario, {
      record: true,
    });
    expect(failure).toBeUndefined();
    const again = await runScenarioAsync(sdkWorld, scenario, { against: drawLog });
    expect(again.traceHash).toBe(traceHash);
  }
});

// The checker does not see the writes of a primary without replicas.
test.each([0, 1])(
  'a TTL starts when a node stores the value, with %i replicas',
  async (replicas) => {
    const { options, peers, ...drawn } = sdkWorld.draw(1);
    const servers = peers.map(({ name }) => name).filter((name) => /^[mn]/.test(name));
    const read = {
      client: 101,
      kind: 'call',
      thinkMs: 40,
      key: 0,
      call: 'read',
      bytes: 0,
    } as const;
    const times = { timeoutMs: 50, ttlMs: 100, graceMs: 0, loadTimeoutMs: 2000, nearTtlMs: 0 };
    const scenario: SdkScenario = {
      ...drawn,
      peers,
      // From the middle of the first load until long after its end.
      faults: [{ id: 0, kind: 'starve', atMs: 120, peers: servers, forMs: 600 }],
      operations: Array.from({ length: 150 }, (_, id) => ({ ...read, id })),
      options: {
        ...options,
        replicas,
        tenants: ['default'],
        origin: { latencyMs: 200, capacity: 100, failures: 0, outages: [] },
        service: { ...options.service, ...times, tenant: 'default' },
      },
    };
    expect((await runScenarioAsync(sdkWorld, scenario)).failure).toBeUndefined();
  },
);

/** Three services write each key in turn while nodes are killed, so the cache misses some writes. */
function withSharedKeys(seed: number): SdkScenario {
  const { options, peers, network, ...drawn } = sdkWorld.draw(seed);
  const services = ['s1', 's2', 's3'].map((name) => ({ ...peers[peers.length - 1], name }));
  const others = peers.filter(({ name }) => !name.startsWith('s'));
  const crash = { kind: 'crash', how: 'kill', unsynced: 'keep', effects: 0 } as const;
  return {
    ...drawn,
    network: { ...network, latency: { shape: 'uniform', minUs: 50, spreadUs: 200 }, loss: NEVER },
    peers: [...others, ...services].map((peer) => ({ ...peer, clockOffsetUs: 0, driftPpm: 0 })),
    faults: ['n1', 'n2', 'n3'].map((node, id) => {
      return { ...crash, id, atMs: 500 + id * 2_500, peers: [node], restartMs: 1_500 };
    }),
    operations: Array.from({ length: 600 }, (_, id) => {
      const thinkMs = id < 3 ? 1 + id * 12 : 36;
      const key = Math.floor(id / 3);
      return { id, client: 101 + (id % 3), kind: 'call', call: 'behind', thinkMs, key, bytes: 0 };
    }),
    options: {
      ...options,
      replicas: 1,
      tenants: ['default', 'default', 'quorum', 'quorum'],
      sharesBehind: true,
      origin: { latencyMs: 20, capacity: 100, failures: 0.1, outages: [] },
      service: { ...options.service, tenant: 'quorum', timeoutMs: 1_000, journal: true },
    },
  };
}

test('the last write of several services to one key wins, although nodes are killed @all', async () => {
  for (let seed = 1; seed <= EFFORT; seed += 1) {
    expect((await runScenarioAsync(sdkWorld, withSharedKeys(seed))).failure).toBeUndefined();
  }
});
