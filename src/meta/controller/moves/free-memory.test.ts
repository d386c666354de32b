/** How the controller loops take the free memory of nodes into account. */
import { describe, expect, test } from 'vitest';
import {
  asShardId,
  METADATA_KEYS,
  nodeIdOfName,
  shardSlots,
  moveSchema,
  type HeartbeatCall,
  type NodeId,
} from '../../../model/index.ts';
import { ClusterState, type FleetWatch } from '../../fleet/index.ts';
import {
  watchOf,
  putNode,
  heartbeatFrom,
  shardReport,
  applyTo,
  moveRecord,
  nodeRecord,
} from '../../fleet/test-support.ts';
import type { LoopStep } from '../../change/index.ts';
import { put } from '../../store/test-support.ts';
import { FreeMemory } from './free-memory.ts';
import { NO_MEMORY } from './move-decision.ts';
import { CapacityLoop } from '../nodes/index.ts';
import { RepairLoop } from './repair.ts';

const MIB = 1024 * 1024;
const [a, b, c] = ['a', 'b', 'c'].map(nodeIdOfName);

interface Facts {
  /** Bytes in use, of 64 MiB, on each node except the shard's primary. Default: 0. */
  readonly usedBytes?: Partial<Record<NodeId, number>>;
  readonly evictableBytes?: number;
  readonly replicas?: readonly NodeId[];
  /** Lacks the memory for a complete replica. */
  readonly short?: NodeId;
  /** The last node's zone; the others are in 'z'. */
  readonly zone?: string;
  /** The node that no other node can reach. */
  readonly unreached?: NodeId;
  /** Now has 32 MiB instead of 64. */
  readonly smaller?: NodeId;
  /** The target of the only earlier move, which was aborted at time 0 for lack of memory. */
  readonly failed?: NodeId;
}

/** Three nodes, and one 10 MiB shard that should have two copies. */
function watch(facts: Facts): FleetWatch {
  const { replicas = [], failed } = facts;
  const state = new ClusterState();
  const changes = [
    put(METADATA_KEYS.epoch, 5),
    put(METADATA_KEYS.settings, { id: 'c', shardCount: 1, replicas: 1, createdAtMs: 0 }),
    ...['a', 'b'].map((name) => putNode(name, { memoryBytes: 64 * MIB })),
    putNode('c', { memoryBytes: 64 * MIB, zone: facts.zone ?? 'z' }),
    put(METADATA_KEYS.shard(asShardId(0)), {
      id: 0,
      ...shardSlots(1)[0],
      primary: a,
      replicas,
      learners: [],
      epoch: 3,
    }),
    ...(failed === undefined ? [] : [put(METADATA_KEYS.move(1), { ...FAILED, to: failed })]),
  ];
  applyTo(state, changes);
  return watchOf(state, { heartbeatOf: (node) => heartbeatOf(node, facts) });
}

function heartbeatOf(id: NodeId, facts: Facts): HeartbeatCall {
  const { usedBytes = {}, evictableBytes = 0, replicas = [], short, smaller, unreached } = facts;
  const isPrimary = id === a;
  const shard = shardReport({
    ...{ epoch: 3, role: isPrimary ? 'primary' : 'replica', bytes: 10 * MIB, items: 1 },
    ...(id === short ? { isCaughtUp: false, isLacking: true } : {}),
  });
  return heartbeatFrom(id, {
    mapEpoch: 5,
    shards: isPrimary || replicas.includes(id) ? [shard] : [],
    usedBytes: usedBytes[id] ?? 0,
    evictableBytes,
    memoryBytes: (id === smaller ? 32 : 64) * MIB,
    ...(unreached === undefined || unreached === id ? {} : { unreached: [unreached] }),
  });
}

const FAILED = moveRecord({ reason: 'repair', phase: 'aborted', error: NO_MEMORY });

/** The source and target of each move that the loop starts on its second step. */
function begunAt(seconds: number, facts: Facts): Array<readonly [NodeId | null, NodeId | null]> {
  const loop = new RepairLoop();
  const fleet = watch(facts);
  const stepAt = (at: number): LoopStep =>
    loop.step(fleet.tick(at * 1_000_000), { nowUs: at * 1_000_000, wallMs: at * 1000 });
  stepAt(0);
  return (stepAt(seconds).commit?.transaction().changes ?? []).flatMap((change) => {
    if (change.kind !== 'put' || !change.key.startsWith(METADATA_KEYS.moves)) return [];
    const { from, to } = moveSchema.parse(JSON.parse(change.value));
    return [[from, to] as const];
  });
}

const FULL = 60 * MIB;

test.each<[string, Facts, NodeId | undefined]>([
  ['where there is room', { usedBytes: { [b]: FULL } }, c],
  ['where there is room, once more', { usedBytes: { [c]: FULL } }, b],
  ['in another zone', { zone: 'other' }, c],
  [
    'in the same zone, where the other one has no room',
    { zone: 'other', usedBytes: { [c]: FULL } },
    b,
  ],
  ['nowhere, where there is none', { usedBytes: { [b]: FULL, [c]: FULL } }, undefined],
])('a missing replica is placed %s', (_, facts, to) => {
  expect(begunAt(20, facts)).toEqual(to === undefined ? [] : [[null, to]]);
});

test('no replica is placed on a node that no other node can reach', () => {
  expect([b, c].flatMap((unreached) => begunAt(20, { unreached }))).toEqual([
    [null, c],
    [null, b],
  ]);
  expect(begunAt(20, { unreached: b, usedBytes: { [c]: FULL } })).toEqual([]);
});

test('evictable bytes count as free memory', () => {
  const usedBytes = { [b]: FULL, [c]: FULL };
  expect(begunAt(20, { usedBytes, evictableBytes: 10 * MIB })).toHaveLength(1);
});

test('a node that recently ran out of memory is tried last', () => {
  const tried = [b, c].flatMap((failed) => begunAt(5, { failed }));
  expect(tried).toEqual([
    [null, c],
    [null, b],
  ]);
});

describe('a replica that stays short of memory', () => {
  test('is replaced by one on a node with free memory', () => {
    const facts = { replicas: [b], short: b };
    expect(begunAt(5, facts)).toEqual([]);
    expect(begunAt(11, facts)).toEqual([[b, c]]);
    expect(begunAt(11, { ...facts, usedBytes: { [c]: FULL } })).toEqual([]);
  });

  test('is dropped if the shard has enough other replicas', () => {
    expect(begunAt(11, { replicas: [b, c], short: b })).toEqual([[b, null]]);
  });
});

test('the memory size of a node is persisted when it changes', () => {
  const loop = new CapacityLoop();
  const time = { nowUs: 0, wallMs: 0 };
  expect(loop.step(watch({}).tick(0), time)).toEqual({});
  const { commit } = loop.step(watch({ smaller: b }).tick(0), time);
  const record = nodeRecord('b', { memoryBytes: 32 * MIB });
  expect(commit?.transaction().changes).toContainEqual(put(METADATA_KEYS.node(b), record));
});

test('a node that has not reported yet takes only the copies that fit its memory', () => {
  const { state } = watch({}).tick(0);
  const reported = (node: NodeId) => (node === c ? undefined : heartbeatOf(node, {}));
  const memory = new FreeMemory(watchOf(state, { heartbeatOf: reported }).tick(0), 0, []);
  const move = {
    shard: asShardId(0),
    reason: 'repair',
    from: null,
    to: c,
    toPrimary: false,
  } as const;
  const taken = Array.from({ length: 10 }, () => memory.take(move));
  expect(taken.filter(Boolean)).toHaveLength(6);
});
