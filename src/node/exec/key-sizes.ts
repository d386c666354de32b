/** What is known of a transaction's keys after each of its commands: see `transaction-needs.ts`. */
import type { Call } from './call.ts';
import { bytesOfArguments, sizeAt, type Sizes } from './growth.ts';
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
}

/** Further keys get no credit when they are used again. */
const SIZES_MAX = 65_536;

/** A collision only makes the estimate less exact. */
const idOf = ({ engine, domain, bytes, starts, ends }: Call, at: number): number =>
  engine.hash.of(bytes, starts[at], ends[at] - starts[at]) ^ domain.id;

/** Whether most of it may be the transaction's work. */
export const isMostlyNew = ({ isOriginal, bytesMax, presentBytes }: KeySize): boolean =>
  !isOriginal || bytesMax > 2 * presentBytes;

export class KeySizes implements Sizes {
  /** The size of all its keys before it, and of the new data so far. No result of them is larger. */
  sourceBytes = 0;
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
    const size = { presentBytes: bytesMax, bytes, bytesMax, count, isOriginal, isEdited: false };
    if (hasRoom) this.#known.set(id, size);
    return size;
  }
}
