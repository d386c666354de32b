/**
 * The state machine of a move: decides its next step. Pure.
 *
 * From `pending`, the target becomes a learner (`copying`). Once caught up, it replaces the source
 * as a replica. If the primary changes, the move enters `switching` instead: the target answers,
 * the old primary blocks writes, the target confirms the final offset, and a single commit promotes
 * it in a new epoch. So the shard never has fewer copies than before, and no acknowledged write is
 * lost.
 *
 * The source leaves in two commits. The first makes it a learner (`dropping`): it still replicates
 * and is a failover candidate, but a primary with this map no longer counts its acknowledgements.
 * The second removes it, once the primary has reported this map and enough replicas have reached
 * the primary's offset at that time. Removing it at once could drop the only replica of an
 * acknowledged write. The source stays if it was not replaced and the shard would be
 * under-replicated, since nodes may have changed after the move was planned.
 *
 * Progress is kept in the store, except for the answers to freeze and seal. A new leader requests
 * those again under the same id, which is the revision at which switching began.
 */
import {
  GONE_AFTER_MS,
  holders,
  replicaSet,
  replicaSetAfter,
  type Epoch,
  type Move,
  type NodeId,
  type Receipt,
  type Shard,
  type ShardChange,
  type ShardPosition,
  type ShardReport,
} from '../../../model/index.ts';
import type { NodePush } from '../../change/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** The state of a move's shard and its nodes. */
export interface MoveView {
  readonly shard: Shard;
  /** Desired copies per shard, including the primary. */
  readonly copies: number;
  readonly rules: ControllerRules;
  /** The map epoch that this step's change would create. */
  readonly nextEpoch: Epoch;
  /** Revision of the move's record, by which freezes and thaws are ordered. */
  readonly moveRevision: number;
  /** Up or draining in the store, and alive according to this leader. */
  isLive(node: NodeId): boolean;
  /** Down for too long to be waited for, or removed. */
  isGone(node: NodeId): boolean;
  /** Live, but about to leave. */
  isShuttingDown(node: NodeId): boolean;
  /** The primary is shutting down, and no replica remains. */
  readonly isEndangered: boolean;
  /** Whether the node is eligible for new shards. */
  takesShards(node: NodeId): boolean;
  /** How long the node has been cut off from all others or from the shard's primary; else 0. */
  unreachedMs(node: NodeId): number;
  /** The node's report on its copy. For the target, only a report from after it joined. */
  reportOf(node: NodeId): ShardReport | undefined;
  /**
   * The shard's baseline: a position of the primary after which only the current replicas counted.
   * Undefined while it may still count former ones.
   */
  readonly leftAt: StreamPosition | undefined;
  /** Whether a new replica would take the place of one that the shard has lost. */
  hasVacancy(): boolean;
  /** The node's answer to this move's freeze or seal. */
  answerOf(node: NodeId): ShardPosition | undefined;
  /** Whether the concurrency limits allow the move to start copying, or switching. */
  mayCopy(): boolean;
  maySwitch(): boolean;
  /** How long this leader has seen it in this phase, under this revision. */
  readonly sincePhaseMs: number;
  /** Time since the move's last failed switch under this leader. Undefined if none has failed. */
  readonly sinceFailureMs: number | undefined;
}

type StreamPosition = Pick<ShardPosition, 'epoch' | 'offset'>;

export type MoveDecision =
  | { readonly kind: 'wait'; readonly pushes?: readonly NodePush[] }
  | {
      readonly kind: 'step';
      readonly phase: Move['phase'];
      readonly change?: Omit<ShardChange, 'id'>;
      /** The change makes the source a learner, as of this epoch. */
      readonly leavesAt?: Epoch;
      /** The change makes the target a learner, as of this epoch. */
      readonly joinsAt?: Epoch;
      readonly receipt?: Pick<Receipt, 'oldPrimary' | 'newPrimary' | 'offsetNew'>;
      readonly error?: string;
      readonly isFailure?: boolean;
    };

/** A switch that takes longer unblocks writes and is retried later. */
const SWITCH_MS = 1000;
const SWITCH_AGAIN_MS = 2000;

const WAIT: MoveDecision = { kind: 'wait' };

/** An abort reason. `FreeMemory` matches it to avoid further moves to the same node. */
export const NO_MEMORY = 'the target does not have enough free memory';
const FULLY_REPLICATED = 'the shard is already fully replicated';
const UNREACHED =
  'other nodes cannot reach the target at its announced address, or it cannot reach the primary';

export function decideMove(move: Move, view: MoveView): MoveDecision {
  const obstacle = obstacleToShutdown(move, view);
  if (obstacle !== undefined) return abort(move, view, obstacle);
  switch (move.phase) {
    case 'pending':
      return move.isPaused ? WAIT : begin(move, view);
    case 'copying':
      return copy(move, view);
    case 'switching':
      return carryOver(move, view);
    case 'dropping':
      return drop(move, view);
    case 'done':
    case 'aborted':
      return WAIT;
  }
}

/** Why the move would keep the shard on a primary that is shutting down; else undefined. */
function obstacleToShutdown(move: Move, view: MoveView): string | undefined {
  const { phase, to, isPaused } = move;
  const { primary } = view.shard;
  if (phase !== 'pending' && phase !== 'copying') return undefined;
  if (primary === null || !view.isShuttingDown(primary)) return undefined;
  if (to !== null && !remains(to, view)) {
    return 'the primary is shutting down, and the target is down or shutting down';
  }
  if (!view.isEndangered || !isPaused) return undefined;
  return 'the move is paused, and the primary is shutting down with the last copy';
}

function abort({ to }: Move, { shard }: MoveView, error: string): MoveDecision {
  const isLearner = to !== null && shard.learners.includes(to);
  const learners = shard.learners.filter((node) => node !== to);
  return { kind: 'step', phase: 'aborted', error, ...(isLearner ? { change: { learners } } : {}) };
}

/** Whether the target becomes the primary: by request, or because the source is the primary. */
function changesPrimary({ from, to, toPrimary }: Move, { shard }: MoveView): boolean {
  return to !== null && to !== shard.primary && (toPrimary || from === shard.primary);
}

function begin(move: Move, view: MoveView): MoveDecision {
  const { shard } = view;
  const { from, to, reason } = move;
  const members = replicaSet(shard);
  if (reason === 'drain' && from !== null && view.takesShards(from)) {
    return abort(move, view, 'the node is no longer drained');
  }
  if (to === null) return { kind: 'step', phase: 'dropping' };
  const isMember = members.includes(to);
  if (reason === 'switch' && !isMember)
    return abort(move, view, 'the node no longer has a replica');
  if (isMember) {
    if (!changesPrimary(move, view)) return { kind: 'step', phase: 'dropping' };
    if (view.reportOf(to)?.isLacking === true) return abort(move, view, NO_MEMORY);
    return mayBeginSwitch(to, view) ? { kind: 'step', phase: 'switching' } : wait(move, view);
  }
  if (view.isGone(to) || (view.isLive(to) && !view.takesShards(to))) {
    return abort(move, view, 'the target no longer accepts shards');
  }
  if (view.unreachedMs(to) > 0) return waitToBeReached(to, move, view);
  const isSourceLeft = from === null || !members.includes(from);
  if (isSourceLeft && isSurplus(move, view)) return abort(move, view, FULLY_REPLICATED);
  if (!remains(to, view) || !hasLivePrimary(view) || !view.mayCopy()) return WAIT;
  return join(to, view);
}

/** Whether the move adds a replica to a shard that has enough, unless it also removes one. */
function isSurplus({ toPrimary }: Move, { shard, copies, isGone }: MoveView): boolean {
  return !toPrimary && replicaSet(shard).filter((node) => !isGone(node)).length >= copies;
}

function join(to: NodeId, { shard, nextEpoch }: MoveView): MoveDecision {
  const learners = [...shard.learners.filter((node) => node !== to), to];
  return { kind: 'step', phase: 'copying', change: { learners }, joinsAt: nextEpoch };
}

/** Waits for the replica that is to be promoted, or aborts if it is gone. */
function wait(move: Move, view: MoveView): MoveDecision {
  return move.to !== null && view.isGone(move.to) ? abort(move, view, 'the target is dead') : WAIT;
}

/** Waits for an unreachable target, which could not replicate, and aborts after a timeout. */
function waitToBeReached(to: NodeId, move: Move, view: MoveView): MoveDecision {
  return view.unreachedMs(to) < GONE_AFTER_MS ? WAIT : abort(move, view, UNREACHED);
}

const remains = (node: NodeId, view: MoveView): boolean =>
  view.isLive(node) && !view.isShuttingDown(node);

function hasLivePrimary({ shard, isLive }: MoveView): boolean {
  return shard.primary !== null && isLive(shard.primary);
}

function copy(move: Move, view: MoveView): MoveDecision {
  const { shard, rules } = view;
  const { to } = move;
  if (to === null) return { kind: 'step', phase: 'dropping' };
  if (view.isGone(to)) return abort(move, view, 'the target is dead');
  if (view.isLive(to) && !view.takesShards(to)) {
    return abort(move, view, 'the target no longer accepts shards');
  }
  // A failover may have made the target a member, or a restart may have removed it.
  if (replicaSet(shard).includes(to) && !changesPrimary(move, view)) {
    return { kind: 'step', phase: 'dropping' };
  }
  // The replica count may have been lowered.
  if (move.from === null && isSurplus(move, view)) return abort(move, view, FULLY_REPLICATED);
  if (view.unreachedMs(to) > 0) return waitToBeReached(to, move, view);
  if (!replicaSet(shard).includes(to) && !shard.learners.includes(to)) {
    return view.isLive(to) ? join(to, view) : WAIT;
  }
  if (move.isPaused || !hasLivePrimary(view) || !remains(to, view)) return WAIT;
  const report = view.reportOf(to);
  if (report?.isLacking === true) return abort(move, view, NO_MEMORY);
  if (report === undefined || !rules.mayJoin(report, shard, 0)) return WAIT;
  if (changesPrimary(move, view)) {
    return mayBeginSwitch(to, view) ? { kind: 'step', phase: 'switching' } : WAIT;
  }
  // Filling a vacancy tells a failover that the former replica's writes are accounted for.
  if (view.hasVacancy() && report.offset < (view.leftAt?.offset ?? Infinity)) return WAIT;
  const { replicas } = replicaSetAfter(shard, move);
  const learners = shard.learners.filter((node) => node !== to);
  return leave(move, view, { replicas: [...replicas], learners });
}

/**
 * Applies `change` and demotes the source to a learner. Ends the move if the source has no copy.
 */
function leave(
  { from }: Move,
  { shard, nextEpoch }: MoveView,
  change: Pick<ShardChange, 'primary' | 'handedOver'> & Pick<Shard, 'replicas' | 'learners'>,
): Extract<MoveDecision, { kind: 'step' }> {
  if (from === null || !holders(shard).includes(from)) {
    return { kind: 'step', phase: 'done', change };
  }
  const replicas = change.replicas.filter((node) => node !== from);
  const learners = [...change.learners.filter((node) => node !== from), from];
  return {
    kind: 'step',
    phase: 'dropping',
    change: { ...change, replicas, learners },
    leavesAt: nextEpoch,
  };
}

function mayBeginSwitch(to: NodeId, view: MoveView): boolean {
  const report = view.reportOf(to);
  const isRested = view.sinceFailureMs === undefined || view.sinceFailureMs >= SWITCH_AGAIN_MS;
  if (!isRested || !hasLivePrimary(view) || !remains(to, view)) return false;
  return report !== undefined && view.rules.mayJoin(report, view.shard, 0) && view.maySwitch();
}

function carryOver(move: Move, view: MoveView): MoveDecision {
  const { shard, rules } = view;
  const { to } = move;
  const { primary } = shard;
  if (to === null || !changesPrimary(move, view)) return { kind: 'step', phase: 'copying' };
  if (view.isGone(to)) return abort(move, view, 'the target died during its promotion');
  const isFollower = shard.learners.includes(to) || shard.replicas.includes(to);
  // Never block writes for an absent target, or for longer than SWITCH_MS.
  if (!isFollower || !view.isLive(to) || view.sincePhaseMs >= SWITCH_MS) {
    return { kind: 'step', phase: 'copying', isFailure: true };
  }
  if (primary === null || !view.isLive(primary)) return WAIT;
  const { id, epoch } = shard;
  const reached = view.answerOf(to);
  // The target may have died since its last heartbeat, so it must answer before writes are blocked.
  if (reached === undefined) {
    const body = { id: view.moveRevision, epoch, shards: [id], upTo: [0] };
    return { kind: 'wait', pushes: [{ node: to, topic: 'seal', body }] };
  }
  const final = view.answerOf(primary);
  const freeze: NodePush = {
    node: primary,
    topic: 'freeze',
    body: { id: view.moveRevision, shard: id, epoch },
  };
  if (final === undefined || final.epoch !== epoch) return { kind: 'wait', pushes: [freeze] };
  if (!rules.hasAll(reached, final)) {
    const body = { id: view.moveRevision, epoch, shards: [id], upTo: [final.offset] };
    return { kind: 'wait', pushes: [{ node: to, topic: 'seal', body }] };
  }
  const learners = shard.learners.filter((node) => node !== to);
  const replicas = [primary, ...shard.replicas.filter((node) => node !== to)];
  return {
    ...leave(move, view, { primary: to, replicas, learners, handedOver: epoch }),
    receipt: { oldPrimary: primary, newPrimary: to, offsetNew: final.offset },
  };
}

function drop(move: Move, view: MoveView): MoveDecision {
  const { shard } = view;
  const { from, to, leavesAt } = move;
  const { primary, replicas, learners } = shard;
  if (from === null || !holders(shard).includes(from)) return { kind: 'step', phase: 'done' };
  if (from === primary) {
    return abort(move, view, 'the node is the primary, and no other node could replace it');
  }
  if (primary === null || !view.isLive(primary)) return WAIT;
  if (leavesAt === undefined || replicas.includes(from)) {
    return leave(move, view, { replicas, learners });
  }
  const rest = learners.filter((node) => node !== from);
  const back = (others: readonly NodeId[], error: string): MoveDecision => {
    const change = { replicas: [...others, from], learners: rest };
    return { kind: 'step', phase: 'aborted', error, change };
  };
  if (to !== null && replicas.includes(to) && view.isGone(to) && view.isLive(from)) {
    const others = replicas.filter((node) => node !== to);
    return back(others, 'the target died too soon');
  }
  if (isMissed(move, view)) {
    return view.isLive(from)
      ? back(replicas, 'the shard would be under-replicated without it')
      : WAIT;
  }
  // The last copy of a stopping primary cannot wait for nodes that are all down.
  const isInTheWay =
    view.isShuttingDown(primary) && ![from, ...replicas].some((node) => view.isLive(node));
  if (isInTheWay || isReplaced(view))
    return { kind: 'step', phase: 'done', change: { learners: rest } };
  // Waiting is futile if every remaining replica is out of memory.
  const isInVain = replicas.every((node) => view.reportOf(node)?.isLacking === true);
  return replicas.length > 0 && isInVain
    ? back(replicas, 'no other replica has enough free memory')
    : WAIT;
}

/**
 * Whether the source is still usable, was not replaced, and the shard is short of copies without
 * it.
 */
function isMissed({ from, to }: Move, { shard, copies, isGone, reportOf }: MoveView): boolean {
  if (from === null || isGone(from) || reportOf(from)?.isLacking === true) return false;
  const left = replicaSet(shard).filter((node) => !isGone(node));
  return left.length < copies && (to === null || !replicaSet(shard).includes(to));
}

/** Whether enough replicas have every write that the source may have acknowledged. */
function isReplaced({ shard, copies, leftAt, isGone, isLive, reportOf }: MoveView): boolean {
  if (leftAt === undefined) return false;
  const has = (node: NodeId): boolean => {
    const report = isLive(node) ? reportOf(node) : undefined;
    if (report?.epoch !== leftAt.epoch || report.isLacking === true) return false;
    return report.offset >= leftAt.offset;
  };
  const left = shard.replicas.filter((node) => !isGone(node));
  return left.filter(has).length >= Math.min(Math.floor(copies / 2), left.length);
}
