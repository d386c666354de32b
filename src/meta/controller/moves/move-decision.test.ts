import { describe, expect, test } from 'vitest';
import { asEpoch, asShardId, nodeIdOfName, type Move, type NodeId } from '../../../model/index.ts';
import { decideMove, NO_MEMORY, type MoveView } from './move-decision.ts';
import { CONTROLLER_RULES } from '../../rules.ts';
import { moveRecord, shardReport } from '../../fleet/test-support.ts';

const [primary, ahead, behind, other] = ['p', 'a', 'b', 'o'].map(nodeIdOfName);
const EPOCH = asEpoch(5);

function reportOf(offset: number, isLacking = false) {
  return shardReport({ epoch: EPOCH, offset, ...(isLacking && { isCaughtUp: false, isLacking }) });
}

const moveOf = (facts: Partial<Move>): Move => moveRecord({ to: ahead, ...facts });

/** A shard whose replicas may be short of memory. */
function viewOf(
  { replicas = [ahead, behind], learners = [] as NodeId[] },
  reports: ReadonlyMap<NodeId, ReturnType<typeof reportOf>>,
): MoveView {
  const slots = { slotFirst: 0, slotLast: 16_383 };
  return {
    shard: { id: asShardId(0), ...slots, primary, replicas, learners, epoch: EPOCH },
    copies: 3,
    rules: CONTROLLER_RULES,
    nextEpoch: asEpoch(8),
    moveRevision: 1,
    isLive: () => true,
    isGone: () => false,
    isShuttingDown: () => false,
    isEndangered: false,
    takesShards: () => true,
    unreachedMs: () => 0,
    reportOf: (node) => reports.get(node),
    leftAt: { epoch: EPOCH, offset: 100 },
    hasVacancy: () => false,
    answerOf: () => undefined,
    mayCopy: () => true,
    maySwitch: () => true,
    sincePhaseMs: 0,
    sinceFailureMs: undefined,
  };
}

test.each([
  [false, 'done'],
  [true, 'waits'],
])('a departing copy waits only for replicas with enough memory (%s)', (isLacking, becomes) => {
  const reports = new Map([
    [ahead, reportOf(90)],
    [behind, reportOf(100, isLacking)],
  ]);
  const move = moveOf({ from: other, phase: 'dropping', leavesAt: asEpoch(7) });
  const decision = decideMove(move, viewOf({ learners: [other] }, reports));
  expect(decision.kind === 'wait' ? 'waits' : decision.phase).toBe(becomes);
});

describe('a move to a node that is out of memory is aborted', () => {
  const reports = new Map([[ahead, reportOf(100, true)]]);
  const error = NO_MEMORY;

  test.each(['pending', 'copying'] as const)('if the node is to become primary (%s)', (phase) => {
    const move = moveOf({ phase, toPrimary: true, reason: 'switch' });
    expect(decideMove(move, viewOf({}, reports))).toMatchObject({ phase: 'aborted', error });
  });

  test('if the node is receiving a copy', () => {
    const view = viewOf({ replicas: [behind], learners: [ahead] }, reports);
    const change = { learners: [] };
    expect(decideMove(moveOf({}), view)).toMatchObject({ phase: 'aborted', error, change });
  });
});

test('a departing copy stays if no other replica has enough memory', () => {
  const reports = new Map([[ahead, reportOf(100, true)]]);
  const move = moveOf({ from: other, to: null, phase: 'dropping', leavesAt: asEpoch(7) });
  const change = { replicas: [ahead, other], learners: [] };
  const view = { ...viewOf({ replicas: [ahead], learners: [other] }, reports), copies: 2 };
  expect(decideMove(move, view)).toMatchObject({ phase: 'aborted', change });
});

test('a departing copy stays if its replacement has died', () => {
  const move = moveOf({ from: other, phase: 'dropping', leavesAt: asEpoch(7) });
  const isGone = (node: NodeId) => node === ahead;
  for (const others of [[], [behind]]) {
    const view = viewOf(
      { replicas: [...others, ahead], learners: [other] },
      new Map([[behind, reportOf(100)]]),
    );
    const decision = decideMove(move, { ...view, isGone, isLive: (node) => !isGone(node) });
    const change = { replicas: [...others, other], learners: [] };
    expect(decision).toMatchObject({ phase: 'aborted', change });
  }
});

describe.each([
  ['was to have no successor', null],
  ['has lost its successor', ahead],
])('a departing copy that %s', (_, to) => {
  const move = moveOf({ from: other, to, phase: 'dropping', leavesAt: asEpoch(7) });
  const view = viewOf(
    { replicas: [behind], learners: [other] },
    new Map([[behind, reportOf(100)]]),
  );
  const isLive = (node: NodeId) => node !== other;

  test('stays if the shard has too few copies', () => {
    const change = { replicas: [behind, other], learners: [] };
    expect(decideMove(move, view)).toMatchObject({ phase: 'aborted', change });
  });

  test('is dropped if the shard has enough copies', () => {
    expect(decideMove(move, { ...view, copies: 2 })).toMatchObject({ phase: 'done' });
  });

  test('is waited for while its node may still come back', () => {
    expect(decideMove(move, { ...view, isLive })).toEqual({ kind: 'wait' });
    const isGone = (node: NodeId) => !isLive(node);
    expect(decideMove(move, { ...view, isLive, isGone })).toMatchObject({ phase: 'done' });
  });
});

test.each([
  [0, 'pending', 'copying'],
  [1, 'pending', 'waits'],
  [1, 'copying', 'waits'],
  [60_000, 'pending', 'aborted'],
  [60_000, 'copying', 'aborted'],
] as const)(
  'with its target unreachable for %i ms, a move that is %s: %s',
  (ms, phase, becomes) => {
    const reports = new Map([[ahead, reportOf(100)]]);
    const view = viewOf(
      { replicas: [behind], learners: phase === 'copying' ? [ahead] : [] },
      reports,
    );
    const decision = decideMove(moveOf({ phase, from: behind }), {
      ...view,
      unreachedMs: () => ms,
    });
    expect(decision.kind === 'wait' ? 'waits' : decision.phase).toBe(becomes);
  },
);
