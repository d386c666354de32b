import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asRevision,
  asShardId,
  CachectlError,
  FEATURE_VERSION,
  nodeIdOfName,
  tenantSettingsSchema,
} from '../../model/index.ts';
import type { NodeView, ShardView } from '../../meta/admin/index.ts';
import { diagnose, type Check, type Facts } from './diagnosis.ts';

const revision = asRevision(1);

function node(name: string, changes: Partial<NodeView> = {}): NodeView {
  return {
    id: nodeIdOfName(name),
    name,
    host: '10.0.0.1',
    port: 7400,
    replicationPort: 17400,
    zone: 'z1',
    machine: name,
    weight: 1,
    memoryBytes: 1,
    version: '1.0.0',
    bootId: name,
    state: 'up',
    isDraining: false,
    registeredAtMs: 0,
    isAlive: true,
    heardAgoMs: 1,
    usedBytes: 0,
    opsPerSecond: 0,
    primaries: 1,
    replicas: 0,
    learners: 0,
    revision,
    ...changes,
  };
}

const copy: ShardView['copies'][number] = {
  node: nodeIdOfName('n2'),
  name: 'n2',
  role: 'replica',
  isAlive: true,
  offset: 9,
  lagBytes: 0,
  lagMs: 0,
  isCaughtUp: true,
  isLacking: false,
};

const shard: ShardView = {
  id: asShardId(0),
  slotFirst: 0,
  slotLast: 16_383,
  epoch: asEpoch(1),
  primary: nodeIdOfName('n1'),
  replicas: [nodeIdOfName('n2')],
  learners: [],
  health: 'healthy',
  bytes: 0,
  items: 0,
  opsPerSecond: 0,
  copies: [copy],
  revision,
};

const locked = { isOpen: false, aheadMs: 0, tookMs: 1 };

const HEALTHY: Facts = {
  nowMs: 10_000_000,
  status: {
    clusterId: 'c',
    health: 'healthy',
    problems: [],
    warnings: [],
    losses: [],
    unreached: [],
    links: [],
    featureVersion: FEATURE_VERSION,
    epoch: asEpoch(1),
    revision,
    leader: 'm1',
    leaderSyncMs: 3,
    peers: [],
    nodes: [node('n1'), node('n2')],
    shards: { total: 1, healthy: 1, degraded: 0, down: 0 },
    tenants: 1,
    namespaces: 1,
    moves: { active: 0, paused: 0 },
    rollouts: 0,
    opsPerSecond: 0,
    memory: { usedBytes: 0, capacityBytes: 1 },
  },
  shards: [shard],
  replicas: 1,
  plan: { plan: asEpoch(1), moves: [] },
  tenants: [],
  usage: [],
  stoppedProxies: [],
  interruptions: [],
  versions: new Map([['1.0.0', ['n1', 'n2']]]),
  probes: new Map([...['n1', 'n2'].map((name) => [name, locked] as const)]),
};

/** The checks whose result is not ok. */
function found(changes: Partial<Facts>): Array<Pick<Check, 'check' | 'result'>> {
  return diagnose({ ...HEALTHY, ...changes })
    .filter(({ result }) => result !== 'ok')
    .map(({ check, result }) => ({ check, result }));
}

const lagging = (lagMs: number) => [{ ...shard, copies: [{ ...copy, lagMs, lagBytes: 1 }] }];
const ahead = (aheadMs: number, tookMs = 1) =>
  new Map([
    ['n1', locked],
    ['n2', { ...locked, aheadMs, tookMs }],
  ]);

describe('a diagnosis', () => {
  test('reports no problems and no remedies for a healthy cluster', () => {
    expect(found({})).toEqual([]);
    expect(diagnose(HEALTHY).every(({ remedy }) => remedy === null)).toBe(true);
  });

  test('adds up recent CROSSSLOT errors, and suggests the remedy that fits each kind', () => {
    const refused = { tenant: 'shop', namespace: 'default', command: 'exec', count: 2 };
    const batch = { ...refused, isBatch: true, lastMs: 9_000_000 };
    const script = { ...batch, tenant: 'mail', command: 'evalsha', isBatch: false, count: 7 };
    const checkOf = (...crossSlots: NonNullable<NodeView['crossSlots']>) => {
      const proxies = ['x1', 'x2'].map((name) => node(name, { crossSlots }));
      const checks = diagnose({ ...HEALTHY, status: { ...HEALTHY.status, proxies } });
      return checks.find(({ check }) => check === 'cross-slot');
    };
    expect(checkOf(batch, script)).toMatchObject({
      result: 'warning',
      finding:
        '14 CROSSSLOT errors in mail/default (EVALSHA 14), 4 CROSSSLOT errors in shop/default (EXEC 4)',
    });
    expect(checkOf(batch)?.remedy).toMatch(/--split-batches shop\/default\.$/);
    expect(checkOf(script)?.remedy).toMatch(/^Give .* create mail NAME --one-shard$/);
    expect(checkOf({ ...batch, lastMs: 6_000_000 })?.result).toBe('ok');
  });

  test('warns of replication lag, and fails on severe lag', () => {
    expect(found({ shards: lagging(900) })).toEqual([]);
    expect(found({ shards: lagging(2000) })).toEqual([
      { check: 'replication lag', result: 'warning' },
    ]);
    expect(found({ shards: lagging(20_000) })).toEqual([
      { check: 'replication lag', result: 'failure' },
    ]);
  });

  test('warns of a slow leader disk, and fails if it would delay failovers', () => {
    const withSync = (leaderSyncMs: number) => ({ ...HEALTHY.status, leaderSyncMs });
    expect(found({ status: withSync(300) })).toEqual([{ check: 'meta disk', result: 'warning' }]);
    expect(found({ status: withSync(3000) })).toEqual([{ check: 'meta disk', result: 'failure' }]);
  });

  test('detects clock skew, and does not mistake a slow reply for it', () => {
    expect(found({ probes: ahead(-2000) })).toEqual([{ check: 'clocks', result: 'warning' }]);
    expect(found({ probes: ahead(60_000) })).toEqual([{ check: 'clocks', result: 'failure' }]);
    expect(found({ probes: ahead(900, 1800) })).toEqual([]);
  });

  test('names the nodes that could not be probed', () => {
    const probes = new Map([...HEALTHY.probes, ['n2', new Error('cannot connect')]] as const);
    const clocks = diagnose({ ...HEALTHY, probes }).find(({ check }) => check === 'clocks');
    expect(clocks).toMatchObject({ result: 'warning', finding: 'unknown on n2: cannot connect' });
  });

  test('warns of a node without authentication, unless it is on loopback', () => {
    const probes = new Map([['n1', { ...locked, isOpen: true }]]);
    expect(found({ probes })).toEqual([{ check: 'access', result: 'warning' }]);
    const nodes = [node('n1', { host: '127.0.0.1' })];
    expect(found({ probes, status: { ...HEALTHY.status, nodes } })).toEqual([]);
  });

  test('treats NOAUTH as proof of authentication, but not a failed connection', () => {
    const access = (probe: Error) =>
      diagnose({ ...HEALTHY, probes: new Map([['n1', probe]]) }).find(
        ({ check }) => check === 'access',
      );
    expect(access(new CachectlError('ERR_CACHECTL_AUTH', 'NOAUTH'))?.result).toBe('ok');
    expect(access(new Error('cannot connect'))?.finding).toBe('unknown on n1: cannot connect');
  });

  test('passes no node check while no node is up', () => {
    const nodes = ['n1', 'n2'].map((name) => node(name, { isAlive: false }));
    const counts = { total: 1, healthy: 0, degraded: 0, down: 1 };
    const dead = { ...shard, health: 'down' as const, copies: [{ ...copy, isAlive: false }] };
    for (const [own, shards] of [
      [nodes, [dead]],
      [[], []],
    ] as const) {
      const status = { ...HEALTHY.status, nodes: [...own], shards: counts };
      const checks = diagnose({ ...HEALTHY, status, shards, probes: new Map() });
      const passed = checks.filter(({ result }) => result === 'ok').map(({ check }) => check);
      expect(passed).toEqual(['meta peers', 'meta disk', 'proxies', 'versions']);
    }
  });

  test('excludes down nodes from comparisons, and lists them as not checked', () => {
    const findings = (...nodes: NodeView[]) =>
      diagnose({ ...HEALTHY, status: { ...HEALTHY.status, nodes } })
        .filter(({ check }) => check === 'network' || check === 'clocks')
        .map(({ finding }) => finding);
    const down = node('n3', { isAlive: false });
    expect(findings(node('n1'), down)).toEqual(Array(2).fill('unknown: only n1 is up'));
    expect(findings(node('n1'), node('n2'), down)).toEqual(
      Array(2).fill(expect.stringContaining('(not checked: n3)')),
    );
  });

  test('does not report shards without replicas as replicated', () => {
    const checks = diagnose({
      ...HEALTHY,
      replicas: 0,
      shards: [{ ...shard, replicas: [], copies: [] }],
    });
    expect(checks.filter(({ result }) => result !== 'ok')).toEqual([]);
    expect(checks.find(({ check }) => check === 'copies')?.finding).toContain('without replicas');
  });

  test('names a broken link and the tenants that it affects', () => {
    const link = { kind: 'replication', from: 'n2', to: 'n1', forMs: 4000, tenants: ['shop'] };
    const status = {
      ...HEALTHY.status,
      links: [link],
      unwritable: [{ tenant: 'shop', shards: 1 }],
    };
    expect(diagnose({ ...HEALTHY, status }).filter(({ result }) => result !== 'ok')).toMatchObject([
      { check: 'network', result: 'failure', finding: expect.stringMatching(/n2 to n1.*shop/) },
      { check: 'requests', result: 'failure', finding: expect.stringContaining('tenant shop') },
    ]);
  });

  test('passes no check that depends on a missing report', () => {
    const nodes = [node('n1'), node('n2', { heardAgoMs: null })];
    const shards = [{ ...shard, copies: [copy, { ...copy, name: 'n3', lagMs: null }] }];
    const checks = found({ status: { ...HEALTHY.status, nodes }, shards }).map(
      ({ check }) => check,
    );
    expect(checks).toEqual([
      'nodes',
      'network',
      'requests',
      'replication lag',
      'quotas',
      'cross-slot',
    ]);
    const older = { ...HEALTHY.status, links: undefined, featureVersion: 2 };
    expect(found({ status: older }).map(({ check }) => check)).toEqual(['network', 'requests']);
  });

  test('warns of proxies that have stopped', () => {
    expect(found({ stoppedProxies: ['p1'] })).toEqual([{ check: 'proxies', result: 'warning' }]);
  });

  test('warns of scripts that were stopped after a write', () => {
    const interruptions = [{ subject: 'tenant shop', words: 'It exceeded script-hard-timeout.' }];
    expect(found({ interruptions })).toEqual([{ check: 'scripts', result: 'warning' }]);
    const { finding } = diagnose({ ...HEALTHY, interruptions }).at(-1) ?? {};
    expect(finding).toMatch(/tenant shop.*script-hard-timeout$/);
  });

  test('warns of mixed versions, and fails if a node is unreachable', () => {
    const versions = new Map([
      ['1.0.0', ['m1']],
      ['1.1.0', ['n2']],
    ]);
    expect(found({ versions })).toEqual([{ check: 'versions', result: 'warning' }]);
    expect(found({ status: { ...HEALTHY.status, unreached: ['n2'] } })).toEqual([
      { check: 'network', result: 'failure' },
    ]);
  });

  test('fails if a node rejects unsupported metadata, and gives that as the cause', () => {
    const nodes = [node('n1'), node('n2', { version: '0.9.0', refused: ['tenants'] })];
    const shards = [{ ...shard, health: 'degraded' as const }];
    const checks = diagnose({ ...HEALTHY, shards, status: { ...HEALTHY.status, nodes } });
    const of = (name: string) => checks.find(({ check }) => check === name);
    expect(of('versions')).toMatchObject({
      result: 'failure',
      finding: 'n2 rejects the tenants: its release 0.9.0 does not fully support it',
    });
    expect(of('copies')?.remedy).toContain('rejects metadata that it does not support');
  });

  test('reports throttling of a tenant whose totals are below its quotas', () => {
    const settings = tenantSettingsSchema.parse({ maxQps: 5000 });
    const record = { name: 'shop', number: 1, createdAtMs: 0, hasSecret: true, revision };
    const usage = {
      ...{ tenant: 'shop', bytes: 0, items: 0, keys: 0, hits: 0, misses: 0, evicted: 0 },
      ...{ opsPerSecond: 89, demandPerSecond: 110, connections: 1, bandwidthPerSecond: 0 },
      refused: { operations: 21, bandwidth: 0, connections: 2 },
    };
    const checks = diagnose({ ...HEALTHY, tenants: [{ ...settings, ...record }], usage: [usage] });
    expect(checks.find(({ check }) => check === 'quotas')).toMatchObject({
      result: 'warning',
      finding: expect.stringMatching(/^shop .*21 by max-qps, 2 by max-connections/),
    });
  });

  test('only warns when older meta peers do not report usage', () => {
    expect(found({ usage: undefined })).toEqual([{ check: 'quotas', result: 'warning' }]);
  });
});
