/**
 * How many records of each shard the node holds, and how large they are: exact, and kept as records
 * come and go, since the engine keeps them by key and not by slot.
 *
 * Tenants' accounts are told from here which of their bytes are copies. So what a tenant has on a node
 * is what it has in the shards that the node leads, from the moment when the map says so: however long
 * it takes to go through their records.
 */
import type { Epoch, NodeId, ShardMap } from '../../cluster/index.ts';
import type { Domain, Engine, RecordObserver } from '../../engine/index.ts';
import { slotIn } from '../slots.ts';

/** Sizes of one domain, by shard. */
interface Sizes {
  /** Undefined for the sum of all. */
  readonly domain?: Domain;
  readonly items: Float64Array;
  readonly bytes: Float64Array;
  /** The part of them that elements of collections take. */
  readonly elementBytes: Float64Array;
}

export class ShardSizes implements RecordObserver {
  /** Of all records in shards that the node does not lead. */
  copyBytes = 0;
  #arena: Engine['arena'] | undefined;
  /** Undefined until there is a map: before, nothing can be stored. */
  #shardBySlot: Int16Array | undefined;
  #total: Sizes = sizesFor(1);
  /** By the domain's number. */
  readonly #byDomain: Array<Sizes | undefined> = [];
  /** By shard. */
  #isLed: readonly boolean[] = [];
  #epochs: readonly Epoch[] = [];

  /** Where the records are that it is told of. */
  watch(arena: Engine['arena']): void {
    this.#arena = arena;
  }

  /** The number of shards, and so their slots, stay the same while a cluster lives. */
  divide(shardBySlot: Int16Array, shards: number): void {
    this.#shardBySlot = shardBySlot;
    if (this.#total.items.length < shards) this.#total = sizesFor(shards);
  }

  /**
   * There is a new map. Of shards that the node does not lead it has copies, or what is left of them.
   *
   * @returns whether it has been given shards: others, or its own anew after it was taken for dead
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
    // The number of a domain that was removed is another's by now.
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
