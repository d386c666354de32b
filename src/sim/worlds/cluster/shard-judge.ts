/**
 * Checks the guarantees for the writes to one shard, each at the moment when it is kept or broken.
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
import { mayHaveMisled } from './misled.ts';
import { BOUND_MS, DRIFT_PPM_MAX, LEASE_US_MAX, type Promised } from './scenario.ts';
import { ShardStreams, type Place } from './streams.ts';

/** A write of a client, with what became of it. */
export interface TrackedWrite extends KeyWrite {
  readonly promised: Promised;
  readonly keyId: string;
  /** Undefined: it is not acknowledged, or nobody saw where it went. */
  place: Place | undefined;
  /** A primary has served without it. */
  loss: Loss | undefined;
}

interface Loss {
  readonly atUs: number;
  /** Of the first primary that served without it. */
  readonly epoch: Epoch;
  /** Why it was not allowed; undefined: it was. */
  readonly fault: string | undefined;
}

/** A process leads the shard in an epoch. */
export interface Lead {
  readonly process: SimProcess;
  readonly epoch: Epoch;
  /** What it began with. Of a copy that was being made anew, also what it was before. */
  readonly extents: readonly Extent[];
  /** When it was seen last that might have served; undefined: it never has. */
  servedAtUs: number | undefined;
}

/** A commit that gave the shard an epoch. */
export interface Handover {
  readonly epoch: Epoch;
  /** `renewed`: the same node again, with its memory or without. */
  readonly kind: 'failover' | 'switch' | 'renewed';
  readonly oldPrimary: NodeId | null;
  /** What its receipt says; undefined where it bounds nothing. */
  readonly msAtRisk?: number;
  /** Which start of the node that is primary from then on. */
  readonly bootId: string | undefined;
}

/** A copy of a node that was declared dead, and may come back with it. */
interface AwaitedCopy extends Copy {
  readonly deadSinceUs: number;
}

/** What was known at the moment of the commit. */
interface JudgedHandover extends Handover {
  readonly atUs: number;
  /** When the primary before was seen last that might have served; undefined: it never has. */
  readonly endedAtUs: number | undefined;
  /** What living members had to keep. */
  readonly keepers: readonly Copy[];
  /** What they had so long before that the leader knows of it. */
  readonly told: readonly Copy[];
  /**
   * What the living had that were declared dead so short a time ago that they are waited for, or have come
   * back since. One that is stopped does not come back.
   */
  readonly awaited: readonly Copy[];
  /** The copies of members that were declared dead, still run, and are within the failover wait. */
  readonly owing: readonly Copy[];
}

/** What the judge allows for: batches, the distance between two looks, and clocks that run slow. */
const SLACK = { boundMs: 150, receiptMs: 100, receiptShare: (2 * DRIFT_PPM_MAX) / 1_000_000 };
/** For so long a node that was declared dead is surely waited for, by whatever clock. */
const AWAITED_US = 0.8 * GONE_AFTER_MS * 1000;
/** What a node has had for so long the leader knows, as long as it takes the node for alive. */
const TOLD_US = 1000 * (heldMs(LEASE_TIMES) + busyMs(LEASE_TIMES) + 400);

export class ShardJudge {
  readonly streams = new ShardStreams();
  /** Acknowledged writes that a primary has served without. */
  readonly lost: TrackedWrite[] = [];
  readonly #shard: ShardId;
  readonly #nodes: NodesView;
  /** Primary, replicas, and those that were replicas and have not left yet. */
  #members: readonly NodeId[] = [];
  #primary: NodeId | null = null;
  #primaryLostAtUs = -Infinity;
  /** The most that each member has had. */
  readonly #had = new Map<SimProcess, Copy>();
  /** The same, each time that it was seen to be more. */
  readonly #seen: Array<{ readonly copy: Copy; readonly atUs: number }> = [];
  readonly #awaited = new Map<SimProcess, AwaitedCopy>();
  readonly #leads: Lead[] = [];
  readonly #handovers: JudgedHandover[] = [];
  /** Acknowledged writes that every primary since has had. */
  #kept: Array<{ readonly write: TrackedWrite; readonly place: Place }> = [];
  /** That the shard is to have, the primary included. */
  #copiesWanted = 1;

  constructor(shard: ShardId, nodes: NodesView) {
    this.#shard = shard;
    this.#nodes = nodes;
  }

  /** @throws {OracleViolation} where fewer have it than its tenant was promised, or it is lost */
  acknowledged(write: TrackedWrite, copiesWanted: number): void {
    const place = this.streams.find(write.keyId, write);
    write.place = place;
    this.#copiesWanted = copiesWanted;
    if (place === undefined) return;
    if (write.promised === 'quorum') this.#checkQuorum(write, place);
    if (write.promised === 'bounded') this.#checkBound(write, place);
    this.#lookAtMembers();
    const without = this.#leads.find(
      (lead) => lead.servedAtUs !== undefined && this.#lacks(lead, place),
    );
    if (without === undefined) this.#kept.push({ write, place });
    else this.#lose(write, place, without);
  }

  #checkQuorum(write: TrackedWrite, place: Place): void {
    if (place.kind === 'unseen') return;
    const having = new Set(this.streams.holdersOf(place));
    for (const copy of this.#nodes.copiesOf(this.#shard)) {
      if (has(copy, place)) having.add(copy.process);
    }
    const needed = Math.floor(this.#copiesWanted / 2) + 1;
    if (having.size >= needed) return;
    const sentence = `${this.#nameOf(write)} was acknowledged with ${having.size} copies of ${needed}`;
    throw new OracleViolation('acknowledged-by-quorum', sentence);
  }

  #checkBound(write: TrackedWrite, { kind, epoch, offset, atUs }: Place): void {
    if (kind !== 'own') return;
    const writer = this.#leads.findLast((lead) => lead.epoch === epoch)?.process;
    if (writer?.clock.wasMisled(atUs, LEASE_US_MAX) === true) return;
    const alone = this.streams.firstUnshared(epoch, writer);
    if (alone === undefined || alone.offset > offset) return;
    const ms = Math.round((write.calledAtUs - alone.atUs) / 1000);
    if (ms <= BOUND_MS + SLACK.boundMs) return;
    const sentence = `${this.#nameOf(write)} was taken ${ms} ms after the first write that nobody else had`;
    throw new OracleViolation('no-loss', sentence);
  }

  membersChanged(shard: Shard): void {
    this.#lookAtMembers();
    const members = replicaSet(shard);
    const leaving = this.#members.filter((id) => shard.learners.includes(id));
    this.#primary = shard.primary;
    this.#members = [...members, ...leaving];
    this.#lookAtMembers();
    for (const [process, copy] of this.#had) {
      const isReleased = !this.#members.includes(copy.node) && this.#isKeptBy(members, copy);
      if (isReleased) this.#had.delete(process);
    }
    for (const [process, copy] of this.#awaited) {
      const isHeld = [...this.#had.values()].some(
        (other) => members.includes(other.node) && livesStill(other),
      );
      if (!members.includes(copy.node) && isHeld) this.#awaited.delete(process);
    }
  }

  /** Whether a majority of the members has all of the copy that a quorum was promised. */
  #isKeptBy(members: readonly NodeId[], copy: Copy): boolean {
    const copies = [...this.#had.values()].filter(({ node }) => members.includes(node));
    return this.#kept.every(({ write, place }) => {
      if (write.promised !== 'quorum' || !has(copy, place)) return true;
      return copies.filter((other) => has(other, place)).length > members.length / 2;
    });
  }

  /** Remembers what they have, so that they must keep it. */
  #lookAtMembers(): void {
    for (const copy of this.#nodes.copiesOf(this.#shard)) this.lookAt(copy);
  }

  lookAt(copy: Copy): void {
    if (!this.#members.includes(copy.node) || this.#nodes.isDown(copy.node)) return;
    const before = this.#had.get(copy.process);
    if (before?.life === copy.life && !isFurther(copy, before)) return;
    this.#had.set(copy.process, copy);
    this.#seen.push({ copy, atUs: this.#nodes.nowUs() });
  }

  declaredDead(node: NodeId): void {
    const deadSinceUs = this.#nodes.nowUs();
    if (node === this.#primary) this.#primaryLostAtUs = deadSinceUs;
    for (const [process, copy] of this.#had) {
      if (copy.node !== node) continue;
      this.#had.delete(process);
      this.#awaited.set(process, { ...copy, deadSinceUs });
    }
  }

  handedOver(handover: Handover): void {
    const { epoch, kind, bootId, oldPrimary } = handover;
    const last = this.#handovers.at(-1);
    // Where a node is given the shard again before it has led, what it lacks was lost the first time.
    const isAgain = kind === 'renewed' && last !== undefined && last.bootId === bootId;
    if (isAgain && !this.#leads.some((lead) => lead.epoch === last.epoch)) {
      this.#handovers.push({ ...last, epoch });
      return;
    }
    this.#lookAtMembers();
    // One may begin to lead in an epoch that others have passed already.
    const served = this.#leads.flatMap((lead) =>
      lead.epoch < epoch && lead.servedAtUs !== undefined ? [lead.servedAtUs] : [],
    );
    const endedAtUs = served.length === 0 ? undefined : Math.max(...served);
    const keepers = [...this.#had.values()].filter(
      (copy) => copy.node !== oldPrimary && livesStill(copy),
    );
    const atUs = this.#nodes.nowUs();
    const survivors = [...this.#awaited.values()].filter(
      (copy) => livesStill(copy) && !this.#nodes.isStopping(copy.process),
    );
    const isAwaited = ({ node }: Copy, sinceUs: number): boolean =>
      atUs - sinceUs < AWAITED_US || !this.#nodes.isDown(node);
    const awaited = survivors.filter((copy) => isAwaited(copy, copy.deadSinceUs));
    // The failover wait starts with the loss of the primary, however long a replica has been away.
    const owing = survivors.filter(
      (copy) =>
        this.#members.includes(copy.node) &&
        isAwaited(copy, Math.max(copy.deadSinceUs, this.#primaryLostAtUs)),
    );
    const early = this.#seen.filter((seen) => seen.atUs < atUs - TOLD_US);
    const told = keepers.flatMap(
      ({ process, life }) =>
        early.findLast(({ copy }) => copy.process === process && copy.life === life)?.copy ?? [],
    );
    this.#handovers.push({ ...handover, atUs, endedAtUs, keepers, told, awaited, owing });
    if (kind !== 'failover') return;
    // Its stream parts from its successor's, even where that one has just died and nobody knows it yet.
    for (const [process, { node }] of this.#awaited) {
      if (node === oldPrimary) this.#awaited.delete(process);
    }
  }

  began(lead: Lead): void {
    this.#leads.push(lead);
  }

  /** The shard's primary may serve now. */
  served(lead: Lead): void {
    const isFirst = lead.servedAtUs === undefined;
    // One that is killed in a long turn has been seen further ahead, and so has what it sent by then.
    lead.servedAtUs = Math.max(lead.servedAtUs ?? -Infinity, this.#nodes.nowUs());
    if (!isFirst) return;
    const lost = this.#kept.filter(({ place }) => this.#lacks(lead, place));
    if (lost.length === 0) return;
    this.#kept = this.#kept.filter((each) => !lost.includes(each));
    for (const { write, place } of lost) this.#lose(write, place, lead);
  }

  /**
   * Whether it leads without the write. Who has a part of an earlier lead's epoch began with all that this
   * one had, also where its stream says no more than that.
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
    // Whether others are lost only a read can tell.
    if (fault === undefined || place.kind !== 'own') return;
    throw new OracleViolation('no-loss', `${this.#nameOf(write)} is lost: ${fault}`);
  }

  /** Why the write must not be lost by this lead; undefined: it may be. */
  #faultOf({ promised, calledAtUs }: TrackedWrite, place: Place, lead: Lead): string | undefined {
    const { epoch, process } = lead;
    const led = `${process.name} leads shard ${this.#shard} without it since epoch ${epoch}`;
    const handover = this.#handovers.find((each) => each.epoch === epoch);
    if (handover === undefined) return `${led}, which nobody decided`;
    const { kind, keepers, told, awaited, owing } = handover;
    if (kind === 'switch') return `${led}, by a planned switch`;
    const isEmpty = lead.extents.every(({ parts }) => parts.every((part) => part.epoch >= epoch));
    const living = isEmpty ? [...keepers, ...awaited].find((copy) => has(copy, place)) : undefined;
    if (living !== undefined) return `${led}, empty, though ${living.process.name} lives with it`;
    if (promised === 'quorum' && this.#wasObeyed(place, handover)) {
      return `${led}, and a quorum took it from the primary before after that was decided`;
    }
    const owingReplicas = owing.filter(({ node }) => node !== handover.oldPrimary);
    const obliged = {
      default: told,
      bounded: [...keepers, ...owingReplicas],
      replica: [...keepers, ...owing],
      quorum: [...keepers, ...owing],
    }[promised];
    const keeper = obliged.find((copy) => has(copy, place));
    const why =
      keeper === undefined
        ? this.#beyondReceipt(calledAtUs, place, handover, process)
        : `${keeper.process.name} had it, and has lived since`;
    return why && `${led}, by a ${kind}, though ${why}`;
  }

  /** Whether members that lived at a failover have taken it since then, as many as make a quorum. */
  #wasObeyed(place: Place, { kind, atUs, keepers }: JudgedHandover): boolean {
    if (kind !== 'failover' || place.kind !== 'own' || place.atUs <= atUs) return false;
    const having = this.streams.holdersOf(place);
    const obeying = keepers.filter((copy) => livesStill(copy) && having.includes(copy.process));
    return obeying.length >= Math.max(1, Math.floor(this.#copiesWanted / 2));
  }

  /** Why the read must not miss the write; undefined: it may. */
  faultOfMiss(write: TrackedWrite, read: KeyRead): string | undefined {
    const { place, loss } = write;
    if (place === undefined) return 'nobody knows where it was';
    // A deletion that found nothing leaves no effect which tells whose answer it had.
    const calls = place.kind !== 'own' && write.value === undefined ? [read, write] : [read];
    const isOfTheMisled = this.#leads.some(
      ({ epoch, process }) =>
        epoch < place.epoch && calls.some((call) => mayHaveMisled(process, call)),
    );
    if (isOfTheMisled) return undefined;
    if (loss !== undefined && loss.atUs <= read.returnedAtUs) return loss.fault;
    return 'every primary since has had it';
  }

  #nameOf({ value, keyId, calledAtUs }: TrackedWrite): string {
    const what = value === undefined ? 'a deletion' : `'${value.slice(0, 20)}'`;
    return `${what} of ${keyId} in shard ${this.#shard}, called at ${calledAtUs / 1000} ms,`;
  }

  /**
   * A receipt says how long before the old primary's end the oldest write was that may be lost. It goes
   * by what that primary and its successor have told of the time: not so where the clocks of one have
   * stood still.
   */
  #beyondReceipt(
    calledAtUs: number,
    { kind, epoch, atUs }: Place,
    { endedAtUs, msAtRisk, atUs: decidedAtUs }: JudgedHandover,
    successor: SimProcess,
  ): string | undefined {
    if (endedAtUs === undefined) return undefined;
    const writer = this.#leads.findLast((lead) => lead.epoch === epoch)?.process;
    const wasMisled = (at: number): boolean => writer?.clock.wasMisled(at, LEASE_US_MAX) === true;
    if (wasMisled(endedAtUs) || wasMisled(atUs)) return undefined;
    // The part that nobody saw may end with later writes, which were never acknowledged.
    const earliestUs = kind === 'unseen' ? Math.min(calledAtUs, atUs) : atUs;
    if (earliestUs > endedAtUs) return 'it was acknowledged when the lease of its primary was over';
    if (msAtRisk === undefined) return undefined;
    if (successor.clock.hasMissed(atUs, decidedAtUs)) return undefined;
    const ms = Math.round((endedAtUs - atUs) / 1000);
    if (ms <= msAtRisk * (1 + SLACK.receiptShare) + SLACK.receiptMs) return undefined;
    return `it was written ${ms} ms before the primary's end, and the receipt speaks of ${msAtRisk}`;
  }
}
