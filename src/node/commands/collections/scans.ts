/**
 * `HSCAN`, `SSCAN` and `ZSCAN`.
 *
 * The low 32 bits of a cursor are a position in hash order, which differs between processes. The
 * higher bits identify the process. Another process, as after a failover, starts over: elements may
 * then be returned twice, but none is skipped.
 */
import type { Collection } from '../../../engine/index.ts';
import { writeArrayHeader, writeBulkText, writeDouble } from '../../../base/resp/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { BYTES_AT_ONCE, STEP_BYTES } from '../../exec/work.ts';
import { globWork, type GlobMatcher } from '../../request/glob.ts';
import { matcherOf } from '../options/pattern.ts';
import type { NodeCommand } from '../../node-parts.ts';
import { cursorIn, positionOf } from '../keyspace.ts';
import { open } from './access.ts';
import { ofHash } from './hashes.ts';
import { writeName, writeValue } from './replies.ts';
import { ofSet } from './sets.ts';
import { ofSortedSet } from './sorted-sets.ts';

const COUNT_DEFAULT = 10;
/** The most elements that one call visits, whatever its COUNT. */
const COUNT_MAX = 10_000;
/** The most elements between two checks of a page's size. */
const CHECKED_TOGETHER = 16;
const POSITIONS = 2 ** 32;
/** Keeps cursors below 10^14, so that they survive `tostring` in Lua. */
const PROCESS_TAGS = 23_000;
const TAGGED = Buffer.from('cursor');
/** Buffers a reply's elements until their number is known. */
const found = new OutputBuffer(4096, 256 * 1024);

interface ScanOptions {
  count: number;
  matches: GlobMatcher | undefined;
  hasValues: boolean;
}

/** Undefined after an error reply. */
function parseOptions(call: Call): ScanOptions | undefined {
  const options: ScanOptions = { count: COUNT_DEFAULT, matches: undefined, hasValues: true };
  let patternAt = 0;
  for (let i = 3; i < call.count; i += 2) {
    if (call.is(i, 'novalues')) {
      if (call.commandName !== 'hscan') {
        call.fail('ERR NOVALUES option can only be used in HSCAN');
        return undefined;
      }
      options.hasValues = false;
      i--;
      continue;
    } else if (i + 1 < call.count && call.is(i, 'count')) {
      options.count = call.integer(i + 1);
      if (Number.isNaN(options.count)) return undefined;
      if (options.count >= 1) continue;
    } else if (i + 1 < call.count && call.is(i, 'match')) {
      patternAt = i + 1;
      continue;
    }
    call.fail(ERRORS.syntax);
    return undefined;
  }
  if (patternAt > 0) options.matches = matcherOf(call.copy(patternAt));
  return options;
}

/**
 * As in Redis, the options are parsed only if the key exists.
 *
 * @param write writes one element as `parts` reply items
 */
function scanElements<Of extends Collection>(
  call: Call,
  collection: Of,
  parts: number,
  write: (out: OutputBuffer, collection: Of) => void,
): void {
  const cursor = cursorIn(call, 2);
  if (cursor === undefined) return;
  found.length = 0;
  if (!open(call, 1, collection)) {
    reply(call, 0, 0);
    return;
  }
  const options = parseOptions(call);
  if (options === undefined) return;
  const { matches, hasValues } = options;
  let count = 0;
  const tag = 1 + ((call.engine.hash.of(TAGGED, 0, TAGGED.length) >>> 0) % PROCESS_TAGS);
  let next = Math.floor(Number(cursor) / POSITIONS) === tag ? positionOf(cursor) : 0;
  let left = Math.min(options.count, COUNT_MAX);
  // A page also ends by the bytes that it has read, compared and written.
  let workMax = globWork() + BYTES_AT_ONCE;
  const visit = (): void => {
    const { octets, nameStart, nameLength } = collection;
    left--;
    if (matches !== undefined) workMax -= nameLength;
    if (matches?.(octets, nameStart, nameStart + nameLength) === false) return;
    (hasValues ? write : writeName)(found, collection);
    count += hasValues ? parts : 1;
  };
  const together = collection.countOfAverage(STEP_BYTES, CHECKED_TOGETHER);
  do {
    // Expired fields count too, though they are not visited.
    const leftAfter = Math.max(0, left - together);
    next = collection.scan(next, left - leftAfter, visit);
    left = Math.min(left, leftAfter);
  } while (next !== 0 && left > 0 && globWork() + found.length < workMax);
  reply(call, next && tag * POSITIONS + next, count);
}

function reply(call: Call, cursor: number, count: number): void {
  writeArrayHeader(call.out, 2);
  writeBulkText(call.out, `${cursor}`);
  writeArrayHeader(call.out, count);
  call.out.append(found.bytes, 0, found.length);
  found.clear();
}

function hscan(call: Call): void {
  scanElements(call, call.engine.collections.hash, 2, (out, hash) => {
    writeName(out, hash);
    writeValue(out, hash);
  });
}

function sscan(call: Call): void {
  scanElements(call, call.engine.collections.set, 1, writeName);
}

/** Scores are bulk strings in both RESP versions. */
function zscan(call: Call): void {
  scanElements(call, call.engine.collections.sortedSet, 2, (out, set) => {
    writeName(out, set);
    writeDouble(out, set.score, 2);
  });
}

export const SCAN_COMMANDS: readonly NodeCommand[] = [
  ofSortedSet({
    name: 'zscan',
    scans: 'cursor',
    arity: -3,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary:
      'Returns some members of a sorted set with their scores, and the cursor for the next call.',
    since: '2.8.0',
    complexity: 'O(1) per call, O(N) for all N members',
    syntax: 'key cursor [MATCH pattern] [COUNT count]',
    mayBeSlow: true,
    run: zscan,
  }),
  ofSet({
    name: 'sscan',
    scans: 'cursor',
    arity: -3,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns some members of a set, and the cursor for the next call.',
    since: '2.8.0',
    complexity: 'O(1) per call, O(N) for all N members',
    syntax: 'key cursor [MATCH pattern] [COUNT count]',
    mayBeSlow: true,
    run: sscan,
  }),
  ofHash({
    name: 'hscan',
    scans: 'cursor',
    arity: -3,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns some fields of a hash with their values, and the cursor for the next call.',
    since: '2.8.0',
    complexity: 'O(1) per call, O(N) for all N fields',
    syntax: 'key cursor [MATCH pattern] [COUNT count] [NOVALUES]',
    mayBeSlow: true,
    run: hscan,
  }),
];
