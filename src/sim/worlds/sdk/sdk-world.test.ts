import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { NEVER } from '../../kernel/keyed-random.ts';
import { runScenarioAsync } from '../../runner/run.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { SDK_MUTANTS, sdkWorld } from './index.ts';
import type { SdkScenario } from './scenario.ts';

/** Runs are long where the machine is busy; they are bounded by events, not by time. */
const TIMEOUT_MS = 600_000;

test('what seeds draw is well-formed, with one to four services', () => {
  const schema = scenarioSchema('sdk', sdkWorld.options, sdkWorld.operation);
  const sizes = new Set<number>();
  for (let seed = 0; seed < 40; seed += 1) {
    const scenario = sdkWorld.draw(seed);
    expect(schema.parse(scenario)).toEqual(scenario);
    sizes.add(scenario.peers.filter(({ name }) => name.startsWith('s')).length);
  }
  expect(sizes).toEqual(new Set([1, 2, 3, 4]));
});

test('a run is the same run again, draw by draw', { timeout: TIMEOUT_MS }, async () => {
  // This seed draws less than most.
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

/** Runs with a mistake, which is taken back whatever happens: others run in this process. */
async function oracleThatCatches(
  mistake: string,
  scenario: SdkScenario,
): Promise<string | undefined> {
  const takeBack = SDK_MUTANTS.find(({ name }) => name === mistake)?.make();
  try {
    return (await runScenarioAsync(sdkWorld, scenario)).failure?.oracle;
  } finally {
    takeBack?.();
  }
}

/** Values that end soon, and an origin that is down for longer than their grace. */
function withOutage(seed: number): SdkScenario {
  const { options, ...drawn } = sdkWorld.draw(seed);
  const read = { client: 101, kind: 'call', thinkMs: 40, key: 0, call: 'read', bytes: 0 } as const;
  return {
    ...drawn,
    faults: [],
    operations: Array.from({ length: 150 }, (_, id) => ({ ...read, id })),
    options: {
      ...options,
      origin: { latencyMs: 2, capacity: 100, failures: 0, outages: [{ atMs: 1000, forMs: 4000 }] },
      service: { ...options.service, timeoutMs: 250, ttlMs: 300, graceMs: 600, nearTtlMs: 0 },
    },
  };
}

test(
  'a stale value ends with its grace, however long the origin is down',
  {
    timeout: TIMEOUT_MS,
  },
  async () => {
    let found: string | undefined;
    for (let seed = 1; seed <= 3 && found === undefined; seed += 1) {
      const { failure, points } = await runScenarioAsync(sdkWorld, withOutage(seed));
      expect(failure).toBeUndefined();
      expect(points.entries().map(([name]) => name)).toContain('sdk: a call is stale');
      found = await oracleThatCatches('stale-for-ever', withOutage(seed));
    }
    expect(found).toBe('expired');
  },
);

test('the time of a value begins when a node stores it', { timeout: TIMEOUT_MS }, async () => {
  const { options, peers, ...drawn } = withOutage(1);
  const servers = peers.map(({ name }) => name).filter((name) => /^[mn]/.test(name));
  const scenario: SdkScenario = {
    ...drawn,
    peers,
    // While the first load goes on, and for long after its end.
    faults: [{ id: 0, kind: 'starve', atMs: 120, peers: servers, forMs: 600 }],
    options: {
      ...options,
      origin: { latencyMs: 200, capacity: 100, failures: 0, outages: [] },
      service: { ...options.service, timeoutMs: 50, ttlMs: 100, graceMs: 0, loadTimeoutMs: 2000 },
    },
  };
  expect((await runScenarioAsync(sdkWorld, scenario)).failure).toBeUndefined();
});

/** A service that writes behind all the time, and is killed in the middle of it. */
function withCrash(seed: number): SdkScenario {
  const { options, ...drawn } = sdkWorld.draw(seed);
  const write = { client: 101, kind: 'call', thinkMs: 20, call: 'behind', bytes: 0 } as const;
  const crash = { kind: 'crash', how: 'kill', unsynced: 'keep', effects: 0 } as const;
  return {
    ...drawn,
    faults: [{ ...crash, id: 0, atMs: 1000, peers: ['s1'], restartMs: 100 }],
    // Each key once, so that no later write makes good what is lost.
    operations: Array.from({ length: 100 }, (_, id) => ({ ...write, id, key: id })),
    options: { ...options, service: { ...options.service, journal: true } },
  };
}

test(
  'what a journal has accepted comes to the origin, though its process is killed',
  { timeout: TIMEOUT_MS },
  async () => {
    let found: string | undefined;
    for (let seed = 1; seed <= 10 && found === undefined; seed += 1) {
      expect((await runScenarioAsync(sdkWorld, withCrash(seed))).failure).toBeUndefined();
      found = await oracleThatCatches('accepts-before-the-disk', withCrash(seed));
    }
    expect(found).toBe('write-behind');
  },
);

/**
 * Three services write each key behind, one after another, while nodes are killed: so some of it the cache
 * is told late, or not at all.
 */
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

test(
  'of several services that write one key the last one wins, though its nodes are killed',
  { timeout: TIMEOUT_MS },
  async () => {
    for (let seed = 1; seed <= EFFORT; seed += 1) {
      expect((await runScenarioAsync(sdkWorld, withSharedKeys(seed))).failure).toBeUndefined();
    }
    expect(await oracleThatCatches('own-writes-last', withSharedKeys(1))).toBe('write-behind');
  },
);

/**
 * Mistakes: what catches each, and within how many seeds from 1 on; and the seed that is tried first,
 * since it does so as a rule.
 */
test.each([
  ['stores-what-is-old', 'old-value', 60, 25],
  ['near-and-deaf', 'old-value', 60, 16],
  ['waits-for-the-connection', 'overdue', 10, 5],
  ['always-tries-again', 'budget', 10, 2],
  ['forgets-what-failed', 'write-behind', 20, 5],
])(
  'the mistake %s is caught by %s within %i seeds',
  { timeout: TIMEOUT_MS },
  async (name, oracle, max, first) => {
    let found: string | undefined;
    for (let seed = 0; seed <= max && found === undefined; seed += 1) {
      found = await oracleThatCatches(name, sdkWorld.draw(seed || first));
    }
    expect(found).toBe(oracle);
  },
);
