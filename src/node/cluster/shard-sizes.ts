/**
 * Exact record counts and sizes for each shard. They are updated with every change, because the
 * engine indexes records by key and not by slot.
 *
 * It also tells each tenant's account which bytes are replica data. So a tenant's usage on a node
 * covers exactly the shards that the node leads, as soon as the map changes and without a scan.
 */
import type { Epoch, NodeId, ShardMap } from '../../model/index.ts';
import type { Domain, Engine, RecordObserver } from '../../engine/index.ts';
import { slotIn } from '../slots.ts';

/** Sizes of one domain, by shard. */
interface Sizes {
  /** Undefined for the sum of all. */
  readonly domain?: Domain;
  readonly items: Float64Array;
  readonly bytes: Float64Array;
  /** The part of `bytes` used by collection elements. */
  readonly elementBytes: Float64Array;
}

export class ShardSizes implements RecordObserver {
  /** Bytes in shards that the node does not lead. */
  copyBytes = 0;
  #arena: Engine['arena'] | undefined;
  /** Undefined before the first map, when nothing can be stored. */
  #shardBySlot: Int16Array | undefined;
  #total: Sizes = sizesFor(1);
  /** By the domain's number. */
  readonly #byDomain: Array<Sizes | undefined> = [];
  /** By shard. */
  #isLed: readonly boolean[] = [];
  #epochs: readonly Epoch[] = [];

  /** Sets the arena that holds the observed records. */
  watch(arena: Engine['arena']): void {
    this.#arena = arena;
  }

  /** The shard count and slot ranges are fixed for the life of a cluster. */
  divide(shardBySlot: Int16Array, shards: number): void {
    this.#shardBySlot = shardBySlot;
    if (this.#total.items.length < shards) this.#total = sizesFor(shards);
  }

  /**
   * Applies a new map. All data in shards that the node does not lead counts as replica data.
   *
   * @returns whether it leads a shard in a new epoch, as after a promotion or being declared dead
   */
  lead({ shards }: ShardMap, self: NodeId): boolean {
    const before = this.#isLed;
    this.#isLed = shards.map(({ primary }) => primary === self);
    const hasTaken = shards.some(
      ({ primary, epoch }, shard) => primary === self && epoch !== this.#epochs[shard],
    );
    this.#epochs = shards.map(({ epoch }) => epoch);
    for (const [shard, isNow] of this.#isLed.entries()) {
      if (isNow === (before[shard] ?? false)) continue;
      for (const own of this.#byDomain) {
        const bytes = own?.bytes[shard] ?? 0;
        own?.domain?.account.addCopyBytes(isNow ? -bytes : bytes);
      }
      this.copyBytes += isNow ? -this.bytes(shard) : this.bytes(shard);
    }
    return hasTaken;
  }

  /** How many records of the domain are in shards that the node leads. */
  itemsLed(domain: Domain): number {
    let items = 0;
    const own = this.#byDomain[domain.id];
    if (own === undefined) return 0;
    for (let shard = 0; shard < own.items.length; shard++) {
      if (this.#isLed[shard]) items += own.items[shard];
    }
    return items;
  }

  bytes(shard: number): number {
    return this.#total.bytes[shard];
  }

  hasCollections(shard: number): boolean {
    return this.#total.elementBytes[shard] > 0;
  }

  items(shard: number): number {
    return this.#total.items[shard];
  }

  itemsOf(domain: Domain, shard: number): number {
    return this.#byDomain[domain.id]?.items[shard] ?? 0;
  }

  added(domain: Domain, ref: number): void {
    this.#count(domain, ref, 1);
  }

  removed(domain: Domain, ref: number): void {
    this.#count(domain, ref, -1);
  }

  resized(domain: Domain, ref: number, bytes: number): void {
    this.#note(domain, ref, 0, bytes, bytes);
  }

  cleared(domain: Domain): void {
    const sizes = this.#byDomain[domain.id];
    if (sizes === undefined) return;
    for (let shard = 0; shard < sizes.items.length; shard++) {
      this.#total.items[shard] -= sizes.items[shard];
      this.#total.bytes[shard] -= sizes.bytes[shard];
      this.#total.elementBytes[shard] -= sizes.elementBytes[shard];
      if (!this.#isLed[shard]) this.#addCopyBytes(domain, -sizes.bytes[shard]);
    }
    this.#byDomain[domain.id] = undefined;
  }

  #count(domain: Domain, ref: number, records: number): void {
    const arena = this.#arena;
    if (arena === undefined) return;
    const elementBytes = arena.isCollection(ref) ? arena.partBytes(ref) * records : 0;
    this.#note(domain, ref, records, arena.recordBytes(ref) * records, elementBytes);
  }

  #note(domain: Domain, ref: number, records: number, bytes: number, elementBytes: number): void {
    const arena = this.#arena;
    if (arena === undefined || this.#shardBySlot === undefined) return;
    const start = arena.keyStart(ref);
    const slot = slotIn(domain, arena.octets(ref), start, start + arena.keyLength(ref));
    const shard = this.#shardBySlot[slot];
    const total = this.#total;
    let own = this.#byDomain[domain.id];
    // The id of a removed domain may have been reused.
    if (own?.domain !== domain) {
      own = { domain, ...sizesFor(total.items.length) };
      this.#byDomain[domain.id] = own;
    }
    own.items[shard] += records;
    own.bytes[shard] += bytes;
    total.items[shard] += records;
    total.bytes[shard] += bytes;
    own.elementBytes[shard] += elementBytes;
    total.elementBytes[shard] += elementBytes;
    if (!this.#isLed[shard]) this.#addCopyBytes(domain, bytes);
  }

  #addCopyBytes({ account }: Domain, bytes: number): void {
    account.addCopyBytes(bytes);
    this.copyBytes += bytes;
  }
}

function sizesFor(shards: number): Sizes {
  const none = (): Float64Array => new Float64Array(shards);
  return { items: none(), bytes: none(), elementBytes: none() };
}
