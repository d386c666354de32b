/** What is known of a transaction's keys after each of its commands: see `transaction-needs.ts`. */
import { KeyPins, TYPE } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { bytesOfArguments, COMBINE, sizeAt, type Sizes } from './growth.ts';
import { NO_ELEMENTS, type Content } from './key-contents.ts';
import { resultGrowthMaxOf, smallCountOf } from './layout-growth.ts';

/** The elements that a trim may remove again: see `trimmed-items.ts`. */
export interface Added {
  readonly group: string;
  bytes: number;
  elementBytesMax: number;
  /** Of a stream: the most entries that it has, with the earlier ones. */
  entriesMax: number;
}

export interface KeySize extends Content {
  /** The memory that its removal is certain to give back to the estimate. */
  bytes: number;
  /** The most that a copy of it can take beside `layoutBytes`, and about how many elements that has. */
  bytesMax: number;
  count: number;
  /** False once it may have been replaced or removed. */
  isOriginal: boolean;
  isEdited: boolean;
  isPlainSet: boolean;
  /** Whether it is known to have the large encoding. */
  isLarge: boolean;
  /** What `layout-growth.ts` has counted for this value. */
  layoutBytes: number;
  added: Added | undefined;
  /** Of a stream's groups: the entries that were delivered before, or whose delivery has been counted. */
  positions: Map<string, number> | undefined;
  /** The sources that it was last added to. */
  sourceOf: Sources | undefined;
}

/** Further keys get no credit when they are used again. */
const SIZES_MAX = 65_536;

/** A collision only makes the estimate less exact. */
const idOf = ({ engine, domain, bytes, starts, ends }: Call, at: number): number =>
  engine.hash.of(bytes, starts[at], ends[at] - starts[at]) ^ domain.id;

const sortedBytesOf = ({ isPlainSet, bytesMax, count }: KeySize): number =>
  isPlainSet ? bytesOfArguments(bytesMax, count) : bytesMax;

type Combined = Record<keyof typeof COMBINE, number>;

function combine(all: Combined | undefined, bytes: number): Combined {
  if (all === undefined) return { union: bytes, inter: bytes, diff: bytes, max: bytes };
  all.union = COMBINE.union(all.union, bytes);
  all.inter = COMBINE.inter(all.inter, bytes);
  all.max = COMBINE.max(all.max, bytes);
  return all;
}

/** The keys that one command only reads, summed up. */
export class Sources {
  /** Undefined if there are none. */
  bytes: Combined | undefined;
  /** The same as sorted sets. */
  sortedBytes: Combined | undefined;
  /** How much of `sortedBytes.union` may be the transaction's work. */
  addedBytes = 0;
  /** Those that the transaction has written. */
  readonly written: KeySize[] = [];
  /** The first of them, and the argument that names it. */
  first: { readonly size: KeySize; readonly at: number } | undefined;
  /** Their elements, and those of the ones that may have a small encoding. */
  count = 0;
  smallCount = 0;

  add(size: KeySize, at: number): void {
    this.first ??= { size, at };
    if (size.sourceOf === this) return;
    size.sourceOf = this;
    const { bytesMax, count, isOriginal, origin } = size;
    const sortedBytes = sortedBytesOf(size);
    const keptBytes = isOriginal ? origin.bytes : 0;
    this.bytes = combine(this.bytes, bytesMax + size.layoutBytes);
    this.sortedBytes = combine(this.sortedBytes, sortedBytes + size.layoutBytes);
    if (bytesMax > keptBytes) this.addedBytes += sortedBytes * (1 - keptBytes / bytesMax);
    if (size.isEdited || !isOriginal) this.written.push(size);
    this.count += count;
    this.smallCount += smallCountOf(size);
  }

  /** The elements of a result of this size, if they are like theirs. */
  countIn(bytes: number): number {
    return this.count * Math.min(1, bytes / Math.max(1, this.bytes?.union ?? 0));
  }
}

export class KeySizes implements Sizes {
  /** The size of all its keys before it, and of the new data so far. No result of them is larger. */
  sourceBytes = 0;
  /** Those of the current command. */
  sources = new Sources();
  /** The keys for which `#known` had no room. */
  readonly #seen = new KeyPins();
  readonly #known = new Map<number, KeySize>();

  least(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.bytes ?? sizeAt(call, index);
  }

  most(call: Call, index: number): number {
    const size = this.#known.get(idOf(call, index));
    return size === undefined ? sizeAt(call, index) : size.bytesMax + size.layoutBytes;
  }

  combined(how: keyof typeof COMBINE, isSorted = false): number {
    const all = isSorted ? this.sources.sortedBytes : this.sources.bytes;
    return Math.min(this.sourceBytes, all?.[how] ?? 0);
  }

  /** Pins the key in an argument, and returns its entry. */
  use(call: Call, at: number): KeySize {
    const { engine, domain, bytes: source, starts, ends } = call;
    const [id, seen, hasRoom] = [idOf(call, at), this.#seen.count, this.#known.size < SIZES_MAX];
    const known = this.#known.get(id);
    // A key whose id collides must be pinned too.
    const ref = engine.pin(domain, source, starts[at], call.length(at));
    if (known !== undefined) return known;
    if (!hasRoom) this.#seen.add(id, 0);
    const isOriginal = hasRoom || this.#seen.count > seen;
    const bytesMax = ref === 0 ? 0 : engine.arena.recordBytes(ref);
    const isCollection = ref !== 0 && engine.arena.isCollection(ref);
    const collection = isCollection
      ? engine.collections.of(engine.collections.typeOf(ref))
      : undefined;
    collection?.open(ref);
    const size: KeySize = {
      origin: { domain, source, start: starts[at], end: ends[at], bytes: bytesMax },
      changed: NO_ELEMENTS,
      mayBeMissing: ref === 0,
      isCountedWhole: false,
      bytes: isOriginal ? bytesMax : 0,
      bytesMax,
      count: collection?.count ?? 0,
      isOriginal,
      isEdited: false,
      isPlainSet: collection?.type === TYPE.set,
      isLarge: collection?.isLarge === true,
      layoutBytes: 0,
      added: undefined,
      positions: undefined,
      sourceOf: undefined,
    };
    this.sourceBytes += sortedBytesOf(size) + resultGrowthMaxOf(collection?.type, size);
    if (hasRoom) this.#known.set(id, size);
    return size;
  }
}
