/** False alarms that checkers once raised. Each mutant undoes the fix in the checker. */
import { expect, test, vi, type MockInstance } from 'vitest';
import { asEpoch, asShardId } from '../../../model/index.ts';
import { BacklogPool } from '../../../node/replication/backlog.ts';
import { bytesOfDel, writeDel } from '../../../node/replication/effects.ts';
import { HeldShard } from '../../../node/replication/held-shard.ts';
import { Ledger } from '../cluster/ledger.ts';
import { ShardChecker } from '../cluster/shard-checker.ts';
import { ShardStreams } from '../cluster/streams.ts';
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

test('a deletion of a missing key may depend on an unobserved part of the stream', () => {
  const shard = { id: asShardId(0), slotFirst: 0, slotLast: 16_383, epoch: asEpoch(1) };
  const roles = { primary: null, replicas: [], learners: [] };
  const held = new HeldShard({ ...shard, ...roles }, 'primary', new BacklogPool(1024, () => {}));
  const { backlog } = held;
  const streams = new ShardStreams();
  const deletion = { value: undefined, calledAtUs: 3, returnedAtUs: 4, isRefused: false };
  backlog.append(bytesOfDel(1));
  writeDel(backlog.bytes, backlog.at, 0, Buffer.from('k'), 0, 1);
  streams.read(held, 0, 1);
  const seen = backlog.end;
  expect(streams.find('0/k', deletion)).toMatchObject({ kind: 'before', offset: seen });
  backlog.skip(10);
  streams.read(held, seen, 2);
  expect(streams.find('0/k', deletion)).toMatchObject({ kind: 'unseen', offset: backlog.end });
});
