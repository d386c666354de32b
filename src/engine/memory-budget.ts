/**
 * Divides the engine's memory between tables and segments. Live records never fill all segments,
 * because the cleaner needs free space to work in.
 */
import { invariant } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { EngineOptions, RecordObserver } from './engine-options.ts';
import { Headroom, headroomBytesOf } from './headroom.ts';
import type { TableMemory } from './table-memory.ts';

export const MEMORY_BYTES_MIN = 1024 * 1024;
/** What 31-bit refs can address, less the segments that are always being filled. */
export const MEMORY_BYTES_MAX = 15.5 * 1024 ** 3;

/**
 * Range of the share of record memory that is kept free so that cleaning stays cheap. It is low
 * while holes are reused and nothing moves, and high while the cleaner is busy.
 */
const SLACK_SHARE_MIN = 0.02;
const SLACK_SHARE_MAX = 0.08;
/** Adjustment steps. The share falls more slowly than it rises, as a workload may recur. */
const SLACK_STEP_UP = 0.0025;
const SLACK_STEP_DOWN = 0.0005;
/** Thresholds, in bytes moved per byte written, for raising and lowering the share. */
const MOVED_MUCH = 0.5;
const MOVED_LITTLE = 0.1;
/** Minimum bytes written for a meaningful ratio. */
const SLACK_SAMPLE_BYTES = 4 * 1024 * 1024;
/**
 * Segments that live records never fill: one being written, one for survivors, one for tables to
 * grow into, one to spare.
 */
const SEGMENTS_KEPT = 4;
/** Reserve for policy tables that grow without a grant, beyond their per-record cost. */
const TABLE_GROWTH_BYTES = 64 * 1024;
/** Table growth that a full node takes from the memory kept free: a segment plus this share. */
const TOLERATED_SHARE = SLACK_SHARE_MIN / 2;
/** Domains measured per refresh; there may be thousands. */
const DOMAINS_A_REFRESH = 256;
/**
 * Share by which replica records may exceed the limit if nothing can be evicted. Shards differ in
 * size, and data that a replica drops would be lost if its primary failed.
 */
const OVERDRAFT_SHARE = 1 / 8;

/** Call before allocating anything for this limit. */
export function checkLimit(bytes: number): void {
  const isPossible = bytes >= MEMORY_BYTES_MIN && bytes <= MEMORY_BYTES_MAX;
  invariant(isPossible, 'the memory limit is outside 1 MiB to 15.5 GiB');
}

export class MemoryBudget {
  memoryBytes: number;
  /** Limit on live record bytes, as of the last `refresh`. */
  liveBytesMax = 0;
  /** The share of `liveBytesMax` for non-replica records. */
  ownShare = 1;
  /** Bytes written, and bytes that those writes made the cleaner move, since `adjustSlack`. */
  bytesWritten = 0;
  bytesMoved = 0;
  /**
   * The previous `liveBytesMax`, which a full node keeps while its tables grow a little. Otherwise
   * the tables would take the memory that a user frees, and writes would still fail. Set to 0 to
   * drop it: after an eviction, which makes room for tables, and for a new limit.
   */
  liveBytesPromised = 0;
  /** See `Allocator.withhold`. */
  withheldBytes = 0;
  /** See `Allocator.extendOverdraft`. */
  extraOverdraftBytes = 0;
  readonly headroom = new Headroom();
  readonly #arena: Arena;
  readonly #tables: TableMemory;
  readonly #records: RecordObserver | undefined;
  readonly #domains: ReadonlyArray<Domain | undefined>;
  /** By domain: its table bytes and requested growth, as last measured. */
  readonly #tableBytesOf: number[] = [];
  readonly #wantedBytesOf: number[] = [];
  #tableBytesSum = 0;
  #wantedBytesSum = 0;
  #domainNext = 0;
  #tableBytes = 0;
  #slackShare = SLACK_SHARE_MIN;
  /** Whether the live records have exceeded their limit by a segment since the last `adjustSlack`. */
  #wasInHeadroom = false;

  constructor(
    { memoryBytes, records }: Pick<EngineOptions, 'memoryBytes' | 'records'>,
    arena: Arena,
    tables: TableMemory,
    domains: ReadonlyArray<Domain | undefined>,
  ) {
    this.#records = records;
    this.memoryBytes = memoryBytes;
    this.#arena = arena;
    this.#tables = tables;
    this.#domains = domains;
    this.refresh();
  }

  /** Memory held for records and tables, the latter as of the last `refresh`. */
  get usedBytes(): number {
    return this.#arena.bytesReserved + this.#tableBytes;
  }

  get unusedBytes(): number {
    return Math.max(0, this.memoryBytes - this.usedBytes);
  }

  /** To be called when tables may have grown, and before a segment is opened. */
  refresh(): void {
    const count = this.#domains.length;
    const measured = Math.min(count, DOMAINS_A_REFRESH);
    const first = this.#domainNext;
    for (let turn = 0; turn < measured; turn++) this.#measure((first + turn) % count);
    this.#domainNext = count === 0 ? 0 : (first + measured) % count;
    // `bytesHeld` also covers the growth of domains that were not measured recently.
    const { bytesHeld, bytesSpare, bytesOfOthers } = this.#tables;
    const growingBytes = Math.max(this.#tableBytesSum + bytesOfOthers + bytesSpare, bytesHeld);
    this.#tableBytes = this.#arena.tableBytes + growingBytes;
    this.#grantGrowth(first, measured);
    const forRecords = this.memoryBytes - this.#tableBytes - this.#wantedBytesSum;
    const { bytesLive, segmentBytes } = this.#arena;
    const kept = SEGMENTS_KEPT * segmentBytes + TABLE_GROWTH_BYTES;
    const fitting = Math.max(0, Math.floor(forRecords * (1 - this.#slackShare)) - kept);
    const tolerated = segmentBytes + Math.floor(this.memoryBytes * TOLERATED_SHARE);
    const promised = Math.min(this.liveBytesPromised, Math.min(fitting, bytesLive) + tolerated);
    this.liveBytesMax = this.liveBytesPromised = Math.max(fitting, promised);
    this.#wasInHeadroom ||= this.#liveOverBytes() > segmentBytes;
  }

  /** Limit on the bytes of non-replica records. */
  get ownBytesMax(): number {
    const { liveBytesMax } = this;
    return Math.min(liveBytesMax * this.ownShare, liveBytesMax - this.#copyBytes());
  }

  /** The same once the copy flags have caught up. */
  get ownBytesMaxSoon(): number {
    const { liveBytesMax } = this;
    const copyBytes = this.#records?.copyBytes ?? this.#arena.bytesOfCopies;
    return Math.min(
      liveBytesMax * this.ownShare,
      liveBytesMax - copyBytes - this.#arena.bytesOfKeptCopies,
    );
  }

  /**
   * Bytes that this node cannot evict. After a primary change, the copy flags take seconds to catch
   * up: a shard handed over counts at once, and one taken over counts until it is unmarked.
   */
  #copyBytes(): number {
    const { bytesOfCopies, bytesOfKeptCopies } = this.#arena;
    return Math.max(bytesOfCopies, this.#records?.copyBytes ?? 0) + bytesOfKeptCopies;
  }

  /** By how much the records exceed the limit, or the non-replica ones their share; negative below both. */
  get excessBytes(): number {
    const bytesLive = this.#arena.bytesLive + this.withheldBytes;
    return bytesLive - this.#copyBytes() - this.ownBytesMax;
  }

  /** Whether `bytes` more of live records would exceed the limit. */
  isFullFor(bytes: number, isCopy: boolean): boolean {
    const bytesLive = this.#arena.bytesLive + this.withheldBytes;
    if (bytesLive + bytes > this.liveBytesMax) return true;
    return !isCopy && bytesLive - this.#copyBytes() + bytes > this.liveBytesMax * this.ownShare;
  }

  /** See `Headroom.leftBytes`. */
  headroomLeftBytes(share: number): number {
    const bytesLive = this.#arena.bytesLive + this.withheldBytes;
    return this.headroom.leftBytes(bytesLive - this.#copyBytes(), this.ownBytesMax, share);
  }

  /** See `Headroom.enter`. */
  enterHeadroom(): void {
    const { excessBytes, ownBytesMax } = this;
    this.headroom.enter(ownBytesMax + excessBytes, ownBytesMax);
  }

  /** Drops a removed domain, by number, from the table totals. */
  forget(id: number): void {
    this.#note(id, 0, 0);
  }

  #measure(id: number): void {
    const domain = this.#domains[id];
    if (domain === undefined) return;
    this.#note(id, domain.tableBytes, domain.policy.growth?.wantedBytes ?? 0);
  }

  #note(id: number, tableBytes: number, wantedBytes: number): void {
    this.#tableBytesSum += tableBytes - (this.#tableBytesOf[id] ?? 0);
    this.#wantedBytesSum += wantedBytes - (this.#wantedBytesOf[id] ?? 0);
    this.#tableBytesOf[id] = tableBytes;
    this.#wantedBytesOf[id] = wantedBytes;
  }

  /** Adapts the free share to the cleaner's recent write amplification. */
  adjustSlack(): void {
    if (this.bytesWritten < SLACK_SAMPLE_BYTES) return;
    const ratio = this.bytesMoved / this.bytesWritten;
    const wasInHeadroom = this.#wasInHeadroom;
    this.bytesWritten = 0;
    this.bytesMoved = 0;
    this.#wasInHeadroom = false;
    if (ratio > MOVED_MUCH) {
      // Cleaning is costly in the headroom. A larger share could leave no room for any later write.
      if (wasInHeadroom && this.#isMostlyPermanent()) return;
      this.#slackShare = Math.min(SLACK_SHARE_MAX, this.#slackShare + SLACK_STEP_UP);
    } else if (ratio < MOVED_LITTLE) {
      this.#slackShare = Math.max(SLACK_SHARE_MIN, this.#slackShare - SLACK_STEP_DOWN);
    }
  }

  /** Whether the largest free share would take much of the room that evictable records have. */
  #isMostlyPermanent(): boolean {
    let roomBytes = this.liveBytesMax - this.#arena.bytesLive;
    for (const domain of this.#domains) roomBytes += domain?.evictableBytes ?? 0;
    return roomBytes < 2 * SLACK_SHARE_MAX * this.liveBytesMax;
  }

  /** Whether a segment may be opened for a record of this size. */
  mayOpenSegmentFor(bytes: number, extraBytes = 0): boolean {
    const { segmentBytes } = this.#arena;
    // Reserve memory for a survivor segment and for table growth.
    const kept = segmentBytes * 2.5 + TABLE_GROWTH_BYTES - extraBytes;
    return this.usedBytes + this.#arena.segmentBytesFor(bytes) + kept <= this.memoryBytes;
  }

  /** The same beyond the limit, for as much as the live records exceed theirs, with slack. */
  mayOpenSegmentInHeadroom(bytes: number): boolean {
    const overBytes = 2 * (this.#arena.bytesLive - this.liveBytesMax);
    return this.mayOpenSegmentFor(bytes, Math.min(overBytes, this.memoryBytes * OVERDRAFT_SHARE));
  }

  /** Whether a replica record may exceed the limit. Data in a primary's headroom always may. */
  mayOverdraw(bytes: number): boolean {
    const { liveBytesMax, extraOverdraftBytes } = this;
    const headroomBytes = headroomBytesOf(liveBytesMax) + extraOverdraftBytes;
    if (this.#arena.bytesLive + bytes <= liveBytesMax + headroomBytes) return true;
    const limit = this.memoryBytes * (1 + OVERDRAFT_SHARE) + extraOverdraftBytes;
    return this.usedBytes + this.#arena.segmentBytesFor(bytes) <= limit;
  }

  /** Whether usage exceeds the limit, as after lowering it, by more than the live records exceed theirs. */
  get isOver(): boolean {
    return this.usedBytes - this.#liveOverBytes() > this.memoryBytes;
  }

  /** Whether few more segments can be opened. */
  get isShort(): boolean {
    return this.#isShortAt(this.usedBytes);
  }

  /** Whether to clean now. No cleaning can make up for live records in the headroom. */
  get needsCleaning(): boolean {
    return this.#isShortAt(this.usedBytes - this.#liveOverBytes());
  }

  #isShortAt(usedBytes: number): boolean {
    return usedBytes + SEGMENTS_KEPT * this.#arena.segmentBytes > this.memoryBytes;
  }

  #liveOverBytes(): number {
    return Math.max(0, this.#arena.bytesLive - this.liveBytesMax);
  }

  /** Lets tables double only once eviction has freed enough memory for them. */
  #grantGrowth(first: number, count: number): void {
    const freeBytes = this.memoryBytes - this.usedBytes - 2 * this.#arena.segmentBytes;
    for (let turn = 0; turn < count; turn++) {
      const growth = this.#domains[(first + turn) % this.#domains.length]?.policy.growth;
      if (growth !== undefined) growth.isGranted = this.#wantedBytesSum <= freeBytes;
    }
  }
}

/**
 * The lowest limit that a running engine can be given. Its segment size is fixed by the initial
 * limit, and some segments are always reserved.
 */
export function memoryBytesMinOf({ segmentBytes }: Arena): number {
  return 2 * SEGMENTS_KEPT * segmentBytes;
}

/** Small limits get small segments, so that the reserved ones cost only a few percent. */
export function segmentBytesFor(memoryBytes: number): number {
  const wanted = memoryBytes / 128;
  return Math.min(1024 * 1024, Math.max(16 * 1024, 2 ** Math.floor(Math.log2(wanted))));
}

/** Address space for a limit. The surplus lets contiguous spans be found with few moves. */
export function spaceFor(memoryBytes: number): number {
  return memoryBytes * (1 + 1 / 32);
}
