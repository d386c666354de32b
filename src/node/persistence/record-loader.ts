/**
 * Loads the payloads of a data file into an engine. Each key appears once, and must not exist yet.
 * A collection is loaded completely or not at all.
 */
import {
  EDIT,
  PREFETCHED_MAX,
  growthOfEdits,
  IS_PARTIAL,
  KEY_LENGTH_MAX,
  type Domain,
  type Engine,
} from '../../engine/index.ts';
import { withView, type SystemError } from '../../base/runtime/index.ts';
import { EffectReader } from '../replication/effects.ts';
import { damaged } from './data-file.ts';
import type { Head } from './file-format.ts';

/** An expiry in the past, which hides a collection until it has all its elements. */
const LONG_AGO = 1;
/** The overhead of a piece of a collection. */
const PIECE_SPARE_BYTES = 4096;

export interface LoadTarget {
  readonly engine: Engine;
  /** Undefined: its keys are skipped. */
  domainOf(space: number): Domain | undefined;
  /** Default: all keys are wanted. */
  readonly isWanted?: (domain: Domain, bytes: Uint8Array, start: number, end: number) => boolean;
  /** Whether records are stored as copies, to which no quota applies, and which are not evicted. */
  readonly asCopies: boolean;
}

export class RecordLoader {
  /** Counts of keys, excluding expired ones. */
  loaded = 0;
  unwanted = 0;
  withoutRoom = 0;
  readonly #target: LoadTarget;
  readonly #effect = new EffectReader();
  readonly #prepared: Domain[] = [];
  #space: number | undefined;
  #domain: Domain | undefined;
  /** Whether the next pieces belong to a collection that is being stored. */
  #isInCollection = false;

  constructor(target: LoadTarget) {
    this.#target = target;
  }

  /** Sizes the indexes for all keys of the file. */
  prepare({ spaces }: Head): void {
    for (const { space, keys } of spaces) {
      const domain = keys > 0 ? this.#domainOf(space) : undefined;
      domain?.index.expect(keys);
      if (domain !== undefined) this.#prepared.push(domain);
    }
  }

  /** Call after the last payload. Many of the keys may have expired or been unwanted. */
  finish(): void {
    for (const domain of this.#prepared) if (!domain.isLeaving) domain.index.trim();
  }

  /** @returns the error if the effects are malformed */
  load(payload: Uint8Array): SystemError | undefined {
    const { engine, asCopies } = this.#target;
    const bytes = withView(payload);
    // A namespace may have been deleted since the last payload.
    this.#space = undefined;
    engine.isApplying = asCopies;
    try {
      for (let at = 0; at < bytes.length;) {
        const end = this.#prefetch(bytes, at);
        if (end === -1) return damaged('the file has malformed records');
        this.#storeAll(bytes, at, end);
        at = end;
      }
      return undefined;
    } catch (error) {
      // Otherwise every start would fail on the same record.
      return damaged(`the file has a record that cannot be stored: ${String(error)}`);
    } finally {
      engine.isApplying = false;
      engine.prefetched.forget();
    }
  }

  /**
   * Fetches the buckets of the next keys together, so that the CPU waits for them only once.
   *
   * @returns the end offset of their effects, or -1 if one is malformed
   */
  #prefetch(bytes: Uint8Array, start: number): number {
    const effect = this.#effect;
    const { prefetched } = this.#target.engine;
    prefetched.begin(bytes);
    let at = start;
    for (let count = 0; count < PREFETCHED_MAX && at < bytes.length; count++) {
      at = effect.next(bytes, at, bytes.length);
      const isRecord = !effect.isRemoval && !effect.isPatch && effect.keyLength <= KEY_LENGTH_MAX;
      if (at === -1 || !isRecord) return -1;
      const domain = this.#domainOf(effect.namespace);
      if (domain !== undefined) prefetched.add(domain, effect.keyStart, effect.keyLength);
    }
    // Later pieces of a collection use `findCopy`, which always searches.
    prefetched.assumeAbsent();
    return at;
  }

  #domainOf(space: number): Domain | undefined {
    if (space !== this.#space) {
      this.#space = space;
      this.#domain = this.#target.domainOf(space);
    }
    return this.#domain;
  }

  #storeAll(bytes: Uint8Array, start: number, end: number): void {
    const effect = this.#effect;
    const { engine, isWanted } = this.#target;
    for (let at = start; at < end;) {
      at = effect.next(bytes, at, end);
      const { keyStart, valueStart, valueLength, deadlineMs, isEdit } = effect;
      const isNew = !isEdit || (valueLength > 0 && bytes[valueStart] === EDIT.begin);
      if (!isNew && !this.#isInCollection) continue;
      this.#isInCollection = false;
      const domain = this.#domainOf(effect.namespace);
      if (domain === undefined || (isNew && deadlineMs !== 0 && deadlineMs <= engine.nowMs))
        continue;
      if (isWanted?.(domain, bytes, keyStart, valueStart) === false) this.unwanted++;
      else if (isEdit) this.#storePiece(domain, bytes, isNew);
      else this.#storeString(domain, bytes);
    }
  }

  #storeString(domain: Domain, bytes: Uint8Array): void {
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#effect;
    const { engine } = this.#target;
    const ref = engine.set(
      domain,
      bytes,
      keyStart,
      keyLength,
      bytes,
      valueStart,
      valueLength,
      deadlineMs,
    );
    if (ref === 0) this.withoutRoom++;
    else this.loaded++;
  }

  #storePiece(domain: Domain, bytes: Uint8Array, isNew: boolean): void {
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#effect;
    const { engine, asCopies } = this.#target;
    const { collections } = engine;
    const valueEnd = valueStart + valueLength;
    const pieceBytes = growthOfEdits(bytes, valueStart, valueEnd) + PIECE_SPARE_BYTES;
    const hasRoom = engine.reserveParts(domain, pieceBytes);
    // Freeing memory may have moved or evicted the collection itself.
    const found = isNew ? 0 : engine.findCopy(domain, bytes, keyStart, keyLength);
    const ref = hasRoom
      ? collections.apply(domain, bytes, keyStart, keyLength, valueStart, valueEnd, found)
      : 0;
    if (ref === 0) {
      const left = engine.findCopy(domain, bytes, keyStart, keyLength);
      if (left !== 0) engine.remove(domain, left);
      this.withoutRoom++;
    } else if ((collections.flagsOf(ref) & IS_PARTIAL) === 0) {
      engine.setDeadline(domain, ref, deadlineMs);
      this.loaded++;
    } else {
      this.#isInCollection = true;
      if (asCopies) engine.setDeadline(domain, ref, LONG_AGO);
    }
  }
}
