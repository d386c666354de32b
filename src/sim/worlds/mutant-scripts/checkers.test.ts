/** False alarms that checkers once raised. A mutant undoes the fix in the checker. */
import { expect, test, vi, type MockInstance } from 'vitest';
import { Ledger } from '../cluster/ledger.ts';
import { ShardChecker } from '../cluster/shard-checker.ts';
import {
  assertCatches,
  META_PEERS,
  runClusterScript,
  until,
  type ClusterScript,
} from './test-support.ts';

/** The script passes, and with the mutant the checker reports a shard that restarts empty. */
function assertAllowsEmptyShard(mutate: () => MockInstance, play: ClusterScript['play']) {
  return assertCatches(/^no-loss: .* empty, though/, (seed, isMutated) => {
    const mutant = isMutated ? mutate() : undefined;
    const script = { members: ['n1', 'n2'], play };
    return runClusterScript(script, seed).finally(() => mutant?.mockRestore());
  });
}

test('a shard may restart empty while the node with its last copy is stopping', async () => {
  const mutate = () => vi.spyOn(Ledger.prototype, 'isStopping').mockReturnValue(false);
  await assertAllowsEmptyShard(mutate, function* (cluster) {
    const { primary, replicas } = cluster.roles;
    const [node] = replicas;
    // The checker records the copies with each acknowledgement.
    yield cluster.write(1);
    cluster.subject.perform({ id: 0, client: 0, thinkMs: 0, kind: 'stop', node, restartMs: 0 });
    // The replica has left for good, but its process has not ended.
    yield cluster.declaredDead(node);
    cluster.process(node).pause();
    cluster.process(primary).kill();
    cluster.process(primary).start();
    yield cluster.replaced(node);
    cluster.process(node).kill();
  });
});

test('a shard may restart empty while a primary that was replaced still runs', async () => {
  const { handedOver } = ShardChecker.prototype;
  const mutate = () =>
    vi.spyOn(ShardChecker.prototype, 'handedOver').mockImplementation(function (
      this: ShardChecker,
      handover,
    ) {
      handedOver.call(this, { ...handover, oldPrimary: null });
    });
  await assertAllowsEmptyShard(mutate, function* (cluster) {
    const { primary, replicas } = cluster.roles;
    const [successor] = replicas;
    const { epoch } = cluster.shard;
    yield cluster.write(1);
    cluster.partition(primary);
    // The successor dies between its answer and the commit of its promotion.
    yield until('the replica is fenced', () => (cluster.copyAt(successor)?.epochMin ?? 0) > epoch);
    const heal = cluster.cut(cluster.leader, META_PEERS);
    yield cluster.elapsed(50);
    cluster.process(successor).losePower('keep');
    heal();
    yield until('it is promoted', () => cluster.shard.epoch > epoch);
    cluster.process(successor).start();
    yield cluster.replaced(primary);
  });
});

test('a cluster with tracking clients heals all of its nodes', async () => {
  const play: ClusterScript['play'] = function* (cluster) {
    for (let draw = 0; draw < 50; draw++) {
      const core = cluster.subject.core(cluster.simulation.stream('core').sequence(draw));
      expect(core.map(({ name }) => name)).toEqual(expect.arrayContaining(cluster.nodes));
    }
    yield cluster.write();
  };
  const { failure } = await runClusterScript({ options: { tracking: 'default' }, play }, 1);
  expect(failure).toBeUndefined();
});

test('copies are compared by the latest map, though a paused peer leads after its successor @all', async () => {
  const play: ClusterScript['play'] = function* (cluster) {
    const { leader: first, subject } = cluster;
    const { primary } = cluster.roles;
    yield cluster.write();
    const heal = cluster.partition(first);
    yield until('another peer is elected', () => (subject.leader()?.name ?? first) !== first);
    const second = cluster.process(cluster.leader);
    // It needs two round trips to begin leading, and is paused before the second ends.
    cluster.delay(META_PEERS, second.name, 40);
    yield cluster.elapsed(60);
    second.pause();
    heal();
    yield until('it has a successor', () => subject.leadingPeer() !== undefined);
    yield* cluster.call('node.drain', { node: primary });
    yield until('the shard has left', () => cluster.copyAt(primary) === undefined);
    second.resume();
    yield cluster.reached('cluster: a second leader takes over');
    second.kill();
  };
  expect((await runClusterScript({ play }, 1)).failure).toBeUndefined();
});
