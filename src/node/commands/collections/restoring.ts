/** Restores a dumped hash, set, sorted set or list: directly if small, otherwise in steps. */
import { ElementRun, TYPE, type CollectionType } from '../../../engine/index.ts';
import {
  Parts,
  PARTS_OF_ELEMENTS,
  readDump,
  type CollectionName,
  type Restored,
} from '../../../base/rdb/index.ts';
import { writeSimpleString } from '../../../base/resp/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { Maker } from '../../exec/maker.ts';
import { parseInteger } from '../../exec/numbers.ts';
import type { Work } from '../../exec/work-in-steps.ts';
import type { NodeParts } from '../../node-parts.ts';
import { create, reserveElements } from './access.ts';
import { putScored } from './scored-members.ts';
import { doubleOf } from './scores.ts';
import { stored, storeWhole } from './whole.ts';

const BAD_FORMAT = 'ERR Bad data format';
const PAYLOAD = 3;
const SCORE_BYTES = 8;
/** Elements of a dump that are stored between two pauses. */
const RESTORED_TOGETHER = 128;
/** Restoring this much takes microseconds, or under a millisecond if highly compressed. */
const SMALL_DUMP_BYTES = 1024;
const SMALL_PARTS_MAX = 1024;
/** Up to this many names are compared with each other, which is faster than a set of them. */
const COMPARED_MAX = 32;

function typeOf(name: CollectionName): CollectionType {
  if (name === 'list') return TYPE.list;
  if (name === 'set') return TYPE.set;
  return name === 'sorted set' ? TYPE.sortedSet : TYPE.hash;
}

/** The error reply for a payload that cannot be restored. */
export function whyNotRestored(restored: Restored): string | undefined {
  switch (restored.kind) {
    case 'damaged':
      return 'ERR DUMP payload version or checksum are wrong';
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

/** Stores the collection of the payload at key 1, and replies. */
export function restoreCollection(
  call: Call,
  node: NodeParts,
  type: CollectionName,
  deadlineMs: number,
): void {
  const isSmall = call.length(PAYLOAD) <= SMALL_DUMP_BYTES && type !== 'timed hash';
  if (isSmall && restoreSmall(call, node, deadlineMs)) return;
  const make = (maker: Maker): Work => putDump(maker, call);
  storeWhole(call, node, { key: 1, type: typeOf(type), reads: [], deadlineMs, make });
}

function readPayload({ bytes, starts, ends, valueBytesMax }: Call, into: Parts): Restored {
  return readDump(bytes, valueBytesMax, starts[PAYLOAD], ends[PAYLOAD], into);
}

const smallParts = new Parts();
/** The members of a small sorted set, each followed by its score. */
const scored = new OutputBuffer(4096);
const run = new ElementRun(SMALL_PARTS_MAX);

/** Returns false, without a reply, if the dump is invalid or not small after all. */
function restoreSmall(call: Call, node: NodeParts, deadlineMs: number): boolean {
  const parts = smallParts;
  parts.clear();
  const restored = readPayload(call, parts);
  if (restored.kind !== 'collection' || parts.count > SMALL_PARTS_MAX) return false;
  const { type } = restored;
  if (type !== 'sorted set') readElements(parts, type === 'hash');
  else if (!readMembers(parts)) return false;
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
function readMembers(parts: Parts): boolean {
  const { bytes, count } = parts;
  scored.clear();
  scored.reserve(parts.startOf(count) + count * SCORE_BYTES);
  run.begin(scored.bytes);
  const isReversed = isDescending(parts);
  for (let done = 0; done < count; done += 2) {
    const at = isReversed ? count - 2 - done : done;
    const score = scoreAt(parts, at + 1);
    if (Number.isNaN(score)) return false;
    run.add(scored.length, parts.lengthOf(at), SCORE_BYTES);
    scored.append(bytes, parts.startOf(at), parts.startOf(at + 1));
    scored.words.setFloat64(scored.length, score, true);
    scored.length += SCORE_BYTES;
  }
  return true;
}

/** NaN if it is invalid. Adding 0 turns -0 into 0. */
function scoreAt(parts: Parts, index: number): number {
  if (parts.hasBinaryScores) return parts.binaryScoreAt(index) + 0;
  return doubleOf(parts.bytes, parts.startOf(index), parts.startOf(index + 1)) + 0;
}

/** For the next dump. A restore that takes several turns keeps its own. */
let spareParts: Parts | undefined;

function* putDump(maker: Maker, call: Call): Work {
  const parts = spareParts ?? new Parts();
  spareParts = undefined;
  const restored = readPayload(call, parts);
  const { reply } = maker;
  reply.failure = whyNotRestored(restored);
  if (restored.kind === 'collection') {
    const { type } = restored;
    const step = PARTS_OF_ELEMENTS[type];
    const names = parts.count > COMPARED_MAX * step ? new Set<string>() : undefined;
    const isReversed = type === 'sorted set' && isDescending(parts);
    for (let done = 0; done < parts.count && reply.failure === undefined; done += step) {
      const at = isReversed ? parts.count - step - done : done;
      const isSound =
        (type === 'list' || isNew(parts, done, step, names)) && putElement(maker, type, parts, at);
      if (!isSound) reply.failure = BAD_FORMAT;
      if ((done / step) % RESTORED_TOGETHER === RESTORED_TOGETHER - 1) yield;
    }
    if (reply.failure === undefined) writeSimpleString(reply.out, 'OK');
  }
  parts.clear();
  spareParts = parts;
}

/** Redis dumps a large sorted set in descending order, but ascending is faster to insert. */
function isDescending(parts: Parts): boolean {
  return parts.hasBinaryScores && parts.binaryScoreAt(1) > parts.binaryScoreAt(parts.count - 1);
}

/** Whether no earlier element has this name. */
function isNew(parts: Parts, at: number, step: number, names: Set<string> | undefined): boolean {
  if (names !== undefined) return names.add(parts.bufferAt(at).toString('latin1')).size > at / step;
  for (let earlier = 0; earlier < at; earlier += step)
    if (parts.areEqual(earlier, at)) return false;
  return true;
}

/** False if its score or deadline is invalid. */
function putElement(maker: Maker, type: CollectionName, parts: Parts, at: number): boolean {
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
    const score = scoreAt(parts, at + 1);
    putScored(maker, bytes, start, length, score);
    return !Number.isNaN(score);
  }
  maker.put(bytes, start, length, bytes, valueStart, valueEnd - valueStart);
  if (type === 'hash') return true;
  const deadlineMs = parseInteger(bytes, valueEnd, valueEnd + parts.lengthOf(at + 2));
  if (deadlineMs > 0) maker.journal.time(bytes, start, length, deadlineMs);
  return deadlineMs >= 0;
}
