/**
 * Corrects the estimate of a transaction that adds to a capped list, sorted set or stream: of the elements
 * that it has added or stored, no more than the cap outlast a trim.
 */
import { parseInteger } from '../request/numbers.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { bytesOfArguments } from './growth.ts';
import { elementsIn, type Elements } from './key-contents.ts';
import type { Added, KeySize } from './key-sizes.ts';
import { layoutBytesMaxOf } from './layout-growth.ts';

const ADDING = new Set(['lpush', 'rpush', 'lpushx', 'rpushx', 'zadd', 'zincrby']);
/** Removals can leave the parts of a collection half empty. */
const SPARSENESS = 2;
/** `MAXLEN ~` may stop after 100 blocks, or a million entries. It removes at least half of that. */
const TRIMMED_MAX = { blocks: 50, entries: 500_000 } as const;
const NONE_ADDED = { bytes: 0, elementBytesMax: 0 } as const;

/**
 * Notes an edit of the key.
 *
 * @param growth what the edit is estimated to add
 * @returns the part of the estimate so far that it is certain to free
 */
export function trimmedBy(call: Call, command: Command, size: KeySize, growth: number): number {
  const { fullName, spec, deniesOom } = command;
  const stream = fullName === 'xadd' || fullName === 'xtrim' ? streamEditOf(call) : undefined;
  const isAdding = fullName === 'xadd' ? stream?.isValid === true : ADDING.has(fullName);
  // Another addition may be of another type. One such as `XSETID` may make a later trim fail.
  if (deniesOom && (!isAdding || size.added?.group !== spec.group)) size.added = undefined;
  if (isAdding) {
    const added = (size.added ??= { ...NONE_ADDED, group: spec.group, entriesMax: size.count });
    const elementBytes = stream
      ? growth
      : elementsIn(call).elementBytesMax + bytesOfArguments(0, 1);
    added.bytes += growth;
    added.entriesMax++;
    added.elementBytesMax = Math.max(added.elementBytesMax, elementBytes);
  }
  const { added } = size;
  if (added?.group !== spec.group) return 0;
  const cap =
    stream?.isValid === true ? entriesLeft(call, added, stream) : rankCapOf(call, fullName);
  if (!(cap < Infinity)) return 0;
  const keptBytes =
    SPARSENESS * (Math.max(0, cap) * added.elementBytesMax + layoutBytesMaxOf(call));
  const freedBytes = Math.max(0, added.bytes - keptBytes);
  added.bytes -= freedBytes;
  return freedBytes;
}

/** What a trim may remove of a measured result, which has added `bytes` to the estimate. */
export function storedBy({ fullName, spec }: Command, result: Elements, bytes: number): Added {
  const group = fullName === 'sort' ? 'list' : spec.group;
  return { group, bytes, elementBytesMax: result.elementBytesMax, entriesMax: Infinity };
}

/** NaN if it is missing or invalid. */
const integerAt = ({ bytes, starts, ends, count }: Call, at: number): number =>
  at < count ? parseInteger(bytes, starts[at], ends[at]) : NaN;

/** The most elements that a trim by rank leaves, whatever their number before. */
function rankCapOf(call: Call, name: string): number {
  if (name !== 'ltrim' && name !== 'zremrangebyrank') return Infinity;
  const [start, stop] = [integerAt(call, 2), integerAt(call, 3)];
  if (name === 'zremrangebyrank') return start >= 0 && stop < 0 ? start - stop - 1 : Infinity;
  if (start >= 0) return stop >= 0 ? stop - start + 1 : Infinity;
  return stop >= 0 ? -start : stop - start + 1;
}

interface StreamEdit {
  readonly isValid: boolean;
  readonly cap: number;
  readonly isApproximate: boolean;
}

/** Notes and returns the most entries that the stream has after the edit. */
function entriesLeft(call: Call, added: Added, { cap, isApproximate }: StreamEdit): number {
  const block = call.engine.collections.store.limits.blockEntriesMax || Infinity;
  const removed = Math.min(TRIMMED_MAX.blocks * block, TRIMMED_MAX.entries);
  const least = isApproximate ? Math.max(cap + block, added.entriesMax - removed) : cap;
  return (added.entriesMax = Math.min(added.entriesMax, least));
}

/** Only the usual forms count as valid: no `MINID` or `LIMIT`, and the id `*`. */
function streamEditOf(call: Call): StreamEdit {
  const isAdding = call.is(0, 'xadd');
  const has = (at: number, word: string): boolean => at < call.count && call.is(at, word);
  let at = isAdding && has(2, 'nomkstream') ? 3 : 2;
  const isApproximate = has(at, 'maxlen') && has(at + 1, '~');
  let cap = Infinity;
  if (has(at, 'maxlen')) {
    at += isApproximate || has(at + 1, '=') ? 2 : 1;
    cap = integerAt(call, at++);
  }
  const rest = call.count - at;
  const isComplete = isAdding ? has(at, '*') && rest >= 3 && rest % 2 === 1 : rest === 0;
  return { isValid: cap >= 0 && isComplete, cap, isApproximate };
}
