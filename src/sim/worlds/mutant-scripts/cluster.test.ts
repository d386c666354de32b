/** Each mutant of the cluster has a script in which a checker catches it. */
import { test } from 'vitest';
import { GONE_AFTER_MS, LEASE_TIMES } from '../../../model/index.ts';
import { CLUSTER_MUTANTS, type ClusterMutantName } from '../cluster/mutants.ts';
import {
  assertCatches,
  META_PEERS,
  runClusterScript,
  until,
  type ClusterScript,
} from './test-support.ts';

const primaryLosesLeader: ClusterScript = {
  *play(cluster) {
    const { primary } = cluster.roles;
    cluster.partition(primary, META_PEERS);
    yield cluster.replaced(primary);
  },
};

const lastLeaseArrivesLate: ClusterScript = {
  *play(cluster) {
    const { primary } = cluster.roles;
    // After a sudden delay, the node would give up the connection.
    for (const ms of [150, 300, 450]) {
      cluster.delay(META_PEERS, primary, ms);
      yield cluster.heartbeats();
    }
    cluster.partition(primary, cluster.nodes);
    cluster.cut(primary, META_PEERS);
    yield cluster.replaced(primary);
  },
};

const primarySleeps: ClusterScript = {
  *play(cluster) {
    const { primary } = cluster.roles;
    cluster.partition(primary, cluster.allBut('c1'));
    cluster.process(primary).sleep(true);
    yield cluster.replaced(primary);
    cluster.process(primary).wake();
    yield cluster.write();
  },
};

const LUA = { id: 0, client: 0, thinkMs: 0, kind: 'scripts', key: 0, count: 1 } as const;

const commandOutlastsLease: ClusterScript = {
  // A client that runs Lua scripts has long timeouts.
  operations: [{ ...LUA, eachMs: 0 }],
  *play(cluster) {
    const { primary } = cluster.roles;
    cluster.partition(primary, cluster.allBut('c1'));
    yield cluster.perform({ ...LUA, eachMs: 4000 });
  },
};

const replacedPrimaryWritesOn: ClusterScript = {
  options: { replicas: 2, tenants: ['quorum'] },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const { epoch } = cluster.shard;
    // Both of its clocks stop, so its lease seems valid when it wakes.
    cluster.partition(primary, META_PEERS);
    cluster.process(primary).sleep(false);
    // The replicas are fenced, and only the one that is promoted learns the outcome.
    yield until('the replicas are fenced', () =>
      replicas.every((name) => (cluster.copyAt(name)?.epochMin ?? 0) > epoch),
    );
    const heals = replicas.map((name) => cluster.cut(META_PEERS, name));
    yield until('a replica is promoted', () => cluster.shard.epoch > epoch);
    heals[replicas.indexOf(cluster.roles.primary)]();
    yield cluster.replaced(primary);
    cluster.process(primary).wake();
    cluster.write();
    yield cluster.heartbeats();
  },
};

const primaryLostDuringFirstSync: ClusterScript = {
  options: { replicas: 0 },
  *play(cluster) {
    const { primary, others } = cluster.roles;
    yield* cluster.call('node.drain', { node: primary });
    yield until('the move has a target', () => cluster.shard.learners.length > 0);
    cluster.partition(primary, others);
    cluster.partition(primary, META_PEERS);
    yield cluster.declaredDead(primary);
    yield cluster.elapsed(2 * LEASE_TIMES.leaseMs);
  },
};

const firstReplicaIsBehind: ClusterScript = {
  options: { replicas: 2, tenants: ['quorum'] },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    cluster.partition(primary, replicas[0]);
    yield cluster.write();
    cluster.process(primary).losePower('keep');
    yield cluster.replaced(primary);
  },
};

const quorumIsCutOff: ClusterScript = {
  options: { replicas: 2, tenants: ['quorum'] },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    cluster.partition([primary, replicas[0]], [...META_PEERS, replicas[1]]);
    yield cluster.write();
    yield cluster.declaredDead(primary, replicas[0]);
    yield cluster.elapsed(2 * LEASE_TIMES.leaseMs);
  },
};

const onlyCopyLosesLeader: ClusterScript = {
  options: { replicas: 0 },
  *play(cluster) {
    const { primary } = cluster.roles;
    yield cluster.write();
    cluster.partition(primary, META_PEERS);
    yield cluster.declaredDead(primary);
    yield cluster.elapsed(1.5 * GONE_AFTER_MS);
  },
};

const countFallsAfterLoss: ClusterScript = {
  options: { replicas: 2, tenants: ['quorum'] },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const [ahead, behind] = replicas;
    cluster.partition(primary, behind);
    yield cluster.write();
    cluster.partition(primary, ahead);
    cluster.process(ahead).kill();
    cluster.process(ahead).start();
    yield until('the shard has lost a replica', () => cluster.shard.replicas.length === 1);
    for (const name of ['default', 'quorum']) {
      yield* cluster.call('tenant.update', { name, replicas: 1 });
    }
    yield cluster.elapsed(LEASE_TIMES.leaseMs);
    cluster.partition(primary);
    yield cluster.declaredDead(primary);
    yield cluster.elapsed(2 * LEASE_TIMES.leaseMs);
  },
};

const primaryAndLeaderLost: ClusterScript = {
  *play(cluster) {
    const { primary } = cluster.roles;
    cluster.partition(primary, cluster.allBut('c1'));
    yield cluster.write();
    for (const name of [primary, cluster.leader]) cluster.process(name).losePower('keep');
    yield cluster.replaced(primary);
  },
};

const replicaIsCutOff: ClusterScript = {
  options: { tenants: ['quorum'] },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    cluster.partition(primary, replicas);
    cluster.write();
    yield cluster.reached('cluster: calls fail for three seconds', 4);
  },
};

const replicaHasDiverged: ClusterScript = {
  options: { replicas: 2 },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const [ahead, behind] = replicas;
    const end = (name: string): number | undefined => cluster.copyAt(name)?.backlog.end;
    cluster.partition(primary, behind);
    yield cluster.write(0);
    yield until('one replica has the write', () => end(ahead) === end(primary));
    cluster.partition(ahead);
    cluster.process(primary).losePower('keep');
    yield cluster.replaced(primary);
    // A write of the same size, so that both streams end at the same offset.
    yield cluster.write(0);
  },
};

const KEYS = 8;

const keysDeletedDuringSync: ClusterScript = {
  members: ['n1', 'n2'],
  options: { keys: KEYS },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const [replica] = replicas;
    cluster.process(replica).kill();
    cluster.process(replica).start();
    // The primary treats the sync as incomplete until it is acknowledged.
    const hasKeys = (): boolean => (cluster.copyAt(replica)?.copiedBytes ?? 0) > 0;
    yield until('the first keys are copied', hasKeys);
    cluster.cut(replica, primary);
    for (let key = 0; key < KEYS; key++) {
      yield cluster.perform({ id: 0, client: 0, thinkMs: 0, kind: 'delete', key });
    }
  },
};

const replicationIsSlow: ClusterScript = {
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    cluster.delay(primary, replicas, 600);
    for (let writes = 0; writes < 4; writes++) {
      yield cluster.write();
      yield cluster.heartbeats();
    }
  },
};

const oldPrimaryMissesHandover: ClusterScript = {
  *play(cluster) {
    const { primary } = cluster.roles;
    yield* cluster.call('shard.failover', { shard: 0 });
    yield until('the shard is frozen', () => cluster.copyAt(primary)?.isFrozen === true);
    cluster.cut(META_PEERS, primary);
    yield cluster.replaced(primary);
  },
};

const trackedKeyMoves: ClusterScript = {
  options: { tracking: 'default', replicas: 0 },
  *play(cluster) {
    const { primary } = cluster.roles;
    yield cluster.write();
    yield cluster.reached('cluster: a client keeps what it has read');
    yield* cluster.call('node.drain', { node: primary });
    yield until('the shard has left', () => cluster.copyAt(primary) === undefined);
    yield cluster.write();
    yield cluster.elapsed(2 * LEASE_TIMES.leaseMs);
  },
};

const majorityIsCutOff: ClusterScript = {
  *play(cluster) {
    const { primary, others } = cluster.roles;
    cluster.partition([primary, ...others]);
    yield cluster.replaced(primary);
  },
};

const deadPrimaryReadsMap: ClusterScript = {
  // Other shards fail over, so the map's epoch passes the fence.
  options: { shards: 6 },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const holders = [primary, ...replicas];
    // While paused they stay connected to the leader, which notifies them that they are dead.
    cluster.cut(holders, META_PEERS);
    for (const name of holders) cluster.process(name).pause();
    const { epoch } = cluster.state.map;
    yield cluster.declaredDead(...holders);
    yield until('other shards fail over', () => cluster.state.map.epoch > epoch);
    yield cluster.heartbeats();
    for (const name of holders) cluster.process(name).resume();
    yield until('they have the new map', () =>
      holders.every((name) => cluster.node(name)?.routing.map.epoch === cluster.state.map.epoch),
    );
    cluster.cut(META_PEERS, holders);
    // The shard restarts empty only while the other node cannot reach them either.
    const heal = cluster.partition(holders, cluster.roles.others);
    yield cluster.replaced(primary);
    heal();
    yield cluster.elapsed(5 * LEASE_TIMES.leaseMs);
  },
};

const primaryMissesNewWitnesses: ClusterScript = {
  members: ['n1', 'n2'],
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const hasWitnesses = (count: number): boolean =>
      cluster.state.witnesses.current.members.length === count;
    cluster.process(replicas[0]).kill();
    yield until(
      'the primary is the only witness',
      () => hasWitnesses(1) && cluster.state.witnesses.previous === undefined,
    );
    cluster.partition(primary);
    cluster.process(replicas[0]).start();
    yield until('the other node is a witness again', () => hasWitnesses(2));
    yield cluster.declaredDead(primary);
    yield cluster.elapsed(GONE_AFTER_MS + LEASE_TIMES.leaseMs);
  },
};

const witnessRestarts: ClusterScript = {
  members: ['n1', 'n2', 'n3', 'n4'],
  *play(cluster) {
    const { primary, replicas, others } = cluster.roles;
    const [witness, bystander] = others;
    const rest = [...META_PEERS, ...replicas];
    cluster.partition([primary, bystander], rest);
    const heal = cluster.partition(witness, rest);
    yield cluster.declaredDead(primary, witness, bystander);
    yield cluster.elapsed(LEASE_TIMES.leaseMs);
    const leaseEnd = (): number | undefined => cluster.node(primary)?.link?.lease.untilUs;
    const before = leaseEnd();
    yield until('the witnesses renew the lease', () => leaseEnd() !== before);
    cluster.process(witness).kill();
    heal();
    cluster.process(witness).start();
    yield cluster.replaced(primary);
  },
};

const loadStepsAtProxy: ClusterScript = {
  members: ['n1', 'n2', 'n3', 'x1'],
  options: { workloads: ['proxied-load'] },
  *play(cluster) {
    // The proxy keeps the share that it got while the tenant was idle.
    yield cluster.elapsed(1500);
    cluster.partition('x1', META_PEERS);
    yield cluster.reached('cluster: a proxy serves a step in load within a quota', 20);
  },
};

const transactionsAtFullMemory: ClusterScript = {
  options: { workloads: ['full-memory'] },
  *play(cluster) {
    yield cluster.reached('cluster: a transaction is refused because memory is full', 20);
  },
};

const primaryLostDuringResync: ClusterScript = {
  members: ['n1', 'n2'],
  options: { workloads: ['large-collection'], backlogBytes: 8192 },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    // More than one piece of a full sync, which for a list is 256 elements.
    const bytes = (): number => cluster.copyAt(replicas[0])?.backlog.end ?? 0;
    yield until('the replica has 300 elements', () => bytes() > 300 * 2000);
    // The replica falls out of the backlog, and its full sync takes many steps.
    const heal = cluster.partition(primary, replicas);
    cluster.simulation.network.resetConnections(
      cluster.process(primary),
      cluster.process(replicas[0]),
    );
    const replicated = bytes();
    yield until(
      'the backlog has moved on',
      () => cluster.copyAt(primary)?.backlog.holds(replicated) === false,
    );
    for (const link of cluster.links(primary, replicas)) link.bytesPerMs = 200;
    heal();
    yield cluster.signalled('collectionResyncing');
    cluster.process(primary).losePower('keep');
    yield cluster.replaced(primary);
  },
};

const permissionIsRevoked: ClusterScript = {
  options: { workloads: ['acl-changes'] },
  *play(cluster) {
    yield cluster.reached('cluster: a blocked client loses its permission', 2);
  },
};

const SPLIT_KEYS = Array.from({ length: 16 }, (_, key) => key);
const SPLIT_OPTIONS = { splits: 1, keys: SPLIT_KEYS.length };

const replicaMissesSplit: ClusterScript = {
  options: SPLIT_OPTIONS,
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const heal = cluster.cut(META_PEERS, replicas[0]);
    yield* cluster.split(primary);
    yield cluster.elapsed(300);
    // Writes of equal size give the streams of both parts the same offsets.
    yield cluster.write(cluster.stringKeyIn('upper'), 100);
    yield cluster.write(cluster.stringKeyIn('lower'), 100);
    yield cluster.elapsed(20);
    heal();
  },
};

const replicaIsBehindAtSplit: ClusterScript = {
  options: SPLIT_OPTIONS,
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const heal = cluster.cut(primary, replicas[0]);
    for (const key of SPLIT_KEYS) yield cluster.write(key);
    yield* cluster.split(primary, replicas[0]);
    for (const key of SPLIT_KEYS) yield cluster.write(key);
    heal();
  },
};

const writeWaitsAcrossSplit: ClusterScript = {
  options: { ...SPLIT_OPTIONS, tenants: ['quorum'], callTimeoutMs: 4000, backlogBytes: 12_000 },
  *play(cluster) {
    const { primary, replicas } = cluster.roles;
    const heal = cluster.cut(primary, replicas[0]);
    const end = (): number => cluster.copyAt(primary)?.backlog.end ?? 0;
    const before = end();
    // The backlog has room for it only once, so the lower part needs a full sync.
    const acknowledged = cluster.write(cluster.stringKeyIn('lower'), 8000);
    yield until('the write waits for the replica', () => end() > before);
    yield* cluster.split(primary, replicas[0]);
    cluster.delay(primary, replicas[0], 50);
    heal();
    yield acknowledged;
    cluster.delay(primary, replicas[0], 0);
  },
};

const TWO_PRIMARIES = /^one-primary: /;

/** By mutant: the script that catches it, and the violation. */
const SCRIPTS: Readonly<Record<ClusterMutantName, readonly [ClusterScript, RegExp]>> = {
  'no-fencing': [primaryLosesLeader, TWO_PRIMARIES],
  'lease-from-receipt': [lastLeaseArrivesLate, TWO_PRIMARIES],
  'sleeps-through-its-lease': [primarySleeps, TWO_PRIMARIES],
  'answers-after-its-lease': [commandOutlastsLease, /^no-loss: .* primary’s lease had expired/],
  'takes-any-epoch': [replacedPrimaryWritesOn, /^no-loss: .* a quorum accepted it/],
  'learner-joins-early': [primaryLostDuringFirstSync, /^no-loss: .* empty, though/],
  'promotes-whoever-answers': [firstReplicaIsBehind, /^no-loss: .* had it, and has not restarted/],
  'gives-up-on-the-dead': [quorumIsCutOff, /^no-loss: .* had it, and has not restarted/],
  'empties-on-its-own-word': [onlyCopyLosesLeader, /^no-loss: .* empty, though/],
  'forgets-a-lost-replica': [countFallsAfterLoss, /^no-loss: .* had it, and has not restarted/],
  'estimate-as-bound': [primaryAndLeaderLost, /^true-receipts: .* at most 0/],
  'health-from-heartbeats': [replicaIsCutOff, /^true-health: status said healthy/],
  'resumes-anywhere': [replicaHasDiverged, /^equal-copies: /],
  'copy-without-deletions': [keysDeletedDuringSync, /^equal-copies: /],
  'fresh-when-heard': [replicationIsSlow, /^staleness: /],
  'serves-while-frozen': [oldPrimaryMissesHandover, TWO_PRIMARIES],
  'leaves-readers-untold': [trackedKeyMoves, /^told-of-changes: /],
  'skips-the-witnesses': [primaryLosesLeader, TWO_PRIMARIES],
  'majority-of-witnesses': [majorityIsCutOff, TWO_PRIMARIES],
  'promises-when-fenced': [primaryLosesLeader, TWO_PRIMARIES],
  'forgets-its-promises': [primaryLosesLeader, TWO_PRIMARIES],
  'asks-when-dead': [deadPrimaryReadsMap, TWO_PRIMARIES],
  'fences-new-witnesses-only': [primaryMissesNewWitnesses, TWO_PRIMARIES],
  'promises-die-with-the-witness': [witnessRestarts, TWO_PRIMARIES],
  'no-spare-quota-for-proxies': [loadStepsAtProxy, /^quotas: x1 refuses/],
  'syncs-in-place': [primaryLostDuringResync, /^no-loss: /],
  'checks-memory-per-command': [transactionsAtFullMemory, /^atomicity: /],
  'keeps-revoked-listeners': [permissionIsRevoked, /^revoked-rights: /],
  'splits-within-the-epoch': [replicaMissesSplit, /^(?:equal-copies|staleness): /],
  'replays-the-other-part': [replicaIsBehindAtSplit, /^equal-copies: /],
  'awaits-one-part': [writeWaitsAcrossSplit, /^acknowledged-by-quorum: /],
};

test.each(CLUSTER_MUTANTS)('$name is caught: $mistake', async ({ name, mistakes: bugs }) => {
  const [script, violation] = SCRIPTS[name];
  await assertCatches(violation, (seed, isMutated) =>
    runClusterScript(script, seed, isMutated ? bugs : {}),
  );
});
