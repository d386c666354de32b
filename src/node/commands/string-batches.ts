/** `MGET`, `MSET` and their variants. */
import { Arena, PREFETCHED_MAX } from '../../engine/index.ts';
import { REPLIES, writeArrayHeader, writeEncoded } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { batched, type Items } from '../exec/batches.ts';
import { deadlineFrom } from './options/deadline.ts';
import { INT32_MAX, parseInteger } from '../exec/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { isUnit, parseValueOptions } from './options/value-options.ts';
import { replyStoredValue } from './strings.ts';

const group = 'string';

/** Once a reply reaches this size, its total is checked against the output limit. */
const LONG_REPLY_BYTES = 1024 * 1024;

/** With this many keys or more, a batched lookup is faster. */
const TOGETHER_MIN = 4;

function mget(call: Call, node: NodeParts): void {
  const { engine, bytes, starts, count } = call;
  if (
    count <= TOGETHER_MIN ||
    !engine.isLarge ||
    engine.prefetched.areNext(bytes, starts[1], starts[2])
  ) {
    replyValues(call, node, false);
    return;
  }
  try {
    replyValues(call, node, true);
  } finally {
    engine.prefetched.forget();
  }
}

/** Prefetches one batch of keys, starting at argument `from`. */
function prefetch(
  { engine: { prefetched }, domain, bytes, starts, ends, count }: Call,
  from: number,
): void {
  prefetched.begin(bytes);
  for (let i = from; i < Math.min(count, from + PREFETCHED_MAX); i++) {
    prefetched.add(domain, starts[i], ends[i] - starts[i]);
  }
  prefetched.lookUp();
}

function replyValues(call: Call, node: NodeParts, isTogether: boolean): void {
  const { out, count } = call;
  const start = out.length;
  let isShort = true;
  writeArrayHeader(out, count - 1);
  for (let i = 1; i < count; i++) {
    if (isTogether && i % PREFETCHED_MAX === 1) prefetch(call, i);
    const ref = call.read(i);
    if (ref === 0 || call.engine.arena.isCollection(ref)) call.null();
    else replyStoredValue(call, ref);
    if (!isShort || out.length - start + call.lent.bytes < LONG_REPLY_BYTES) continue;
    isShort = false;
    if (!canBeSent(call, node, start)) return;
  }
}

/** Whether the values fit the client's output limit. If not, replaces the reply with an error. */
function canBeSent(call: Call, node: NodeParts, start: number): boolean {
  const { replyBytesMax } = node.clientMemory;
  let bytes = 0;
  for (let i = 1; i < call.count; i++) {
    const ref = call.find(i);
    if (ref !== 0) bytes += call.engine.arena.valueLength(ref);
  }
  if (bytes <= replyBytesMax) return true;
  call.out.length = start;
  call.fail(
    `ERR the values total ${bytes} bytes, and the output limit is ${replyBytesMax} ` +
      '(max-unread, max-output): request fewer at a time',
  );
  return false;
}

function mset(call: Call): void {
  if (hasPairs(call) && storePairs(call)) call.ok();
}

function msetnx(call: Call): void {
  if (!hasPairs(call)) return;
  for (let i = 1; i < call.count && !call.isBatch; i += 2) {
    if (call.find(i) === 0) continue;
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  if (storePairs(call)) writeEncoded(call.out, REPLIES.one);
}

function hasPairs(call: Call): boolean {
  if (call.count % 2 === 1) return true;
  call.failArity();
  return false;
}

/** Stores nothing if any pair exceeds a size limit, or if the pairs cannot all fit in memory. */
function storePairs(
  call: Call,
  from = 1,
  end = call.count,
  deadlineOf: (index: number) => number = () => 0,
): boolean {
  let bytes = 0;
  for (let i = from; i < end; i += 2) {
    if (!call.fitsLimits(i, call.length(i + 1))) return false;
    bytes += Arena.bytesFor(call.length(i), call.length(i + 1));
  }
  const { allocator } = call.engine;
  if (!allocator.mayUseHeadroom && !call.hasMemoryFor(bytes)) return false;
  // The index may grow meanwhile, taking memory that was counted for the records.
  allocator.mayUseHeadroom = true;
  for (let i = from; i < end; i += 2) {
    if (!call.storeArgument(i, i + 1, deadlineOf(i))) return false;
  }
  return true;
}

function msetex(call: Call): void {
  const pairCount = call.integer(1, 'ERR invalid numkeys value');
  if (Number.isNaN(pairCount)) return;
  if (pairCount < 1 || pairCount > INT32_MAX) {
    call.fail('ERR invalid numkeys value');
    return;
  }
  const end = 2 + pairCount * 2;
  if (end > call.count) {
    call.fail('ERR wrong number of key-value pairs');
    return;
  }
  const options = parseValueOptions(call, end, 'msetex');
  if (options === undefined) return;
  const { ttl, timeIndex, onlyIfMissing, onlyIfPresent } = options;
  const deadlineMs = isUnit(ttl) ? deadlineFrom(call, timeIndex, ttl) : 0;
  if (Number.isNaN(deadlineMs)) return;
  for (let at = 2; at < end && !call.isBatch; at += 2) {
    const isThere = call.find(at) !== 0;
    if (!(onlyIfMissing && isThere) && !(onlyIfPresent && !isThere)) continue;
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  const deadlineOf = (index: number): number => {
    const ref = ttl === 'keepttl' ? call.find(index) : 0;
    return ref === 0 ? deadlineMs : call.engine.arena.deadline(ref);
  };
  if (storePairs(call, 2, end, deadlineOf)) writeEncoded(call.out, REPLIES.one);
}

/** @param mustExist whether all keys must exist, or none; undefined: either */
function pairItems(first: number, mustExist?: boolean): Items {
  return {
    ...{ first, step: 2, reply: 'last' },
    isValid: (call, at) =>
      call.isWithinLimits(at, call.length(at + 1)) &&
      (mustExist === undefined || mustExist === (call.find(at) !== 0)),
    bytesOf: (call, at) => Arena.bytesFor(call.length(at), call.length(at + 1)),
  };
}

function expiringItems(call: Call): Items | undefined {
  const end = 2 + 2 * parseInteger(call.bytes, call.starts[1], call.ends[1]);
  if (!(end > 2 && end <= call.count)) return undefined;
  let mustExist: boolean | undefined;
  for (let at = end; at < call.count; at++) {
    if (call.is(at, 'nx') || call.is(at, 'xx')) mustExist = call.is(at, 'xx');
  }
  return { ...pairItems(2, mustExist), end, isCounted: true };
}

const pairs = { first: 1, last: -1, step: 2 };

export const STRING_BATCH_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'mget',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: [{ first: 1, last: -1, step: 1, access: 'RO access' }],
    isStateless: true,
    tips: ['request_policy:multi_shard'],
    group,
    summary: 'Returns the values of several keys.',
    since: '1.0.0',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    mayBeSlow: true,
    proxy: 'shards',
    run: batched(mget, { first: 1, reply: 'array' }),
  },
  {
    name: 'mset',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [{ ...pairs, access: 'OW update' }],
    isStateless: true,
    tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
    group,
    summary: 'Sets the values of several keys.',
    since: '1.0.1',
    complexity: 'O(N) with N keys',
    syntax: 'key value [key value ...]',
    mayBeSlow: true,
    proxy: 'shards',
    isBatchable: ({ count }) => count % 2 === 1,
    run: batched(mset, pairItems(1)),
  },
  {
    name: 'msetnx',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [{ ...pairs, access: 'OW insert' }],
    isStateless: true,
    tips: ['request_policy:multi_shard', 'response_policy:agg_min'],
    group,
    summary: 'Sets the values of several keys, or of none if one of them exists.',
    since: '1.0.1',
    complexity: 'O(N) with N keys',
    syntax: 'key value [key value ...]',
    mayBeSlow: true,
    run: batched(msetnx, pairItems(1, false)),
  },
  {
    name: 'msetex',
    arity: -4,
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 2, countAt: 1, access: 'OW update' }],
    isStateless: true,
    tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
    group,
    summary: 'Sets several keys with one TTL, or none of them if a condition fails.',
    since: '8.4.0',
    complexity: 'O(N) with N keys',
    syntax:
      'numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | ' +
      'EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]',
    mayBeSlow: true,
    setsExpiry: (call) => isUnit(parseValueOptions(call, 2 + call.integer(1) * 2, 'msetex')?.ttl),
    run: batched(msetex, expiringItems),
  },
];
