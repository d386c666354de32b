/**
 * Applies a primary's effects on a follower. It reads a few dozen effects ahead, even past the
 * range being applied, so that the engine can prefetch their records, as `Turn` does for requests.
 */
import { REPLICATED_VALUE_BYTES_MAX } from '../../model/index.ts';
import {
  type Domain,
  EDIT,
  PREFETCHED_MAX,
  IS_PARTIAL,
  isOfOther,
  isOutdated,
  JournalReader,
  KEY_LENGTH_MAX,
  markRenewed,
  overwriteCopy,
  PATCHED_BYTES_MIN,
  setInSteps,
  growthOfEdits,
} from '../../engine/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { slotIn } from '../slots.ts';
import { copyInSteps } from './copy-in-steps.ts';
import { EffectReader } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import { PIECE_BYTES } from './long-block.ts';
import type { KeySpaces } from './shard-records.ts';
import { applyPatch, isValidPatch } from './string-patches.ts';

/** An expiry time in the past, which hides a collection until all its elements have arrived. */
const LONG_AGO = 1;
/** Overhead reserved for an edit. */
const CHANGE_BYTES = 4096;

export interface ReplicatedSpaces extends KeySpaces {
  /** Whether this namespace was deleted, as opposed to not yet known. */
  wasRemoved(namespace: number): boolean;
}

export interface ApplierOptions {
  readonly spaces: ReplicatedSpaces;
  /** Called for each key that a remote primary has changed. */
  readonly onApplied: (domain: Domain, bytes: Uint8Array, start: number, end: number) => void;
}

export class EffectApplier {
  readonly #spaces: ReplicatedSpaces;
  readonly #onApplied: ApplierOptions['onApplied'];
  readonly #reader = new EffectReader();
  /** Where the next effect begins, unless some are skipped. */
  #at = 0;
  /** The end of the effects whose keys were prefetched, and how many of those were applied. */
  #prefetchedEnd = 0;
  #place = 0;
  /** Whether the effects replace the data of an earlier full sync. */
  #isRenewing = false;

  constructor({ spaces, onApplied }: ApplierOptions) {
    this.#spaces = spaces;
    this.#onApplied = onApplied;
  }

  /** Call when the next effects are in another array. */
  begin(): void {
    this.#at = -1;
  }

  /**
   * Whether `effects[start, end)` are well-formed, belong to this shard and name known namespaces.
   * All are checked first: refused effects are sent again, and list edits must not be applied
   * twice.
   */
  isValid(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean {
    const reader = this.#reader;
    let namespace: number | undefined;
    let isOfShard = held.isBehindEpoch;
    for (let at = start; at < end;) {
      at = reader.next(effects, at, end);
      if (at === -1 || reader.keyLength > KEY_LENGTH_MAX) return false;
      if (
        reader.isPatch &&
        !isValidPatch(effects, reader.valueStart, at, REPLICATED_VALUE_BYTES_MAX)
      )
        return false;
      if (reader.namespace === namespace) continue;
      namespace = reader.namespace;
      const domain = this.#spaces.numbered(namespace);
      if (domain === undefined && !this.#spaces.wasRemoved(namespace)) return false;
      // The first effect is enough to detect a row that names the wrong shard.
      if (isOfShard || domain === undefined) continue;
      isOfShard = held.hasSlot(slotIn(domain, effects, reader.keyStart, reader.valueStart));
      if (!isOfShard) return false;
    }
    return true;
  }

  /**
   * Applies `effects[start, end)`, which are valid.
   *
   * @param isRenewing whether they replace the data of an earlier full sync
   */
  apply(
    held: HeldShard,
    effects: Uint8Array,
    start: number,
    end: number,
    isRenewing = held.isBeingRenewed,
  ): void {
    const { engine } = this.#spaces;
    engine.isApplying = true;
    this.#isRenewing = isRenewing;
    const { journal } = engine.collections.store;
    const { isOn } = journal;
    try {
      this.#applyAll(held, effects, start, end);
    } finally {
      // The node's own shards depend on both, also after an exception.
      engine.isApplying = false;
      journal.isOn = isOn;
    }
  }

  /** Applies those of the valid `effects[start, end)` whose keys are in the shard's slots. */
  applyOwn(held: HeldShard, effects: Uint8Array, start: number, end: number): void {
    const reader = this.#reader;
    let runStart = start;
    for (let at = start; at < end;) {
      const next = reader.next(effects, at, end);
      const domain = this.#spaces.numbered(reader.namespace);
      if (domain && !held.hasSlot(slotIn(domain, effects, reader.keyStart, reader.valueStart))) {
        if (runStart < at) this.apply(held, effects, runStart, at);
        runStart = next;
      }
      at = next;
    }
    if (runStart < end) this.apply(held, effects, runStart, end);
  }

  /** See `FollowerHost`. */
  *storeInSteps(held: HeldShard, effects: Uint8Array, at: number): Generator<undefined, boolean> {
    const reader = this.#reader;
    const end = reader.next(effects, at, effects.length);
    const { keyStart, valueStart, deadlineMs, namespace } = reader;
    const isCopy = reader.isCopy(effects) && !held.isBeingRenewed;
    const isString =
      end - at > PIECE_BYTES && !reader.isRemoval && !reader.isEdit && !reader.isPatch;
    const domain = isCopy || isString ? this.#spaces.numbered(namespace) : undefined;
    if (domain === undefined) return false;
    const [key, value] = [
      effects.subarray(keyStart, valueStart),
      effects.subarray(valueStart, end),
    ];
    const { engine } = this.#spaces;
    const old = isCopy ? 0 : engine.findCopy(domain, key, 0, key.length);
    if (!isCopy)
      yield* engine.allocator.prepare(value.length - (old && engine.arena.recordBytes(old)));
    if (domain.isLeaving) return false;
    const ref = yield* isCopy
      ? copyInSteps(engine, domain, key, value, deadlineMs)
      : setInSteps(engine, domain, key, value, { deadlineMs, isCopy: true });
    if (ref !== 0) this.#onApplied(domain, effects, keyStart, valueStart);
    return ref !== 0;
  }

  #applyAll(held: HeldShard, effects: Uint8Array, start: number, end: number): void {
    const reader = this.#reader;
    // The follower may have skipped effects, which invalidates the prefetched keys.
    if (start !== this.#at) this.#prefetchedEnd = start;
    let namespace: number | undefined;
    let domain: Domain | undefined;
    let at = start;
    while (at < end) {
      if (at >= this.#prefetchedEnd) this.#prefetch(effects, at);
      const next = reader.next(effects, at, end);
      invariant(next > at, 'an invalid effect is being applied');
      if (reader.namespace !== namespace) {
        namespace = reader.namespace;
        domain = this.#spaces.numbered(namespace);
      }
      const place = this.#place++;
      if (domain !== undefined && !this.#applyNext(held, domain, effects, place)) held.lack();
      at = next;
    }
    this.#at = at;
  }

  #applyNext(held: HeldShard, domain: Domain, effects: Uint8Array, place: number): boolean {
    if (this.#reader.isEdit) return this.#edit(held, domain, effects);
    if (this.#reader.isPatch) return this.#patch(held, domain, effects);
    return this.#applyOne(domain, effects, place);
  }

  /** @returns false if the string is missing, or memory is full */
  #patch(held: HeldShard, domain: Domain, effects: Uint8Array): boolean {
    const { engine } = this.#spaces;
    const { keyStart, keyLength, valueStart, deadlineMs } = this.#reader;
    const found = engine.findCopy(domain, effects, keyStart, keyLength);
    // During a full sync the string is still to come, with this change in it.
    if (found === 0 || (this.#isRenewing && isOutdated(engine, found))) return !held.isWhole;
    const ref = applyPatch(engine, domain, found, effects, this.#reader);
    if (ref === 0) {
      const left = engine.findCopy(domain, effects, keyStart, keyLength);
      if (left !== 0) engine.remove(domain, left);
    } else {
      engine.setDeadline(domain, ref, deadlineMs);
    }
    this.#onApplied(domain, effects, keyStart, valueStart);
    return ref !== 0;
  }

  /** Prefetches the keys of as many effects as possible, starting at `from`. */
  #prefetch(effects: Uint8Array, from: number): void {
    const reader = this.#reader;
    const { prefetched } = this.#spaces.engine;
    prefetched.begin(effects);
    let namespace: number | undefined;
    let domain: Domain | undefined;
    let at = from;
    for (let count = 0; count < PREFETCHED_MAX && at < effects.length; count++) {
      const next = reader.next(effects, at, effects.length);
      if (next === -1 || reader.keyLength > KEY_LENGTH_MAX) break;
      if (reader.namespace !== namespace) {
        namespace = reader.namespace;
        domain = this.#spaces.numbered(namespace);
      }
      if (domain === undefined) break;
      prefetched.add(domain, reader.keyStart, reader.keyLength);
      at = next;
    }
    this.#prefetchedEnd = at;
    this.#place = 0;
    prefetched.lookUp();
  }

  /**
   * Applies the reader's current SET, SETEX or DEL.
   *
   * @returns false if memory is full: the key would be a miss if this node were promoted
   */
  #applyOne(domain: Domain, effects: Uint8Array, place: number): boolean {
    const { engine } = this.#spaces;
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#reader;
    // A patch with a later deadline may follow for a long string.
    const isExpired = deadlineMs !== 0 && deadlineMs <= engine.nowMs;
    const isOver = this.#reader.isRemoval || (isExpired && valueLength < PATCHED_BYTES_MIN);
    const isStored = !isOver && this.#store(domain, effects, place);
    if (!isStored) {
      // `findCopy` also finds a record that has expired here, or a partial collection.
      const ref = engine.findCopy(domain, effects, keyStart, keyLength);
      if (ref !== 0) engine.remove(domain, ref);
    }
    this.#onApplied(domain, effects, keyStart, valueStart);
    return isStored || isOver;
  }

  /**
   * Replays edits on the replica of a collection.
   *
   * @returns false if the collection is missing, or memory is full
   */
  #edit(held: HeldShard, domain: Domain, effects: Uint8Array): boolean {
    const { engine } = this.#spaces;
    const { arena, collections } = engine;
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#reader;
    if (valueLength > 0 && isOfOther(effects[valueStart])) {
      return this.#becomeOther(held, domain, effects);
    }
    const found = engine.findCopy(domain, effects, keyStart, keyLength);
    const isNew = valueLength > 0 && effects[valueStart] === EDIT.begin;
    const isCurrent = found !== 0 && !(this.#isRenewing && isOutdated(engine, found));
    // During a full sync the collection is still to come, with this change in it.
    if (!isNew && !(isCurrent && arena.isCollection(found))) return !held.isWhole;
    const end = valueStart + valueLength;
    const { freed } = arena;
    const hasRoom = engine.reserveParts(
      domain,
      growthOfEdits(effects, valueStart, end) + CHANGE_BYTES,
    );
    // Freeing memory may have moved it.
    const old =
      arena.freed === freed ? found : engine.findCopy(domain, effects, keyStart, keyLength);
    const ref = hasRoom
      ? collections.apply(
          domain,
          effects,
          keyStart,
          keyLength,
          valueStart,
          end,
          isCurrent ? old : 0,
        )
      : 0;
    if (ref === 0) {
      const left = engine.findCopy(domain, effects, keyStart, keyLength);
      if (left !== 0) engine.remove(domain, left);
    } else {
      const isPartial = (collections.flagsOf(ref) & IS_PARTIAL) !== 0;
      if (isNew && this.#isRenewing) markRenewed(engine, ref);
      engine.setDeadline(domain, ref, isPartial ? LONG_AGO : deadlineMs);
    }
    this.#onApplied(domain, effects, keyStart, valueStart);
    return ref !== 0;
  }

  /** Renames or copies a collection. During a full sync the primary sends it again. */
  #becomeOther(held: HeldShard, domain: Domain, effects: Uint8Array): boolean {
    const { engine } = this.#spaces;
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#reader;
    const edits = new JournalReader();
    edits.begin(effects, valueStart, valueStart + valueLength);
    if (!edits.next()) return false;
    const { nameStart, nameLength } = edits;
    const isThere = (ref: number): boolean =>
      ref !== 0 && engine.arena.isCollection(ref) && !(this.#isRenewing && isOutdated(engine, ref));
    const { arena, collections } = engine;
    const isSame = edits.kind === EDIT.same;
    const old = engine.findCopy(domain, effects, nameStart, nameLength);
    const partBytes = isSame && isThere(old) ? arena.partBytes(old) : 0;
    const hasRoom =
      engine.reserveParts(domain, partBytes + CHANGE_BYTES) &&
      engine.reserve(domain, keyLength, CHANGE_BYTES);
    // Freeing memory may have moved it.
    const from = engine.findCopy(domain, effects, nameStart, nameLength);
    let ref = 0;
    if (hasRoom && isThere(from))
      ref = collections[isSame ? 'copy' : 'rename'](domain, from, effects, keyStart, keyLength);
    if (ref !== 0) {
      if (this.#isRenewing) markRenewed(engine, ref);
      engine.setDeadline(domain, ref, deadlineMs);
    } else {
      const left = engine.findCopy(domain, effects, keyStart, keyLength);
      if (left !== 0) engine.remove(domain, left);
    }
    this.#onApplied(domain, effects, keyStart, valueStart);
    return ref !== 0 || !held.isWhole;
  }

  /** @returns false if memory is full */
  #store(domain: Domain, effects: Uint8Array, place: number): boolean {
    const { engine } = this.#spaces;
    const { keyStart, keyLength, valueStart, valueLength, deadlineMs } = this.#reader;
    if (
      !this.#isRenewing &&
      overwriteCopy(engine, domain, place, effects, valueStart, valueLength, deadlineMs)
    ) {
      return true;
    }
    const ref = engine.set(
      domain,
      effects,
      keyStart,
      keyLength,
      effects,
      valueStart,
      valueLength,
      deadlineMs,
    );
    if (ref !== 0 && this.#isRenewing) markRenewed(engine, ref);
    return ref !== 0;
  }
}
