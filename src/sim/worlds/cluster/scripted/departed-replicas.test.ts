/** A failover never claims a proof after the only node that acknowledged a write has left. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { EFFORT, sampled } from '../../../../../test/harness/effort.ts';
import {
  ScriptedCluster,
  type ScriptedOptions,
} from '../../../../../test/harness/simulated/cluster.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { Change } from '../../../../meta/change/index.ts';
import { nodeIdOfName, roleOf, type ShardRole } from '../../../../model/index.ts';
import { Stream, type Draws } from '../../../kernel/keyed-random.ts';

const KEY = 'counter';
const SEEDS = sampled(
  Array.from({ length: 3 * EFFORT }, (_, at) => at + 1),
  3,
);
const receiptsSchema = z.object({
  receipts: z.array(z.looseObject({ epoch: z.number() })),
});

/** One shard, whose only replica can be moved from `source` to `target`. */
class Run {
  readonly draws: Draws;
  readonly cluster: ScriptedCluster;
  readonly primary: string;
  readonly source: string;
  readonly target = 'n3';
  acknowledged = 0;

  constructor(seed: number, options: ScriptedOptions = {}) {
    this.draws = new Stream(seed, 'departed replicas').sequence(0);
    const ack = this.draws.pick(['replica', 'quorum'] as const);
    this.cluster = new ScriptedCluster({ seed, ack, nodes: ['n1', 'n2'], shards: 1, ...options });
    this.primary = this.cluster.nodeOf(KEY);
    this.source = this.cluster.nodeOf(KEY, 'replica');
    this.cluster.addNode(this.target);
    this.cluster.run(1000 + this.draws.below(250));
    this.write();
  }

  ask(operation: string, input: object): unknown {
    const outcome = this.cluster.call(operation, input);
    assert(outcome?.ok === true, outcome?.ok === false ? outcome.error.message : 'no answer');
    return outcome.body;
  }

  write(): void {
    const count = this.draws.between(1, 20);
    const writer = this.cluster.connect(this.cluster.nodeOf(KEY));
    writer.send(...Array.from({ length: count }, () => ['INCR', KEY]));
    this.cluster.until(() => writer.replies.length === count);
    this.acknowledged += count;
    expect(Number(writer.replies.at(-1))).toBe(this.acknowledged);
  }

  untilRole(name: string, role: ShardRole | undefined): void {
    const { cluster } = this;
    cluster.until(
      `${name} is ${role ?? 'no holder'}`,
      () => cluster.hasLeader && roleOf(cluster.shardOf(KEY), nodeIdOfName(name)) === role,
    );
  }

  /** Returns the move's id, once the primary and the target know of it. */
  beginMove(): number {
    const { cluster } = this;
    // The whole move can pass while `ask` polls for its answer.
    cluster.atLeader((peer) => peer.call('node.drain', { node: this.source }, 1000, () => {}));
    cluster.stepUntil(0.25, () => cluster.shardOf(KEY).learners.length > 0);
    cluster.run(1);
    return cluster.leadingPeer.fleet.openMoves[0].id;
  }

  /** Runs the move until the source is leaving. The primary learns that only after `meanwhile`. */
  move(meanwhile: () => void): void {
    const { cluster } = this;
    this.beginMove();
    const heal = cluster.cutOff(this.primary, META_PEERS);
    this.untilRole(this.source, 'learner');
    meanwhile();
    heal();
  }

  /** Only the leaving source acknowledges the last writes. Returns a function that ends the lag. */
  moveToLaggingTarget(): () => void {
    let heal = (): void => {};
    this.move(() => {
      heal = this.cluster.cutOff(this.target, [this.primary, this.source]);
      this.write();
    });
    return heal;
  }

  stopPrimary(): void {
    const { cluster, primary } = this;
    cluster.simulation.step(cluster.process(primary), 'signal', () =>
      cluster.nodes.get(primary)?.stop(() => {}),
    );
  }

  restart(name: string): void {
    this.cluster.process(name).kill();
    this.cluster.process(name).start();
    this.untilRole(name, undefined);
  }

  /** Kills the primary, and maybe the meta leader. Returns the outcome of the failover. */
  failOver(isLeaderLost = this.draws.chance([1, 2])) {
    const { cluster } = this;
    cluster.process(cluster.nodeOf(KEY)).kill();
    const { primary } = cluster.shardOf(KEY);
    if (isLeaderLost) cluster.leader.kill();
    const ms = cluster.until(() => cluster.hasLeader && cluster.shardOf(KEY).primary !== primary);
    cluster.run(1000);
    const value = Number(cluster.connect(cluster.nodeOf(KEY)).ask(['GET', KEY]).split('\r\n')[1]);
    const { receipts } = receiptsSchema.parse(this.ask('receipt.list', {}));
    const [last] = receipts.toSorted((one, other) => other.epoch - one.epoch);
    return {
      ms,
      isLost: value < this.acknowledged,
      isAdmitted: last['isUnproven'] === true || last['isEmpty'] === true,
    };
  }
}

const DEPARTURES: Readonly<Record<string, (run: Run) => void>> = {
  'the source of a move restarts': (run) => {
    run.moveToLaggingTarget();
    run.restart(run.source);
  },
  'the source of a move is removed': (run) => {
    const { cluster, source } = run;
    run.moveToLaggingTarget();
    cluster.process(source).kill();
    cluster.until(() => cluster.leadingPeer.fleet.isStopped(nodeIdOfName(source)));
    run.ask('node.remove', { node: source, force: true });
  },
  'the source and the target are down when the primary shuts down': (run) => {
    const { cluster, source, target } = run;
    run.moveToLaggingTarget();
    cluster.process(source).kill();
    const heal = cluster.cutOff(target, META_PEERS);
    cluster.until(() => cluster.leadingPeer.fleet.isStopped(nodeIdOfName(source)));
    run.stopPrimary();
    run.untilRole(source, undefined);
    // It would otherwise leave, and cause the failover too early.
    cluster.cutOff(run.primary, META_PEERS);
    heal();
    cluster.until(() => cluster.leadingPeer.fleet.isLive(nodeIdOfName(target)));
  },
  'the source of a move is promoted': (run) => {
    run.moveToLaggingTarget();
    expect(run.failOver(false)).toMatchObject({ isLost: false, isAdmitted: false });
  },
  'a move is rolled back, because its target has died': (run) => {
    const { cluster, primary, source, target } = run;
    run.move(() => cluster.cutOff(source, [primary]));
    // Without its heartbeats, the leader does not see that the target has replaced the source.
    cluster.cutOff(target, META_PEERS);
    run.write();
    cluster.process(target).kill();
    run.untilRole(source, 'replica');
  },
  'a replica restarts, and a lagging learner is to replace it': (run) => {
    const { cluster, primary, source, target } = run;
    const move = run.beginMove();
    const heal = cluster.cutOff(target, META_PEERS);
    run.ask('move.pause', { move });
    heal();
    cluster.cutOff(source, META_PEERS);
    cluster.until(() => cluster.leadingPeer.fleet.isStopped(nodeIdOfName(source)));
    cluster.cutOff(target, [primary]);
    run.write();
    run.ask('node.remove', { node: source, force: true });
    run.ask('move.resume', { move });
    cluster.run(100);
  },
  'a replica that a lower count drops restarts': (run) => {
    const { cluster, primary, source, target } = run;
    run.ask('tenant.update', { name: 'default', replicas: 2 });
    run.untilRole(target, 'replica');
    cluster.run(1000);
    const heal = cluster.cutOff(primary, META_PEERS);
    run.ask('tenant.update', { name: 'default', replicas: 1 });
    cluster.until(() => cluster.shardOf(KEY).learners.length > 0);
    const kept = cluster.nodeOf(KEY, 'replica');
    cluster.cutOff(kept, [primary]);
    run.write();
    heal();
    run.restart(kept === source ? target : source);
  },
  'a surplus replica restarts': (run) => {
    const { cluster, primary, source, target } = run;
    // No replica is dropped while one is awaited, so the move leaves the shard with two.
    cluster.cutOff(source, [target]);
    const heal = cluster.cutOff(source, META_PEERS);
    cluster.until(() => cluster.leadingPeer.fleet.isDown(nodeIdOfName(source)));
    const planned = { shard: cluster.shardOf(KEY).id, reason: 'repair', from: null } as const;
    cluster.atLeader(({ state, store }) => {
      const change = new Change(state, 0);
      change.begin(state.map, [{ ...planned, to: nodeIdOfName(target), toPrimary: true }]);
      store.commit(change.transaction(), 1000, () => {});
    });
    run.untilRole(target, 'primary');
    cluster.run(500);
    run.write();
    run.restart(primary);
    heal();
    cluster.until(() => cluster.leadingPeer.fleet.isLive(nodeIdOfName(source)));
  },
};

test.each(Object.keys(DEPARTURES).flatMap((how) => SEEDS.map((seed) => ({ how, seed }))))(
  'the receipt admits the loss if $how, seed $seed',
  ({ how, seed }) => {
    const run = new Run(seed);
    DEPARTURES[how](run);
    run.cluster.run(run.draws.pick([0, 100, 600]));
    expect(run.failOver()).toMatchObject({ isLost: true, isAdmitted: true });
  },
);

test.each(SEEDS)('a failover does not wait once the target has caught up, seed %i', (seed) => {
  const run = new Run(seed);
  const heal = run.moveToLaggingTarget();
  run.restart(run.source);
  heal();
  run.cluster.run(4000);
  const { ms, ...outcome } = run.failOver(true);
  expect(outcome).toEqual({ isLost: false, isAdmitted: false });
  expect(ms).toBeLessThan(3000);
});

test.each(SEEDS)('a failover does not wait just after a move has ended, seed %i', (seed) => {
  const run = new Run(seed);
  run.move(() => run.write());
  run.untilRole(run.source, undefined);
  const { ms, ...outcome } = run.failOver(true);
  expect(outcome).toEqual({ isLost: false, isAdmitted: false });
  expect(ms).toBeLessThan(3000);
});

test.each(SEEDS)('a shutdown keeps a source that alone has the last writes, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, source } = run;
  run.moveToLaggingTarget();
  const heal = cluster.cutOff(source, META_PEERS);
  cluster.until(() => cluster.leadingPeer.fleet.isStopped(nodeIdOfName(source)));
  run.stopPrimary();
  cluster.run(1500);
  heal();
  expect(run.failOver(false)).toMatchObject({ isLost: false, isAdmitted: false });
});

test.each(SEEDS)('a peak falls during a later move of the shard, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, primary, source } = run;
  const heal = run.moveToLaggingTarget();
  cluster.addNode('n4');
  cluster.run(1000);
  const [{ id }] = cluster.leadingPeer.fleet.openMoves;
  cluster.atLeader((peer) => peer.call('node.drain', { node: primary }, 1000, () => {}));
  cluster.process(source).kill();
  cluster.process(source).start();
  const later = () => cluster.leadingPeer.fleet.openMoves.find((move) => move.id !== id);
  cluster.stepUntil(0.25, () => later() !== undefined);
  run.ask('move.pause', { move: later()?.id });
  expect(cluster.shardOf(KEY)).toHaveProperty('replicasPeak');
  heal();
  cluster.run(5000);
  expect(later()).toBeDefined();
  expect(cluster.shardOf(KEY).replicasPeak).toBeUndefined();
});

test('no peak is stored while an older release may have to read the shard', () => {
  const run = new Run(1, { meta: { featureVersion: 3 } });
  run.move(() => expect(run.cluster.shardOf(KEY)).not.toHaveProperty('replicasPeak'));
});
