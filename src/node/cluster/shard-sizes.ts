/**
 * Exact record counts and sizes for each shard. They are updated with every change, because the
 * engine indexes records by key and not by slot.
 *
 * It also tells each tenant's account which bytes are replica data. So a tenant's usage on a node
 * covers exactly the shards that the node leads, as soon as the map changes and without a scan.
 *
 * Only a split needs a scan, which runs in the background: see `recount.ts`. Until it ends, the sum
 * of the parts is exact, and each part's size is estimated from its slots.
 */
import type { Epoch, NodeId, ShardMap } from '../../model/index.ts';
import type { Domain, Engine, RecordObserver } from '../../engine/index.ts';
import { slotIn } from '../slots.ts';
import { Recount } from './recount.ts';

/** The pause between the steps of a recount, each of which takes about half a millisecond. */
const RECOUNT_REST_MS = 1;

interface Timers {
  after(delayMs: number, callback: () => void): unknown;
}

/** Sizes of one domain, by shard. */
interface Sizes {
  /** Undefined for the sum of all. */
  readonly domain?: Domain;
  readonly items: Float64Array;
  readonly bytes: Float64Array;
  /** The part of `bytes` used by collection elements. */
  readonly elementBytes: Float64Array;
  /** The part of `bytes` that has a TTL. Not kept for the sum. */
  readonly volatileBytes: Float64Array;
}

export class ShardSizes implements RecordObserver {
  /** Bytes in shards that the node does not lead. */
  copyBytes = 0;
  #arena: Engine['arena'] | undefined;
  /** Undefined before the first map, when nothing can be stored. */
  #shardBySlot: Int16Array | undefined;
  /** Only the first is in progress. Each begins with the slot ranges that the one before has left. */
  readonly #recounts: Recount[] = [];
  /** The shards that are being recounted, each with those that share its records. */
  readonly #uncounted = new Map<number, { readonly family: number[]; readonly share: number }>();
  readonly #timers: Timers;
  #total: Sizes = sizesFor(1);
  /** By the domain's number. */
  readonly #byDomain: Array<Sizes | undefined> = [];
  /** By shard. */
  #isLed: readonly boolean[] = [];
  #epochs: readonly Epoch[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Sets the arena that holds the observed records. */
  watch(arena: Engine['arena']): void {
    this.#arena = arena;
  }

  /** Takes the slot ranges of a new map. */
  divide(shardBySlot: Int16Array, shards: number): void {
    const before = this.#shardBySlot;
    this.#total = grown(this.#total, shards);
    if (before !== undefined && Buffer.compare(bytesOf(before), bytesOf(shardBySlot)) === 0) return;
    this.#shardBySlot = shardBySlot.slice();
    for (const [id, own] of this.#byDomain.entries()) {
      if (own !== undefined) this.#byDomain[id] = grown(own, shards);
    }
    if (before === undefined || this.#byDomain.length === 0) return;
    const recount = new Recount(before, this.#shardBySlot, (...move) => this.#move(...move));
    this.#recounts.push(recount);
    this.#findUncounted();
    if (this.#recounts.length === 1) this.#beginRecount();
  }

  #beginRecount(): void {
    this.#recounts.at(0)?.begin(this.#byDomain.flatMap((own) => own?.domain ?? []));
    this.#stepRecount();
  }

  #stepRecount(): void {
    const recount = this.#recounts.at(0);
    if (recount === undefined) return;
    if (this.#arena !== undefined && !recount.step(this.#arena)) {
      this.#timers.after(RECOUNT_REST_MS, () => this.#stepRecount());
      return;
    }
    this.#recounts.shift();
    this.#findUncounted();
    this.#beginRecount();
  }

  #findUncounted(): void {
    this.#uncounted.clear();
    const from = this.#recounts.at(0)?.from;
    if (from === undefined || this.#shardBySlot === undefined) return;
    for (const [whole, parts] of Map.groupBy(this.#shardBySlot, (_, slot) => from[slot])) {
      const slots = Map.groupBy(parts, (shard) => shard);
      if (slots.size === 1 && parts[0] === whole) continue;
      const family = [...slots.keys()];
      for (const [shard, own] of slots) {
        this.#uncounted.set(shard, { family, share: own.length / parts.length });
      }
    }
  }

  /** False while the shard's size is only an estimate. */
  isCounted(shard: number): boolean {
    return !this.#uncounted.has(shard);
  }

  /** An estimate is never 0, which would let a caller skip the shard's records. */
  #sizeOf(sizes: Float64Array, shard: number): number {
    const uncounted = this.#uncounted.get(shard);
    if (uncounted === undefined) return sizes[shard];
    const sum = uncounted.family.reduce((all, member) => all + sizes[member], 0);
    return Math.max(1, Math.round(sum * uncounted.share));
  }

  #move(domain: Domain, ref: number, from: number, to: number): void {
    const arena = this.#arena;
    if (arena === undefined) return;
    const bytes = arena.recordBytes(ref);
    const elementBytes = arena.isCollection(ref) ? arena.partBytes(ref) : 0;
    this.#add(domain, from, -1, -bytes, -elementBytes);
    this.#add(domain, to, 1, bytes, elementBytes);
    // A new part counts as copies until `lead` has its map.
    const [wasLed, isLed] = [this.#isLed[from], this.#isLed[to]];
    if (wasLed ? !isLed : isLed) domain.account.addTakenBytes(isLed ? bytes : -bytes);
    if (!arena.hasDeadline(ref)) return;
    this.#addVolatile(domain, from, -bytes);
    this.#addVolatile(domain, to, bytes);
  }

  /**
   * Applies a new map. All data in shards that the node does not lead counts as replica data.
   *
   * @returns whether it leads a shard in a new epoch, as after a promotion or being declared dead
   */
  lead({ shards }: ShardMap, self: NodeId): boolean {
    const before = this.#isLed;
    this.#isLed = Array.from(this.#total.items, (_, shard) => shards.at(shard)?.primary === self);
    const hasTaken = shards.some(
      ({ primary, epoch }, shard) => primary === self && epoch !== this.#epochs[shard],
    );
    this.#epochs = shards.map(({ epoch }) => epoch);
    for (const [shard, isNow] of this.#isLed.entries()) {
      if (isNow === (before[shard] ?? false)) continue;
      const sign = isNow ? -1 : 1;
      for (const own of this.#byDomain) {
        if (own?.domain === undefined) continue;
        own.domain.addCopyBytes(sign * own.bytes[shard]);
        own.domain.account.addTakenBytes(-sign * own.bytes[shard]);
        own.domain.volatileCopyBytes += sign * own.volatileBytes[shard];
      }
      this.copyBytes += sign * this.#total.bytes[shard];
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
    return this.#sizeOf(this.#total.bytes, shard);
  }

  hasCollections(shard: number): boolean {
    return this.#total.elementBytes[shard] > 0;
  }

  items(shard: number): number {
    return this.#sizeOf(this.#total.items, shard);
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

  volatileResized(domain: Domain, ref: number, bytes: number): void {
    const shard = this.#shardOf(domain, ref);
    if (shard !== undefined) this.#addVolatile(domain, shard, bytes);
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
    domain.volatileCopyBytes = 0;
    this.#byDomain[domain.id] = undefined;
  }

  #count(domain: Domain, ref: number, records: number): void {
    const arena = this.#arena;
    if (arena === undefined) return;
    const elementBytes = arena.isCollection(ref) ? arena.partBytes(ref) * records : 0;
    this.#note(domain, ref, records, arena.recordBytes(ref) * records, elementBytes);
  }

  #note(domain: Domain, ref: number, records: number, bytes: number, elementBytes: number): void {
    const shard = this.#shardOf(domain, ref);
    if (shard !== undefined) this.#add(domain, shard, records, bytes, elementBytes);
  }

  #shardOf(domain: Domain, ref: number): number | undefined {
    const arena = this.#arena;
    if (arena === undefined || this.#shardBySlot === undefined) return undefined;
    const start = arena.keyStart(ref);
    const slot = slotIn(domain, arena.octets(ref), start, start + arena.keyLength(ref));
    const recounts = this.#recounts;
    return recounts.length === 0 ? this.#shardBySlot[slot] : recounts[0].shardOf(domain, ref, slot);
  }

  #sizesOf(domain: Domain): Sizes {
    const own = this.#byDomain[domain.id];
    // The id of a removed domain may have been reused.
    if (own?.domain === domain) return own;
    return (this.#byDomain[domain.id] = { domain, ...sizesFor(this.#total.items.length) });
  }

  #addVolatile(domain: Domain, shard: number, bytes: number): void {
    this.#sizesOf(domain).volatileBytes[shard] += bytes;
    if (!this.#isLed[shard]) domain.volatileCopyBytes += bytes;
  }

  #add(domain: Domain, shard: number, records: number, bytes: number, elementBytes: number): void {
    const total = this.#total;
    const own = this.#sizesOf(domain);
    own.items[shard] += records;
    own.bytes[shard] += bytes;
    total.items[shard] += records;
    total.bytes[shard] += bytes;
    own.elementBytes[shard] += elementBytes;
    total.elementBytes[shard] += elementBytes;
    if (!this.#isLed[shard]) this.#addCopyBytes(domain, bytes);
  }

  #addCopyBytes(domain: Domain, bytes: number): void {
    domain.addCopyBytes(bytes);
    this.copyBytes += bytes;
  }
}

function sizesFor(shards: number): Sizes {
  const none = (): Float64Array => new Float64Array(shards);
  return { items: none(), bytes: none(), elementBytes: none(), volatileBytes: none() };
}

function grown(sizes: Sizes, shards: number): Sizes {
  if (sizes.items.length >= shards) return sizes;
  const larger = { ...sizes, ...sizesFor(shards) };
  larger.items.set(sizes.items);
  larger.bytes.set(sizes.bytes);
  larger.elementBytes.set(sizes.elementBytes);
  larger.volatileBytes.set(sizes.volatileBytes);
  return larger;
}

const bytesOf = ({ buffer, byteOffset, byteLength }: Int16Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, byteLength);
