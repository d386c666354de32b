/**
 * Corrects the estimate of a transaction that adds to a capped list, sorted set or stream: of the elements
 * that it has added, no more than the cap outlast a trim.
 */
import { parseInteger } from '../request/numbers.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { bytesOfArguments } from './growth.ts';
import { elementsIn } from './key-contents.ts';
import type { KeySize } from './key-sizes.ts';
import { LAYOUT_BYTES_MAX } from './layout-growth.ts';

const ADDING = new Set(['lpush', 'rpush', 'lpushx', 'rpushx', 'zadd', 'zincrby']);
/** Removals can leave the parts of a collection half empty. */
const SPARSENESS = 2;
/** `MAXLEN ~` removes at least this many blocks at a time. */
const TRIMMED_BLOCKS = 50;

/**
 * Notes an edit of the key.
 *
 * @param growth what the edit is estimated to add
 * @returns the part of the estimate so far that it is certain to free
 */
export function trimmedBy(call: Call, command: Command, size: KeySize, growth: number): number {
  const { fullName, spec, deniesOom } = command;
  const stream = fullName === 'xadd' || fullName === 'xtrim' ? streamEditOf(call, size) : undefined;
  const isAdding = fullName === 'xadd' ? stream?.isValid === true : ADDING.has(fullName);
  // Another addition may be of another type. One such as `XSETID` may make a later trim fail.
  if (deniesOom && (!isAdding || size.added?.group !== spec.group)) size.added = undefined;
  if (isAdding) {
    const added = (size.added ??= { group: spec.group, bytes: 0, elementBytesMax: 0 });
    const elementBytes = stream
      ? growth
      : elementsIn(call).elementBytesMax + bytesOfArguments(0, 1);
    added.bytes += growth;
    added.elementBytesMax = Math.max(added.elementBytesMax, elementBytes);
  }
  const { added } = size;
  const cap = stream?.isValid === true ? stream.cap : rankCapOf(call, fullName);
  if (added?.group !== spec.group || !(cap < Infinity)) return 0;
  const keptBytes = SPARSENESS * (Math.max(0, cap) * added.elementBytesMax + LAYOUT_BYTES_MAX);
  const freedBytes = Math.max(0, added.bytes - keptBytes);
  added.bytes -= freedBytes;
  return freedBytes;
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

/** Only the usual forms count as valid: no `MINID` or `LIMIT`, and the id `*`. */
function streamEditOf(call: Call, { count }: KeySize): { isValid: boolean; cap: number } {
  const isAdding = call.is(0, 'xadd');
  const has = (at: number, word: string): boolean => at < call.count && call.is(at, word);
  let at = isAdding && has(2, 'nomkstream') ? 3 : 2;
  let cap = Infinity;
  if (has(at, 'maxlen')) {
    const isApproximate = has(at + 1, '~');
    at += isApproximate || has(at + 1, '=') ? 2 : 1;
    cap = integerAt(call, at++);
    const block = call.engine.collections.store.limits.blockEntriesMax || Infinity;
    // New entries stay until the surplus of old ones is gone.
    if (isApproximate && cap >= 0) cap += block + count / (TRIMMED_BLOCKS * block);
  }
  const rest = call.count - at;
  const isComplete = isAdding ? has(at, '*') && rest >= 3 && rest % 2 === 1 : rest === 0;
  return { isValid: cap >= 0 && isComplete, cap };
}
