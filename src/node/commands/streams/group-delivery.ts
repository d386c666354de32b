/** Writes a stream's entries to the reply of `XREADGROUP` in steps, and records them as pending. */
import {
  ID_BYTES,
  increment,
  newId,
  ownedFrom,
  type Consumer,
  type Group,
  type GroupEdit,
  type Pending,
} from '../../../engine/index.ts';
import { writeArrayHeader, writeNullArray } from '../../../base/resp/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { evictFor } from '../../exec/reservations.ts';
import { STEP_BYTES, STEP_ITEMS, type Work } from '../../exec/work.ts';
import type { NodeParts } from '../../node-parts.ts';
import { reservedFor } from '../collections/access.ts';
import { replaceHeader } from '../collections/replies.ts';
import {
  consumerOf,
  editGroup,
  finishGroup,
  nameIn,
  openGroup,
  pendingBytes,
} from './group-access.ts';
import { idBuffer, idIn, writeId } from './ids.ts';
import { advanceGroup } from './read-counters.ts';
import type { ReadOptions } from './read-options.ts';
import { writeStreamName } from './reading.ts';
import { ENTRY_FRAMING_BYTES, writeEntry, writtenBytes } from './replies.ts';

/**
 * A call delivers only a batch if all its entries would not fit into a reply or into memory, or if
 * it has waited for them, since its wake-up does not yield. Each stream may still deliver one entry.
 */
const BATCH = Object.freeze({ ofStream: 1000, total: 10_000 });

export const batchOf = ({ count, first, end }: ReadOptions): number =>
  Math.min(count, BATCH.ofStream, Math.ceil(BATCH.total / (end - first)));

/** In place of a number of new entries: the consumer's pending entries after an id. */
export const HISTORY = -1;

/**
 * The streams of a request, with the number of new entries that each delivers, or `HISTORY`. An object
 * for each of very many streams would lengthen garbage collections.
 */
export interface Wanted {
  readonly keys: number[];
  readonly entries: number[];
  /** The rank of the first stream's first new entry. */
  firstRank: number | undefined;
}

const idAfter = (call: Call, { first, end }: ReadOptions, key: number): Uint8Array | undefined =>
  idIn(call, key - first + end);

interface Share {
  readonly entries: number;
  /** That of the first new entry, if it is known. */
  readonly rank: number | undefined;
  /** Whether its memory is reserved, but not yet free. */
  readonly mayEvict: boolean;
}

/** Returns whether the stream is in the reply. */
export function* readOne(
  call: Call,
  { atomic }: NodeParts,
  options: ReadOptions,
  key: number,
  share: Share,
): Work<boolean> {
  const { entries, rank, mayEvict } = share;
  const { out } = call;
  const nameStart = out.length;
  if (entries !== 0)
    writeStreamName(out, call.version, call.bytes, call.starts[key], call.ends[key]);
  const isCounted = rank !== undefined && entries !== 0;
  if (isCounted) writeArrayHeader(out, entries);
  const start = out.length;
  const after = entries === HISTORY ? idAfter(call, options, key) : undefined;
  const count = after === undefined ? entries : options.count;
  const together = Math.min(
    STEP_ITEMS,
    Math.ceil(STEP_BYTES / (call.length(options.consumer) || 1)),
  );
  let given = 0;
  for (let most = Math.min(together, count); ; yield) {
    if (mayEvict) evictFor(call, bytesOfRows(call, options, after === undefined ? most + 1 : 1));
    const edit = editGroup(call, key, options.group);
    invariant(edit !== undefined, 'a stream was evicted while it was being read');
    const consumer = consumerOf(call, key, edit, nameIn(call, options.consumer));
    const stepEnd = out.length + STEP_BYTES;
    const some =
      after === undefined
        ? deliverNew(call, edit, consumer, options, most, given === 0 ? rank : undefined)
        : replyHistory(call, edit, consumer, after, most);
    given += some;
    const isDone = given === count || (some < most && out.length < stepEnd);
    if (!isDone) atomic.join();
    finishGroup(call, key, edit);
    if (isDone) break;
    // Pending entries are looked up ahead, so ask for few if few fit.
    most = Math.min(together, count - given, 2 * some);
  }
  if (given === 0 && entries !== HISTORY) {
    // If the request names the stream twice, the first has taken the entries.
    out.length = nameStart;
    return false;
  }
  if (!isCounted) replaceHeader(out, start, start, () => writeArrayHeader(out, given));
  return true;
}

/** With `NOACK`, only the consumer of each stream is stored. */
export const storedRows = ({ isAcknowledged, first, end }: ReadOptions, rows: number): number =>
  isAcknowledged ? Math.min(rows, end - first) : rows;

/** @param rows pending entries and consumers */
export function bytesOfRows(call: Call, options: ReadOptions, rows: number): number {
  const stored = storedRows(options, rows);
  return reservedFor(stored * pendingBytes(call.length(options.consumer)), stored);
}

/** Writes at most `count` entries, fewer if they fill a step, and returns how many. */
function deliverNew(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  { isAcknowledged }: ReadOptions,
  count: number,
  rank: number | undefined,
): number {
  if (count === 0) return 0;
  const { stream } = call.engine.collections;
  const { group } = edit;
  const first = rank ?? stream.entriesBefore(group.lastId, true);
  // A request may name a stream twice.
  const most = Math.min(count, stream.count - first);
  if (most === 0) return 0;
  const ids = idBuffer(most);
  const stepEnd = call.out.length + STEP_BYTES;
  stream.seek(first);
  let given = 0;
  for (; given < most && call.out.length < stepEnd; given++) {
    if (given > 0) stream.next();
    stream.copyId(ids, given * ID_BYTES);
    writeEntry(call.out, stream);
  }
  advanceGroup(stream, group, ids, given);
  if (isAcknowledged) return given;
  edit.giveNew(consumer, ids, given, call.nowMs);
  consumer.activeMs = call.nowMs;
  return given;
}

/** The same for the consumer's pending entries after an id, which it advances. A deleted entry has only its id. */
function replyHistory(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  after: Uint8Array,
  countMax: number,
): number {
  const { out, version } = call;
  const { stream } = call.engine.collections;
  const count = Math.min(countMax, consumer.pending);
  const found = nextPending(call, edit.group, consumer.name, after, count);
  const stepEnd = out.length + STEP_BYTES;
  for (const [at, pending] of found.entries()) {
    const { id } = pending;
    if (out.length >= stepEnd) {
      after.set(found[at - 1].id);
      return at;
    }
    const before = stream.entriesBefore(id);
    if (stream.isFound) {
      stream.seek(before);
      writeEntry(out, stream);
      edit.giveAgain(consumer, pending, call.nowMs);
    } else {
      writeArrayHeader(out, 2);
      writeId(out, id);
      writeNullArray(out, version);
    }
  }
  return found.length;
}

/** The consumer's pending entries after an id, which it advances to the last of them. */
function nextPending(
  { engine }: Call,
  group: Group,
  name: Uint8Array,
  after: Uint8Array,
  countMax: number,
): Pending[] {
  const found: Pending[] = [];
  const first = newId();
  first.set(after);
  if (!increment(first) || countMax === 0) return found;
  for (const each of ownedFrom(engine.collections.stream, group, name, first)) {
    after.set(each.id);
    if (found.push(each) === countMax) break;
  }
  return found;
}

/**
 * The size of the reply. It stops counting above `bytesMax`. A history is taken to include all that
 * earlier mentions of its stream deliver.
 */
export function* replyBytesOf(
  call: Call,
  options: ReadOptions,
  { keys, entries }: Wanted,
  bytesMax: number,
): Work<number> {
  let bytes = 0;
  const delivered = new Map<string, { readonly count: number; readonly bytes: number }>();
  for (const [at, key] of keys.entries()) {
    const after = entries[at] === HISTORY ? idAfter(call, options, key) : undefined;
    const count = after === undefined ? entries[at] : options.count;
    const name = keys.length === 1 ? '' : call.text(key);
    const earlier = delivered.get(name) ?? { count: 0, bytes: 0 };
    const bytesBefore = bytes;
    if (after !== undefined && !options.isAcknowledged) bytes += earlier.bytes;
    for (let done = 0; done < count && bytes <= bytesMax; done += STEP_ITEMS) {
      const most = Math.min(STEP_ITEMS, count - done);
      const { stream } = call.engine.collections;
      const group = openGroup(call, key, options.group);
      invariant(group !== undefined, 'a stream was evicted while it was being read');
      const add = (): void => void (bytes += writtenBytes(stream));
      if (after === undefined)
        stream.walk(stream.entriesBefore(group.lastId, true) + earlier.count + done, most, 1, add);
      const pending =
        after && nextPending(call, group, nameIn(call, options.consumer), after, most);
      for (const { id } of pending ?? []) {
        const before = stream.entriesBefore(id);
        if (stream.isFound) stream.walk(before, 1, 1, add);
        else bytes += ENTRY_FRAMING_BYTES;
      }
      const isLast = done + most === count || (pending !== undefined && pending.length < most);
      // A short read of one large stream stays in its first step.
      if (!isLast || keys.length > 1) yield;
      if (isLast) break;
    }
    if (after === undefined && count > 0)
      delivered.set(name, {
        count: earlier.count + count,
        bytes: earlier.bytes + bytes - bytesBefore,
      });
  }
  return bytes;
}
