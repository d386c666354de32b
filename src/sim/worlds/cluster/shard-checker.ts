/**
 * Checks the guarantees for the writes to one cell of slots (`cells.ts`), each at the moment when it is kept or broken.
 *
 * 1. A write is acknowledged. With `ack: quorum`, a majority has it. With `maxUnreplicated`, no write had
 *    been unreplicated for longer than the limit when this one was sent.
 * 2. The members change. A member that has had a write must keep it. It is released when its process ends,
 *    or when it leaves while a majority of the rest has every quorum write. Being declared dead releases it
 *    only after the failover wait, which also covers the old primary.
 * 3. A new primary serves. Acknowledged writes that it lacks are lost. Only a failover may lose them, and
 *    none older than its receipt says. If the tenant was promised more, no member may have had to keep them.
 *    Once a failover is decided, no quorum accepts a write of the old primary.
 * 4. The run ends. No more writes were lost than the receipts say: see `receipt-checker.ts`.
 */
import {
  asShardId,
  busyMs,
  GONE_AFTER_MS,
  heldMs,
  LEASE_TIMES,
  replicaSet,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
} from '../../../model/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation } from '../../kernel/simulation.ts';
import { has, isFurther, livesStill, type Copy, type Extent, type NodesView } from './copies.ts';
import type { KeyRead, KeyWrite } from './key-history.ts';
import { mayHaveLostCoverage } from './suspended-clocks.ts';
import { BOUND_MS, LEASE_US_MAX, type Promised } from './scenario.ts';
import { ShardStreams, type Place } from './streams.ts';
import { DRIFT_PPM_MAX } from '../../runner/draw.ts';

/** A client's write and its fate. */
export interface TrackedWrite extends KeyWrite {
  readonly promised: Promised;
  readonly keyId: string;
  /** Undefined if the write is unacknowledged, or was not observed in the stream. */
  place: Place | undefined;
  /** Set once a primary has served without this write. */
  loss: Loss | undefined;
}

interface Loss {
  readonly atUs: number;
  /** The epoch of the first primary that served without the write. */
  readonly epoch: Epoch;
  /** Why the loss is a violation, or undefined if it was allowed. */
  readonly fault: string | undefined;
}

/** One process's tenure as the shard's primary, for one epoch. */
export interface Lead {
  readonly process: SimProcess;
  readonly epoch: Epoch;
  /** The data that it started with. If it was in a full sync, this includes its previous data. */
  readonly extents: readonly Extent[];
  /** When it was last seen able to serve, or undefined if it never was. */
  servedAtUs: number | undefined;
}

/** A commit that gave the shard a new epoch. */
export interface Handover {
  readonly epoch: Epoch;
  /** `renewed`: the same node remains primary, with or without its data. */
  readonly kind: 'failover' | 'switch' | 'renewed';
  readonly oldPrimary: NodeId | null;
  /** From the receipt, if there is one. */
  readonly newPrimary?: NodeId | null;
  /** The loss bound in the receipt, or undefined if it has none. */
  readonly msAtRisk?: number;
  /** The boot id of the new primary. */
  readonly bootId: string | undefined;
}

/** The copy on a node that was declared dead, but may come back with its data. */
interface AwaitedCopy extends Copy {
  readonly deadSinceUs: number;
}

/** A handover with the state at the moment of its commit. */
interface RecordedHandover extends Handover {
  readonly atUs: number;
  /** When the previous primary was last seen able to serve, or undefined if it never was. */
  readonly endedAtUs: number | undefined;
  /** The copies that live members had to keep. */
  readonly keepers: readonly Copy[];
  /** The same members' copies from long enough ago that the leader knows of them. */
  readonly reported: readonly Copy[];
  /**
   * The copies on nodes that were declared dead but still run, and are still waited for, back, or
   * within reach of the new primary. Excludes nodes that are shutting down.
   */
  readonly awaited: readonly Copy[];
  /** The copies of members that were declared dead, still run, and are within the failover wait. */
  readonly owing: readonly Copy[];
}

/** Tolerances for batching, the interval between observations, and slow clocks. */
const SLACK = { boundMs: 150, receiptMs: 100, receiptShare: (2 * DRIFT_PPM_MAX) / 1_000_000 };
/** The minimum time for which the leader waits for a dead node, allowing for clock drift. */
const AWAITED_US = 0.8 * GONE_AFTER_MS * 1000;
/** After this time the leader knows of a node's data, provided that it considers the node alive. */
const REPORTED_US = 1000 * (heldMs(LEASE_TIMES) + busyMs(LEASE_TIMES) + 400);

export class ShardChecker {
  readonly streams = new ShardStreams();
  /** Acknowledged writes that a primary has served without. */
  readonly lost: TrackedWrite[] = [];
  readonly #slot: number;
  /** The shards that it has belonged to, each since an epoch. */
  readonly #shards: Array<{ readonly id: ShardId; readonly since: number }> = [];
  readonly #nodes: NodesView;
  /** The primary, the replicas, and former replicas that have not left yet. */
  #members: readonly NodeId[] = [];
  #primary: NodeId | null = null;
  #primaryLostAtUs = -Infinity;
  /** The furthest copy that each member has had. */
  readonly #furthest = new Map<SimProcess, Copy>();
  /** The history of `#furthest`. */
  readonly #seen: Array<{ readonly copy: Copy; readonly atUs: number }> = [];
  readonly #awaited = new Map<SimProcess, AwaitedCopy>();
  readonly #leads: Lead[] = [];
  readonly #handovers: RecordedHandover[] = [];
  /** Acknowledged writes that every primary since has had. */
  #kept: Array<{ readonly write: TrackedWrite; readonly place: Place }> = [];
  /** The shard's target number of copies, including the primary. */
  #copiesWanted = 1;

  /** @param slot one of the cell's slots */
  constructor(slot: number, nodes: NodesView) {
    this.#slot = slot;
    this.#nodes = nodes;
  }

  belongsTo({ id, split }: Shard): void {
    if (this.#shards.at(-1)?.id !== id) this.#shards.push({ id, since: split?.at ?? 0 });
  }

  shardAt(epoch: number): ShardId {
    return this.#shards.findLast(({ since }) => since <= epoch)?.id ?? asShardId(0);
  }

  /** @throws {OracleViolation} if the write has fewer copies than guaranteed, or is already lost */
  acknowledged(write: TrackedWrite, copiesWanted: number): void {
    const place = this.streams.find(write.keyId, write);
    write.place = place;
    this.#copiesWanted = copiesWanted;
    if (place === undefined) return;
    if (write.promised === 'quorum') this.#checkQuorum(write, place);
    if (write.promised === 'bounded') this.#checkBound(write, place);
    this.#recordMembers();
    const without = this.#leads.find(
      (lead) => lead.servedAtUs !== undefined && this.#lacks(lead, place),
    );
    if (without === undefined) this.#kept.push({ write, place });
    else this.#lose(write, place, without);
  }

  #checkQuorum(write: TrackedWrite, place: Place): void {
    if (place.kind === 'unseen') return;
    const having = new Set(this.streams.holdersOf(place));
    for (const copy of this.#nodes.copiesOf(this.#slot)) {
      if (has(copy, place)) having.add(copy.process);
    }
    const needed = Math.floor(this.#copiesWanted / 2) + 1;
    if (having.size >= needed) return;
    const sentence = `${this.#nameOf(write)} was acknowledged with ${having.size} of ${needed} copies`;
    throw new OracleViolation('acknowledged-by-quorum', sentence);
  }

  #checkBound(write: TrackedWrite, { kind, epoch, offset, atUs }: Place): void {
    if (kind !== 'own') return;
    const writer = this.#leads.findLast((lead) => lead.epoch === epoch)?.process;
    if (writer?.clock.wasCoverageLost(atUs, LEASE_US_MAX) === true) return;
    const alone = this.streams.firstUnshared(epoch, writer);
    if (alone === undefined || alone.offset > offset) return;
    const ms = Math.round((write.calledAtUs - alone.atUs) / 1000);
    if (ms <= BOUND_MS + SLACK.boundMs) return;
    const sentence = `${this.#nameOf(write)} was accepted ${ms} ms after the oldest unreplicated write`;
    throw new OracleViolation('no-loss', sentence);
  }

  membersChanged(shard: Shard): void {
    this.#recordMembers();
    const members = replicaSet(shard);
    const leaving = this.#members.filter((id) => shard.learners.includes(id));
    this.#primary = shard.primary;
    this.#members = [...members, ...leaving];
    this.#recordMembers();
    for (const [process, copy] of this.#furthest) {
      const isReleased = !this.#members.includes(copy.node) && this.#isKeptBy(members, copy);
      if (isReleased) this.#furthest.delete(process);
    }
    for (const [process, copy] of this.#awaited) {
      const isHeld = [...this.#furthest.values()].some(
        (other) => members.includes(other.node) && livesStill(other),
      );
      if (!members.includes(copy.node) && isHeld) this.#awaited.delete(process);
    }
  }

  /** Whether every quorum write in the copy is also on a majority of the members. */
  #isKeptBy(members: readonly NodeId[], copy: Copy): boolean {
    const copies = [...this.#furthest.values()].filter(({ node }) => members.includes(node));
    return this.#kept.every(({ write, place }) => {
      if (write.promised !== 'quorum' || !has(copy, place)) return true;
      return copies.filter((other) => has(other, place)).length > members.length / 2;
    });
  }

  /** Records the members' copies, which they must keep from now on. */
  #recordMembers(): void {
    for (const copy of this.#nodes.copiesOf(this.#slot)) this.inspect(copy);
  }

  inspect(copy: Copy): void {
    if (!this.#members.includes(copy.node) || this.#nodes.isDown(copy.node)) return;
    const before = this.#furthest.get(copy.process);
    if (before?.life === copy.life && !isFurther(copy, before)) return;
    this.#furthest.set(copy.process, copy);
    this.#seen.push({ copy, atUs: this.#nodes.nowUs() });
  }

  declaredDead(node: NodeId): void {
    const deadSinceUs = this.#nodes.nowUs();
    if (node === this.#primary) this.#primaryLostAtUs = deadSinceUs;
    for (const [process, copy] of this.#furthest) {
      if (copy.node !== node) continue;
      this.#furthest.delete(process);
      this.#awaited.set(process, { ...copy, deadSinceUs });
    }
  }

  handedOver(handover: Handover): void {
    const { epoch, kind, bootId, oldPrimary, newPrimary = null } = handover;
    const last = this.#handovers.at(-1);
    // If a node is assigned the shard again before it has led, any loss belongs to the first
    // handover.
    const isAgain = kind === 'renewed' && last !== undefined && last.bootId === bootId;
    if (isAgain && !this.#leads.some((lead) => lead.epoch === last.epoch)) {
      this.#handovers.push({ ...last, epoch });
      return;
    }
    this.#recordMembers();
    // A node may start leading in an epoch that has already been superseded.
    const served = this.#leads.flatMap((lead) =>
      lead.epoch < epoch && lead.servedAtUs !== undefined ? [lead.servedAtUs] : [],
    );
    const endedAtUs = served.length === 0 ? undefined : Math.max(...served);
    const keepers = [...this.#furthest.values()].filter(
      (copy) => copy.node !== oldPrimary && livesStill(copy),
    );
    const atUs = this.#nodes.nowUs();
    const survivors = [...this.#awaited.values()].filter(
      (copy) => livesStill(copy) && !this.#nodes.isStopping(copy.process),
    );
    const isAwaited = ({ node }: Copy, sinceUs: number): boolean =>
      atUs - sinceUs < AWAITED_US || !this.#nodes.isDown(node);
    const isInReach = ({ process }: Copy): boolean =>
      newPrimary !== null && this.#nodes.isInReach(process, newPrimary);
    const awaited = survivors.filter(
      (copy) => isAwaited(copy, copy.deadSinceUs) || isInReach(copy),
    );
    // The failover wait starts with the loss of the primary, however long a replica has been away.
    const owing = survivors.filter(
      (copy) =>
        this.#members.includes(copy.node) &&
        isAwaited(copy, Math.max(copy.deadSinceUs, this.#primaryLostAtUs)),
    );
    const early = this.#seen.filter((seen) => seen.atUs < atUs - REPORTED_US);
    const reported = keepers.flatMap(
      ({ process, life }) =>
        early.findLast(({ copy }) => copy.process === process && copy.life === life)?.copy ?? [],
    );
    this.#handovers.push({ ...handover, atUs, endedAtUs, keepers, reported, awaited, owing });
    if (kind !== 'failover') return;
    // The old primary's stream diverges from its successor's, even if the successor has just died
    // unnoticed.
    for (const [process, { node }] of this.#awaited) {
      if (node === oldPrimary) this.#awaited.delete(process);
    }
  }

  began(lead: Lead): void {
    this.#leads.push(lead);
  }

  /** Called whenever the shard's primary is able to serve. */
  served(lead: Lead): void {
    const isFirst = lead.servedAtUs === undefined;
    // A process killed during a long step was observed at a later time, as was what it had sent.
    lead.servedAtUs = Math.max(lead.servedAtUs ?? -Infinity, this.#nodes.nowUs());
    if (!isFirst) return;
    const lost = this.#kept.filter(({ place }) => this.#lacks(lead, place));
    if (lost.length === 0) return;
    this.#kept = this.#kept.filter((each) => !lost.includes(each));
    for (const { write, place } of lost) this.#lose(write, place, lead);
  }

  /**
   * Whether the lead lacks the write. A lead with a part from an earlier lead's epoch has all the
   * data that the earlier lead started with, even if its history does not list it.
   */
  #lacks({ epoch, extents }: Lead, place: Place): boolean {
    if (epoch <= place.epoch || extents.some((extent) => has(extent, place))) return false;
    const epochs = new Set(extents.flatMap(({ parts }) => parts.map((part) => part.epoch)));
    const before = this.#leads.filter((lead) => lead.epoch < epoch && epochs.has(lead.epoch));
    return before.every((lead) => lead.epoch <= place.epoch || this.#lacks(lead, place));
  }

  #lose(write: TrackedWrite, place: Place, lead: Lead): void {
    const fault = this.#faultOf(write, place, lead);
    write.loss = { atUs: this.#nodes.nowUs(), epoch: lead.epoch, fault };
    this.lost.push(write);
    // A write without its own effect is known to be lost only when a read misses it.
    if (fault === undefined || place.kind !== 'own') return;
    throw new OracleViolation('no-loss', `${this.#nameOf(write)} is lost: ${fault}`);
  }

  /** Why this lead must not lose the write, or undefined if it may. */
  #faultOf({ promised, calledAtUs }: TrackedWrite, place: Place, lead: Lead): string | undefined {
    const { epoch, process } = lead;
    const led = `${process.name} leads shard ${this.shardAt(Infinity)} without it since epoch ${epoch}`;
    const handover = this.#handovers.find((each) => each.epoch === epoch);
    if (handover === undefined) return `${led}, although the meta leader never promoted it`;
    const { kind, keepers, reported, awaited, owing } = handover;
    if (kind === 'switch') return `${led}, by a planned switch`;
    const isEmpty = lead.extents.every(({ parts }) => parts.every((part) => part.epoch >= epoch));
    const living = isEmpty ? [...keepers, ...awaited].find((copy) => has(copy, place)) : undefined;
    if (living !== undefined)
      return `${led}, empty, though ${living.process.name} is running and has it`;
    if (promised === 'quorum' && this.#wasAcceptedAfterFailover(place, handover)) {
      return `${led}, and a quorum accepted it from the old primary after the failover`;
    }
    const owingReplicas = owing.filter(({ node }) => node !== handover.oldPrimary);
    const obliged = {
      default: reported,
      bounded: [...keepers, ...owingReplicas],
      replica: [...keepers, ...owing],
      quorum: [...keepers, ...owing],
    }[promised];
    const keeper = obliged.find((copy) => has(copy, place));
    const why =
      keeper === undefined
        ? this.#beyondReceipt(calledAtUs, place, handover, process)
        : `${keeper.process.name} had it, and has not restarted`;
    return why && `${led}, by a ${kind}, though ${why}`;
  }

  /** Whether enough members for a quorum accepted the old primary's write after the failover. */
  #wasAcceptedAfterFailover(place: Place, { kind, atUs, keepers }: RecordedHandover): boolean {
    if (kind !== 'failover' || place.kind !== 'own' || place.atUs <= atUs) return false;
    const having = this.streams.holdersOf(place);
    const accepting = keepers.filter((copy) => livesStill(copy) && having.includes(copy.process));
    return accepting.length >= Math.max(1, Math.floor(this.#copiesWanted / 2));
  }

  /** Why the read must not miss the write, or undefined if it may. */
  faultOfMiss(write: TrackedWrite, read: KeyRead): string | undefined {
    const { place, loss } = write;
    if (place === undefined) return 'its position in the stream is unknown';
    // A deletion of a missing key leaves no effect that shows which node answered it.
    const calls = place.kind !== 'own' && write.value === undefined ? [read, write] : [read];
    const isFromStalePrimary = this.#leads.some(
      ({ epoch, process }) =>
        epoch < place.epoch && calls.some((call) => mayHaveLostCoverage(process, call)),
    );
    if (isFromStalePrimary) return undefined;
    if (loss !== undefined && loss.atUs <= read.returnedAtUs) return loss.fault;
    return 'every primary since has had it';
  }

  #nameOf({ value, keyId, calledAtUs }: TrackedWrite): string {
    const what = value === undefined ? 'a deletion' : `'${value.slice(0, 20)}'`;
    return `${what} of ${keyId} in shard ${this.shardAt(Infinity)}, called at ${calledAtUs / 1000} ms,`;
  }

  /**
   * Checks the receipt's bound on how long before the old primary's end a lost write was made. The
   * bound relies on the clocks of that primary and its successor, so it is void if either stopped.
   */
  #beyondReceipt(
    calledAtUs: number,
    { kind, epoch, atUs }: Place,
    { endedAtUs, msAtRisk, atUs: decidedAtUs }: RecordedHandover,
    successor: SimProcess,
  ): string | undefined {
    if (endedAtUs === undefined) return undefined;
    const writer = this.#leads.findLast((lead) => lead.epoch === epoch)?.process;
    const wasCoverageLost = (at: number): boolean =>
      writer?.clock.wasCoverageLost(at, LEASE_US_MAX) === true;
    if (wasCoverageLost(endedAtUs) || wasCoverageLost(atUs)) return undefined;
    // The unobserved part may end with later writes that were never acknowledged.
    const earliestUs = kind === 'unseen' ? Math.min(calledAtUs, atUs) : atUs;
    if (earliestUs > endedAtUs) return 'it was acknowledged after its primary’s lease had expired';
    if (msAtRisk === undefined) return undefined;
    if (successor.clock.hasMissed(atUs, decidedAtUs)) return undefined;
    const ms = Math.round((endedAtUs - atUs) / 1000);
    if (ms <= msAtRisk * (1 + SLACK.receiptShare) + SLACK.receiptMs) return undefined;
    return `it was written ${ms} ms before the primary stopped, and the receipt reports ${msAtRisk} ms`;
  }
}
