/**
 * The encoding of a replication stream. It carries the effects of commands, never the commands.
 * SET, SETEX and DEL give a key's entire new state, so they are idempotent and the last one wins.
 *
 *     SET    1 u8 | key length u24 | namespace u32 | value length u32 | key | value
 *     DEL    2 u8 | key length u24 | namespace u32 | key
 *     SETEX  3 u8 | key length u24 | namespace u32 | value length u32 | deadline u64 | key | value
 *     EDIT   4 u8 | key length u24 | namespace u32 | edits length u32 | deadline u64 | key | edits
 *     PATCH  5 u8 | key length u24 | namespace u32 | patch length u32 | deadline u64 | key | patch
 *
 * Numbers are big-endian; a deadline is an expiry time in Unix milliseconds. EDIT is a delta of a
 * collection (`engine/collections/journal.ts`), and PATCH of a long string (`string-patches.ts`).
 * Their deadline may be 0, for none.
 */
import { EDIT as EDITS, removedFirst, type Engine } from '../../engine/index.ts';
import { copyBytes, type OutputBuffer, viewOf } from '../../base/runtime/index.ts';
import { PIECE_BYTES } from './long-block.ts';
import { putUint64, uint64 } from './integers.ts';
import { bytesOfPatch, lengthIfExtended, type Ranges, writePatch } from './string-patches.ts';

const SET = 1;
const DEL = 2;
const SETEX = 3;
const EDIT = 4;
const PATCH = 5;

const KIND_SHIFT = 24;
const KEY_LENGTH_MASK = 0xff_ffff;
const DEL_HEADER_BYTES = 8;
const SET_HEADER_BYTES = 12;
const SETEX_HEADER_BYTES = 20;

/** @param deadlineMs 0: never */
export function bytesOfSet(keyLength: number, valueLength: number, deadlineMs: number): number {
  const headerBytes = deadlineMs === 0 ? SET_HEADER_BYTES : SETEX_HEADER_BYTES;
  return headerBytes + keyLength + valueLength;
}

export function bytesOfDel(keyLength: number): number {
  return DEL_HEADER_BYTES + keyLength;
}

/** Writes a SET or SETEX of `bytesOfSet` bytes at `at`. In `source` the value follows the key. */
export function writeSet(
  bytes: Uint8Array,
  at: number,
  namespace: number,
  source: Uint8Array,
  keyStart: number,
  keyLength: number,
  valueLength: number,
  deadlineMs: number,
): void {
  const view = viewOf(bytes);
  const hasDeadline = deadlineMs !== 0;
  view.setInt32(at, ((hasDeadline ? SETEX : SET) << KIND_SHIFT) | keyLength);
  view.setInt32(at + 4, namespace);
  view.setInt32(at + 8, valueLength);
  if (hasDeadline) putUint64(view, at + 12, deadlineMs);
  const headerBytes = hasDeadline ? SETEX_HEADER_BYTES : SET_HEADER_BYTES;
  copyBytes(source, keyStart, bytes, at + headerBytes, keyLength + valueLength);
}

/** Appends a string's current value, or only `ranges` if nothing else has changed. */
export function appendRecord(
  out: OutputBuffer,
  namespace: number,
  arena: Engine['arena'],
  ref: number,
  ranges?: Ranges,
): void {
  const patchBytes = ranges === undefined ? 0 : bytesOfPatchEffect(arena, ref, ranges);
  if (ranges !== undefined && patchBytes > 0) {
    out.reserve(patchBytes);
    writePatchEffect(out.bytes, out.length, namespace, arena, ref, ranges);
    out.length += patchBytes;
    return;
  }
  const keyLength = arena.keyLength(ref);
  const valueLength = arena.valueLength(ref);
  const deadlineMs = arena.deadline(ref);
  const length = bytesOfSet(keyLength, valueLength, deadlineMs);
  out.reserve(length);
  writeSet(
    out.bytes,
    out.length,
    namespace,
    arena.octets(ref),
    arena.keyStart(ref),
    keyLength,
    valueLength,
    deadlineMs,
  );
  out.length += length;
}

/** Appends a SET or SETEX without the bytes of its value, which must follow. */
export function appendRecordHead(
  out: OutputBuffer,
  namespace: number,
  arena: Engine['arena'],
  ref: number,
): void {
  const keyLength = arena.keyLength(ref);
  const deadlineMs = arena.deadline(ref);
  const length = bytesOfSet(keyLength, 0, deadlineMs);
  out.reserve(length);
  const { bytes, length: at } = out;
  writeSet(bytes, at, namespace, arena.octets(ref), arena.keyStart(ref), keyLength, 0, deadlineMs);
  out.words.setInt32(at + 8, arena.valueLength(ref));
  out.length += length;
}

export function bytesOfEdit(keyLength: number, editsLength: number): number {
  return SETEX_HEADER_BYTES + keyLength + editsLength;
}

/** Writes the start of an EDIT of the collection in a record. Returns where its edits belong. */
export function writeEditHead(
  bytes: Uint8Array,
  at: number,
  namespace: number,
  arena: Engine['arena'],
  ref: number,
  editsLength: number,
): number {
  const view = viewOf(bytes);
  const keyLength = arena.keyLength(ref);
  view.setInt32(at, (EDIT << KIND_SHIFT) | keyLength);
  view.setInt32(at + 4, namespace);
  view.setInt32(at + 8, editsLength);
  putUint64(view, at + 12, arena.deadline(ref));
  const keyAt = at + SETEX_HEADER_BYTES;
  copyBytes(arena.octets(ref), arena.keyStart(ref), bytes, keyAt, keyLength);
  return keyAt + keyLength;
}

/** Appends an EDIT without the bytes of its edits, which must follow. */
export function appendEditHead(
  out: OutputBuffer,
  namespace: number,
  arena: Engine['arena'],
  ref: number,
  edits: OutputBuffer,
): void {
  out.reserve(bytesOfEdit(arena.keyLength(ref), 0));
  out.length = writeEditHead(out.bytes, out.length, namespace, arena, ref, edits.length);
}

export const appendEdit: typeof appendEditHead = (out, namespace, arena, ref, edits) => {
  appendEditHead(out, namespace, arena, ref, edits);
  out.append(edits.bytes, 0, edits.length);
};

/** The size of a string's PATCH effect; 0 if the patch is no smaller than the value. */
export function bytesOfPatchEffect(arena: Engine['arena'], ref: number, ranges: Ranges): number {
  const bytes = bytesOfPatch(ranges);
  return bytes < arena.valueLength(ref) ? bytesOfEdit(arena.keyLength(ref), bytes) : 0;
}

/** Writes a PATCH of `bytesOfPatchEffect` bytes at `at`. */
export function writePatchEffect(
  bytes: Uint8Array,
  at: number,
  namespace: number,
  arena: Engine['arena'],
  ref: number,
  ranges: Ranges,
): void {
  const view = viewOf(bytes);
  const keyLength = arena.keyLength(ref);
  view.setInt32(at, (PATCH << KIND_SHIFT) | keyLength);
  view.setInt32(at + 4, namespace);
  view.setInt32(at + 8, bytesOfPatch(ranges));
  putUint64(view, at + 12, arena.deadline(ref));
  const keyAt = at + SETEX_HEADER_BYTES;
  copyBytes(arena.octets(ref), arena.keyStart(ref), bytes, keyAt, keyLength);
  writePatch(bytes, keyAt + keyLength, arena, ref, ranges);
}

/** Writes a removal of `bytesOfDel` bytes at `at`. */
export function writeDel(
  bytes: Uint8Array,
  at: number,
  namespace: number,
  source: Uint8Array,
  keyStart: number,
  keyLength: number,
): void {
  const view = viewOf(bytes);
  view.setInt32(at, (DEL << KIND_SHIFT) | keyLength);
  view.setInt32(at + 4, namespace);
  copyBytes(source, keyStart, bytes, at + DEL_HEADER_BYTES, keyLength);
}

/** Appends a DEL. */
export function appendRemoval(
  out: OutputBuffer,
  namespace: number,
  key: Uint8Array,
  start = 0,
  end = key.length,
): void {
  const length = bytesOfDel(end - start);
  out.reserve(length);
  writeDel(out.bytes, out.length, namespace, key, start, end - start);
  out.length += length;
}

/** Parses effects in place, without allocating. */
export class EffectReader {
  isRemoval = false;
  /** Whether the value holds edits of a collection. */
  isEdit = false;
  /** Whether the value holds a patch of a string. */
  isPatch = false;
  namespace = 0;
  keyStart = 0;
  keyLength = 0;
  valueStart = 0;
  valueLength = 0;
  /** 0: never. */
  deadlineMs = 0;

  /**
   * Reads the effect that begins at `at`.
   *
   * @returns where the next one begins; -1 if there is no whole effect before `end`
   */
  next(bytes: Uint8Array, at: number, end: number): number {
    if (at + DEL_HEADER_BYTES > end) return -1;
    const view = viewOf(bytes);
    const first = view.getInt32(at);
    const kind = first >> KIND_SHIFT;
    this.isRemoval = kind === DEL;
    this.isEdit = kind === EDIT;
    this.isPatch = kind === PATCH;
    this.keyLength = first & KEY_LENGTH_MASK;
    // Read as signed: a sum of unsigned values may exceed 32 bits, so V8 would compute with
    // doubles, and copying and hashing would take a third longer.
    this.namespace = view.getInt32(at + 4);
    this.valueLength = 0;
    this.deadlineMs = 0;
    let keyStart = at + DEL_HEADER_BYTES;
    if (kind === SET || kind === SETEX || kind === EDIT || kind === PATCH) {
      keyStart = at + (kind === SET ? SET_HEADER_BYTES : SETEX_HEADER_BYTES);
      if (keyStart > end) return -1;
      this.valueLength = view.getInt32(at + 8);
      if (this.valueLength < 0) return -1;
      if (kind !== SET) this.deadlineMs = uint64(view, at + 12);
    } else if (kind !== DEL) return -1;
    this.keyStart = keyStart;
    this.valueStart = keyStart + this.keyLength;
    const next = this.valueStart + this.valueLength;
    return next > end ? -1 : next;
  }

  /** Whether the effect copies another collection. */
  isCopy(bytes: Uint8Array): boolean {
    return this.isEdit && this.valueLength > 0 && bytes[this.valueStart] === EDITS.same;
  }

  /** Whether applying it may take long, however short it is. */
  isCostly(bytes: Uint8Array): boolean {
    const { valueStart } = this;
    const end = valueStart + this.valueLength;
    if (this.isPatch) return lengthIfExtended(bytes, valueStart, end) > PIECE_BYTES;
    if (!this.isEdit) return false;
    return this.isCopy(bytes) || removedFirst(bytes, valueStart, end) >= COSTLY_REMOVAL_MIN;
  }
}

const STEP_BYTES = 8 * 1024;
/** Each step of a long `LTRIM` removes at least this many elements. */
const COSTLY_REMOVAL_MIN = 512;
const reader = new EffectReader();

/** Whether the effects take steps to apply. */
export function isLongRun(effects: Uint8Array, start: number, end: number): boolean {
  if (end - start > PIECE_BYTES) return true;
  for (let at = start; at < end;) {
    at = reader.next(effects, at, end);
    if (at === -1) return false;
    if (reader.isCostly(effects)) return true;
  }
  return false;
}

/** The end of the step that begins at `start`; -1 if it is malformed. A long or costly effect is a step. */
export function endOfStep(effects: Uint8Array, start: number, namespaces?: Set<number>): number {
  let at = start;
  while (at < effects.length && at - start < STEP_BYTES) {
    const next = reader.next(effects, at, effects.length);
    if (next === -1) return -1;
    const isAlone = next - at > STEP_BYTES || reader.isCostly(effects);
    if (isAlone && at > start) break;
    namespaces?.add(reader.namespace);
    if (isAlone) return next;
    at = next;
  }
  return at;
}
