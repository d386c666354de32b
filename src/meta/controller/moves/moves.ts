/**
 * Executes moves: decides the next step of each, commits all due steps together, and pushes
 * freezes, thaws and throttles to nodes.
 *
 * Each shard has one active move at a time, the oldest, and each node a limited number. Pushes are
 * repeated until they take effect. The loop reconciles two rules: a shard is frozen only while one
 * of its moves is switching, regardless of who froze it, and has learners only while it has a move.
 */
import {
  LEASE_TIMES,
  THROTTLE_AGAIN_MS,
  asEpoch,
  holders,
  isMoveOver,
  METADATA_KEYS,
  replicaSet,
  takesShards,
  type Move,
  type NodeId,
  type Receipt,
  type Shard,
  type ShardChange,
  type ShardId,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import { leavingFrom, Proofs } from '../failover/index.ts';
import { areTogether, JointHandover } from './joint-handover.ts';
import {
  Change,
  type NewEvent,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  type NodePush,
} from '../../change/index.ts';
import { decideMove, type MoveDecision, type MoveView } from './move-decision.ts';
import { peakAfter, settledPeak } from './replica-peaks.ts';
import { isEndangered } from './shutdowns.ts';
import type { ControllerRules } from '../../rules.ts';

/** Concurrency limits for moves. */
const MOVE_LIMITS = Object.freeze({
  /**
   * Concurrent full syncs that one node sends, and receives. One scan of a node's records serves
   * all syncs that start together, so many cost little more than one.
   */
  copiesFromNode: 64,
  copiesToNode: 64,
  /**
   * Nodes that send full syncs to one node at a time. Two senders outpace the receiver, and the
   * backlog delays its clients.
   */
  sourcesOfNode: 1,
  /**
   * Shards of one node that are frozen at a time. Any frozen shard stalls a client's whole
   * connection, so one pause for many shards is better than one for each.
   */
  switchesOfNode: 16,
  /**
   * Cluster-wide limit on full syncs while heartbeats are late. Syncs use CPU, and a node that is
   * wrongly declared dead costs more than any move.
   */
  copiesWhileLate: 4,
  /** Finished moves that are kept for listing. */
  overKept: 1000,
});

const REPEAT_US = 200_000;
const REPEAT_THROTTLE_US = THROTTLE_AGAIN_MS * 1000;
const SOON_US = 4000;
/**
 * After a node becomes primary of shards, it gets no new copies and their sources are not dropped
 * for this long: clients are reloading the map and working off their backlog.
 */
const SETTLE_US = 250_000;
/** How long a shard that is ready to switch or drop waits for others on the same nodes. */
const TOGETHER_US = 250_000;

/** A heartbeat is late after this much silence. */
const LATE_MS = 2 * LEASE_TIMES.heartbeatMs;

type Step = Extract<MoveDecision, { kind: 'step' }>;

interface Taken {
  readonly move: Move;
  readonly shard: Shard;
  readonly step: Step;
}

/** This leader's in-memory state for an open move. */
interface Memory {
  /** The revision of the move's record, and when it was first seen. */
  revision: number;
  sinceUs: number;
  failedAtUs: number | undefined;
}

export class MoveLoop implements ControllerLoop {
  readonly name = 'moves';
  readonly #rules: ControllerRules;
  readonly #memories = new Map<number, Memory>();
  readonly #handover = new JointHandover(MOVE_LIMITS.copiesToNode);
  /** When each node's settling period (`SETTLE_US`) ends. */
  readonly #settlesUntilUs = new Map<NodeId, number>();
  /** When each push was last sent, keyed by its content. */
  readonly #sentAtUs = new Map<string, number>();

  constructor(rules: ControllerRules) {
    this.#rules = rules;
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state, openMoves } = fleet;
    this.#remember(fleet, nowUs);
    const first = new Map<ShardId, Move>();
    for (const move of openMoves) if (!first.has(move.shard)) first.set(move.shard, move);

    const pushes: NodePush[] = [];
    const steps: Taken[] = [];
    const waiting: Move[] = [];
    const decide = (move: Move, counts: Counts): void => {
      const shard = state.map.shards[move.shard];
      const decision = decideMove(move, this.#viewOf(fleet, move, shard, counts, nowUs));
      if (decision.kind === 'step') {
        steps.push({ move, shard, step: decision });
        counts.add(shard, { ...move, phase: decision.phase });
      } else {
        waiting.push(move);
        pushes.push(...(decision.pushes ?? []).filter((push) => this.#isDue(push, nowUs)));
      }
    };
    this.#handover.pollAgain();
    const moves = [...first.values()];
    const isReady = (move: Move): boolean => this.#handover.isReady(move);
    const all = new Counts(fleet, openMoves, isReady);
    for (const move of moves) if (move.phase === 'dropping') decide(move, all);
    const ended = this.#together(steps, waiting, nowUs);
    // Moves that finish free their capacity for others in the same commit.
    const endedIds = new Set(
      ended.filter(({ step }) => step.phase !== 'dropping').map(({ move }) => move.id),
    );
    const left = openMoves.filter(({ id }) => !endedIds.has(id));
    const counts = new Counts(fleet, left, isReady);
    // Last copies must not queue behind other moves, which may be throttled.
    const isUrgent = ({ shard }: Move): boolean => isEndangered(fleet, state.map.shards[shard]);
    const urgent = new Counts(fleet, left.filter(isUrgent), isReady);
    steps.length = 0;
    for (const move of moves) {
      if (move.phase !== 'dropping') decide(move, isUrgent(move) ? urgent : counts);
    }
    const begun = this.#together(steps, waiting, nowUs);
    const taken = [...ended, ...begun];
    pushes.push(...this.#thaws(fleet, first, nowUs), ...this.#throttles(fleet, first, nowUs));
    return {
      commit: this.#take(fleet, taken, first, { nowUs, wallMs }),
      pushes: withJointSeals(pushes),
      wakeAtUs: this.#handover.isAnyNew ? nowUs + SOON_US : undefined,
    };
  }

  #remember(fleet: Fleet, nowUs: number): void {
    const { state, openMoves } = fleet;
    const ids = new Set(openMoves.map(({ id }) => id));
    for (const id of this.#memories.keys()) if (!ids.has(id)) this.#memories.delete(id);
    for (const move of openMoves) {
      const { id } = move;
      const revision = state.revisionOf(METADATA_KEYS.move(id));
      const memory = this.#memories.get(id);
      if (memory === undefined) {
        this.#memories.set(id, { revision, sinceUs: nowUs, failedAtUs: undefined });
      } else if (memory.revision !== revision) {
        memory.revision = revision;
        memory.sinceUs = nowUs;
      }
    }
    for (const [what, sentAtUs] of this.#sentAtUs) {
      if (nowUs > sentAtUs + REPEAT_THROTTLE_US) this.#sentAtUs.delete(what);
    }
  }

  #viewOf(fleet: Fleet, move: Move, shard: Shard, counts: Counts, nowUs: number): MoveView {
    const { state } = fleet;
    const { id, to, joinsAt } = move;
    const moveRevision = state.revisionOf(METADATA_KEYS.move(id));
    const memory = this.#memories.get(id);
    const baseline = fleet.baselines.of(shard);
    const isUrgent = isEndangered(fleet, shard);
    const batch = (): Iterable<Move> => (isUrgent ? [] : state.moves.values());
    const sinceFailureUs = memory?.failedAtUs === undefined ? undefined : nowUs - memory.failedAtUs;
    return {
      shard,
      copies: (state.settings?.replicas ?? 0) + 1,
      rules: this.#rules,
      nextEpoch: asEpoch(state.map.epoch + 1),
      moveRevision,
      isLive: (node) => fleet.isLive(node),
      isGone: (node) => fleet.isGone(node),
      isShuttingDown: (node) => fleet.shuttingDown.has(node),
      isEndangered: isUrgent,
      takesShards: (node) => {
        const record = state.nodes.get(node);
        return record !== undefined && takesShards(record);
      },
      unreachedMs: (node) =>
        Math.max(
          fleet.members.get(node)?.unreachedMs ?? 0,
          shard.primary === null ? 0 : fleet.cutMs(node, shard.primary),
        ),
      reportOf: (node) => fleet.copyOf(node, shard.id, node === to ? joinsAt : undefined),
      leftAt: baseline === undefined ? undefined : { epoch: shard.epoch, offset: baseline },
      hasVacancy: () => new Proofs(fleet, this.#rules).vacancies(shard) > 0,
      answerOf: (node) =>
        fleet
          .answersTo(moveRevision)
          .get(node)
          ?.positions.find((position) => position.shard === shard.id),
      mayCopy: () => this.#isSettled(to, nowUs) && counts.mayCopy(shard, move),
      maySwitch: () =>
        (move.phase !== 'copying' || this.#handover.mayBegin(move, batch(), nowUs)) &&
        counts.maySwitch(shard) &&
        (to === null || !fleet.isJustBack(to)),
      sincePhaseMs: (nowUs - (memory?.sinceUs ?? nowUs)) / 1000,
      sinceFailureMs: sinceFailureUs === undefined ? undefined : sinceFailureUs / 1000,
    };
  }

  #isSettled(node: NodeId | null, nowUs: number): boolean {
    return node === null || nowUs >= (this.#settlesUntilUs.get(node) ?? 0);
  }

  /**
   * Filters out the steps that should wait for related moves. Each new map makes all nodes and
   * clients reload it, and each freeze stalls connections. So related shards switch or drop in one
   * commit, unless one is much later, and drops share the commit that starts the next copies.
   */
  #together(steps: readonly Taken[], waiting: readonly Move[], nowUs: number): Taken[] {
    return steps.filter(({ move, step }) => {
      const isLeaving = move.phase === 'dropping' && step.phase === 'done';
      if (isLeaving && !this.#isSettled(move.to, nowUs)) return false;
      const isEnding = move.phase === 'switching' || move.phase === 'dropping';
      const sinceUs = this.#memories.get(move.id)?.sinceUs ?? nowUs;
      if (!isEnding || step.isFailure === true || nowUs >= sinceUs + TOGETHER_US) return true;
      return !waiting.some((other) => other.phase === move.phase && areTogether(other, move));
    });
  }

  /** Whether the push was not sent recently. If so, records it as sent. */
  #isDue(push: NodePush, nowUs: number): boolean {
    const repeatUs = push.topic === 'throttle' ? REPEAT_THROTTLE_US : REPEAT_US;
    const what = `${push.node} ${push.topic} ${JSON.stringify(push.body)}`;
    const sentAtUs = this.#sentAtUs.get(what);
    if (sentAtUs !== undefined && nowUs < sentAtUs + repeatUs) return false;
    this.#sentAtUs.set(what, nowUs);
    return true;
  }

  /**
   * Thaws every frozen shard that no move is switching. A deposed primary is never thawed: it may
   * not have the new map yet, and would serve alongside its successor. That map ends its freeze.
   */
  #thaws({ state, members }: Fleet, first: ReadonlyMap<ShardId, Move>, nowUs: number): NodePush[] {
    const id = state.revision;
    const thaws: NodePush[] = [];
    for (const [node, { heartbeat }] of members) {
      for (const { shard, frozenBy, epoch: reported } of heartbeat?.shards ?? []) {
        if (frozenBy === undefined || first.get(shard)?.phase === 'switching') continue;
        const { primary, epoch } = state.map.shards[shard];
        if (primary !== node || reported !== epoch) continue;
        const what = `${node} thaw ${shard} ${frozenBy}`;
        if (nowUs < (this.#sentAtUs.get(what) ?? -Infinity) + REPEAT_US) continue;
        this.#sentAtUs.set(what, nowUs);
        thaws.push({ node, topic: 'thaw', body: { id, shard, epoch } });
      }
    }
    return thaws;
  }

  /** A throttle without a rate also tells the primary that a move waits for its followers. */
  #throttles(fleet: Fleet, first: ReadonlyMap<ShardId, Move>, nowUs: number): NodePush[] {
    const { state } = fleet;
    const moving = [...first.keys()].map((id) => state.map.shards[id]);
    // A node's full syncs to one target run at the pace of the slowest.
    const unthrottled = new Set(
      moving.filter((shard) => isEndangered(fleet, shard)).map(({ primary }) => primary),
    );
    return [...first.values()].flatMap((move): NodePush[] => {
      const { id, phase, shard, to, isPaused, throttleBytes } = move;
      const { primary: node, replicas } = state.map.shards[shard];
      const isLate = nowUs > (this.#memories.get(id)?.sinceUs ?? nowUs) + TOGETHER_US;
      const awaitsReplica =
        phase === 'pending' && !isPaused && isLate && to !== null && replicas.includes(to);
      if ((phase !== 'copying' && !awaitsReplica) || node === null) return [];
      const rate = awaitsReplica || unthrottled.has(node) ? undefined : throttleBytes;
      const bytesPerSecond = isPaused ? 0 : rate;
      const body = bytesPerSecond === undefined ? { shard } : { shard, bytesPerSecond };
      const push: NodePush = { node, topic: 'throttle', body };
      return this.#isDue(push, nowUs) ? [push] : [];
    });
  }

  #take(
    fleet: Fleet,
    taken: readonly Taken[],
    first: ReadonlyMap<ShardId, Move>,
    { nowUs, wallMs }: LoopTime,
  ): Change | undefined {
    const { state } = fleet;
    const stepping = new Set(taken.map(({ shard }) => shard.id));
    const leftovers = state.map.shards.flatMap((shard) =>
      stepping.has(shard.id) ? [] : (cleanUp(fleet, shard, first.has(shard.id)) ?? []),
    );
    if (taken.length === 0 && leftovers.length === 0) return undefined;
    const change = new Change(state, wallMs);
    change.dependsOn(METADATA_KEYS.epoch);
    // Peaks are relative to the number of replicas.
    change.dependsOn(METADATA_KEYS.settings);
    const shardChanges = [
      ...leftovers,
      ...taken.flatMap(({ shard, step }): ShardChange[] =>
        step.change === undefined ? [] : [changeOf(fleet, shard, step)],
      ),
    ];
    const { epoch } =
      shardChanges.length === 0 ? state.map : change.shards(state.map, shardChanges);
    for (const { move, shard, step } of taken) {
      checkStep(fleet, { move, shard, step });
      const key = METADATA_KEYS.move(move.id);
      const { phase, error, leavesAt, joinsAt, receipt } = step;
      const next: Move = {
        ...move,
        phase,
        updatedAtMs: wallMs,
        ...(error === undefined ? {} : { error }),
        ...(leavesAt === undefined ? {} : { leavesAt }),
        ...(joinsAt === undefined ? {} : { joinsAt }),
      };
      change.dependsOn(key);
      change.put(key, next);
      // Conflict if the target's record has changed since the decision.
      if (move.to !== null && phase !== 'aborted') change.dependsOn(METADATA_KEYS.node(move.to));
      if (receipt !== undefined) {
        if (move.to !== null) this.#settlesUntilUs.set(move.to, nowUs + SETTLE_US);
        const record: Receipt = {
          epoch,
          shard: shard.id,
          kind: 'switch',
          atMs: wallMs,
          ...receipt,
          offsetOld: receipt.offsetNew,
          bytesAtRisk: 0,
          writesAtRisk: 0,
          msAtRisk: 0,
        };
        change.put(METADATA_KEYS.receipt(epoch, shard.id), record);
      }
      const memory = this.#memories.get(move.id);
      if (step.isFailure === true && memory !== undefined) memory.failedAtUs = nowUs;
      for (const event of eventsOf(fleet, move, step)) change.event(event);
    }
    for (const { id } of forgotten([...state.moves.values()])) {
      change.delete(METADATA_KEYS.move(id));
    }
    return change;
  }
}

/** A move loses no acknowledged write: see `move-decision.ts`. */
function checkStep(fleet: Fleet, { move, shard, step }: Taken): void {
  const after = { ...shard, ...step.change };
  const isHandover = move.phase === 'switching' && after.handedOver === shard.epoch;
  invariant(
    after.primary === shard.primary || isHandover,
    'a move replaces a primary that is not frozen',
  );
  const isKept = (node: NodeId): boolean => holders(after).includes(node) || fleet.isGone(node);
  invariant(
    replicaSet(shard).every(isKept),
    'a move drops a replica that the primary still counts',
  );
}

/** Merges the seals with the same node, id and epoch into one push. */
function withJointSeals(pushes: readonly NodePush[]): NodePush[] {
  const joint = new Map<string, { shards: ShardId[]; upTo?: number[] }>();
  return pushes.flatMap((push): NodePush[] => {
    if (push.topic !== 'seal') return [push];
    const { id, epoch, shards, upTo } = push.body;
    const what = `${push.node} ${id} ${epoch} ${upTo === undefined}`;
    const asked = joint.get(what);
    if (asked !== undefined) {
      asked.shards.push(...shards);
      asked.upTo?.push(...(upTo ?? []));
      return [];
    }
    const all = { shards: [...shards], ...(upTo === undefined ? {} : { upTo: [...upTo] }) };
    joint.set(what, all);
    return [{ ...push, body: { id, epoch, ...all } }];
  });
}

/** Copies and switches in progress, by node. */
class Counts {
  readonly #from = new Map<NodeId, number>();
  readonly #to = new Map<NodeId, number>();
  readonly #sources = new Map<NodeId, Set<NodeId>>();
  readonly #switches = new Map<NodeId, number>();
  readonly #isLate: boolean;
  #copies = 0;

  /** @param isReady whether a move's target has caught up, which frees its source for others */
  constructor(fleet: Fleet, active: readonly Move[], isReady: (move: Move) => boolean) {
    this.#isLate = fleet.leaseholders.some(({ heardAgoMs = 0 }) => heardAgoMs > LATE_MS);
    for (const move of active) {
      const { phase, from, to, toPrimary } = move;
      if (phase === 'copying' && to !== null && isReady(move)) count(this.#to, to);
      else if (phase !== 'pending') this.add(fleet.state.map.shards[move.shard], move);
      // Clients are still being redirected to the new primary, so count the old one as its source.
      const isLeaving =
        phase === 'dropping' && toPrimary && from !== null && fleet.mayHoldLease(from);
      if (isLeaving && to !== null) this.#addSource(from, to);
    }
  }

  add({ primary }: Shard, { phase, to, isPaused }: Move): void {
    if (primary === null) return;
    if (phase === 'switching') count(this.#switches, primary);
    if (to !== null && !isPaused && phase !== 'dropping') this.#addSource(primary, to);
    if (phase !== 'copying' || isPaused) return;
    count(this.#from, primary);
    this.#copies++;
    if (to !== null) count(this.#to, to);
  }

  #addSource(from: NodeId, to: NodeId): void {
    this.#sources.set(to, this.#sourcesOf(to).add(from));
  }

  mayCopy({ primary }: Shard, { to }: Move): boolean {
    if (primary === null || to === null) return false;
    if (this.#isLate && this.#copies >= MOVE_LIMITS.copiesWhileLate) return false;
    const sources = this.#sourcesOf(to);
    return (
      (this.#from.get(primary) ?? 0) < MOVE_LIMITS.copiesFromNode &&
      (this.#to.get(to) ?? 0) < MOVE_LIMITS.copiesToNode &&
      (sources.has(primary) || sources.size < MOVE_LIMITS.sourcesOfNode)
    );
  }

  #sourcesOf(node: NodeId): Set<NodeId> {
    return this.#sources.get(node) ?? new Set();
  }

  maySwitch({ primary }: Shard): boolean {
    return primary !== null && (this.#switches.get(primary) ?? 0) < MOVE_LIMITS.switchesOfNode;
  }
}

function count(counts: Map<NodeId, number>, node: NodeId): void {
  counts.set(node, (counts.get(node) ?? 0) + 1);
}

function changeOf(fleet: Fleet, shard: Shard, { change, leavesAt }: Step): ShardChange {
  const after = { ...shard, ...change };
  const replicasPeak = peakAfter(fleet, shard, after, leavesAt !== undefined);
  return { id: shard.id, ...change, ...(replicasPeak !== shard.replicasPeak && { replicasPeak }) };
}

/** Removes what ended moves have left behind: learners, and a peak that is no longer needed. */
function cleanUp(fleet: Fleet, shard: Shard, isMoving: boolean): ShardChange | undefined {
  const { id, learners } = shard;
  if (learners.length > 0 && !isMoving) return { id, learners: [] };
  if (learners.length > 0 && leavingFrom(fleet.state, shard).size > 0) return undefined;
  const replicasPeak = settledPeak(fleet, shard);
  return replicasPeak === shard.replicasPeak ? undefined : { id, replicasPeak };
}

function eventsOf(fleet: Fleet, move: Move, step: Step): NewEvent[] {
  const nameOf = (node: NodeId | null): string => fleet.nameOf(node);
  const subject = `shard ${move.shard}`;
  const source = move.from === null ? '' : ` from ${nameOf(move.from)}`;
  const way = `move ${move.id} (${move.reason})${source} to ${nameOf(move.to)}`;
  const events: NewEvent[] = [];
  if (step.receipt !== undefined) {
    const { oldPrimary, newPrimary } = step.receipt;
    const message = `from ${nameOf(oldPrimary)} to ${nameOf(newPrimary)}, nothing lost`;
    events.push({ operation: 'shard.switch', subject, message });
  }
  if (step.phase === 'done') events.push({ operation: 'move.done', subject, message: way });
  if (step.phase === 'aborted') {
    events.push({ operation: 'move.abort', subject, message: `${way}: ${step.error ?? ''}` });
  }
  return events;
}

/** The oldest finished moves, beyond the number kept. */
function forgotten(moves: readonly Move[]): readonly Move[] {
  const over = moves.filter(isMoveOver).sort((a, b) => a.id - b.id);
  return over.slice(0, Math.max(0, over.length - MOVE_LIMITS.overKept));
}
