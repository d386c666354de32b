/**
 * One shard that this node holds, in whatever role: the stream it writes or follows, and how far.
 *
 * Invariants: the backlog ends where the position does; `isWhole` means that the records are exactly
 * what the stream up to there makes of an empty shard; nothing of an epoch below `epochMin` is taken.
 */
import {
  asEpoch,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
  type ShardRole,
} from '../../cluster/index.ts';
import { invariant } from '../../runtime/index.ts';
import { Backlog, type BacklogPool } from './backlog.ts';
import {
  clearing,
  completed,
  EMPTY,
  following,
  lackingFrom,
  type ShardCopy,
} from './shard-copy.ts';
import { NOTHING, StreamHistory, type StreamPosition } from './stream-history.ts';
import { TimeMarks } from './time-marks.ts';

const LEADING: ShardCopy = Object.freeze({ kind: 'leading', isClearing: false, isFrozen: false });

/** A node that follows this one, as the source sees it. */
export interface Follower {
  readonly node: NodeId;
  /** All before it is applied there. */
  ackedOffset: number;
  /** Has all that the stream had when its copy was made. */
  isCaughtUp: boolean;
  /** How much a full copy under way has copied. */
  copiedBytes: number;
  /** The shard's count of writes at some offset up to `ackedOffset`. Undefined: none is known yet. */
  ackedWrites: number | undefined;
  /** An offset and the count of writes there, which becomes `ackedWrites` once it is acknowledged. */
  sampledOffset: number;
  sampledWrites: number;
}

export class HeldShard {
  readonly id: ShardId;
  readonly slotFirst: number;
  readonly slotLast: number;
  role: ShardRole;
  primary: NodeId | undefined;
  /** The replicas that the map names: those that count for acknowledgement. */
  replicas: readonly NodeId[] = [];
  /** The epoch of the primary that writes or is followed, by the map. */
  epoch: Epoch;
  /** The shard began empty then: what is of an epoch before is not to come back. */
  emptyAt: Epoch;
  /** Nothing of a primary of an epoch below is taken: raised by a seal. */
  epochMin: Epoch = asEpoch(0);
  /** Whom the map names beside the primary. */
  watchers: ReadonlySet<NodeId> = new Set();
  /** Whether there is anybody who could go on from here, now or once this node is the primary. */
  isWatched = false;
  /** The epoch at which `primary` was asked to be followed. */
  followedSinceEpoch: Epoch | undefined;
  history: StreamHistory;
  readonly backlog: Backlog;
  #copy: ShardCopy;
  readonly marks = new TimeMarks();
  /** Effects of commands since this node became the primary, and where the stream was then. */
  writes = 0;
  #writesFrom = 0;
  /** Whether the stream has had changes of collections since this node holds the shard. */
  hasEdits = false;
  /** The primary is storing saved records, which are not in the stream: nobody may follow yet. */
  isLoading = false;
  /** Monotonic: since when this node has been the shard's primary. */
  leadsSinceUs = 0;
  /** Monotonic: when another took its place last, or nobody, without all that was written here. */
  supersededAtUs = -Infinity;
  readonly followers = new Map<NodeId, Follower>();
  /** Those that follow and do not know what a collection is. */
  readonly #unknowing = new Set<NodeId>();
  /** All before it is, or was, at some replica: what comes after is this node's alone. */
  replicatedOffset = 0;
  /** As a follower: when it was last known to have all that the primary had, and what it lacked. */
  freshAtUs = -Infinity;
  lagBytes = 0;
  copiedBytes = 0;
  copyTotalBytes = 0;

  constructor(shard: Shard, role: ShardRole, pool: BacklogPool) {
    this.id = shard.id;
    this.slotFirst = shard.slotFirst;
    this.slotLast = shard.slotLast;
    this.role = role;
    this.epoch = shard.epoch;
    this.emptyAt = shard.emptyAt ?? asEpoch(0);
    this.#copy = role === 'primary' ? LEADING : EMPTY;
    this.history = new StreamHistory();
    this.backlog = new Backlog(pool, 0);
  }

  hasSlot(slot: number): boolean {
    return slot >= this.slotFirst && slot <= this.slotLast;
  }

  /** Whether the records are all that they should be; not so while a copy is under way. */
  get isWhole(): boolean {
    return this.#copy.kind !== 'copying' && this.#copy.kind !== 'renewing';
  }

  /** Writes are held back, and the position stays. */
  get isFrozen(): boolean {
    return this.#copy.kind === 'leading' && this.#copy.isFrozen;
  }

  /** What is left of an earlier time is being removed: nothing can be served yet. */
  get isClearing(): boolean {
    return 'isClearing' in this.#copy && this.#copy.isClearing;
  }

  get mayBeFollowed(): boolean {
    return !this.isClearing && !this.isLoading;
  }

  get position(): StreamPosition {
    if (!this.isWhole) return NOTHING;
    return { epoch: this.history.epoch, offset: this.backlog.end };
  }

  /**
   * All that the stream had up to there is among the records, or what has replaced it. Of a copy that
   * is being made anew it is where that was before: what the records are is then no state that the
   * shard ever had, but nothing that was acknowledged is missing.
   */
  get reached(): StreamPosition {
    const copy = this.#copy;
    if (copy.kind === 'renewing') return copy.kept;
    return copy.kind === 'lacking' ? this.history.positionAt(copy.from) : this.position;
  }

  /** There was no room for something: nothing more is acknowledged until a new copy has it. */
  get isLacking(): boolean {
    return this.#copy.kind === 'lacking' || ('isLacking' in this.#copy && this.#copy.isLacking);
  }

  lack(): void {
    this.#copy = lackingFrom(this.#copy, this.backlog.end);
  }

  /** While a copy is made anew, something of the one before is gone until its successor is whole. */
  forgo(): void {
    if (this.#copy.kind !== 'renewing') return;
    this.#copy = { ...this.#copy, kept: { epoch: this.#copy.kept.epoch, offset: 0 } };
  }

  /** All of a copy has come. */
  complete(): void {
    this.#copy = completed(this.#copy);
  }

  setClearing(isClearing: boolean): void {
    this.#copy = clearing(this.#copy, isClearing);
  }

  /** To be called for a shard that this node leads. */
  setFrozen(isFrozen: boolean): void {
    if (this.#copy.kind === 'leading') this.#copy = { ...this.#copy, isFrozen };
  }

  /** Whether there is a copy, whole or half replaced, with which the shard could go on. */
  get hasCopy(): boolean {
    return (this.isWhole || this.isBeingRenewed) && this.reached.epoch >= this.emptyAt;
  }

  /** Whether a copy is being made anew while the one before is kept. */
  get isBeingRenewed(): boolean {
    return this.#copy.kind === 'renewing';
  }

  /** How long the effect of a write is, on average, in bytes; 0: there was none. */
  get bytesAWrite(): number {
    return this.writes === 0 ? 0 : Math.ceil((this.backlog.end - this.#writesFrom) / this.writes);
  }

  /** This node is the shard's primary from now on, since `epoch`. */
  lead(epoch: Epoch, nowUs: number): void {
    invariant(epoch >= this.epoch, 'the epoch of a shard only grows');
    if (this.role !== 'primary') this.#writesFrom = this.backlog.end;
    this.role = 'primary';
    this.leadsSinceUs = nowUs;
    this.epoch = epoch;
    this.#copy = LEADING;
    this.followedSinceEpoch = undefined;
    this.history.begin(epoch, this.backlog.end);
    this.followers.clear();
    // What it began with has been acknowledged by others, or is all that is left.
    this.replicatedOffset = this.backlog.end;
  }

  /** This node follows the shard's primary of `epoch` from now on. */
  follow(role: 'replica' | 'learner', epoch: Epoch): void {
    invariant(epoch >= this.epoch, 'the epoch of a shard only grows');
    this.role = role;
    this.epoch = epoch;
    this.writes = 0;
    this.#copy = following(this.#copy);
    this.followedSinceEpoch = undefined;
    this.followers.clear();
  }

  /** Its copy is to be made anew: of what is there all up to `kept` stays until it is replaced. */
  beginAnew(kept: StreamPosition): void {
    this.#copy = kept.epoch > 0 ? { kind: 'renewing', kept, isLacking: false } : EMPTY;
    this.isLoading = false;
    this.copiedBytes = 0;
    this.writes = 0;
    this.#writesFrom = 0;
    this.backlog.clear(0);
    this.history = new StreamHistory();
  }

  /** A part of a copy is what the shard is from now on: nobody else has been where it is. */
  settle(): void {
    const kept = this.#copy.kind === 'renewing' ? this.#copy.kept.offset : 0;
    const offset = Math.max(kept, this.backlog.end);
    this.beginAnew(NOTHING);
    this.backlog.clear(offset);
  }

  /** The stream to follow begins here. */
  beginStream(parts: readonly StreamPosition[], offset: number): void {
    invariant(!this.isWhole || offset === this.backlog.end, 'a replica resumes at its own offset');
    this.history = new StreamHistory(parts);
    if (this.backlog.end !== offset) this.backlog.clear(offset);
  }

  /** Whom the map names from now on. What a new replica has is replicated. */
  setMembers(replicas: readonly NodeId[], learners: readonly NodeId[]): void {
    this.replicas = replicas;
    this.watchers = new Set([...replicas, ...learners]);
    this.isWatched = this.watchers.size > (this.role === 'primary' ? 0 : 1);
    for (const node of replicas) {
      const offset = this.followers.get(node)?.ackedOffset ?? 0;
      this.replicatedOffset = Math.max(this.replicatedOffset, offset);
    }
  }

  /** Replicas that the map names, and that have all but the latest. */
  get goodReplicas(): number {
    return this.replicasAt(0);
  }

  /**
   * How many of the replicas that the map names have applied all before `offset`.
   *
   * @param known has, be it a replica or not
   */
  replicasAt(offset: number, known?: NodeId): number {
    let count = known === undefined ? 0 : 1;
    for (const node of this.replicas) {
      if (node === known) continue;
      const follower = this.followers.get(node);
      if (follower?.isCaughtUp === true && follower.ackedOffset >= offset) count++;
    }
    return count;
  }

  /** Whether at least `count` of them have. */
  isAckedBy(count: number, offset: number): boolean {
    return count === 0 || this.replicasAt(offset) >= count;
  }

  /** What all that follow have, and the replicas that do not come after it. */
  get slowestAck(): number {
    let slowest = this.replicatedOffset;
    for (const { ackedOffset } of this.followers.values()) slowest = Math.min(slowest, ackedOffset);
    return slowest;
  }

  /** Whether a node can follow, as far as what the shard holds goes. */
  mayFollow(node: NodeId, knowsCollections: boolean, hasCollections: boolean): boolean {
    const mayFollow = knowsCollections || !(hasCollections || this.hasEdits);
    // One that gets no copy is none to be spared collections.
    if (mayFollow && !knowsCollections) this.#unknowing.add(node);
    else this.#unknowing.delete(node);
    return mayFollow;
  }

  /** A node that the map names for a copy, and that could not take a collection; undefined: there is none. */
  get unknowingNode(): NodeId | undefined {
    for (const node of this.#unknowing) if (this.watchers.has(node)) return node;
    return undefined;
  }

  follower(node: NodeId): Follower {
    let follower = this.followers.get(node);
    if (follower === undefined) {
      follower = {
        node,
        ackedOffset: 0,
        isCaughtUp: false,
        copiedBytes: 0,
        ackedWrites: undefined,
        sampledOffset: this.backlog.end,
        sampledWrites: this.writes,
      };
      this.followers.set(node, follower);
    }
    return follower;
  }

  /** A follower has applied all before `offset`. */
  acked(node: NodeId, offset: number): void {
    invariant(offset <= this.backlog.end, 'a follower has no more than its source');
    const follower = this.follower(node);
    follower.ackedOffset = Math.max(follower.ackedOffset, offset);
    if (offset >= follower.sampledOffset) {
      follower.ackedWrites = offset === this.backlog.end ? this.writes : follower.sampledWrites;
      follower.sampledOffset = this.backlog.end;
      follower.sampledWrites = this.writes;
    }
    if (this.replicas.includes(node)) {
      this.replicatedOffset = Math.max(this.replicatedOffset, offset);
    }
    this.marks.passed(this.slowestAck);
    this.backlog.trim(this.#neededFrom);
  }

  /** Before it nothing is lacked by anybody whom the map names; 0 where one is not caught up. */
  get #neededFrom(): number {
    let from = this.backlog.end;
    for (const node of this.watchers) {
      const follower = this.followers.get(node);
      if (follower?.isCaughtUp !== true) return 0;
      from = Math.min(from, follower.ackedOffset);
    }
    return from;
  }
}
