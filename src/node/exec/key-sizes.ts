/** What is known of a transaction's keys after each of its commands: see `transaction-needs.ts`. */
import type { Call } from './call.ts';
import { bytesOfArguments, COMBINE, sizeAt, type Sizes } from './growth.ts';
import { elementCountOf } from './scan-size.ts';

export interface KeySize {
  /** Its size before the transaction. */
  readonly presentBytes: number;
  /** The memory that its removal is certain to give back to the estimate. */
  bytes: number;
  /** The most that a copy of it can take, and about how many elements that has. */
  bytesMax: number;
  count: number;
  /** False once it may have been replaced or removed. */
  isOriginal: boolean;
  isEdited: boolean;
  /** The sources that it was last added to. */
  sourceOf: Sources | undefined;
}

/** Further keys get no credit when they are used again. */
const SIZES_MAX = 65_536;

/** A collision only makes the estimate less exact. */
const idOf = ({ engine, domain, bytes, starts, ends }: Call, at: number): number =>
  engine.hash.of(bytes, starts[at], ends[at] - starts[at]) ^ domain.id;

/** Whether most of it may be the transaction's work. */
const isMostlyNew = ({ isOriginal, bytesMax, presentBytes }: KeySize): boolean =>
  !isOriginal || bytesMax > 2 * presentBytes;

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
  retypedBytes: Combined | undefined;
  hasNew = false;
  hasEdited = false;
  /** The most that one of them has grown in the transaction, as a factor. */
  growth = 1;
  #count = 0;

  add(size: KeySize): void {
    if (size.sourceOf === this) return;
    size.sourceOf = this;
    const { bytesMax, count } = size;
    this.bytes = combine(this.bytes, bytesMax);
    this.retypedBytes = combine(this.retypedBytes, bytesOfArguments(bytesMax, count));
    this.hasNew ||= isMostlyNew(size);
    this.hasEdited ||= size.isEdited;
    this.growth = Math.max(this.growth, bytesMax / (size.presentBytes || 1));
    this.#count += count;
  }

  /** The elements of a result of this size, if they are like theirs. */
  countIn(bytes: number): number {
    return this.#count * Math.min(1, bytes / Math.max(1, this.bytes?.union ?? 0));
  }
}

export class KeySizes implements Sizes {
  /** The size of all its keys before it, and of the new data so far. No result of them is larger. */
  sourceBytes = 0;
  /** Those of the current command. */
  sources = new Sources();
  readonly #known = new Map<number, KeySize>();

  least(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.bytes ?? sizeAt(call, index);
  }

  most(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.bytesMax ?? sizeAt(call, index);
  }

  count(call: Call, index: number): number {
    return this.#known.get(idOf(call, index))?.count ?? elementCountOf(call, index);
  }

  isNew(call: Call, index: number): boolean {
    const size = this.#known.get(idOf(call, index));
    return size !== undefined && isMostlyNew(size);
  }

  combined(how: keyof typeof COMBINE, isRetyped = false): number {
    return (isRetyped ? this.sources.retypedBytes : this.sources.bytes)?.[how] ?? 0;
  }

  /** Pins the key in an argument, and returns its entry. */
  use(call: Call, at: number): KeySize {
    const { engine } = call;
    const { pins } = engine.allocator.claim;
    const [id, pinsBefore, hasRoom] = [idOf(call, at), pins.count, this.#known.size < SIZES_MAX];
    const ref = engine.pin(call.domain, call.bytes, call.starts[at], call.length(at));
    const known = this.#known.get(id);
    if (known !== undefined) return known;
    const isOriginal = hasRoom || pins.count > pinsBefore;
    const bytesMax = ref === 0 ? 0 : engine.arena.recordBytes(ref);
    const count = ref !== 0 && engine.arena.isCollection(ref) ? elementCountOf(call, at) : 0;
    this.sourceBytes += bytesOfArguments(bytesMax, count);
    const bytes = isOriginal ? bytesMax : 0;
    const size = {
      presentBytes: bytesMax,
      bytes,
      bytesMax,
      count,
      isOriginal,
      isEdited: false,
      sourceOf: undefined,
    };
    if (hasRoom) this.#known.set(id, size);
    return size;
  }
}
