/**
 * The replication state of one shard on this node: its role, its stream, and its position.
 *
 * Invariants: the backlog ends at the position. If `isWhole`, the records equal the stream up to
 * there applied to an empty shard, less its deferred effects. No frame of an epoch below `epochMin` is accepted. Its slots
 * never change: a split replaces it by its `parts`.
 */
import {
  asEpoch,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
  type ShardRole,
} from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { Backlog, type BacklogPool } from './backlog.ts';
import { PrimaryTerm } from './primary-term.ts';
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

/** How much of a follower's backlog a new shard inherits, for replicas that are further behind. */
const INHERITED_BYTES = 128 * 1024;

/** The number of writes in the stream up to an offset. */
interface WriteSample {
  readonly offset: number;
  readonly writes: number;
}

/** A node that follows this one, as the source sees it. */
export interface Follower {
  readonly node: NodeId;
  /** The follower has applied the stream up to here. */
  ackedOffset: number;
  /** Whether it has completed its full sync, or resumed, with no data missing. */
  isCaughtUp: boolean;
  /** Bytes sent so far in the current full sync. */
  copiedBytes: number;
  /** The last sample that it has acknowledged, perhaps before it lost its copy. */
  ackedSample: WriteSample | undefined;
  /** Becomes `ackedSample` once it is acknowledged. */
  nextSample: WriteSample;
}

export class HeldShard {
  /**
   * Set while this follower has applied only a part of a frame: the domains that it changes, and
   * undefined for one that is not known yet. See `long-frame.ts`.
   */
  halfApplied: ReadonlySet<Domain | undefined> | undefined;
  /** The same while the frame waits for suspended reads. Further ones could overlap without end. */
  comingTo: ReadonlySet<Domain | undefined> | undefined;
  #isReplacing = false;
  readonly id: ShardId;
  readonly slotFirst: number;
  readonly slotLast: number;
  role: ShardRole;
  primary: NodeId | undefined;
  /** The replicas in the shard map. Only they count for acknowledgements. */
  replicas: readonly NodeId[] = [];
  /** The epoch of the shard's primary, according to the map. */
  epoch: Epoch;
  /** The epoch at which the shard restarted empty. Older data must not return. */
  emptyAt: Epoch;
  /** The fence: primaries of lower epochs are ignored. Raised by `seal`. */
  epochMin: Epoch = asEpoch(0);
  /** The replicas and learners in the map. */
  watchers: ReadonlySet<NodeId> = new Set();
  /** Whether another node could resume from this backlog, now or after a promotion. */
  isWatched = false;
  /** The epoch for which `FOLLOW` was requested from `primary`. */
  followedSinceEpoch: Epoch | undefined;
  history: StreamHistory;
  readonly backlog: Backlog;
  /** What has replaced it in a split. Clients that wrote before the split still refer to it. */
  parts: readonly HeldShard[] = [];
  /** Its current term as the primary, or the next. */
  term: PrimaryTerm = new PrimaryTerm(this);
  #copy: ShardCopy;
  readonly marks = new TimeMarks();
  /** Writes that have entered the stream since this node became the primary, and its offset then. */
  writes = 0;
  #writesFrom = 0;
  /** Whether the stream has had collection edits since this node got the shard. */
  hasEdits = false;
  /** The primary is loading saved records, which bypass the stream: no node may follow yet. */
  isLoading = false;
  /** When this node became the shard's primary (monotonic). */
  leadsSinceUs = 0;
  /** When this node last lost the primary role without a complete handover (monotonic). */
  supersededAtUs = -Infinity;
  /** Until when a move counts as waiting for its followers to catch up (monotonic). */
  movesUntilUs = -Infinity;
  readonly followers = new Map<NodeId, Follower>();
  /** Followers whose release does not support collections. */
  readonly #stringsOnly = new Set<NodeId>();
  /** The stream up to here has reached some replica. The rest exists only on this node. */
  replicatedOffset = 0;
  /** On a follower: when it was last known to be up to date, and its lag. */
  freshAtUs = -Infinity;
  lagBytes = 0;
  copiedBytes = 0;
  copyTotalBytes = 0;

  constructor(shard: Shard, role: ShardRole, backlog: BacklogPool | Backlog) {
    this.id = shard.id;
    this.slotFirst = shard.slotFirst;
    this.slotLast = shard.slotLast;
    this.role = role;
    this.epoch = shard.epoch;
    this.emptyAt = shard.emptyAt ?? asEpoch(0);
    this.#copy = role === 'primary' ? LEADING : EMPTY;
    this.history = new StreamHistory();
    this.backlog = backlog instanceof Backlog ? backlog : new Backlog(backlog, 0);
  }

  /** This node's copy of a part of the shard: in the same state, still in the old epoch. */
  partFor(shard: Shard): HeldShard {
    const { backlog, role } = this;
    const hasSameId = shard.id === this.id;
    const neededFrom = role === 'primary' ? this.slowestAck : backlog.end - INHERITED_BYTES;
    const part = new HeldShard(shard, role, hasSameId ? backlog : backlog.copyFrom(neededFrom));
    part.epoch = this.epoch;
    // A fence names a shard. The new one may have had other primaries since the split.
    if (hasSameId) part.epochMin = this.epochMin;
    part.history = new StreamHistory(this.history.parts);
    part.#copy = this.#copy;
    part.#isReplacing = this.#isReplacing;
    part.marks.copyFrom(this.marks);
    part.writes = this.writes;
    part.#writesFrom = this.#writesFrom;
    part.hasEdits = this.hasEdits;
    part.leadsSinceUs = this.leadsSinceUs;
    part.supersededAtUs = this.supersededAtUs;
    for (const [node, follower] of this.followers) part.followers.set(node, { ...follower });
    part.replicatedOffset = this.replicatedOffset;
    part.freshAtUs = this.freshAtUs;
    part.lagBytes = this.lagBytes;
    part.setMembers(
      this.replicas,
      [...this.watchers].filter((it) => !this.replicas.includes(it)),
    );
    return part;
  }

  /** Whether the next effects are from an earlier epoch, in which the shard may have been larger. */
  get isBehindEpoch(): boolean {
    return this.backlog.end < (this.history.parts.at(-1)?.offset ?? 0);
  }

  hasSlot(slot: number): boolean {
    return slot >= this.slotFirst && slot <= this.slotLast;
  }

  /** False until a full sync completes. */
  get isWhole(): boolean {
    return this.#copy.kind !== 'copying' && this.#copy.kind !== 'renewing';
  }

  /** Whether writes are blocked, so that the position is fixed. */
  get isFrozen(): boolean {
    return this.#copy.kind === 'leading' && this.#copy.isFrozen;
  }

  /** Whether stale records are being removed. The shard cannot be served yet. */
  get isClearing(): boolean {
    return 'isClearing' in this.#copy && this.#copy.isClearing;
  }

  get mayBeFollowed(): boolean {
    return !this.isClearing && !this.isLoading;
  }

  get position(): StreamPosition {
    if (!this.isWhole) return NOTHING;
    const { end } = this.backlog;
    return { epoch: this.history.epochAt(end), offset: end };
  }

  /**
   * The position up to which the records contain every write, or a later one to the same key.
   * During a resync it is the position before the sync: the records may then match no state that
   * the shard ever had, but no acknowledged write is missing.
   */
  get reached(): StreamPosition {
    const copy = this.#copy;
    if (copy.kind === 'renewing') return copy.kept;
    return copy.kind === 'lacking' ? this.history.positionAt(copy.from) : this.position;
  }

  /** Whether an effect did not fit in memory. Acknowledgements stop until the next full sync. */
  get isLacking(): boolean {
    return this.#copy.kind === 'lacking' || ('isLacking' in this.#copy && this.#copy.isLacking);
  }

  /** @param offset that of the effect, if it is before the position */
  lack(offset?: number): void {
    this.#copy = lackingFrom(this.#copy, offset ?? this.backlog.end);
    for (const part of this.parts) part.lack(offset);
  }

  /** Whether a full sync that has arrived whole is replacing the old records. */
  setReplacing(isReplacing: boolean): void {
    this.#isReplacing = isReplacing;
    for (const part of this.parts) part.setReplacing(isReplacing);
  }

  /** Records that the data which is kept for a resync has been changed. */
  mix(): void {
    if (this.#copy.kind === 'renewing' && !this.#copy.isPartial)
      this.#copy = { ...this.#copy, isPartial: true };
    for (const part of this.parts) part.mix();
  }

  /** Records that a resync has dropped old data before its replacement was complete. */
  forgo(): void {
    if (this.#copy.kind !== 'renewing') return;
    this.#copy = { ...this.#copy, kept: { epoch: this.#copy.kept.epoch, offset: 0 } };
  }

  /** Call when a full sync has completed. */
  complete(): void {
    this.#copy = completed(this.#copy);
  }

  setClearing(isClearing: boolean): void {
    this.#copy = clearing(this.#copy, isClearing);
  }

  /** Only affects a primary. */
  setFrozen(isFrozen: boolean): void {
    if (this.#copy.kind === 'leading') this.#copy = { ...this.#copy, isFrozen };
  }

  /** Whether the shard could continue from the local data, complete or partly resynced. */
  get hasCopy(): boolean {
    return (this.isWhole || this.isBeingRenewed) && this.reached.epoch >= this.emptyAt;
  }

  /** Whether a part of a frame or a full sync may show in one of these databases; without them, in any. */
  isHalfApplied(databases?: ReadonlyMap<number, Domain>): boolean {
    return this.#isReplacing || isAmong(databases, this.halfApplied);
  }

  /** Whether a frame that changes one of these databases waits, so that no long read of them may begin. */
  awaitsReads(databases?: ReadonlyMap<number, Domain>): boolean {
    return isAmong(databases, this.comingTo);
  }

  /** Whether the records match no state of the primary, until a full sync or a clearing ends. */
  get isPartial(): boolean {
    const copy = this.#copy;
    if (this.isLacking || this.isClearing) return true;
    return copy.kind === 'renewing' ? copy.isPartial : copy.kind === 'copying';
  }

  /** Whether these databases are in a state that the primary once had, as a replica read requires. */
  isConsistent(databases?: ReadonlyMap<number, Domain>): boolean {
    return this.isWhole && !this.isLacking && !this.isClearing && !this.isHalfApplied(databases);
  }

  /** Whether a full sync is replacing existing data. */
  get isBeingRenewed(): boolean {
    return this.#copy.kind === 'renewing';
  }

  /** The average size of a write's effect in bytes; 0 if there was no write. */
  get bytesAWrite(): number {
    return this.writes === 0 ? 0 : Math.ceil((this.backlog.end - this.#writesFrom) / this.writes);
  }

  /** Makes this node the shard's primary for `epoch`. */
  lead(epoch: Epoch, nowUs: number): void {
    invariant(epoch >= this.epoch, 'the epoch of a shard has decreased');
    if (this.role !== 'primary') this.#writesFrom = this.backlog.end;
    this.role = 'primary';
    this.leadsSinceUs = nowUs;
    this.epoch = epoch;
    this.#copy = LEADING;
    this.followedSinceEpoch = undefined;
    this.history.begin(epoch, this.backlog.end);
    this.followers.clear();
    // The initial data was acknowledged by other nodes, or is all that survives.
    this.replicatedOffset = this.backlog.end;
  }

  /** Begins the epoch of a split. The same primary goes on, so what replicas acknowledged stays. */
  continueIn(epoch: Epoch): void {
    invariant(this.role === 'primary' && epoch > this.epoch, 'a split has no new epoch');
    this.epoch = epoch;
    this.#copy = LEADING;
    this.history.begin(epoch, this.backlog.end);
    for (const [node, { isCaughtUp }] of this.followers)
      if (!isCaughtUp) this.followers.delete(node);
  }

  /** Call before a primary forgets its followers. Returns the term that has ended. */
  stepDown(successor: NodeId | undefined): PrimaryTerm {
    const { term } = this;
    this.isLoading = false;
    term.end(successor);
    this.term = new PrimaryTerm(this);
    return term;
  }

  /** Makes this node a follower of the primary of `epoch`. */
  follow(role: 'replica' | 'learner', epoch: Epoch): void {
    invariant(epoch >= this.epoch, 'the epoch of a shard has decreased');
    this.role = role;
    this.epoch = epoch;
    this.writes = 0;
    this.#copy = following(this.#copy);
    this.followedSinceEpoch = undefined;
    this.followers.clear();
  }

  /** Resets for a full sync. Existing data, valid up to `kept`, stays until it is replaced. */
  resetForSync(kept: StreamPosition): void {
    const { isPartial } = this;
    this.#copy = kept.epoch > 0 ? { kind: 'renewing', kept, isLacking: false, isPartial } : EMPTY;
    this.isLoading = false;
    this.copiedBytes = 0;
    this.writes = 0;
    this.#writesFrom = 0;
    this.backlog.clear(0);
    this.history = new StreamHistory();
  }

  /** Accepts incomplete data as the shard's state, with a new history that no follower shares. */
  settle(): void {
    const kept = this.#copy.kind === 'renewing' ? this.#copy.kept.offset : 0;
    const offset = Math.max(kept, this.backlog.end);
    this.resetForSync(NOTHING);
    this.backlog.clear(offset);
  }

  /** Adopts the primary's history, and continues at `offset`. */
  beginStream(parts: readonly StreamPosition[], offset: number): void {
    invariant(this.role !== 'primary', "a primary adopts another node's history");
    invariant(!this.isWhole || offset === this.backlog.end, 'a replica resumes at a wrong offset');
    this.history = new StreamHistory(parts);
    if (this.backlog.end !== offset) this.backlog.clear(offset);
  }

  /** Takes the members from the map. A new replica's acknowledged offset counts as replicated. */
  setMembers(replicas: readonly NodeId[], learners: readonly NodeId[]): void {
    this.replicas = replicas;
    this.watchers = new Set([...replicas, ...learners]);
    this.isWatched = this.watchers.size > (this.role === 'primary' ? 0 : 1);
    for (const node of replicas) {
      const offset = this.followers.get(node)?.ackedOffset ?? 0;
      this.replicatedOffset = Math.max(this.replicatedOffset, offset);
    }
  }

  /** The number of replicas in the map that are caught up. */
  get goodReplicas(): number {
    return this.replicasAt(0);
  }

  /** How many of the map's replicas have applied the stream up to `offset`. */
  replicasAt(offset: number): number {
    let count = 0;
    for (const node of this.replicas) {
      const follower = this.followers.get(node);
      if (follower?.isCaughtUp === true && follower.ackedOffset >= offset) count++;
    }
    return count;
  }

  /** The lowest offset acknowledged by a follower, at most `replicatedOffset`. */
  get slowestAck(): number {
    let slowest = this.replicatedOffset;
    for (const { ackedOffset } of this.followers.values()) slowest = Math.min(slowest, ackedOffset);
    return slowest;
  }

  /** Whether a node's release supports the data types in this shard. */
  mayFollow(node: NodeId, knowsCollections: boolean, hasCollections: boolean): boolean {
    const mayFollow = knowsCollections || !(hasCollections || this.hasEdits);
    // A refused node gets no data, so it need not block the creation of collections.
    if (mayFollow && !knowsCollections) this.#stringsOnly.add(node);
    else this.#stringsOnly.delete(node);
    return mayFollow;
  }

  /** A follower in the map that does not support collections, if any. */
  get stringsOnlyNode(): NodeId | undefined {
    for (const node of this.#stringsOnly) if (this.watchers.has(node)) return node;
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
        ackedSample: undefined,
        nextSample: this.#sample(),
      };
      this.followers.set(node, follower);
    }
    return follower;
  }

  #sample(): WriteSample {
    return { offset: this.backlog.end, writes: this.writes };
  }

  /** Records that a follower has applied the stream up to `offset`. */
  acked(node: NodeId, offset: number): void {
    invariant(this.role === 'primary', 'a deposed primary counts an acknowledgement');
    invariant(offset <= this.backlog.end, 'a follower is ahead of its primary');
    const follower = this.follower(node);
    follower.ackedOffset = Math.max(follower.ackedOffset, offset);
    if (offset >= follower.nextSample.offset) {
      const latest = this.#sample();
      follower.ackedSample = offset === latest.offset ? latest : follower.nextSample;
      follower.nextSample = latest;
    }
    if (this.replicas.includes(node)) {
      this.replicatedOffset = Math.max(this.replicatedOffset, offset);
    }
    this.marks.passed(this.slowestAck);
    this.backlog.trim(this.#neededFrom);
  }

  /** The lowest offset that a member still needs; 0 if one is not caught up. */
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

function isAmong(
  databases: ReadonlyMap<number, Domain> | undefined,
  changed: HeldShard['halfApplied'],
): boolean {
  if (changed === undefined) return false;
  if (databases === undefined || changed.has(undefined)) return true;
  return [...databases.values()].some((domain) => changed.has(domain));
}
