import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import {
  asShardId,
  isMoveOver,
  planMoves,
  replicaSet,
  type NodeId,
  type Shard,
} from '../../../model/index.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../../rules.ts';
import { MoveModel } from './test-support.ts';

type Act = (model: MoveModel) => void;

/** A weighted choice of `fc.oneof`: an act with a generated argument. */
function actOf<T>(
  weight: number,
  argument: fc.Arbitrary<T>,
  act: (model: MoveModel, argument: T) => void,
) {
  return { weight, arbitrary: argument.map<Act>((drawn) => (model) => act(model, drawn)) };
}

const none = fc.constant(undefined);
const pick = fc.nat({ max: 11 });
const twoPicks = fc.tuple(pick, pick);
const pickAndFlag = fc.tuple(pick, fc.boolean());
const acts: fc.Arbitrary<Act> = fc.oneof(
  actOf(8, none, (model) => model.step('now')),
  actOf(1, fc.constantFrom('late', 'never'), (model, fate) => model.step(fate)),
  actOf(1, none, (model) => model.lateCommit()),
  actOf(1, none, (model) => model.newLeader()),
  actOf(4, fc.integer({ min: 1, max: 900 }), (model, ms) => (model.nowUs += ms * 1000)),
  actOf(8, pickAndFlag, (model, [at, isLost]) => model.deliver(at, isLost && at % 3 === 0)),
  actOf(6, pick, (model, at) => model.pushMap(at)),
  actOf(8, pick, (model, at) => model.heartbeat(at)),
  actOf(8, twoPicks, (model, [at, shard]) => model.write(at, shard)),
  actOf(10, twoPicks, (model, [at, shard]) => model.follow(at, shard)),
  actOf(1, pickAndFlag, (model, [at, isPaused]) => model.change(at, { isPaused })),
  actOf(1, pick, (model, at) => model.change(at, { phase: 'aborted', error: 'by hand' })),
  actOf(1, pickAndFlag, (model, [at, isAlive]) => model.setAlive(at, isAlive)),
);

/** Runs every step once, in an order that makes progress; one node misses the map. */
const roundWithout = (deaf: number) => (model: MoveModel) => {
  model.nowUs += 20_000;
  model.step('now');
  for (const [index, node] of model.nodes.entries()) {
    model.deliver(index, false);
    if (index !== deaf) model.pushMap(index);
    for (const { id } of node.map.shards) {
      if (model.nowUs % 3 === 0) model.follow(index, id);
      model.write(index, id);
    }
    model.heartbeat(index);
  }
};

const round: Act = roundWithout(-1);

const runs = fc.record({
  nodes: fc.integer({ min: 3, max: 5 }),
  shards: fc.integer({ min: 1, max: 4 }),
  replicas: fc.integer({ min: 0, max: 2 }),
  isDrain: fc.boolean(),
  /** Whether all moves in progress are aborted at the end. */
  isGivenUp: fc.boolean(),
  acts: fc.array(
    fc.oneof(
      { weight: 2, arbitrary: acts },
      { weight: 1, arbitrary: fc.constant(round) },
      { weight: 1, arbitrary: fc.nat({ max: 4 }).map(roundWithout) },
    ),
    { maxLength: 200 },
  ),
});

function wanted(model: MoveModel, replicas: number): ReturnType<typeof planMoves>['moves'] {
  const { map, nodes } = model.state;
  return planMoves({ map, nodes: nodes.values(), replicas, scope: 'rebalance' }).moves;
}

/** Starts moving all other shards to one node, and returns them. */
function beginAllTo(model: MoveModel, to: NodeId): readonly Shard[] {
  const shards = model.state.map.shards.filter(({ primary }) => primary !== to);
  model.begin(
    shards.map(({ id, primary: from }) => {
      return { shard: id, reason: 'rebalance', from, to, toPrimary: true };
    }),
  );
  return shards;
}

function property(rules: ControllerRules): fc.IProperty<unknown> {
  return fc.property(runs, ({ nodes, shards, replicas, isDrain, isGivenUp, acts: drawn }) => {
    const model = new MoveModel({ nodes, shards, replicas, rules });
    if (isDrain) model.setState(0, 'draining');
    else model.begin(wanted(model, replicas));
    for (const act of drawn) act(model);
    for (const [index, { id }] of model.nodes.entries()) {
      if (model.state.nodes.get(id)?.state === 'draining') model.setState(index, 'up');
    }
    for (let index = 0; index < 8; index++) model.change(index, { isPaused: false });
    for (const _ of isGivenUp ? model.moves : []) model.change(0, { phase: 'aborted', error: '' });
    model.heal();
    expect(model.isAnythingFrozen).toBe(false);
    for (const shard of model.state.map.shards) {
      expect(shard.learners).toEqual([]);
      expect(replicaSet(shard).length).toBeGreaterThanOrEqual(Math.min(replicas + 1, nodes));
      expect(model.fullReplication(shard)).toBe(replicaSet(shard).length);
    }
  });
}

describe('moves', () => {
  it('lose no write or copy, terminate, and leave no shard frozen, in any schedule', () => {
    fc.assert(property(CONTROLLER_RULES), { numRuns: 60 * EFFORT });
  });

  it('produce the planned map', () => {
    for (const replicas of [0, 1, 2]) {
      const model = new MoveModel({ nodes: 4, shards: 16, replicas });
      model.begin(wanted(model, replicas));
      model.heal();
      expect(model.moves.every(({ phase }) => phase === 'done')).toBe(true);
      expect(wanted(model, replicas)).toEqual([]);
    }
  });

  it('empty a draining node, and assign nothing to it', () => {
    const model = new MoveModel({ nodes: 4, shards: 16, replicas: 1 });
    model.setState(0, 'draining');
    model.heal();
    const { id } = model.nodes[0];
    expect(model.state.map.shards.some((shard) => replicaSet(shard).includes(id))).toBe(false);
    expect(model.moves.every(({ reason }) => reason === 'drain' || reason === 'switch')).toBe(true);
  });

  it('copy to a node from one source at a time, skipping a paused source', () => {
    const model = new MoveModel({ nodes: 4, shards: 9, replicas: 0 });
    const to = model.nodes[3].id;
    const shards = beginAllTo(model, to);
    const copying = (): ReadonlyMap<NodeId | null, number> => {
      const counts = new Map<NodeId | null, number>();
      for (const { phase, isPaused, from } of model.moves) {
        if (phase === 'copying' && !isPaused) counts.set(from, (counts.get(from) ?? 0) + 1);
      }
      return counts;
    };
    model.step('now');
    const first = copying();
    expect(first.size).toBe(1);
    const [source] = first.keys();
    expect(first.get(source)).toBe(shards.filter(({ primary }) => primary === source).length);
    for (const [at, move] of model.moves.entries()) {
      if (move.phase === 'copying') model.change(at, { isPaused: true });
    }
    model.step('now');
    expect(copying().size).toBe(1);
    expect(copying().has(source)).toBe(false);
    for (let at = 0; at < shards.length; at++) model.change(at, { isPaused: false });
    model.heal();
    expect(model.state.map.shards.every(({ primary }) => primary === to)).toBe(true);
  });

  it('copy only a few shards at a time while heartbeats are late', () => {
    const model = new MoveModel({ nodes: 3, shards: 32, replicas: 0 });
    beginAllTo(model, model.nodes[2].id);
    const copying = () => model.moves.filter(({ phase }) => phase === 'copying').length;
    model.heardAgoMs = 600;
    model.step('now');
    model.step('now');
    expect(copying()).toBe(4);
    model.heardAgoMs = 100;
    model.step('now');
    expect(copying()).toBe(16);
    model.heardAgoMs = 600;
    model.heal();
    expect(model.moves.every(isMoveOver)).toBe(true);
  });

  it('start copying from the next source in the step that finishes the previous one', () => {
    const model = new MoveModel({ nodes: 3, shards: 6, replicas: 0 });
    beginAllTo(model, model.nodes[2].id);
    const ownRound = (): void => {
      model.nowUs += 20_000;
      model.step('now');
      const phases = new Set(model.moves.map(({ phase }) => phase));
      expect(phases).not.toEqual(new Set(['done', 'pending']));
      for (const [index, node] of model.nodes.entries()) {
        model.deliverAll(index);
        model.pushMap(index);
        for (const { id } of node.map.shards) model.follow(index, id);
        model.heartbeat(index);
      }
    };
    model.until(() => model.moves.every(isMoveOver), ownRound);
  });

  it('start switching together across sources, and leave out a stalled one after 10 s', () => {
    const model = new MoveModel({ nodes: 4, shards: 9, replicas: 0 });
    const { id: to } = model.nodes[3];
    const shards = beginAllTo(model, to);
    // A shard of the last source node.
    const hanging = shards[8].id;
    const phases = (): string[] => model.moves.map(({ phase }) => phase);
    const startedAtUs = model.nowUs;
    const ownRound = (): void => {
      model.nowUs += 20_000;
      model.step('now');
      for (const [index] of model.nodes.entries()) {
        model.pushMap(index);
        for (const { id } of shards) if (id !== hanging) model.follow(index, id);
        model.heartbeat(index);
      }
    };
    model.until(() => phases().includes('switching'), ownRound);
    expect(phases().filter((phase) => phase === 'switching')).toHaveLength(8);
    expect(model.nowUs - startedAtUs).toBeGreaterThan(10_000_000);
    expect(model.nowUs - startedAtUs).toBeLessThan(11_000_000);
    model.heal();
    expect(model.state.map.shards.every(({ primary }) => primary === to)).toBe(true);
  });

  it('switch together, and leave out a lagging shard after 250 ms', () => {
    const model = new MoveModel({ nodes: 3, shards: 4, replicas: 0 });
    const [{ id: from }, , { id: to }] = model.nodes;
    const led = model.state.map.shards.filter(({ primary }) => primary === from);
    const [behind] = led;
    model.begin(
      led.map(({ id }) => ({ shard: id, reason: 'rebalance', from, to, toPrimary: true })),
    );
    model.until(() => model.moves.every(({ phase }) => phase === 'switching'), round);
    const phases = (): Set<string> => new Set(model.moves.map(({ phase }) => phase));
    model.write(0, behind.id);
    model.step('now');
    model.deliverAll(2);
    model.step('now');
    for (const { id } of led) {
      model.deliver(0, false);
      if (id !== behind.id) model.follow(2, id);
    }
    model.step('now');
    model.deliverAll(2);
    for (const waitedUs of [0, 249_000]) {
      model.nowUs += waitedUs;
      model.step('now');
      expect(phases()).toEqual(new Set(['switching']));
    }
    model.nowUs += 2000;
    model.step('now');
    expect(phases()).toEqual(new Set(['switching', 'dropping']));
    model.heal();
    expect(phases()).toEqual(new Set(['done']));
  });

  it('do not drop a replica that the primary still counts', () => {
    const model = new MoveModel({ nodes: 4, shards: 4, replicas: 1 });
    const [shard] = model.state.map.shards;
    const { id: to } = model.nodes[3];
    const [from] = shard.replicas;
    const planned = { shard: shard.id, reason: 'rebalance', from, to, toPrimary: false } as const;
    model.begin([planned]);
    const primary = model.indexOf(shard.primary);
    model.until(() => model.moves[0].phase === 'dropping', roundWithout(primary));
    const leaving = (): readonly string[] => model.state.map.shards[shard.id].learners;
    expect(leaving()).toEqual([from]);
    for (let turn = 0; turn < 1000; turn++) roundWithout(primary)(model);
    expect(leaving()).toEqual([from]);
    model.heal();
    expect(leaving()).toEqual([]);
    expect(model.moves[0].phase).toBe('done');
  });

  it('ignore what a node reported about its previous copy', () => {
    const model = new MoveModel({ nodes: 4, shards: 1, replicas: 1 });
    const [{ primary, replicas }] = model.state.map.shards;
    const own = model.indexOf(primary);
    const left = model.indexOf(replicas[0]);
    model.write(own, 0);
    model.follow(left, 0);
    model.heartbeat(left);
    // It leaves and rejoins the shard. It receives both maps, but sends no heartbeat.
    const roundUnheard = (): void => {
      model.nowUs += 20_000;
      model.step('now');
      for (const [index] of model.nodes.entries()) {
        model.deliver(index, false);
        model.pushMap(index);
        if (index === left) continue;
        model.follow(index, 0);
        model.heartbeat(index);
      }
    };
    const planned = { shard: asShardId(0), reason: 'rebalance', toPrimary: false } as const;
    model.begin([{ ...planned, from: model.nodes[left].id, to: model.nodes[3].id }]);
    model.until(() => model.moves[0].phase === 'done', roundUnheard);
    model.begin([{ ...planned, from: primary, to: model.nodes[left].id, toPrimary: true }]);
    for (let turn = 0; turn < 50; turn++) roundUnheard();
    expect(model.moves[1].phase).toBe('copying');
    expect(model.state.map.shards[0].primary).toBe(primary);
    model.heal();
    expect(model.state.map.shards[0].primary).toBe(model.nodes[left].id);
  });

  /** Runs until the move of the only shard is in the switching phase. */
  function switching(): MoveModel {
    const model = new MoveModel({ nodes: 3, shards: 1, replicas: 1 });
    const [shard] = model.state.map.shards;
    const planned = { shard: shard.id, reason: 'switch', from: null, toPrimary: true } as const;
    model.begin([{ ...planned, to: shard.replicas[0] }]);
    model.until(() => model.moves[0].phase === 'switching', round);
    return model;
  }

  it('do not switch if the commit arrives after an abort and further writes', () => {
    const model = switching();
    for (let turn = 0; turn < 5; turn++) {
      model.nowUs += 10_000;
      model.step('late');
      for (const [index] of model.nodes.entries()) {
        model.deliver(index, false);
        model.follow(index, 0);
        model.heartbeat(index);
      }
    }
    expect(model.isAnythingFrozen).toBe(true);
    model.change(0, { phase: 'aborted', error: 'by hand' });
    model.until(() => !model.isAnythingFrozen, round);
    for (const [index] of model.nodes.entries()) model.write(index, 0);
    const before = model.state.map;
    for (let turn = 0; turn < 9; turn++) model.lateCommit();
    expect(model.state.map).toEqual(before);
    model.heal();
  });

  it('block no writes for a dead target that has not been detected yet', () => {
    const model = switching();
    const { shards } = model.state.map;
    const [primary, target] = [shards[0].primary, model.moves[0].to];
    const own = model.indexOf(primary);
    const dead = model.indexOf(target);
    for (let turn = 0; turn < 8; turn++) {
      model.nowUs += 100_000;
      model.step('now');
      model.deliverAll(own);
      model.heartbeat(own);
      expect(model.isAnythingFrozen).toBe(false);
    }
    expect(model.nodes[dead].inbox.length).toBeGreaterThan(0);
    expect(model.state.map.shards).toEqual(shards);
    model.heal();
    expect(model.moves[0].phase).toBe('done');
  });

  it('do not make a returning node primary until clients have had time to reconnect', () => {
    const model = new MoveModel({ nodes: 3, shards: 1, replicas: 1 });
    const [shard] = model.state.map.shards;
    const [to] = shard.replicas;
    const target = model.indexOf(to);
    model.setAlive(target, false);
    round(model);
    model.nowUs += 2_000_000;
    model.setAlive(target, true);
    round(model);
    const backAtUs = model.nowUs;
    model.begin([{ shard: shard.id, reason: 'switch', from: null, to, toPrimary: true }]);
    model.until(() => model.state.map.shards[0].primary === to, round);
    expect(model.nowUs - backAtUs).toBeGreaterThan(2_000_000);
    expect(model.nowUs - backAtUs).toBeLessThan(3_000_000);
  });

  it('leave the old primary frozen until it has the map of its handover', () => {
    const model = switching();
    const { primary } = model.state.map.shards[0];
    const own = model.indexOf(primary);
    for (let rounds = 0; rounds < 30; rounds++) roundWithout(own)(model);
    expect(model.state.map.shards[0].primary).not.toBe(primary);
    expect(model.isAnythingFrozen).toBe(true);
  });

  it('unblock writes if the target does not catch up, and retry', () => {
    const model = switching();
    const primary = model.state.map.shards[0].primary;
    const own = model.indexOf(primary);
    const target = model.indexOf(model.moves[0].to);
    model.write(own, 0);
    model.step('now');
    model.deliver(target, false);
    model.step('now');
    model.deliver(own, false);
    model.heartbeat(own);
    expect(model.isAnythingFrozen).toBe(true);
    model.nowUs += 1_100_000;
    model.step('now');
    expect(model.moves[0].phase).toBe('copying');
    model.step('now');
    model.deliverAll(own);
    expect(model.isAnythingFrozen).toBe(false);
    model.heal();
    expect(model.moves[0].phase).toBe('done');
  });

  it.each([
    ['a target becomes primary before it has all', { hasAll: () => true }],
    ['a learner becomes a replica before it has all', { mayJoin: () => true }],
  ])('fail the property with an injected bug: %s', (_words, mistake) => {
    const { failed } = fc.check(property({ ...CONTROLLER_RULES, ...mistake }), { numRuns: 300 });
    expect(failed).toBe(true);
  });
});
