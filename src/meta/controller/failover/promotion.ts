/**
 * Failover: gives the shards of dead primaries to their best replicas.
 *
 * 1. Seal the copies, which is an epoch fence: each holder of such a shard stops accepting frames of
 *    earlier epochs, and reports its position, which is then final. The old primary's lease is
 *    fenced separately, at the witnesses (`fleet/fences.ts`).
 * 2. Choose the complete copy with the highest (epoch, offset), among the candidates of
 *    `candidates.ts`.
 * 3. Commit all shards in one new epoch, with a receipt each. If the map has changed or a node has
 *    returned meanwhile, the commit fails and the decision is made again.
 *
 * A shard is not decided:
 * - while a live node has not answered, and may be ahead of those that have;
 * - while its reachable copies are not proven to have every acknowledged write (`proof.ts`), or
 *   there are none, and a dead node may still have them. This lasts for the failover wait at most,
 *   counted only while some node is up. The shard then gets its best copy or restarts empty, and
 *   the receipt says so;
 * - while it would restart empty, and some live node has not confirmed that it cannot reach the dead
 *   holders either (`node/witness/absences.ts`).
 *
 * A shard without a primary belonged to a node that has restarted or was removed.
 */
import {
  busyMs,
  hasFeature,
  heldMs,
  GONE_AFTER_MS,
  asEpoch,
  METADATA_KEYS,
  type Epoch,
  type LeaseTimes,
  type NodeId,
  type ReachedPosition,
  type ReportCall,
  type Shard,
  type ShardId,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import { type Fleet, trackFirstSeen } from '../../fleet/index.ts';
import { emptyStart, receiptOf, RECEIPTS_PER_COMMIT, type Promotion } from './receipt.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
  type NodePush,
} from '../../change/index.ts';
import { candidatesFor } from './candidates.ts';
import { EmptiestNodes } from './emptiest-nodes.ts';
import { failoverWaitMs, Proofs } from './proof.ts';
import type { Candidate, ControllerRules } from '../../rules.ts';

/** After this, wait only for nodes that the proof needs, or that may have a better copy. */
const ANSWER_US = 150_000;
const REPEAT_SEAL_US = 500_000;
/** How long a live node has to answer, and the minimum wait before a shard restarts empty. */
const LOST_US = GONE_AFTER_MS * 1000;

/** The failover state of a shard that needs a new primary. */
interface FailoverState {
  readonly shard: Shard;
  readonly candidates: readonly NodeId[];
  /** The positions of the candidates that have answered. */
  readonly positions: ReadonlyMap<NodeId, Candidate>;
  /** Whether they include every write that replicas have acknowledged. */
  readonly isProven: boolean;
  /** The dead nodes that may still run with their copies. */
  readonly survivors: readonly NodeId[];
  /** Whether a dead node may still return with its copy, within the failover wait. */
  readonly isWaiting: boolean;
}

interface Seal {
  readonly id: number;
  readonly epoch: Epoch;
  readonly shards: ReadonlySet<ShardId>;
  readonly askedAtUs: number;
  repeatAtUs: number;
}

export class PromotionLoop implements ControllerLoop {
  readonly name = 'promotion';
  readonly #times: LeaseTimes;
  readonly #rules: ControllerRules;
  #seal: Seal | undefined;
  #lastId = 0;
  /** When each shard lost its primary, by this leader's clock. */
  readonly #lostSinceUs = new Map<ShardId, number>();
  /** Since when each holder of a lost shard has been sending heartbeats, during this failover. */
  readonly #livingSinceUs = new Map<NodeId, number>();

  /** The last primary of each shard, which the map forgets when it restarts or is removed. */
  readonly #oldPrimaries = new Map<ShardId, NodeId>();

  constructor(times: LeaseTimes, rules: ControllerRules) {
    this.#times = times;
    this.#rules = rules;
  }

  step(fleet: Fleet, time: LoopTime): LoopStep {
    const lost = fleet.state.map.shards.filter((shard) => needsPrimary(fleet, shard));
    for (const { id, primary } of fleet.state.map.shards) {
      if (primary !== null) this.#oldPrimaries.set(id, primary);
    }
    if (!fleet.isAnyUp) this.#lostSinceUs.clear();
    trackFirstSeen(this.#lostSinceUs, new Set(lost.map(({ id }) => id)), time.nowUs);
    const asked = lost.flatMap(({ replicas, learners }) => [...replicas, ...learners]);
    const living = new Set(asked.filter((node) => !fleet.isDown(node)));
    // A silent node is in a long script, or will be declared dead. Its answer timeout has not
    // begun.
    const heard = [...living].filter(
      (node) => (fleet.heardAgoMs(node) ?? Infinity) <= heldMs(this.#times),
    );
    trackFirstSeen(this.#livingSinceUs, new Set(heard), time.nowUs);
    if (lost.length === 0) {
      this.#seal = undefined;
      return NO_STEP;
    }
    const seal = this.#seal;
    if (seal === undefined || !lost.every((shard) => isSealed(shard, seal))) {
      return this.#ask(fleet, lost, time.nowUs);
    }
    const promotions = this.#choose(fleet, lost, seal, time.nowUs);
    if (promotions.length > 0) {
      const batch = promotions.slice(0, RECEIPTS_PER_COMMIT);
      return { commit: this.#promote(fleet, batch, seal, time) };
    }
    return this.#wait(fleet, lost, seal, time.nowUs);
  }

  #ask(fleet: Fleet, lost: readonly Shard[], nowUs: number): LoopStep {
    const { map, revision } = fleet.state;
    this.#lastId = Math.max(this.#lastId + 1, revision);
    const seal: Seal = {
      id: this.#lastId,
      epoch: mapEpochAfter(map.epoch),
      shards: new Set(lost.map(({ id }) => id)),
      askedAtUs: nowUs,
      repeatAtUs: nowUs + REPEAT_SEAL_US,
    };
    this.#seal = seal;
    return { pushes: sealPushes(fleet, lost, seal), wakeAtUs: nowUs + ANSWER_US };
  }

  #wait(fleet: Fleet, lost: readonly Shard[], seal: Seal, nowUs: number): LoopStep {
    const isRepeat = nowUs >= seal.repeatAtUs;
    if (isRepeat) seal.repeatAtUs = nowUs + REPEAT_SEAL_US;
    const answerAtUs = seal.askedAtUs + ANSWER_US;
    return {
      pushes: isRepeat ? sealPushes(fleet, lost, seal) : [],
      wakeAtUs: nowUs < answerAtUs ? answerAtUs : seal.repeatAtUs,
    };
  }

  /** All or none until `ANSWER_US`, so that shards that failed together are promoted together. */
  #choose(fleet: Fleet, lost: readonly Shard[], seal: Seal, nowUs: number): Promotion[] {
    const isOver = isTimeUp(seal, nowUs);
    const proofs = new Proofs(fleet, this.#rules);
    const waitUs = this.#rules.failoverWaitMs(failoverWaitMs(fleet.state)) * 1000;
    const promotions: Promotion[] = [];
    const emptiest = new EmptiestNodes(fleet);
    for (const shard of lost) {
      const candidates = candidatesFor(shard, fleet, this.#rules);
      const positions = positionsOf(fleet, shard, candidates, seal);
      const isProven = proofs.isProven(shard, (node) => positions.get(node));
      const lostAtUs = this.#lostSinceUs.get(shard.id) ?? nowUs;
      const survivors = proofs.survivors(shard);
      const isWaiting = survivors.some(
        (node) => nowUs < Math.max(lostAtUs, fleet.downSinceUs(node)) + waitUs,
      );
      const asked = { shard, candidates, positions, isProven, survivors, isWaiting };
      const owesProof = (node: NodeId): boolean => !fleet.isDown(node) && !positions.has(node);
      const mayPromote = isProven || !(isWaiting || proofs.acknowledgers(shard).some(owesProof));
      const found =
        (mayPromote ? this.#bestOf(fleet, asked, seal, nowUs) : undefined) ??
        this.#empty(fleet, emptiest, asked, nowUs);
      const isEarly = isWaiting && found?.isProven === false;
      invariant(!isEarly, 'acknowledged writes are given up during the failover wait');
      if (found !== undefined) promotions.push(found);
      else if (!isOver && candidates.some((node) => fleet.isLive(node))) return [];
    }
    return promotions;
  }

  /** The best complete copy. Undefined if there is none, or an answer is still awaited. */
  #bestOf(fleet: Fleet, asked: FailoverState, seal: Seal, nowUs: number): Promotion | undefined {
    const { shard, candidates, positions, isProven } = asked;
    const isLate = (node: NodeId): boolean => fleet.isLive(node) && !positions.has(node);
    if (!isTimeUp(seal, nowUs) && candidates.some(isLate)) return undefined;
    let best: { node: NodeId; candidate: Candidate } | undefined;
    for (const [node, candidate] of positions) {
      if (!this.#rules.isWhole(candidate)) continue;
      if (best === undefined || this.#rules.isBetter(candidate, best.candidate)) {
        best = { node, candidate };
      }
    }
    if (best === undefined || this.#mayHaveBetterCopy(fleet, asked, best.candidate, nowUs))
      return undefined;
    const { epoch, offset, lagMs } = best.candidate;
    // The answer is at most this old.
    const sinceMs = Math.ceil((nowUs - seal.askedAtUs) / 1000);
    return {
      shard,
      to: best.node,
      epoch,
      offset,
      lagMs: lagMs + sinceMs,
      isEmpty: false,
      isProven,
    };
  }

  /**
   * Whether a node that has not answered may have a better copy: its last heartbeat showed one, is
   * too old to rule it out, or was sent during a full sync, which hides the old copy's position.
   */
  #mayHaveBetterCopy(fleet: Fleet, asked: FailoverState, best: Candidate, nowUs: number): boolean {
    const reportedMs = heldMs(this.#times) + busyMs(this.#times);
    return asked.candidates.some((node) => {
      if (!this.#owesAnswer(fleet, asked, node, nowUs)) return false;
      if ((fleet.heardAgoMs(node) ?? Infinity) > reportedMs) return true;
      const reported = fleet.copyOf(node, asked.shard.id);
      return (
        reported !== undefined && (!reported.isCaughtUp || this.#rules.isBetter(reported, best))
      );
    });
  }

  /** Whether the node was not declared dead, has not answered, and still has time to. */
  #owesAnswer(fleet: Fleet, { positions }: FailoverState, node: NodeId, nowUs: number): boolean {
    const sinceUs = Math.max(
      this.#livingSinceUs.get(node) ?? nowUs,
      this.#seal?.askedAtUs ?? nowUs,
    );
    return !fleet.isDown(node) && !positions.has(node) && nowUs < sinceUs + LOST_US;
  }

  #empty(
    fleet: Fleet,
    emptiest: EmptiestNodes,
    asked: FailoverState,
    nowUs: number,
  ): Promotion | undefined {
    const { shard, candidates } = asked;
    const mayHaveIt = (node: NodeId): boolean =>
      fleet.mayComeBack(node) || this.#owesAnswer(fleet, asked, node, nowUs);
    const hasCopy = [...asked.positions.values()].some((it) => this.#rules.isWhole(it));
    if (hasCopy || asked.isWaiting || candidates.some(mayHaveIt)) return undefined;
    // Wait for a warm restart of the primary. It can resume the shard from its file only if all
    // other holders are down (`nodes/admission.ts`).
    const isSaved = shard.primary !== null && fleet.state.stops.has(shard.primary);
    if (isSaved && candidates.every((node) => fleet.isDown(node))) return undefined;
    const sinceUs = this.#lostSinceUs.get(shard.id) ?? nowUs;
    const isAwaited = shard.primary !== null || candidates.some((node) => fleet.isLive(node));
    if (isAwaited && nowUs < sinceUs + LOST_US) return undefined;
    if (!asked.survivors.every((node) => this.#isConfirmedGone(fleet, node))) return undefined;
    const to = emptiest.take(shard);
    return to === undefined ? undefined : emptyStart(shard, to);
  }

  #isConfirmedGone(fleet: Fleet, node: NodeId): boolean {
    if (!hasFeature(fleet.state.featureVersion, 'absenceReports')) return true;
    return this.#rules.isConfirmedGone(fleet.absenceReports(node));
  }

  #promote(
    fleet: Fleet,
    promotions: readonly Promotion[],
    seal: Seal,
    { wallMs }: LoopTime,
  ): Change {
    const { state } = fleet;
    for (const { shard, to } of promotions) {
      const { primary } = shard;
      const mayServe =
        primary !== null && (fleet.mayHoldLease(primary) || !fleet.fences.isFenced(primary));
      invariant(!mayServe, 'a primary is replaced while it may still serve');
      invariant(isSealed(shard, seal), 'a shard fails over before its replicas are sealed');
      invariant(fleet.isLive(to), 'a dead node is promoted');
    }
    const change = new Change(state, wallMs);
    const emptyAt = mapEpochAfter(state.map.epoch);
    const { epoch } = change.shards(
      state.map,
      promotions.map(({ shard, to, isEmpty }) => ({
        id: shard.id,
        primary: to,
        // Copies of the abandoned data must not be mistaken for copies of the new, empty shard.
        replicas: isEmpty ? [] : shard.replicas.filter((node) => node !== to),
        learners: isEmpty ? [] : shard.learners.filter((node) => node !== to),
        ...(isEmpty ? { emptyAt } : {}),
      })),
    );
    invariant(epoch >= seal.epoch, 'the new primary is below the sealed epoch');
    for (const promotion of promotions) {
      const { shard, to } = promotion;
      const { id, primary, replicas } = shard;
      // Conflict if one of these nodes changes: a dead one may be returning with a better copy.
      const nodes = [...(primary === null ? [] : [primary]), to, ...replicas];
      change.dependsOn(...nodes.map((node) => METADATA_KEYS.node(node)));
      const receipt = receiptOf(
        { fleet, rules: this.#rules, times: this.#times, wallMs },
        promotion,
        epoch,
      );
      const oldPrimary = this.#oldPrimaries.get(id) ?? null;
      change.put(METADATA_KEYS.receipt(epoch, id), { ...receipt, oldPrimary });
      change.event({
        operation: 'shard.failover',
        subject: `shard ${id}`,
        message: `from ${fleet.nameOf(oldPrimary)} to ${fleet.nameOf(to)}${caveatOf(promotion)}`,
      });
    }
    return change;
  }
}

function caveatOf({ isEmpty, isProven }: Promotion): string {
  if (isEmpty) return ', which starts empty';
  return isProven ? '' : ', which may lack writes that replicas acknowledged';
}

function needsPrimary(fleet: Fleet, shard: Shard): boolean {
  const { primary, replicas } = shard;
  if (primary === null) return true;
  if (!fleet.isStopped(primary) || fleet.state.isStopping(primary)) return false;
  // Once its replicas have left too, it waits for the warm restart like any shard without a copy.
  return !(fleet.isLeftToSave(shard) && replicas.some((node) => fleet.shuttingDown.has(node)));
}

const isSealed = (shard: Shard, seal: Seal): boolean =>
  seal.shards.has(shard.id) && seal.epoch > shard.epoch;

const isTimeUp = ({ askedAtUs }: Seal, nowUs: number): boolean => nowUs >= askedAtUs + ANSWER_US;

const mapEpochAfter = (epoch: Epoch): Epoch => asEpoch(epoch + 1);

function sealPushes(fleet: Fleet, lost: readonly Shard[], { id, epoch }: Seal): NodePush[] {
  const shards = new Map<NodeId, ShardId[]>();
  for (const shard of lost) {
    for (const node of [...shard.replicas, ...shard.learners]) {
      if (fleet.isDown(node)) continue;
      const held = shards.get(node);
      if (held === undefined) shards.set(node, [shard.id]);
      else held.push(shard.id);
    }
  }
  return [...shards].map(([node, held]) => ({
    node,
    topic: 'seal',
    body: { id, epoch, shards: held },
  }));
}

/** Each answer's positions by shard. Cached, because an answer can list thousands of shards. */
const positions = new WeakMap<ReportCall, ReadonlyMap<ShardId, ReachedPosition>>();

function positionsIn(
  answer: ReportCall | undefined,
): ReadonlyMap<ShardId, ReachedPosition> | undefined {
  if (answer === undefined) return undefined;
  let byShard = positions.get(answer);
  if (byShard === undefined) {
    byShard = new Map(answer.positions.map((position) => [position.shard, position]));
    positions.set(answer, byShard);
  }
  return byShard;
}

/** The positions that live candidates reported when they were sealed. */
function positionsOf(
  fleet: Fleet,
  shard: Shard,
  candidates: readonly NodeId[],
  seal: Seal,
): Map<NodeId, Candidate> {
  const answers = fleet.answersTo(seal.id);
  const found = new Map<NodeId, Candidate>();
  for (const node of candidates) {
    if (!fleet.isLive(node)) continue;
    const position = positionsIn(answers.get(node))?.get(shard.id);
    if (position !== undefined) found.set(node, position);
  }
  return found;
}
