/** `MGET`, `MSET` and their variants. */
import { Arena, PREFETCHED_MAX } from '../../engine/index.ts';
import { REPLIES, writeEncoded } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { itemsFrom, overItems, type Items } from '../exec/items.ts';
import { sizeAt } from '../exec/growth.ts';
import { ERRORS } from '../exec/errors.ts';
import { BYTES_AT_ONCE } from '../exec/work.ts';
import { LENT_BYTES_MIN } from '../connection/lent-values.ts';
import { FRAMING_BYTES_MAX } from './collections/reply-sizes.ts';
import { deadlineFrom } from './options/deadline.ts';
import { INT32_MAX } from '../request/numbers.ts';
import type { Handler, NodeCommand, NodeParts } from '../node-parts.ts';
import { isUnit, parseValueOptions } from './options/value-options.ts';
import { replyStoredValue } from './strings.ts';

const group = 'string';

/** Once a reply reaches this size, its total is checked against the output limit. */
const LONG_REPLY_BYTES = 1024 * 1024;

/** With this many keys or more, a batched lookup is faster. */
const TOGETHER_MIN = 4;

function mget(call: Call, node: NodeParts, from: number, to: number): number {
  const { engine, bytes, starts } = call;
  if (
    to - from < TOGETHER_MIN ||
    !engine.isLarge ||
    engine.prefetched.areNext(bytes, starts[from], starts[from + 1])
  ) {
    return replyValues(call, node, from, to, false);
  }
  try {
    return replyValues(call, node, from, to, true);
  } finally {
    engine.prefetched.forget();
  }
}

/** Prefetches one batch of keys, starting at argument `from`. */
function prefetch(
  { engine: { prefetched }, domain, bytes, starts, ends }: Call,
  from: number,
  to: number,
): void {
  prefetched.begin(bytes);
  for (let i = from; i < Math.min(to, from + PREFETCHED_MAX); i++) {
    prefetched.add(domain, starts[i], ends[i] - starts[i]);
  }
  prefetched.lookUp();
}

/** Returns how many keys are left for further steps. */
function replyValues(
  call: Call,
  node: NodeParts,
  from: number,
  to: number,
  isTogether: boolean,
): number {
  const { out } = call;
  const start = out.length;
  let isShort = true;
  for (let i = from; i < to; i++) {
    if (isTogether && (i - from) % PREFETCHED_MAX === 0) prefetch(call, i, to);
    const ref = call.read(i);
    if (ref === 0 || call.engine.arena.isCollection(ref)) call.null();
    else replyStoredValue(call, ref);
    if (!isShort || out.length - start + call.lent.bytes < LONG_REPLY_BYTES) continue;
    isShort = false;
    const { bytes, copiedBytes } = sizeOfValues(call, from, to);
    if (!canBeSent(call, node, bytes, start)) return 0;
    // Steps copy every value, so they pay only if most would be copied anyway.
    const isWorthIt = copiedBytes > Math.max(BYTES_AT_ONCE, bytes - copiedBytes);
    if (!isWorthIt || call.lent.bytes > BYTES_AT_ONCE) continue;
    call.lent.copyInto(out);
    out.reserve(bytes + (to - from) * FRAMING_BYTES_MAX);
    return to - i - 1;
  }
  return 0;
}

function sizeOfValues(
  call: Call,
  from: number,
  to: number,
): { bytes: number; copiedBytes: number } {
  const lentFrom = call.session.mayBorrow(call) ? LENT_BYTES_MIN : Infinity;
  let [bytes, copiedBytes] = [0, 0];
  for (let i = from; i < to; i++) {
    const ref = call.find(i);
    const length = ref === 0 ? 0 : call.engine.arena.valueLength(ref);
    bytes += length;
    if (length < lentFrom) copiedBytes += length;
  }
  return { bytes, copiedBytes };
}

/** Whether the values fit the client's output limit. If not, replaces the reply with an error. */
function canBeSent(call: Call, node: NodeParts, bytes: number, start: number): boolean {
  const { replyBytesMax } = node.clientMemory;
  if (bytes <= replyBytesMax) return true;
  call.out.length = start;
  call.fail(
    `ERR the values total ${bytes} bytes, and the output limit is ${replyBytesMax} ` +
      '(max-unread, max-output): request fewer at a time',
  );
  return false;
}

interface Pairs extends Items {
  /** Whether all keys must exist, or none; undefined: either. */
  readonly mustExist?: boolean | undefined;
  /** Default: no TTL. */
  readonly deadlineMs?: number;
  readonly keepsTtl?: boolean;
}

const NEW_PAIRS: Pairs = { first: 1, width: 2, mustExist: false };

/** Nothing is stored if the condition fails, or if any pair exceeds a size limit. */
function mayStore(call: Call, from: number, to: number, { mustExist }: Pairs): boolean {
  for (let at = from; mustExist !== undefined && at < to; at += 2) {
    if (mustExist === (call.find(at) !== 0)) continue;
    writeEncoded(call.out, REPLIES.zero);
    return false;
  }
  for (let at = from; at < to; at += 2) if (!call.fitsLimits(at, call.length(at + 1))) return false;
  return true;
}

function recordBytes(call: Call, from: number, to: number): number {
  let bytes = 0;
  for (let at = from; at < to; at += 2)
    bytes += Arena.bytesFor(call.length(at), call.length(at + 1));
  return bytes;
}

/** Like `recordBytes`, less the values that are replaced. */
function growthBytes(call: Call, from: number, to: number): number {
  let bytes = 0;
  for (let at = from; at < to; at += 2)
    bytes += Math.max(0, recordBytes(call, at, at + 2) - sizeAt(call, at));
  return bytes;
}

function storePairs(
  call: Call,
  _node: NodeParts,
  from: number,
  to: number,
  { deadlineMs = 0, keepsTtl }: Pairs,
): number {
  const { allocator, arena } = call.engine;
  // A long request has reserved its memory, and so has a transaction.
  if (!allocator.claim.mayUseHeadroom) {
    const bytes = recordBytes(call, from, to);
    if (!allocator.isFreeFor(call.domain, bytes) || allocator.capacity.reservedBytes > 0) {
      const addedBytes = growthBytes(call, from, to);
      if (!allocator.claimBytes(call.domain, addedBytes, addedBytes)) {
        call.fail(ERRORS.outOfMemory);
        return 0;
      }
    }
    // The index may grow meanwhile, taking memory that was counted for the records.
    allocator.claim.mayUseHeadroom = true;
  }
  for (let at = from; at < to; at += 2) {
    const ref = keepsTtl === true ? call.find(at) : 0;
    // Unlike `SET`, Redis' `MSETEX` sends this event first.
    if (deadlineMs !== 0) call.emitEvent(at, 'expire');
    if (!call.storeArgument(at, at + 1, ref === 0 ? deadlineMs : arena.deadline(ref))) break;
  }
  return 0;
}

function storing(parse: (call: Call) => Pairs | undefined, reply: Uint8Array): Handler {
  return overItems({
    parse,
    check: mayStore,
    bytesOf: growthBytes,
    run: storePairs,
    reply: (call) => writeEncoded(call.out, reply),
  });
}

function parseExpiring(call: Call): Pairs | undefined {
  const pairCount = call.integer(1, 'ERR invalid numkeys value');
  if (Number.isNaN(pairCount)) return undefined;
  if (pairCount < 1 || pairCount > INT32_MAX) return call.fail('ERR invalid numkeys value');
  const end = 2 + pairCount * 2;
  if (end > call.count) return call.fail('ERR wrong number of key-value pairs');
  const options = parseValueOptions(call, end, 'msetex');
  if (options === undefined) return undefined;
  const { ttl, timeIndex, onlyIfMissing, onlyIfPresent } = options;
  const deadlineMs = isUnit(ttl) ? deadlineFrom(call, timeIndex, ttl) : 0;
  if (Number.isNaN(deadlineMs)) return undefined;
  const mustExist = onlyIfMissing || onlyIfPresent ? onlyIfPresent : undefined;
  return { first: 2, end, width: 2, mustExist, deadlineMs, keepsTtl: ttl === 'keepttl' };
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
    run: overItems({ parse: itemsFrom(1), run: mget, reply: 'array' }),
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
    run: storing(itemsFrom(1, 2), REPLIES.ok),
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
    run: storing((call) => (call.count % 2 === 1 ? NEW_PAIRS : call.failArity()), REPLIES.one),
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
    run: storing(parseExpiring, REPLIES.one),
  },
];
