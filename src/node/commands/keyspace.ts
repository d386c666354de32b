/** `KEYS` and `SCAN`. */
import { SLOT_COUNT } from '../../model/index.ts';
import { writeArrayHeader, writeBulk, writeBulkText } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { globWork, type GlobMatcher } from '../request/glob.ts';
import { matcherOf } from './options/pattern.ts';
import { afterSign, runEnd, ZEROS } from '../request/doubles.ts';
import { latin1 } from '../request/request.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { slotIn } from '../slots.ts';
import { BYTES_AT_ONCE, STEP_BYTES, STEP_ITEMS, type Rest, type Work } from '../exec/work.ts';
import { replyInSteps } from '../exec/reading.ts';
import { typeNameOf } from './collections/types.ts';

const group = 'generic';

/** The most buckets that one `SCAN` visits, whatever its COUNT. */
const SCAN_BUCKETS_MAX = 10_000;
const SCAN_COUNT_DEFAULT = 10;
const CURSOR_DIGITS_MAX = 20;
const CURSOR_MAX = 2n ** 64n - 1n;
const MINUS = 0x2d;

export type KeyFilter = (octets: Uint8Array, start: number, end: number) => boolean;

/** A transaction or script of a one-shard namespace was routed to its shard, whatever the endpoint. */
export const seesAllKeys = ({ domain }: Call, { atomic }: NodeParts): boolean =>
  atomic.hasParts && domain.slot >= 0;

/**
 * Accepts only keys that the client's endpoint serves (primary or replica shards) and that its user
 * may see. Undefined if no filter is needed.
 */
export function shownOnly(call: Call, node: NodeParts): KeyFilter | undefined {
  const { cluster } = node;
  if (cluster === undefined) return undefined;
  const { routing } = cluster;
  const { domain } = call;
  if (seesAllKeys(call, node)) return seenBy(call, () => true);
  // A read of one slot outlasts a promotion, so its answer is fixed now.
  if (domain.slot >= 0) {
    const isShown = routing.isShownTo(call.session, domain.slot);
    return seenBy(call, () => isShown);
  }
  const { shownMap } = node.atomic;
  return seenBy(call, (octets, start, end) => {
    const slot = slotIn(domain, octets, start, end);
    return shownMap ? routing.leadsIn(shownMap, slot) : routing.isShownTo(call.session, slot);
  });
}

/** Narrows `accepts` to the keys that the client's user may see. */
export function seenBy({ session }: Call, accepts: KeyFilter): KeyFilter {
  const access = session.user?.access;
  if (access === undefined) return accepts;
  return (octets, start, end) => accepts(octets, start, end) && access.sees(octets, start, end);
}

/** Visits up to `countMax` of the keys that `accepts` matches, and returns their number. */
export function* eachKey(
  { engine, domain }: Call,
  accepts: KeyFilter,
  countMax = Infinity,
  visit?: (octets: Uint8Array, start: number, end: number) => void,
  firstCursor = 0,
): Work<number> {
  const { arena } = engine;
  let [count, cursor, buckets, bytes] = [0, firstCursor, 0, 0];
  const found = (ref: number): void => {
    const octets = arena.octets(ref);
    const start = arena.keyStart(ref);
    const end = start + arena.keyLength(ref);
    bytes += end - start;
    if (count >= countMax || !accepts(octets, start, end)) return;
    count++;
    if (visit !== undefined) engine.listed(domain, ref);
    visit?.(octets, start, end);
  };
  let workBefore = globWork();
  do {
    cursor = engine.scan(domain, cursor, found);
    if (++buckets < STEP_ITEMS && bytes + globWork() - workBefore < STEP_BYTES) continue;
    buckets = bytes = 0;
    yield;
    workBefore = globWork();
  } while (cursor !== 0 && count < countMax);
  return count;
}

/** Replies with those keys, as of one moment. */
export function replyKeysIn(
  call: Call,
  node: NodeParts,
  accepts: KeyFilter,
  countMax?: number,
): Rest {
  return replyInSteps(call, node, {
    needsLock: true,
    *write({ head, out }) {
      writeArrayHeader(
        head,
        yield* eachKey(call, accepts, countMax, (octets, start, end) =>
          writeBulk(out, octets, start, end),
        ),
      );
    },
  });
}

function keys(call: Call, node: NodeParts): Rest {
  const matches = matcherOf(call.copy(1));
  const isShown = shownOnly(call, node);
  const accepts: KeyFilter =
    isShown === undefined
      ? matches
      : (octets, start, end) => matches(octets, start, end) && isShown(octets, start, end);
  return replyKeysIn(call, node, accepts);
}

function scan(call: Call, node: NodeParts): void {
  const cursor = cursorIn(call, 1);
  if (cursor === undefined) return;
  const options = parseScanOptions(call);
  if (options === undefined) return;
  const accepts = shownOnly(call, node);
  replyScan(call, positionOf(cursor), options, { accepts, cursorAt: (next) => next.toString() });
}

/** Parses like C's `strtoul`, without trailing text. Undefined after an error reply. */
export function cursorIn(call: Call, index: number): bigint | undefined {
  const { bytes } = call;
  const [start, end] = [call.starts[index], call.ends[index]];
  const first = afterSign(bytes, start, end);
  const lead = runEnd(bytes, first, end, ZEROS);
  const digits = latin1(bytes, lead, Math.min(end, lead + CURSOR_DIGITS_MAX + 1));
  if ((first < end || start === end) && /^\d*$/.test(digits)) {
    const size = BigInt(digits);
    if (size <= CURSOR_MAX) return first > start && bytes[start] === MINUS ? -size : size;
  }
  call.fail('ERR invalid cursor');
  return undefined;
}

/** Only the low 32 bits of a cursor are its position. */
export const positionOf = (cursor: bigint): number => Number(BigInt.asUintN(32, cursor));

interface ScanOptions {
  count: number;
  matches: GlobMatcher | undefined;
  /** Only keys of this type; undefined for all. */
  type: string | undefined;
  /** Only keys in this slot. */
  slot: number | undefined;
  /** The epoch of a proxy's shard map. */
  epoch?: number;
}

/** Parses the options after the cursor. Returns undefined after an error reply. */
export function parseScanOptions(call: Call, { takesSlot = false } = {}): ScanOptions | undefined {
  const options: ScanOptions = {
    count: SCAN_COUNT_DEFAULT,
    matches: undefined,
    type: undefined,
    slot: undefined,
  };
  let patternAt = 0;
  for (let i = 2; i < call.count; i += 2) {
    const hasValue = i + 1 < call.count;
    if (hasValue && call.is(i, 'count')) {
      options.count = call.integer(i + 1);
      if (Number.isNaN(options.count)) return undefined;
      if (options.count < 1) {
        call.fail(ERRORS.syntax);
        return undefined;
      }
    } else if (hasValue && call.is(i, 'match')) {
      patternAt = i + 1;
    } else if (hasValue && call.is(i, 'type')) {
      options.type = call.word(i + 1);
    } else if (hasValue && takesSlot && call.is(i, 'epoch') && call.session.origin.routesItself) {
      options.epoch = Number(call.text(i + 1));
    } else if (hasValue && takesSlot && call.is(i, 'slot')) {
      options.slot = call.integer(i + 1, 'ERR Invalid slot');
      if (Number.isNaN(options.slot)) return undefined;
      if (options.slot < 0 || options.slot >= SLOT_COUNT) {
        call.fail('ERR Invalid slot');
        return undefined;
      }
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  if (patternAt > 0) options.matches = matcherOf(call.copy(patternAt));
  return options;
}

interface ScanView {
  /** Selects the keys visible to the caller; undefined for all. */
  readonly accepts: KeyFilter | undefined;
  /** Formats the next cursor. `next` is 0 when the scan is complete. */
  readonly cursorAt: (next: number) => string;
}

/** Scans the index from `from`, and replies with the next cursor and the keys found. */
export function replyScan(
  call: Call,
  from: number,
  options: ScanOptions,
  { accepts, cursorAt }: ScanView,
): void {
  const { arena } = call.engine;
  const found: number[] = [];
  const bucketsMax = Math.min(SCAN_BUCKETS_MAX, options.count * 10);
  let cursor = from;
  let buckets = 0;
  let seen = 0;
  // A page also ends by the bytes that it has read and compared.
  let workMax = globWork() + BYTES_AT_ONCE;
  do {
    cursor = call.engine.scan(call.domain, cursor, (ref) => {
      seen++;
      const start = arena.keyStart(ref);
      const end = start + arena.keyLength(ref);
      workMax -= end - start;
      if (options.type !== undefined && typeNameOf(call.engine, ref) !== options.type) return;
      if (accepts?.(arena.octets(ref), start, end) === false) return;
      if (options.matches?.(arena.octets(ref), start, end) === false) return;
      found.push(ref);
    });
    buckets++;
  } while (cursor !== 0 && buckets < bucketsMax && seen < options.count && globWork() < workMax);
  replyKeys(call, cursorAt(cursor), found);
}

/** @param found record refs */
export function replyKeys(call: Call, cursor: string, found: readonly number[]): void {
  const { arena } = call.engine;
  writeArrayHeader(call.out, 2);
  writeBulkText(call.out, cursor);
  writeArrayHeader(call.out, found.length);
  for (const ref of found) {
    call.engine.listed(call.domain, ref);
    const start = arena.keyStart(ref);
    writeBulk(call.out, arena.octets(ref), start, start + arena.keyLength(ref));
  }
}

export const KEYSPACE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'keys',
    scans: 'keyspace',
    isStateless: true,
    arity: 2,
    flags: ['readonly'],
    categories: ['keyspace', 'dangerous'],
    tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
    group,
    summary: 'Returns all keys that match a pattern, without blocking other tenants.',
    since: '1.0.0',
    complexity: 'O(N) with N the number of all keys',
    syntax: 'pattern',
    mayBeSlow: true,
    proxy: 'fan-out',
    needsAllKeys: false,
    run: keys,
  },
  {
    name: 'scan',
    scans: 'cursor',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output', 'request_policy:special'],
    group,
    summary: 'Returns some keys, and the cursor for the next call.',
    since: '2.8.0',
    complexity: 'O(1) per call, O(N) for all N keys',
    syntax: 'cursor [MATCH pattern] [COUNT count] [TYPE type]',
    mayBeSlow: true,
    proxy: 'scan',
    needsAllKeys: false,
    run: scan,
  },
];
