/** Restores a dumped hash, set, sorted set or list: directly if small, otherwise in steps. */
import {
  ElementRun,
  KeyHash,
  TYPE,
  type CollectionType,
  HashIndex,
} from '../../../engine/index.ts';
import {
  CollectionDump,
  Parts,
  PARTS_OF_ELEMENTS,
  readDump,
  type CollectionName,
  type Restored,
} from '../../../base/rdb/index.ts';
import { OutputBuffer, withView } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { parseInteger } from '../../request/numbers.ts';
import type { RequestArguments } from '../../request/request.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import type { NodeParts } from '../../node-parts.ts';
import { PAYLOAD, sizeCheckOf, type SizeCheck } from '../dump-limits.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { create, reserveElements, stored } from './access.ts';
import { putScored } from './scored-members.ts';
import { doubleOf } from './scores.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

export const BAD_CHECKSUM = 'ERR DUMP payload version or checksum are wrong';
export const BAD_FORMAT = 'ERR Bad data format';
const SCORE_BYTES = 8;
/** A large item is held decompressed, and again as parts. */
const ITEM_COPIES = 2;
/** A smaller value is refused only when it is stored, which may use the headroom. */
const CHECKED_BYTES_MIN = 32 * 1024;
/** Restoring this much takes microseconds, or under a millisecond if highly compressed. */
export const SMALL_DUMP_BYTES = 1024;
const SMALL_PARTS_MAX = 1024;

function typeOf(name: CollectionName): CollectionType {
  if (name === 'list') return TYPE.list;
  if (name === 'set') return TYPE.set;
  return name === 'sorted set' ? TYPE.sortedSet : TYPE.hash;
}

/** The error reply for a payload that cannot be restored. */
export function whyNotRestored(restored: Restored): string | undefined {
  switch (restored.kind) {
    case 'damaged':
      return BAD_CHECKSUM;
    case 'unknown':
      return BAD_FORMAT;
    case 'other':
      return `ERR the value is a ${restored.type}, which is not supported`;
    case 'too long':
      return ERRORS.valueTooLong;
    default:
      return undefined;
  }
}

/** Stores the payload's collection at key 1, or deletes the key if it has expired, and replies. */
export function restoreCollection(
  call: Call,
  node: NodeParts,
  type: CollectionName,
  deadlineMs: number,
): Rest {
  const isDue = deadlineMs !== 0 && deadlineMs <= call.nowMs;
  const isSmall = call.length(PAYLOAD) <= SMALL_DUMP_BYTES && type !== 'timed hash';
  if (isSmall && !isDue && restoreSmall(call, node, deadlineMs)) return;
  return storeWhole(call, node, {
    key: 1,
    type: typeOf(type),
    deadlineMs,
    workingBytes: call.length(PAYLOAD) * ITEM_COPIES,
    reply: 'ok',
    make: (maker, space) =>
      putDump(maker, { node, space, request: call.view(), isDue, check: sizeCheckOf(call) }),
  });
}

const smallParts = new Parts();
/** The members of a small sorted set, each followed by its score. */
const scored = new OutputBuffer(4096);
const run = new ElementRun(SMALL_PARTS_MAX);

/** Returns false, without a reply, if the dump is invalid or not small after all. */
function restoreSmall(call: Call, node: NodeParts, deadlineMs: number): boolean {
  const parts = smallParts;
  parts.clear();
  const { bytes, starts, ends, valueBytesMax } = call;
  const restored = readDump(bytes, valueBytesMax, starts[PAYLOAD], ends[PAYLOAD], parts);
  if (restored.kind !== 'collection' || parts.count > SMALL_PARTS_MAX) return false;
  const { type } = restored;
  if (type !== 'sorted set') readElements(parts, type === 'hash');
  else if (!readMembers(parts, fitsSmall(node, parts.count / 2, parts))) return false;
  if (type !== 'list' && run.hasEqualNames()) return false;
  const { collections } = call.engine;
  const collection = collections.of(typeOf(type));
  if (reserveElements(call, 1, run.contentBytes, run.count) && create(call, node, 1, collection)) {
    collections.putAll(collection, run);
    stored(call, 1, collection, deadlineMs);
    call.ok();
  }
  return true;
}

function readElements(parts: Parts, hasValues: boolean): void {
  run.begin(parts.bytes);
  for (let at = 0; at < parts.count; at += hasValues ? 2 : 1) {
    run.add(parts.startOf(at), parts.lengthOf(at), hasValues ? parts.lengthOf(at + 1) : 0);
  }
}

/** False if a score is invalid. */
function readMembers(parts: Parts, isSmall: boolean): boolean {
  const { bytes, count } = parts;
  scored.clear();
  scored.reserve(parts.startOf(count) + count * SCORE_BYTES);
  run.begin(scored.bytes);
  const isReversed = isDescending(parts);
  for (let done = 0; done < count; done += 2) {
    const at = isReversed ? count - 2 - done : done;
    const score = scoreAt(parts, at + 1, isSmall);
    if (Number.isNaN(score)) return false;
    run.add(scored.length, parts.lengthOf(at), SCORE_BYTES);
    scored.append(bytes, parts.startOf(at), parts.startOf(at + 1));
    scored.words.setFloat64(scored.length, score, true);
    scored.length += SCORE_BYTES;
  }
  return true;
}

/**
 * NaN if it is invalid. As in Redis, -0 becomes 0 only if the set is converted to the small encoding.
 *
 * @param isSmall whether the set fits that encoding
 */
function scoreAt(parts: Parts, index: number, isSmall: boolean): number {
  if (!parts.hasBinaryScores)
    return doubleOf(parts.bytes, parts.startOf(index), parts.startOf(index + 1));
  return isSmall ? parts.binaryScoreAt(index) + 0 : parts.binaryScoreAt(index);
}

function fitsSmall({ engine }: NodeParts, members: number, { longest }: Parts): boolean {
  const { sortedSetEntriesMax, sortedSetValueBytesMax } = engine.collections.store.limits;
  return members <= sortedSetEntriesMax && longest <= sortedSetValueBytesMax;
}

interface Restoring {
  readonly node: NodeParts;
  readonly space: Workspace;
  readonly request: RequestArguments;
  /** Whether the value has expired, so that it is only validated. */
  readonly isDue: boolean;
  readonly check: SizeCheck | undefined;
}

function* putDump(maker: Maker, restoring: Restoring): Work {
  const { node, space, request, isDue, check } = restoring;
  const { argumentBytes, starts, ends } = request;

  const payload = withView(argumentBytes.subarray(starts[PAYLOAD], ends[PAYLOAD]));
  const dump = new CollectionDump(payload, node.requestSettings.valueBytesMax);
  let problem = yield* dump.measure();
  if (problem === undefined && dump.form !== undefined) {
    if (dump.bytes > CHECKED_BYTES_MIN) {
      maker.expectedBytes = dump.bytes;
      yield;
    }
    space.reserve(dump.itemBytesMax * ITEM_COPIES);
    const { type } = dump.form;
    const parts = new Parts();
    const isNew = type === 'list' ? undefined : duplicateCheck(restoring, parts, dump.count);
    const stride = PARTS_OF_ELEMENTS[type];
    let isEmpty = true;
    problem = yield* dump.decode(parts, () => {
      isEmpty &&= parts.count === 0;
      maker.failure = check?.(parts.longest);
      const isSmall = type === 'sorted set' && fitsSmall(node, dump.count ?? 0, parts);
      for (let done = 0; done < parts.count && !isDue; done += stride) {
        const at = dump.isDescending ? parts.count - stride - done : done;
        if (isNew?.(at) === false || !putElement(maker, type, parts, at, isSmall)) return false;
      }
      return maker.failure === undefined;
    });
    if (isEmpty) problem ??= { kind: 'unknown' };
  }
  if (problem !== undefined) maker.failure ??= whyNotRestored(problem);
}

/** Redis dumps a large sorted set in descending order, but ascending is faster to insert. */
function isDescending(parts: Parts): boolean {
  return parts.hasBinaryScores && parts.binaryScoreAt(1) > parts.binaryScoreAt(parts.count - 1);
}

/**
 * Returns a test for whether the name in a part occurs for the first time. Names are compared by a
 * keyed 63-bit hash, which needs no copy of them. A dump of a million elements is wrongly refused
 * once in 18 million attempts.
 */
function duplicateCheck(
  { node, space }: Restoring,
  parts: Parts,
  count = Infinity,
): (at: number) => boolean {
  const { hash } = node.engine;
  const { random } = node.runtime;
  const secondHash = new KeyHash(random.uint32(), random.uint32());
  const index = new HashIndex(count, space);
  let second = 0;
  const isSame = (value: number): boolean => value === second;
  return (at) => {
    const [start, length] = [parts.startOf(at), parts.lengthOf(at)];
    const first = hash.of(parts.bytes, start, length);
    second = secondHash.of(parts.bytes, start, length);
    return index.findOrAdd(first, second, isSame) === undefined;
  };
}

/** False if its score or deadline is invalid. */
function putElement(
  maker: Maker,
  type: CollectionName,
  parts: Parts,
  at: number,
  isSmall: boolean,
): boolean {
  const { bytes } = parts;
  const start = parts.startOf(at);
  const length = parts.lengthOf(at);
  if (type === 'list' || type === 'set') {
    maker.put(bytes, start, length);
    return true;
  }
  const valueStart = start + length;
  const valueEnd = valueStart + parts.lengthOf(at + 1);
  if (type === 'sorted set') {
    const score = scoreAt(parts, at + 1, isSmall);
    putScored(maker, bytes, start, length, score);
    return !Number.isNaN(score);
  }
  maker.put(bytes, start, length, bytes, valueStart, valueEnd - valueStart);
  if (type === 'hash') return true;
  const deadlineMs = parseInteger(bytes, valueEnd, valueEnd + parts.lengthOf(at + 2));
  if (deadlineMs > 0) maker.journal.time(bytes, start, length, deadlineMs);
  return deadlineMs >= 0;
}
