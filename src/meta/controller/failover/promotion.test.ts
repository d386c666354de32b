import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asNodeId,
  asShardId,
  GONE_AFTER_MS,
  LEASE_TIMES,
  METADATA_KEYS,
  nodeIdOfName,
  receiptSchema,
  reportCallSchema,
  shardSlots,
  tenantSchema,
  type HeartbeatCall,
  type NodeId,
  type ReportCall,
} from '../../../model/index.ts';
import type { KeyChange } from '../../store/index.ts';
import { RAFT_LIMITS } from '../../../raft/options.ts';
import { ClusterState } from '../../fleet/index.ts';
import {
  watchOf,
  putNode,
  heartbeatFrom,
  moveRecord,
  shardReport,
  applyTo,
} from '../../fleet/test-support.ts';
import type { LoopStep } from '../../change/index.ts';
import { put } from '../../store/test-support.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../../rules.ts';
import { PromotionLoop } from './promotion.ts';

const [dead, ...replicas] = ['dead', 'r1', 'r2', 'r3'].map(nodeIdOfName);

interface Position {
  readonly epoch: number;
  readonly offset: number;
  readonly lagMs?: number;
}

/** Facts that apply to all learners. */
interface LearnerFacts {
  /** A move is removing it. */
  readonly isLeaving?: boolean;
  /** From its last heartbeat, which reports a complete copy; undefined: no heartbeat. */
  readonly lagBytes?: number;
  /** How long ago it was last caught up. Default: 0. */
  readonly lagMs?: number;
  /** The epoch at which a move began copying to it. Its heartbeats carry map epoch 5. */
  readonly joinsAt?: number;
  /** How long ago this leader last heard from the primary; undefined: never. */
  readonly heardAgoMs?: number | undefined;
}

/** A cluster of one dead primary and its replicas, and a loop that has to replace it. */
class Failover {
  readonly state = new ClusterState();
  readonly alive = new Set<NodeId>(replicas);
  /** Live nodes that have not sent this leader a heartbeat yet. */
  readonly unheard = new Set<NodeId>();
  readonly silentMs = new Map<NodeId, number>();
  /** Replicas whose heartbeats report a full sync in progress. */
  readonly copying = new Set<NodeId>();
  readonly reports = new Map<NodeId, ReportCall>();
  readonly loop: PromotionLoop;
  readonly #facts: LearnerFacts;
  readonly #fleet = watchOf(
    this.state,
    {
      isAlive: (node) => this.alive.has(node),
      heartbeatOf: (node) => this.#heartbeatOf(node),
      heardAgoMs: (node) => {
        if (node === dead) return this.#facts.heardAgoMs;
        return this.unheard.has(node) ? undefined : (this.silentMs.get(node) ?? 0);
      },
    },
    (id) => (id === this.sealId ? this.reports : new Map()),
  );
  nowMs = 0;
  sealId = 0;

  constructor(
    settings: {
      shards?: number;
      ack?: string;
      maxUnreplicated?: { ms?: number };
      isDeadAlive?: boolean;
      learners?: readonly NodeId[];
      facts?: LearnerFacts;
      rules?: Partial<ControllerRules>;
    } = {},
  ) {
    const {
      shards = 1,
      ack = 'primary',
      maxUnreplicated = {},
      isDeadAlive = false,
      learners = [],
      facts = {},
      rules = {},
    } = settings;
    this.#facts = { heardAgoMs: 1000, ...facts };
    if (isDeadAlive) this.alive.add(dead);
    const slots = shardSlots(shards);
    const copies = replicas.filter((node) => !learners.includes(node));
    const { isLeaving = false, joinsAt } = facts;
    const moves = learners.flatMap((node, index) => {
      const id = index + 1;
      if (joinsAt !== undefined) return moveRecord({ id, to: node, joinsAt });
      return isLeaving ? moveRecord({ id, from: node, phase: 'dropping', leavesAt: 4 }) : [];
    });
    const records: KeyChange[] = [
      put(METADATA_KEYS.epoch, 5),
      put(METADATA_KEYS.settings, {
        id: 'c',
        shardCount: shards,
        replicas: copies.length,
        createdAtMs: 0,
      }),
      put(METADATA_KEYS.tenant('shop'), tenantSchema.parse({ ...TENANT, ack, maxUnreplicated })),
      ...[dead, ...replicas].map((node) =>
        putNode('n', { id: node, memoryBytes: 1, state: node === dead ? 'down' : 'up' }),
      ),
      ...slots.map((range, id) =>
        put(METADATA_KEYS.shard(asShardId(id)), {
          id,
          ...range,
          primary: dead,
          replicas: copies,
          learners,
          epoch: 3,
        }),
      ),
      ...moves.map((move) => put(METADATA_KEYS.move(move.id), move)),
    ];
    applyTo(this.state, records);
    this.loop = new PromotionLoop(LEASE_TIMES, { ...CONTROLLER_RULES, ...rules });
  }

  setState(node: NodeId, state: 'up' | 'down'): void {
    applyTo(this.state, [put(METADATA_KEYS.node(node), { ...this.state.nodes.get(node), state })]);
  }

  step(afterMs = 0): LoopStep {
    this.nowMs += afterMs;
    const nowUs = this.nowMs * 1000;
    const step = this.loop.step(this.#fleet.tick(nowUs), { nowUs, wallMs: this.nowMs });
    for (const push of step.pushes ?? []) if (push.topic === 'seal') this.sealId = push.body.id;
    return step;
  }

  #heartbeatOf(node: NodeId): HeartbeatCall | undefined {
    const { lagBytes, lagMs = 0 } = this.#facts;
    const isLearner = lagBytes !== undefined && this.state.map.shards[0].learners.includes(node);
    if (!isLearner && !this.copying.has(node)) return;
    const report = isLearner
      ? shardReport({ role: 'learner', epoch: 3, offset: 7, lagBytes, lagMs })
      : shardReport({ epoch: 0, isCaughtUp: false, lagMs });
    return heartbeatFrom(node, { mapEpoch: 5, shards: [report] });
  }

  report(node: NodeId, positions: readonly Position[]): void {
    const said = positions.map((position, shard) => ({ shard, lagMs: 0, ...position }));
    const report = { id: this.sealId, nodeId: node, positions: said };
    this.reports.set(node, reportCallSchema.parse(report));
  }
}

const TENANT = { name: 'shop', number: 1, createdAtMs: 0 };

/** The new primaries that a step commits, by shard. */
function promoted(step: LoopStep): Array<NodeId | null> {
  return (step.commit?.transaction().changes ?? []).flatMap((change) => {
    if (change.kind !== 'put' || !change.key.startsWith(METADATA_KEYS.shards)) return [];
    const { primary } = JSON.parse(change.value) as { primary: string | null };
    return [primary === null ? null : asNodeId(primary)];
  });
}

describe('a promotion', () => {
  test('picks the most advanced complete copy of each shard, all in one epoch', () => {
    const position = fc.record({ epoch: fc.nat({ max: 3 }), offset: fc.nat({ max: 9 }) });
    const table = fc.array(fc.tuple(position, position, position), { minLength: 1, maxLength: 8 });
    fc.assert(
      fc.property(table, (shards) => {
        const failover = new Failover({ shards: shards.length });
        expect(promoted(failover.step())).toEqual([]);
        for (const [index, node] of replicas.entries()) {
          failover.report(
            node,
            shards.map((positions) => positions[index]),
          );
        }
        // Shards without a complete copy stay unchanged.
        const step = failover.step(200);
        const expected = shards.filter((row) => row.some(({ epoch }) => epoch > 0));
        const primaries = promoted(step);
        expect(primaries).toHaveLength(expected.length);
        for (const [shard, row] of expected.entries()) {
          const chosen = row[replicas.indexOf(asNodeId(primaries[shard] ?? ''))];
          for (const { epoch, offset } of row) {
            const isFurther =
              epoch > chosen.epoch || (epoch === chosen.epoch && offset > chosen.offset);
            expect(isFurther).toBe(false);
          }
        }
        const epochs = (step.commit?.transaction().changes ?? []).filter(({ kind, ...change }) => {
          return kind === 'put' && 'key' in change && change.key === METADATA_KEYS.epoch;
        });
        expect(epochs).toHaveLength(expected.length > 0 ? 1 : 0);
      }),
    );
  });

  test('of thousands of shards is split into commits that fit the Raft limit', () => {
    const failover = new Failover({ shards: 16_384 });
    failover.step();
    for (const node of replicas) {
      failover.report(
        node,
        Array.from({ length: 16_384 }, () => ({ epoch: 3, offset: 1 })),
      );
    }
    const { commit } = failover.step();
    expect(promoted({ commit }).length).toBeGreaterThan(1000);
    const length = JSON.stringify(commit?.transaction()).length;
    expect(length).toBeLessThan(RAFT_LIMITS.commandBytesMax);
  });

  test('spreads shards with no remaining copy across the nodes', () => {
    const failover = new Failover({ shards: 3 });
    failover.step();
    const begun = promoted(failover.step(GONE_AFTER_MS));
    expect(new Set(begun)).toEqual(new Set(replicas));
  });

  test('does not restart a shard empty while a copy may still come back', () => {
    const failover = new Failover();
    const [away, ...others] = replicas;
    failover.step();
    for (const node of others) failover.report(node, [{ epoch: 0, offset: 0 }]);
    failover.alive.delete(away);
    failover.setState(away, 'down');
    expect(promoted(failover.step(GONE_AFTER_MS / 2))).toEqual([]);
    expect(promoted(failover.step(GONE_AFTER_MS - 1))).toEqual([]);
    expect(promoted(failover.step(1))).toHaveLength(1);
  });

  test('queries a node that returns in time instead of restarting a shard empty', () => {
    const failover = new Failover();
    const [away, ...others] = replicas;
    failover.step();
    for (const node of others) failover.report(node, [{ epoch: 0, offset: 0 }]);
    failover.step(2000);
    failover.alive.delete(away);
    failover.setState(away, 'down');
    failover.step();
    expect(promoted(failover.step(GONE_AFTER_MS - 1))).toEqual([]);
    failover.alive.add(away);
    failover.setState(away, 'up');
    expect(promoted(failover.step())).toEqual([]);
    failover.report(away, [{ epoch: 3, offset: 1 }]);
    expect(promoted(failover.step(500))).toEqual([away]);
  });

  test('waits for a late report from a live node that was ahead of the others', () => {
    const [late, ...others] = replicas;
    for (const [offset, isAwaited] of [
      [6, true],
      [7, false],
    ] as const) {
      const failover = new Failover({ learners: [late], facts: { lagBytes: 0 } });
      failover.step();
      for (const node of others) failover.report(node, [{ epoch: 3, offset }]);
      expect(promoted(failover.step(1000))).toEqual(isAwaited ? [] : [others[0]]);
      failover.alive.delete(late);
      if (isAwaited) expect(promoted(failover.step())).toEqual([]);
      failover.setState(late, 'down');
      expect(promoted(failover.step())).toEqual([others[0]]);
    }
  });

  test.each([
    ['a node that has just returned and whose offset is unknown', 'unheard'],
    ['a replica in full sync, whose previous copy may be ahead', 'copying'],
  ] as const)('waits for %s', (_, condition) => {
    const failover = new Failover();
    const [late, ...others] = replicas;
    failover[condition].add(late);
    failover.step();
    for (const node of others) failover.report(node, [{ epoch: 3, offset: 1 }]);
    expect(promoted(failover.step(400))).toEqual([]);
    failover.report(late, [{ epoch: 3, offset: 2 }]);
    expect(promoted(failover.step())).toEqual([late]);
  });

  test('waits for a live node last heard seconds ago, which may be ahead by now', () => {
    const [late, ...others] = replicas;
    for (const [silentMs, isAwaited] of [
      [2600, false],
      [2601, true],
    ] as const) {
      const failover = new Failover();
      failover.silentMs.set(late, silentMs);
      failover.step();
      for (const node of others) failover.report(node, [{ epoch: 3, offset: 100 }]);
      expect(promoted(failover.step(400))).toEqual(isAwaited ? [] : [others[0]]);
    }
  });

  test('is conditional on the dead node, the new primary and the epoch', () => {
    const failover = new Failover();
    failover.step();
    for (const node of replicas) failover.report(node, [{ epoch: 3, offset: 1 }]);
    const keys = failover
      .step()
      .commit?.transaction()
      .compares.map(({ key }) => key);
    expect(keys).toContain(METADATA_KEYS.epoch);
    expect(keys).toContain(METADATA_KEYS.node(dead));
    expect(keys).toContain(METADATA_KEYS.node(replicas[0]));
  });

  test('does not start while the primary may hold a lease, even if stored as down', () => {
    const failover = new Failover({ isDeadAlive: true });
    expect(failover.step().pushes ?? []).toEqual([]);
    failover.alive.delete(dead);
    expect(failover.step().pushes).toHaveLength(replicas.length);
  });

  test.each([
    [{ ack: 'primary' }, 1],
    [{ ack: 'quorum' }, 2],
    [{ ack: 'replica' }, 3],
    [{ maxUnreplicated: { ms: 100 } }, 3],
  ])(
    'with %j waits for %i of three live replicas, also after the failover wait',
    (tenant, needed) => {
      const failover = new Failover(tenant);
      failover.step();
      for (const [index, node] of replicas.entries()) {
        expect(promoted(failover.step(200))).toEqual([]);
        if (index > 0) expect(promoted(failover.step(GONE_AFTER_MS))).toEqual([]);
        failover.report(node, [{ epoch: 3, offset: index }]);
        if (index + 1 === needed) break;
      }
      expect(promoted(failover.step(200))).toEqual([replicas[needed - 1]]);
    },
  );

  test('waits for a dead replica that may have acknowledged writes, but not forever', () => {
    const failover = new Failover({ ack: 'replica' });
    failover.step();
    failover.report(replicas[0], [{ epoch: 3, offset: 1 }]);
    failover.report(replicas[1], [{ epoch: 3, offset: 2 }]);
    expect(promoted(failover.step(200))).toEqual([]);
    failover.setState(replicas[2], 'down');
    expect(promoted(failover.step())).toEqual([]);
    expect(promoted(failover.step(GONE_AFTER_MS - 1))).toEqual([]);
    const step = failover.step(1);
    expect(promoted(step)).toEqual([replicas[1]]);
    expect(step.commit?.events[0].words).toContain('may lack writes that replicas acknowledged');
  });

  test('never picks an incomplete copy, whether of a learner or a replica', () => {
    const [learner, partial, whole] = replicas;
    const failover = new Failover({ learners: [learner] });
    failover.step();
    failover.report(learner, [{ epoch: 0, offset: 9 }]);
    failover.report(partial, [{ epoch: 0, offset: 9 }]);
    expect(promoted(failover.step(200))).toEqual([]);
    failover.report(whole, [{ epoch: 1, offset: 0 }]);
    expect(promoted(failover.step(200))).toEqual([whole]);
  });

  const asGood: ReadonlyArray<readonly [string, LearnerFacts]> = [
    ['leaves the shard', { isLeaving: true }],
    ['has all, and might have joined', { lagBytes: 0 }],
    ['has said so since it joined', { lagBytes: 0, joinsAt: 5 }],
  ];

  test.each(asGood)('picks a learner that %s if it is furthest ahead', (_words, facts) => {
    const [learner, ...others] = replicas;
    for (const [offset, chosen] of [
      [8, learner],
      [7, others[0]],
    ] as const) {
      const failover = new Failover({ learners: [learner], facts });
      failover.step();
      failover.report(learner, [{ epoch: 3, offset }]);
      for (const node of others) failover.report(node, [{ epoch: 3, offset: 7 }]);
      expect(promoted(failover.step())).toEqual([chosen]);
    }
  });

  test.each(asGood)('picks a learner that %s if no replica is left', (_words, facts) => {
    const failover = new Failover({ learners: replicas, facts });
    failover.step();
    failover.report(replicas[1], [{ epoch: 3, offset: 7 }]);
    expect(promoted(failover.step(200))).toEqual([replicas[1]]);
  });

  test('picks a learner that was caught up at the crash, even after a slow election', () => {
    const [learner] = replicas;
    const facts = { lagBytes: 0, lagMs: 9000, heardAgoMs: undefined };
    const failover = new Failover({ learners: replicas, facts });
    failover.step();
    failover.report(learner, [{ epoch: 3, offset: 7 }]);
    expect(promoted(failover.step(4000))).toEqual([]);
    expect(promoted(failover.step(1000))).toEqual([learner]);
  });

  test('never picks a learner whose copy may be stale', () => {
    const old = [
      { lagBytes: 1_000_000 },
      { lagBytes: 0, lagMs: 5000 },
      { lagBytes: 0, joinsAt: 6 },
    ];
    for (const facts of [{}, ...old]) {
      const failover = new Failover({ learners: replicas, facts });
      failover.step();
      for (const node of replicas) failover.report(node, [{ epoch: 3, offset: 9 }]);
      expect(promoted(failover.step(200))).toEqual([]);
    }
  });

  test.each([
    ['primary', false],
    ['quorum', true],
    ['replica', true],
  ])('with ack level %s, waits for a departing learner: %s', (ack, isAwaited) => {
    const [learner, ...others] = replicas;
    const failover = new Failover({ ack, learners: [learner], facts: { isLeaving: true } });
    failover.step();
    for (const node of others) failover.report(node, [{ epoch: 3, offset: 7 }]);
    expect(promoted(failover.step(200))).toEqual(isAwaited ? [] : [others[0]]);
    failover.report(learner, [{ epoch: 3, offset: 9 }]);
    expect(promoted(failover.step(200))).toEqual([learner]);
  });

  test.each([0, 1000, 8000])('bounds the loss after %i ms of clock drift', (endedAgoMs) => {
    // The replica lacks the last 500 ms. Its clock is 10% slow, and the leader's 10% fast.
    const heardAgoMs = LEASE_TIMES.leaseMs + Math.round(1.1 * endedAgoMs);
    const lagMs = 0.9 * (500 + endedAgoMs);
    const failover = new Failover({ facts: { heardAgoMs } });
    failover.step();
    for (const node of replicas) failover.report(node, [{ epoch: 3, offset: 1, lagMs }]);
    const changes = failover.step().commit?.transaction().changes ?? [];
    const puts = changes.filter((change) => change.kind === 'put');
    const { value = 'null' } = puts.find(({ key }) => key.startsWith(METADATA_KEYS.receipts)) ?? {};
    const receipt = receiptSchema.parse(JSON.parse(value));
    expect(receipt.msAtRisk).toBe(0.9 * 500);
  });

  test('resends the fence request until it is answered', () => {
    const failover = new Failover();
    const seals = [0, 200, 200, 200, 200, 200].map((ms) => failover.step(ms).pushes?.length ?? 0);
    expect(seals.filter((count) => count > 0).length).toBeGreaterThan(1);
    expect(failover.state.map.epoch).toBe(asEpoch(5));
  });

  test('restarts a shard empty after a timeout that runs only while some node is up', () => {
    const failover = new Failover({ learners: replicas });
    const setAll = (state: 'up' | 'down'): void => {
      for (const node of replicas) failover.setState(node, state);
    };
    setAll('down');
    // All nodes are down: the leader itself may be partitioned.
    for (let second = 0; second < 60; second++) expect(promoted(failover.step(1000))).toEqual([]);
    setAll('up');
    for (let second = 0; second < 9; second++) expect(promoted(failover.step(1000))).toEqual([]);
    failover.step(1000);
    expect(promoted(failover.step(1000))).toHaveLength(1);
  });
});
