/**
 * The RDB encoding of streams: listpacks of entries, each keyed by its first id, followed by the
 * stream's metadata and consumer groups.
 *
 * A listpack starts with its counts of live and deleted entries and the first entry's fields. An
 * entry starts with its flags and its id, as a delta from the listpack's.
 */
import { parseInteger } from '../resp/index.ts';
import { compareBytes, copyBytes, viewOf } from '../runtime/index.ts';
import { COMPLETE, DAMAGED, readListpack } from './packed-lists.ts';
import { Parts } from './parts.ts';
import { Span, type RdbReader } from './rdb-reader.ts';

/** Type codes of Redis 5 and 6, 7.0, 7.2, 8.6 and 8.8. Each format extends the previous one. */
const CODES = { oldest: 15, counting: 19, active: 21, producers: 26, released: 27 } as const;
const ALL_CODES: ReadonlySet<number> = new Set(Object.values(CODES));
/** The consumer of pending entries released by `XNACK`. Redis also shows an empty name. */
const NO_CONSUMER = Buffer.alloc(0);
const IS_DELETED = 1;
export const HAS_FIRST_FIELDS = 2;
export const NUMBER_AT = 8;
const ID_BYTES = 16;
const TIME_BYTES = 8;
/** Unpacked between two checks of the memory, and what a part takes as a `Buffer`. */
const UNPACKED_BYTES = 256 * 1024;
const PART_OBJECT_BYTES = 128;
const WORD = 2 ** 32;
const ZERO_ID = Buffer.alloc(ID_BYTES);

/** Uses the `Buffer` pool: creating a view of a small array would first move it off the heap. */
const newId = (): Buffer => copyOf(ZERO_ID);

interface Consumer {
  readonly name: Uint8Array;
  readonly seenMs: number;
  /** When it last received entries; -1: never. */
  readonly activeMs: number;
}

/** An entry that was delivered and not acknowledged. */
interface Pending {
  readonly id: Uint8Array;
  readonly consumer: Uint8Array;
  readonly deliveredMs: number;
  readonly times: number;
}

export interface DumpedEntry {
  readonly id: Uint8Array;
  /** Alternating fields and values. */
  readonly content: readonly Buffer[];
}

export interface DumpedGroup {
  readonly name: Uint8Array;
  readonly lastId: Uint8Array;
  /** Undefined in the oldest format. */
  readonly entriesRead: number | undefined;
  readonly consumers: readonly Consumer[];
  readonly pending: readonly Pending[];
}

export interface StreamState {
  /** Entries in the stream. */
  readonly count: number;
  readonly lastId: Uint8Array;
  readonly deletedIdMax: Uint8Array;
  readonly added: number;
  readonly groups: readonly DumpedGroup[];
}

export interface DumpedStream extends StreamState {
  readonly entries: readonly DumpedEntry[];
}

/** Formats an id as a command argument. */
export const idText = (id: Uint8Array): string => `${halfOf(id, 0)}-${halfOf(id, NUMBER_AT)}`;

export function isStreamCode(code: number): boolean {
  return ALL_CODES.has(code);
}

const halfOf = (id: Uint8Array, at: number): bigint => viewOf(id).getBigUint64(at);

/** Undefined if the stream is damaged. */
export function readStream(reader: RdbReader, code: number): DumpedStream | undefined {
  const entries: DumpedEntry[] = [];
  for (const node of streamNodesOf(reader)) {
    if (node === undefined) return undefined;
    for (const entry of node) entries.push(entry);
  }
  const state = readStreamState(reader, code);
  const isSound = state?.count === entries.length && areAscending(entries, state.lastId);
  return isSound ? Object.assign(state, { entries }) : undefined;
}

/**
 * Yields the entries of each listpack. A damaged stream ends with undefined.
 *
 * @param mayUnpack asked before a large listpack's objects take this many bytes; false ends it too
 * @param isReused whether the entries' content may be overwritten by the next listpack's. A buffer for
 *   each of very many would cause full garbage collections.
 */
export function* streamNodesOf(
  reader: RdbReader,
  mayUnpack: (bytes: number) => boolean = () => true,
  isReused = false,
): Generator<DumpedEntry[] | undefined, void> {
  const list = new Span();
  const reused = isReused ? new Parts() : undefined;
  for (let left = reader.length(); left !== 0; left--) {
    const entries: DumpedEntry[] = [];
    const first = Number.isNaN(left) ? undefined : reader.string();
    reused?.clear();
    const isSound =
      reader.locate(list) &&
      first?.length === ID_BYTES &&
      unpack(first, list, reused ?? new Parts(), entries, mayUnpack);
    yield isSound ? entries : undefined;
    if (!isSound) return;
  }
}

export function skipStreamNodes(reader: RdbReader): boolean {
  for (let left = reader.length(); left !== 0; left--) {
    if (Number.isNaN(left) || !reader.skipString() || !reader.skipString()) return false;
  }
  return true;
}

/** Reads the metadata and groups after the entries; undefined if damaged. */
export function readStreamState(reader: RdbReader, code: number): StreamState | undefined {
  const steps = streamStateOf(reader, code);
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

type Steps<Result> = Generator<undefined, Result>;

/** The consumers or pending entries between two yields. */
const ROWS_TOGETHER = 256;

/** The same in steps. */
export function* streamStateOf(reader: RdbReader, code: number): Steps<StreamState | undefined> {
  const count = reader.length();
  const lastId = readId(reader);
  const isCounting = code !== CODES.oldest;
  // Skip the first entry's id, which the entries already give.
  if (isCounting && !reader.skipLengths(2)) return undefined;
  const deletedIdMax = isCounting ? readId(reader) : newId();
  const added = isCounting ? reader.length() : count;
  const groups = yield* readGroups(reader, code);
  if (code >= CODES.producers && !skipProducers(reader)) return undefined;
  const isSound = added >= count;
  if (!isSound || lastId === undefined || deletedIdMax === undefined || groups === undefined) {
    return undefined;
  }
  return { count, lastId, deletedIdMax, added, groups };
}

/** Skips the metadata and groups, checking only their structure. */
export function skipStreamState(reader: RdbReader, code: number): boolean {
  const isCounting = code !== CODES.oldest;
  // The count and last id; then the first id, the highest deleted id and the number ever added.
  if (!reader.skipLengths(isCounting ? 8 : 3)) return false;
  for (let groups = reader.length(); groups !== 0; groups--) {
    if (Number.isNaN(groups) || !skipGroup(reader, code)) return false;
  }
  return code < CODES.producers || skipProducers(reader);
}

function skipGroup(reader: RdbReader, code: number): boolean {
  if (!reader.skipString() || !reader.skipLengths(code === CODES.oldest ? 2 : 3)) return false;
  for (let pending = reader.length(); pending !== 0; pending--) {
    const isSound = reader.skip(ID_BYTES + TIME_BYTES) && reader.skipLengths(1);
    if (Number.isNaN(pending) || !isSound) return false;
  }
  for (let consumers = reader.length(); consumers !== 0; consumers--) {
    const hasHead = reader.skipString() && reader.skip(TIME_BYTES * (code >= CODES.active ? 2 : 1));
    if (Number.isNaN(consumers) || !hasHead || !skipIds(reader)) return false;
  }
  return code < CODES.released || skipIds(reader);
}

const skipIds = (reader: RdbReader): boolean => reader.skip(reader.length() * ID_BYTES);

/** Skips Redis' deduplication state for `XADD … IDMP`, which a node does not support. */
function skipProducers(reader: RdbReader): boolean {
  if (!reader.skipLengths(2)) return false;
  for (let producers = reader.length(); producers !== 0; producers--) {
    if (Number.isNaN(producers) || !reader.skipString()) return false;
    for (let ids = reader.length(); ids !== 0; ids--) {
      if (Number.isNaN(ids) || !reader.skipString() || !reader.skipLengths(2)) return false;
    }
  }
  return reader.skipLengths(2);
}

/** Whether the ids ascend, from above `after` to at most `lastId`. */
export function areAscending(
  entries: readonly DumpedEntry[],
  lastId: Uint8Array,
  after: Uint8Array = ZERO_ID,
): boolean {
  let before = after;
  for (const { id } of entries) {
    if (compareBytes(before, 0, ID_BYTES, id, 0, ID_BYTES) >= 0) return false;
    before = id;
  }
  return compareBytes(before, 0, ID_BYTES, lastId, 0, ID_BYTES) <= 0;
}

function readId(reader: RdbReader): Uint8Array | undefined {
  const id = newId();
  return reader.copyLength(id, 0) && reader.copyLength(id, NUMBER_AT) ? id : undefined;
}

/** Adds a part's decimal value to one half of an id, modulo 2^64; false if it is not a number. */
function addToHalf(id: Buffer, at: number, parts: Parts, index: number): boolean {
  const small = integerAt(parts, index);
  if (Math.abs(small) < WORD) {
    const low = id.readUInt32BE(at + 4) + small;
    id.writeUInt32BE((id.readUInt32BE(at) + Math.floor(low / WORD)) >>> 0, at);
    id.writeUInt32BE(low >>> 0, at + 4);
    return true;
  }
  const text = index < parts.count ? parts.bufferAt(index).toString('latin1') : '';
  if (!/^-?\d{1,20}$/.test(text)) return false;
  id.writeBigUInt64BE(BigInt.asUintN(64, id.readBigUInt64BE(at) + BigInt(text)), at);
  return true;
}

/** NaN if it is no integer, or beyond the last part. */
function integerAt(parts: Parts, index: number): number {
  if (index >= parts.count) return NaN;
  const start = parts.startOf(index);
  return parseInteger(parts.bytes, start, start + parts.lengthOf(index));
}

/** Adds the entries of a listpack; false if it is damaged. */
function unpack(
  first: Buffer,
  list: Span,
  parts: Parts,
  entries: DumpedEntry[],
  mayUnpack: (bytes: number) => boolean,
): boolean {
  parts.sizeMax = UNPACKED_BYTES;
  let next = readListpack(list, parts);
  while (next !== COMPLETE) {
    if (next === DAMAGED || !mayUnpack(parts.count * PART_OBJECT_BYTES)) return false;
    parts.sizeMax = parts.size + UNPACKED_BYTES;
    next = readListpack(list, parts, next);
  }
  const live = integerAt(parts, 0);
  const deleted = integerAt(parts, 1);
  const fieldCount = integerAt(parts, 2);
  if (!(live >= 0 && deleted >= 0 && fieldCount >= 0 && fieldCount < parts.count - 3)) return false;
  const fields: Buffer[] = [];
  let at = 3;
  while (fields.length < fieldCount) fields.push(parts.bufferAt(at++));
  at++;
  for (let left = live + deleted; left > 0; left--) {
    const flags = integerAt(parts, at++);
    const id = copyOf(first);
    const hasId = addToHalf(id, 0, parts, at++) && addToHalf(id, NUMBER_AT, parts, at++);
    const isAlike = (flags & HAS_FIRST_FIELDS) !== 0;
    const own = isAlike ? fieldCount : integerAt(parts, at++);
    const isSound = hasId && !Number.isNaN(flags) && own > 0;
    if (!isSound || at + (isAlike ? own : 2 * own) >= parts.count) return false;
    const content: Buffer[] = [];
    for (let field = 0; field < own; field++) {
      content.push(isAlike ? fields[field] : parts.bufferAt(at++), parts.bufferAt(at++));
    }
    at++;
    if ((flags & IS_DELETED) === 0) entries.push({ id, content });
  }
  return at === parts.count;
}

function* readGroups(reader: RdbReader, code: number): Steps<DumpedGroup[] | undefined> {
  const groups: DumpedGroup[] = [];
  const count = reader.length();
  while (groups.length < count) {
    const group = yield* readGroup(reader, code);
    if (group === undefined) return undefined;
    groups.push(group);
    yield;
  }
  return Number.isNaN(count) ? undefined : groups;
}

function* readGroup(reader: RdbReader, code: number): Steps<DumpedGroup | undefined> {
  const name = reader.string();
  const lastId = readId(reader);
  const entriesRead = code === CODES.oldest ? undefined : reader.length();
  const delivered = new Map<string, Omit<Pending, 'consumer'>>();
  for (let left = reader.length(); left !== 0; left--) {
    const id = reader.take(ID_BYTES);
    const deliveredMs = reader.time();
    const times = reader.length();
    if (id === undefined || Number.isNaN(left + deliveredMs + times)) return undefined;
    delivered.set(id.toString('latin1'), { id: copyOf(id), deliveredMs, times });
    if (left % ROWS_TOGETHER === 0) yield;
  }
  const consumers: Consumer[] = [];
  const pending: Pending[] = [];
  const count = reader.length();
  while (consumers.length < count) {
    const consumer = reader.string();
    const seenMs = reader.time();
    const activeMs = code >= CODES.active ? reader.time() : seenMs;
    if (consumer === undefined || Number.isNaN(seenMs + activeMs)) return undefined;
    consumers.push({ name: consumer, seenMs, activeMs });
    if (!(yield* readOwned(reader, delivered, consumer, pending))) return undefined;
    if (consumers.length % ROWS_TOGETHER === 0) yield;
  }
  const ownedCount = pending.length;
  if (code >= CODES.released && !(yield* readOwned(reader, delivered, NO_CONSUMER, pending)))
    return undefined;
  if (pending.length > ownedCount && !consumers.some((consumer) => consumer.name.length === 0)) {
    consumers.push({ name: NO_CONSUMER, seenMs: 0, activeMs: -1 });
  }
  // Every pending entry must have a consumer.
  const isSound = delivered.size === 0 && !Number.isNaN(count + (entriesRead ?? 0));
  if (!isSound || name === undefined || lastId === undefined) return undefined;
  // It is signed, and -1 stands for unknown.
  const read = entriesRead !== undefined && entriesRead > 2 ** 63 ? -1 : entriesRead;
  return { name, lastId, entriesRead: read, consumers, pending };
}

/** Moves the consumer's entries from `delivered` to `pending`; false if one is not there. */
function* readOwned(
  reader: RdbReader,
  delivered: Map<string, Omit<Pending, 'consumer'>>,
  consumer: Buffer,
  pending: Pending[],
): Steps<boolean> {
  for (let left = reader.length(); left !== 0; left--) {
    const key = reader.take(ID_BYTES)?.toString('latin1') ?? '';
    const found = delivered.get(key);
    if (found === undefined || Number.isNaN(left)) return false;
    delivered.delete(key);
    const { id, deliveredMs, times } = found;
    if (pending.push({ id, deliveredMs, times, consumer }) % ROWS_TOGETHER === 0) yield;
  }
  return true;
}

function copyOf(bytes: Uint8Array): Buffer {
  const id = Buffer.allocUnsafe(ID_BYTES);
  copyBytes(bytes, 0, id, 0, ID_BYTES);
  return id;
}
