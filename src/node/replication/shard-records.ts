/**
 * Walks and digests the records of shards, in steps short enough to run between clients.
 *
 * The engine indexes records by key and not by slot, so each walk scans all of a node's records.
 * Walking several shards together is therefore cheaper than one after another.
 */
import { SLOT_COUNT, type Shard, type ShardId } from '../../model/index.ts';
import {
  elementsIn,
  GatheredRecords,
  Journal,
  TYPE,
  type Domain,
  type Engine,
} from '../../engine/index.ts';
import { slotIn } from '../slots.ts';

/** Index buckets (about one record each) that a step scans. */
export const WALK_BUCKETS = 512;

/** Buckets whose records are fetched together, so that the memory loads overlap. */
const GATHERED_BUCKETS = 64;

/** The cost of copying a collection, relative to a string of the same size. */
export const ELEMENTS_PRICE = 16;

/** The pause after a step of an awaited walk, as a multiple of the step's duration. */
export const RESTS_A_STEP = 0.5;

/** Maps a node's domains to the cluster-wide namespace numbers that streams use. */
export interface KeySpaces {
  readonly engine: Engine;
  all(): Iterable<Domain>;
  /** Undefined if there is no such namespace. */
  numbered(namespace: number): Domain | undefined;
  numberOf(domain: Domain): number;
}

/** Memory is short when less than this share of the node's or a domain's limit is free. */
const FREE_SHARE = 0.25;

/** Whether the node, or one of its domains, may soon have to evict. */
export function isMemoryShort({ engine, all }: KeySpaces): boolean {
  if (engine.usedBytes > engine.memoryBytes * (1 - FREE_SHARE)) return true;
  for (const { account } of all()) {
    if (account.isFullFor(account.bytesLimit * FREE_SHARE)) return true;
  }
  return false;
}

/** The bytes that this node could evict to hold replica data. */
export function evictableBytesOf(domains: Iterable<Domain>): number {
  let sum = 0;
  for (const { evictableBytes } of domains) sum += evictableBytes;
  return sum;
}

/** The share of memory still available to replica data; negative if overcommitted. */
export function freeShareOf({ engine, all }: KeySpaces): number {
  const roomBytes = engine.memoryBytes - engine.usedBytes + evictableBytesOf(all());
  return roomBytes / engine.memoryBytes;
}

/** The shards to walk, by slot; undefined: skip the slot's records. */
export type ShardBySlot = ReadonlyArray<ShardId | undefined>;

export function shardsBySlot(
  shards: Iterable<Pick<Shard, 'id' | 'slotFirst' | 'slotLast'>>,
): ShardBySlot {
  const bySlot = new Array<ShardId | undefined>(SLOT_COUNT).fill(undefined);
  for (const { id, slotFirst, slotLast } of shards) bySlot.fill(id, slotFirst, slotLast + 1);
  return bySlot;
}

/** An incremental scan of all records in some slots. */
export class ShardWalk {
  readonly #spaces: KeySpaces;
  readonly #shardBySlot: ShardBySlot;
  readonly #visit: (domain: Domain, ref: number, shard: ShardId) => void;
  readonly #domains: Domain[];
  readonly #records = new GatheredRecords();
  #cursor = 0;

  /** @param visit may remove or replace only the record it is given, which may have expired */
  constructor(
    spaces: KeySpaces,
    shardBySlot: ShardBySlot,
    visit: (domain: Domain, ref: number, shard: ShardId) => void,
  ) {
    this.#spaces = spaces;
    this.#shardBySlot = shardBySlot;
    this.#visit = visit;
    this.#domains = [...spaces.all()];
  }

  get isDone(): boolean {
    return this.#domains.length === 0;
  }

  /** The domain of the next step, if any. */
  get nextDomains(): Domain[] {
    return this.#domains.slice(0, 1);
  }

  /**
   * @param bytesMax an approximate limit on work, in string bytes; at least one bucket is scanned
   * @param stopsAtLock whether the step ends before a further domain that is locked
   * @returns whether the walk is complete
   */
  step(bucketsMax: number, bytesMax = Infinity, stopsAtLock = false): boolean {
    let buckets = 0;
    let bytesLeft = bytesMax;
    for (let left = bucketsMax; left > 0 && this.#domains.length > 0; left -= buckets) {
      const [domain] = this.#domains;
      buckets = Math.min(left, GATHERED_BUCKETS);
      let next = domain.index.gather(this.#cursor, this.#records, buckets);
      if (bytesMax !== Infinity) {
        let bytes = this.#gatheredBytes();
        while (bytes > bytesLeft && buckets > 1) {
          buckets >>>= 1;
          next = domain.index.gather(this.#cursor, this.#records, buckets);
          bytes = this.#gatheredBytes();
        }
        bytesLeft -= bytes;
      }
      this.#cursor = next;
      this.#visitGathered(domain);
      if (this.#cursor === 0) this.#domains.shift();
      if (
        bytesLeft <= 0 ||
        (stopsAtLock && this.#domains.at(0)?.isLocked === true && this.#cursor === 0)
      )
        break;
    }
    return this.isDone;
  }

  #gatheredBytes(): number {
    const { arena } = this.#spaces.engine;
    const { refs, count } = this.#records;
    let bytes = 0;
    for (let index = 0; index < count; index++) {
      const ref = refs[index];
      bytes += arena.recordBytes(ref) * (arena.isCollection(ref) ? ELEMENTS_PRICE : 1);
    }
    return bytes;
  }

  #visitGathered(domain: Domain): void {
    const { arena } = this.#spaces.engine;
    const { refs, count } = this.#records;
    for (let index = 0; index < count; index++) {
      const ref = refs[index];
      const start = arena.keyStart(ref);
      const slot = slotIn(domain, arena.octets(ref), start, start + arena.keyLength(ref));
      const shard = this.#shardBySlot[slot];
      if (shard !== undefined) this.#visit(domain, ref, shard);
    }
  }
}

/** A summary for comparing a shard's data between nodes. */
export interface ShardDigest {
  readonly digest: number;
  readonly items: number;
}

/**
 * Digests each shard's keys, values and expiry times, ignoring expired keys. Equal data gives equal
 * digests; different data collides about once in 2^52.
 */
export function digestShards(
  spaces: KeySpaces,
  shardBySlot: ShardBySlot,
): Map<ShardId, ShardDigest> {
  const digests = new Map<ShardId, ShardDigest>();
  const { arena, nowMs } = spaces.engine;
  const walk = new ShardWalk(spaces, shardBySlot, (domain, ref, shard) => {
    if (arena.isExpired(ref, nowMs)) return;
    const octets = arena.octets(ref);
    const start = arena.keyStart(ref);
    const isCollection = arena.isCollection(ref);
    const end = arena.valueStart(ref) + (isCollection ? 0 : arena.valueLength(ref));
    const ofElements = isCollection ? digestElements(spaces.engine, ref) : 0;
    const ofSpace = Math.imul(spaces.numberOf(domain) + 1, 0x9e37_79b1);
    const seed = ofSpace ^ arena.keyLength(ref) ^ ofElements;
    const high = fold(octets, start, end, seed);
    const low = fold(octets, start, end, high ^ (arena.deadline(ref) % 0xffff_ffff));
    const { digest, items } = digests.get(shard) ?? { digest: 0, items: 0 };
    // A sum, since the order of the records does not matter.
    const sum = (Math.floor(digest / HALF) + high) % HALF;
    digests.set(shard, { digest: sum * HALF + ((digest + low) % HALF), items: items + 1 });
  });
  while (!walk.step(WALK_BUCKETS));
  return digests;
}

const HALF = 2 ** 26;

/** Digests a collection's type and elements. Their order matters only in lists. */
function digestElements({ collections }: Engine, ref: number): number {
  const journal = new Journal();
  journal.isOn = true;
  collections.describe(ref, journal);
  const { out } = journal;
  const type = collections.typeOf(ref);
  let digest: number = type;
  let rank = 0;
  for (const { start, end } of elementsIn(out)) {
    digest = (digest + fold(out.bytes, start, end, type === TYPE.list ? rank++ : 0)) | 0;
  }
  return digest;
}

/** 32 mixed bits of the bytes: FNV-1a with a final avalanche. */
function fold(octets: Uint8Array, start: number, end: number, seed: number): number {
  let hash = 0x811c_9dc5 ^ seed;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ octets[at], 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
