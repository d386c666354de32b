/**
 * No setting is a one-way door. Every input field of a write in the admin API is listed here: as a
 * setting that is taken up and down, as one that says that it is permanent, or as a mere argument.
 */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { OPERATIONS } from '../../../../meta/admin/index.ts';
import { failoverWaitMs } from '../../../../meta/controller/failover/proof.ts';
import { configOf } from '../../../../meta/fleet/index.ts';
import { asShardId, METADATA_KEYS, nodeIdOfName } from '../../../../model/index.ts';

const MIB = 2 ** 20;
const KEY = 'key';

interface Setting {
  /** The input besides the field. */
  readonly place: object;
  /** The test sets the first value, the second, and the first again. */
  readonly values: readonly [unknown, unknown];
  /** What is then in force, for each value. Default: the value. */
  readonly effects?: readonly [unknown, unknown];
  effect(cluster: ScriptedCluster): unknown;
}

const nodeOf = (cluster: ScriptedCluster) =>
  cluster.nodes.get(cluster.nodeOf(KEY)) ?? assert.fail();
const tenantAt = (cluster: ScriptedCluster) =>
  nodeOf(cluster).cluster?.tenants.named('shop') ?? assert.fail();

/** The reply of the key's primary to the last request of a client that logs in first. */
function replyTo(cluster: ScriptedCluster, login: string, ...requests: string[][]): string {
  const client = cluster.connect(cluster.nodeOf(KEY), ['AUTH', login, 'secret'], ...requests);
  cluster.run(200);
  const reply = client.replies.at(-1) ?? '';
  client.use((connection) => connection.close());
  return reply;
}

const ofTenant = (
  values: Setting['values'],
  effect: Setting['effect'],
  effects = values,
): Setting => ({
  place: { name: 'shop' },
  values,
  effects,
  effect,
});
const pushed =
  (field: string) =>
  (cluster: ScriptedCluster): unknown =>
    Reflect.get(tenantAt(cluster).record, field) ?? null;

const valueLimit = (value: string) => ({ 'max-value-size': { value, mode: 'enforce' } });

const SETTINGS: Readonly<Record<string, Setting>> = {
  'tenant.update policy': ofTenant(['lru', 'noeviction'], (cluster) => {
    replyTo(cluster, 'shop:app', ['GET', KEY]);
    return [...tenantAt(cluster).domains()][0].policyName;
  }),
  'tenant.update maxMemoryBytes': ofTenant(
    [4 * MIB, null],
    (cluster) => tenantAt(cluster).account.bytesMax <= 4 * MIB,
    [true, false],
  ),
  'tenant.update maxQps': ofTenant(
    [null, 1],
    (cluster) =>
      replyTo(cluster, 'shop:app', ...Array.from({ length: 20 }, () => ['EXISTS', KEY])).slice(
        0,
        5,
      ),
    ['0', 'QUOTA'],
  ),
  'tenant.update maxConnections': ofTenant(
    [null, 30],
    (cluster) => tenantAt(cluster).connectionsMax <= 30,
    [false, true],
  ),
  'tenant.update maxBandwidthBytes': ofTenant([null, MIB], (it) => tenantAt(it).isLimited, [
    false,
    true,
  ]),
  'tenant.update maxCpu': ofTenant([null, 0.5], (it) => tenantAt(it).cpuQuota !== undefined, [
    false,
    true,
  ]),
  'tenant.update scriptTimeoutMs': ofTenant([null, 100], pushed('scriptTimeoutMs')),
  'tenant.update scriptHardTimeoutMs': ofTenant([null, 200], pushed('scriptHardTimeoutMs')),
  'tenant.update replicas': ofTenant([1, 2], (cluster) => {
    const { replicas, learners } = cluster.leadingPeer.state.map.shards[asShardId(0)];
    const copies = nodeOf(cluster).cluster?.durability.copiesWanted;
    return copies === replicas.length + learners.length + 1 ? replicas.length : undefined;
  }),
  'tenant.update ack': ofTenant(['primary', 'quorum'], (it) => tenantAt(it).hasDurabilityRules, [
    false,
    true,
  ]),
  'tenant.update maxUnreplicated': ofTenant(
    [{}, { ms: 500 }],
    (it) => tenantAt(it).hasDurabilityRules,
    [false, true],
  ),
  'tenant.update priority': ofTenant(['normal', 'high'], (cluster) => tenantAt(cluster).priority),
  'namespace.update maxMemoryBytes': {
    place: { tenant: 'shop', name: 'default' },
    values: [null, MIB],
    effects: [false, true],
    effect: (cluster) =>
      (tenantAt(cluster).namespaces.get('default')?.account.bytesMax ?? 0) <= MIB,
  },
  'guardrail.set rules': {
    place: { tenant: 'shop' },
    values: [valueLimit('8kb'), valueLimit('1kb')],
    effects: [true, false],
    effect: (cluster) =>
      replyTo(cluster, 'shop:app', ['SET', `{${KEY}}a`, 'v'.repeat(2000)]) === 'OK',
  },
  'user.update rules': {
    place: { tenant: 'shop', name: 'app' },
    values: ['+@all ~*', '+ping'],
    effects: ['0', 'NOPERM'],
    effect: (cluster) => replyTo(cluster, 'shop:app', ['EXISTS', KEY]).slice(0, 6),
  },
  'objective.set objectives': {
    place: { tenant: 'shop' },
    values: [[{ kind: 'availability', target: 0.99 }], [{ kind: 'availability', target: 0.999 }]],
    effects: [0.99, 0.999],
    effect: (cluster) => cluster.leadingPeer.state.objectives.get('shop')?.objectives[0].target,
  },
  ...Object.fromEntries(
    ['config.set set', 'config.apply values'].map((name): [string, Setting] => [
      name,
      {
        place: { name: 'limits', bakeMs: 0 },
        values: [{ 'max-key-size': '2kb' }, { 'max-key-size': '1kb' }],
        effect: ({ leadingPeer: { state } }) =>
          state.rollouts.get('limits')?.phase === 'done' &&
          configOf(state, nodeIdOfName('n1')).values,
      },
    ]),
  ),
  'meta.set-lease leaseMs': {
    place: {},
    values: [1000, 3000],
    effect: (cluster) => {
      const { settings, witnesses } = cluster.leadingPeer.state;
      return settings?.previousLeaseMs ?? witnesses.current.leaseMs ?? 1000;
    },
  },
  'meta.set-failover waitMs': {
    place: {},
    values: [10_000, 'forever'],
    effects: [10_000, Infinity],
    effect: (cluster) => failoverWaitMs(cluster.leadingPeer.state),
  },
  'meta.set-failover failback': {
    place: {},
    values: [true, false],
    effect: (cluster) => cluster.leadingPeer.state.settings?.failback ?? true,
  },
};

/** Settings that cannot change, with the rest of the input. */
const PERMANENT: Readonly<Record<string, object>> = {
  'tenant.create oneShard': { name: 'single' },
  'namespace.create oneShard': { tenant: 'shop', name: 'single' },
};

/** Fields that name a target, or apply only to the call itself. */
const ARGUMENTS = new Set([
  ...['actor', 'ifRevision', 'name', 'tenant', 'namespace', 'node', 'shard', 'move', 'document'],
  ...['inWaves', 'gates', 'bakeMs', 'message', 'unset', 'isTenant', 'isExact', 'force', 'to'],
  ...['hash', 'overlapMs', 'disconnect', 'isLeaving', 'plan', 'throttleBytes', 'address'],
]);
/** Operations that create no setting: a token or certificate is replaced, not changed. */
const ACTIONS = /^(token\.|certificate\.|cluster\.stop|shard\.)/;

describe('settings @all', () => {
  const cluster = new ScriptedCluster();
  const call = (operation: string, input: object) => {
    const outcome = cluster.call(operation, input);
    assert(outcome?.ok, JSON.stringify(outcome));
    return outcome.body;
  };
  call('tenant.create', { name: 'shop' });
  call('user.create', { tenant: 'shop', name: 'app', rules: '>secret +@all ~*' });
  cluster.run(500);

  test('every field of a write is classified', () => {
    const unknown = OPERATIONS.filter(({ name, isWrite }) => isWrite && !ACTIONS.test(name))
      .flatMap(({ name, input }) => Object.keys(input.shape).map((field) => ({ name, field })))
      .filter(({ field }) => !ARGUMENTS.has(field))
      .map(({ name, field }) => `${name} ${field}`)
      .filter((id) => !(id in PERMANENT) && !(id.replace('.create', '.update') in SETTINGS));
    expect(unknown).toEqual([]);
  });

  test.each(Object.keys(SETTINGS))('%s goes up and down', (id) => {
    const [operation, field] = id.split(' ');
    const setting = SETTINGS[id];
    const { place, values, effects = values } = setting;
    for (const at of [0, 1, 0]) {
      call(operation, { ...place, [field]: values[at] });
      for (let wait = 0; wait < 100; wait++) {
        cluster.run(300);
        if (isDeepStrictEqual(setting.effect(cluster), effects[at])) break;
      }
      expect(setting.effect(cluster), JSON.stringify(values[at])).toEqual(effects[at]);
    }
  });

  test.each(Object.keys(PERMANENT))('%s says that it is permanent', (id) => {
    const [operation, field] = id.split(' ');
    expect(call(operation, { ...PERMANENT[id], [field]: true })).toMatchObject({
      warnings: [expect.stringContaining('cannot be changed later')],
    });
  });

  test.each([
    ['tenant.update', { name: 'full' }],
    ['namespace.update', { tenant: 'full', name: 'default' }],
  ])(
    '%s evicts an idle cache down to a lower quota, unless it is noeviction',
    (operation, place) => {
      if (cluster.leadingPeer.state.revisionOf(METADATA_KEYS.tenant('full')) > 0) {
        call('tenant.delete', { name: 'full' });
      }
      call('tenant.create', { name: 'full', policy: 'noeviction' });
      call('user.create', { tenant: 'full', name: 'app', rules: '>secret +@all ~*' });
      call(operation, { ...place, maxMemoryBytes: 2 * MIB });
      cluster.run(500);
      const client = cluster.connect('x1', ['AUTH', 'full:app', 'secret']);
      for (let key = 0; key < 130; key++) client.ask(['SET', `k${key}`, 'v'.repeat(10_000)]);
      const used = (): number =>
        [...cluster.nodes.values()].reduce(
          (sum, node) => sum + (node.cluster?.tenants.named('full')?.account.ownBytes ?? 0),
          0,
        );
      cluster.run(2000);
      expect(used()).toBeGreaterThan(1.2 * MIB);
      const lower = { ...place, maxMemoryBytes: MIB };
      expect(cluster.call(operation, lower)).toMatchObject({
        error: { code: 'ERR_CACHECTL_CONFLICT' },
      });
      call('tenant.update', { name: 'full', policy: 'allkeys-lru' });
      expect(call(operation, lower)).toMatchObject({
        warnings: [expect.stringContaining('evicted')],
      });
      cluster.until('it is within its quota', () => used() <= MIB);
      cluster.run(3000);
      expect(used()).toBeGreaterThan(0.8 * MIB);
    },
  );
});
