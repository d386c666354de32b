/** Changes the length of a string, also where there is no room for its old and its new record. */
import { copyBytes, giveBytes, takeAtLeast } from '../base/runtime/index.ts';
import type { Allocator } from './allocator.ts';
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { RecordKeeper } from './record-keeper.ts';
import { placeBytesOf } from './record-sizes.ts';
import { storedLength } from './string-records.ts';

interface ResizerHost {
  readonly arena: Arena;
  readonly allocator: Allocator;
  setDeadline(domain: Domain, ref: number, deadlineMs: number): void;
}

interface HashedKey {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
  readonly hash: number;
}

export class StringResizer {
  readonly #host: ResizerHost;
  readonly #keeper: RecordKeeper;

  constructor(host: ResizerHost, keeper: RecordKeeper) {
    this.#host = host;
    this.#keeper = keeper;
  }

  /** See `Engine.reserve`. */
  reserve(domain: Domain, keyLength: number, valueLength: number, resized: number): boolean {
    const { arena, allocator } = this.#host;
    const bytes = placeBytesOf(storedLength(arena, resized, valueLength), keyLength);
    if (this.#isTooLargeToDouble(domain, resized, valueLength))
      return allocator.reserveInsteadOf(domain, bytes, resized);
    return allocator.reserve(domain, bytes) && allocator.reserveInSegment(domain, bytes);
  }

  /** See `Engine.resize`. `before` is the key's record, or 0. */
  resize(domain: Domain, key: HashedKey, before: number, valueLength: number): number {
    const { arena } = this.#host;
    const { bytes, start, length, hash } = key;
    const lengthBefore = before === 0 ? 0 : arena.valueLength(before);
    const stored = storedLength(arena, before, valueLength);
    const place = (keepsValue: boolean): number =>
      this.#keeper.place(domain, hash, before, bytes, start, length, stored, keepsValue);
    const ref = this.#isTooLargeToDouble(domain, before, valueLength)
      ? this.#placeThroughCopy(domain, before, place)
      : place(true);
    if (ref === 0) return 0;
    domain.ghost.wrote(hash, arena.recordBytes(ref), arena.deadline(ref));
    if (valueLength > lengthBefore) {
      const valueStart = arena.valueStart(ref);
      arena.octets(ref).fill(0, valueStart + lengthBefore, valueStart + valueLength);
    }
    return ref;
  }

  /** Whether a string that needs a new record has no room for both. */
  #isTooLargeToDouble(domain: Domain, ref: number, valueLength: number): boolean {
    if (ref === 0 || !this.#keeper.areLarge(ref, valueLength)) return false;
    const { arena, allocator } = this.#host;
    const bytes = placeBytesOf(storedLength(arena, ref, valueLength), arena.keyLength(ref));
    return bytes !== arena.placeBytes(ref) && !allocator.hasRoomFor(domain, bytes);
  }

  /** Keeps the value outside the arena while its record is replaced. */
  #placeThroughCopy(domain: Domain, old: number, place: (keepsValue: false) => number): number {
    const { arena } = this.#host;
    const [length, deadlineMs] = [arena.valueLength(old), arena.deadline(old)];
    const value = takeAtLeast(length);
    copyBytes(arena.octets(old), arena.valueStart(old), value, 0, length);
    const ref = place(false);
    if (ref !== 0) {
      const keptBytes = Math.min(length, arena.valueLength(ref));
      copyBytes(value, 0, arena.octets(ref), arena.valueStart(ref), keptBytes);
      this.#host.setDeadline(domain, ref, deadlineMs);
    }
    giveBytes(value);
    return ref;
  }
}
