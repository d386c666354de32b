import { describe, expect, test } from 'vitest';
import { assumptionsOf, drillJunit, drillPage } from './index.ts';
import { verdictOf } from './rows.ts';
import { drill, fileOf, shop } from './test-support.ts';

const SLOW = { timeout: 300_000 };
const ONE_NODE = { nodes: 1, peers: 1, replicas: 0, shards: 1 };

describe('a drill gives no verdict', () => {
  const verdicts = async (fields: object) => {
    const { rows } = await drill(['cold-start'], fileOf({ cluster: ONE_NODE, ...fields }), 1);
    return rows.map(verdictOf);
  };
  const origin = { latency: '20ms', capacity: 100 };

  test("if the origin's capacity is a default or an assumption", SLOW, async () => {
    const unknown = ["not judged: the origin's capacity is unknown"];
    expect(await verdicts({})).toEqual(unknown);
    expect(await verdicts({ origin, captured: { assumptions: ['Some.'] } })).toEqual(unknown);
    expect(await verdicts({ origin })).toEqual(['ok']);
  });

  test('without traffic', SLOW, async () => {
    const captured = { tenants: { shop: { idle: true } } };
    expect(await verdicts({ origin, captured })).toEqual([
      'not judged: the capture saw no traffic',
    ]);
    const { rows } = await drill(
      ['steady-state'],
      fileOf({
        cluster: ONE_NODE,
        tenants: { shop: {}, blog: {} },
        traffic: { shop: { ...shop, rate: 0 } },
      }),
    );
    expect(rows.map(verdictOf)).toEqual([
      'not judged: it made no calls',
      'not judged: it has no traffic',
    ]);
    expect(drillJunit('shop.yaml', rows, 1)).toContain('<skipped message="not judged: it made');
  });
});

test('a steady-state failure is reported in its own row, or else in every row', SLOW, async () => {
  const file = fileOf({ cluster: ONE_NODE, tenants: { shop: { maxQps: 10 } } });
  const { rows } = await drill(['steady-state', 'cold-start'], file, 1);
  expect(rows.map(verdictOf)).toEqual([
    expect.stringMatching(/^FAILED: .* rejected by max-qps/),
    'not judged: it fails in the steady state',
  ]);
  expect((await drill(['cold-start'], file, 1)).rows).toMatchObject([
    {
      result: 'failed',
      findings: [`in the steady state, ${rows[0].findings[0]}`],
      remedy: rows[0].remedy,
    },
  ]);
});

test('a remedy that breaks the steady state is not suggested @all', SLOW, async () => {
  // Doubling the copies leaves too little memory, and the nodes are at the simulator's limit.
  const { rows } = await drill(
    ['node-dies'],
    fileOf({
      cluster: { replicas: 0, shards: 3, memory: '64mb' },
      traffic: { shop: { ...shop, warm: false, keys: 100_000, size: '3kb' } },
    }),
    1,
  );
  expect(rows).toMatchObject([{ result: 'failed', remedy: null }]);
  expect(rows[0].remediesWithoutEffect[0]).toBe('replicas: 1 and 128mb of memory on each node');
});

test('origin load is checked at real scale, summed over all tenants @all', SLOW, async () => {
  const reader = { ...shop, reads: 1, keys: 5000 };
  const { rows } = await drill(
    ['cold-start'],
    fileOf({
      cluster: ONE_NODE,
      tenants: { shop: {}, blog: {} },
      traffic: { shop: reader, blog: { ...reader, tenant: 'blog' } },
      origin: { latency: '20ms', capacity: 100 },
      captured: { scale: { calls: 100 } },
    }),
    1,
  );
  for (const row of rows) {
    expect(verdictOf(row)).toMatch(
      /with other tenants \(the origin manages 5000.*at most 100 concurrent/,
    );
    expect((row.originPeakPerSecond ?? 0) / 3000).toBeCloseTo(1, 0);
  }
});

test(
  'nodes are killed in turn until the only key of each quiet tenant is affected @all',
  SLOW,
  async () => {
    const quiet = (tenant: string) => ({ ...shop, tenant, rate: '1/s', keys: 1 });
    const names = ['one', 'two', 'three'];
    const { rows } = await drill(
      ['node-dies'],
      fileOf({
        tenants: Object.fromEntries(names.map((name) => [name, {}])),
        traffic: Object.fromEntries(names.map((name) => [name, quiet(name)])),
      }),
      1,
    );
    expect(rows[0].runs).toBeGreaterThan(1);
    for (const { downtimeMs, failedCalls } of rows) {
      expect(downtimeMs).toBeGreaterThan(800);
      // One call a second, although more were simulated.
      expect(failedCalls).toBeLessThan(3);
    }
  },
);

test(
  "leader-machine-lost takes down the meta leader's machine, and reports the worst run @all",
  SLOW,
  async () => {
    const runs = await Promise.all(
      [1, 3].map(async (seeds) => drill(['leader-machine-lost'], fileOf({}), seeds)),
    );
    expect(runs.map(({ rows }) => rows[0].runs)).toEqual([1, 3]);
    expect(runs[1].rows[0].downtimeMs).toBeGreaterThanOrEqual(
      runs[0].rows[0].downtimeMs ?? Infinity,
    );
    for (const { entries } of runs) {
      const samples = entries[0].run?.impacts.cluster.samples ?? [];
      const [before, after] = [samples[13].members, samples[17].members];
      const down = [...after.keys()].filter((name) => after.get(name)?.status === 'down');
      expect(down).toEqual([expect.stringMatching(/^m/), expect.stringMatching(/^n/)]);
      expect(before.get(down[0])?.isServing).toBe(true);
    }
  },
);

test('a tenant without a quota floods, and only its neighbors are checked @all', SLOW, async () => {
  const { rows } = await drill(
    ['tenant-floods'],
    fileOf({
      cluster: { memory: '2mb' },
      tenants: { shop: { maxMemory: '1mb' }, crawler: { maxQps: 100 } },
      traffic: { shop, crawler: { ...shop, tenant: 'crawler' } },
    }),
  );
  expect(rows).toMatchObject([
    { tenant: 'shop', result: 'passed', failedCalls: 0, isFlooding: false },
    { tenant: 'crawler', result: 'passed', isFlooding: true },
  ]);
  expect(rows[1].failedCalls).toBeGreaterThan(0);
});

test('the reports show a failure first, with its remedy and timeline', SLOW, async () => {
  const file = fileOf({ cluster: ONE_NODE, origin: { latency: '500ms', capacity: 4 } });
  const { read, rows, entries } = await drill(['steady-state', 'cold-start'], file, 1);
  expect(drillJunit('shop.yaml', rows, 1)).toMatch(/failures="1"[^]*<failure .*concurrent loads/);
  const notes = { warnings: ['A warning'], assumptions: assumptionsOf(read, rows) };
  const page = drillPage(read.service, entries, notes);
  expect(page).toMatch(
    /<h3>cold-start: shop[^]*loadsMax[^]*aria-label="origin loads"[^]*A warning[^]*>cold-start<[^]*>steady-state<[^]*no CPU time/,
  );
  expect(page).not.toContain('<b>Shop');
});

test('an inapplicable drill is skipped, and one that exceeds a limit fails', async () => {
  const drilled = { skip: ['steady-state'] };
  const { rows: skipped } = await drill(
    ['zone-lost'],
    fileOf({ cluster: { zones: ['a'] }, drill: drilled }),
  );
  expect(skipped).toMatchObject([{ result: 'skipped', findings: ['the cluster has one zone'] }]);
  expect(drillJunit('shop.yaml', skipped, 1)).toContain('<skipped message="the cluster has one');
  const { rows } = await drill(
    ['node-dies'],
    fileOf({ lasts: '1s', traffic: { shop: { ...shop, rate: '100000/s' } } }),
  );
  expect(rows).toMatchObject([{ result: 'failed', findings: [expect.stringContaining('limit')] }]);
});
