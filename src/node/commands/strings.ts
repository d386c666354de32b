/** Reading and writing whole values. */
import {
  REPLIES,
  writeBulk,
  writeBulkHeader,
  writeEncoded,
  writeInteger,
  parseInteger,
} from '../../base/resp/index.ts';
import { LENT_BYTES_MIN } from '../connection/lent-values.ts';
import type { Call } from '../exec/call.ts';
import { cut } from '../exec/items.ts';
import { sizeAt } from '../exec/growth.ts';
import { lacksRoom } from '../exec/reservations.ts';
import { BYTES_AT_ONCE, STEP_BYTES, type Rest, type Work } from '../exec/work.ts';
import { accessOfSet } from './options/key-options.ts';
import type { Arguments } from '../request/request.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { deadlineFrom, type DeadlineUnit } from './options/deadline.ts';
import { holds } from './options/value-conditions.ts';
import { isUnit, parseValueOptions, type ValueOptions } from './options/value-options.ts';
import { storeString } from './long-strings.ts';
import { fitsReply } from './collections/reply-sizes.ts';

const group = 'string';
const NOTHING = new Uint8Array(0);
const LINE_END = Uint8Array.of(0x0d, 0x0a);

/** Writes a record's value as the reply. */
export function replyValue(call: Call, ref: number): void {
  const { arena } = call.engine;
  const start = arena.valueStart(ref);
  writeBulk(call.out, arena.octets(ref), start, start + arena.valueLength(ref));
}

/** Like `replyValue`, for a command that only reads: a large value is sent from its record. */
export function replyStoredValue(call: Call, ref: number): void {
  const length = call.engine.arena.valueLength(ref);
  if (length >= LENT_BYTES_MIN && call.session.mayBorrow(call)) lendValue(call, ref, length);
  else replyValue(call, ref);
}

function lendValue({ out, lent, engine }: Call, ref: number, length: number): void {
  writeBulkHeader(out, length);
  lent.add(out, engine.arena.loans.lend(ref));
  writeEncoded(out, LINE_END);
}

function replyValueOrNull(call: Call, ref: number): void {
  if (ref === 0) call.null();
  else replyValue(call, ref);
}

/** Whether a write may return a record's value; otherwise it replies with an error. */
export function fitsValue(call: Call, node: NodeParts, ref: number): boolean {
  return ref === 0 || fitsReply(call, node, call.engine.arena.valueLength(ref));
}

function get(call: Call): void {
  const ref = call.string(call.read(1));
  if (ref === 0) call.null();
  else replyStoredValue(call, ref);
}

function set(call: Call, node: NodeParts): Rest {
  if (call.count === 3 && call.length(2) <= STEP_BYTES) {
    if (call.storeArgument(1, 2, 0)) call.ok();
    return;
  }
  const options = parseValueOptions(call, 3, 'set');
  if (options === undefined) return;
  const deadlineMs = isUnit(options.ttl) ? deadlineFrom(call, options.timeIndex, options.ttl) : 0;
  if (!Number.isNaN(deadlineMs)) return setWith(call, node, options, deadlineMs);
}

/**
 * Stores an argument at key 1, and then appends `reply`.
 *
 * @param replyStart where an error replaces what was written before
 */
function setArgument(
  call: Call,
  node: NodeParts,
  at: number,
  deadlineMs: number,
  reply: Uint8Array = REPLIES.ok,
  replyStart = call.out.length,
): Rest {
  const length = call.length(at);
  if (length > BYTES_AT_ONCE || (length > STEP_BYTES && lacksRoom(call, length - sizeAt(call, 1))))
    return setLong(call, node, at, deadlineMs, reply, replyStart);
  if (call.storeArgument(1, at, deadlineMs, replyStart)) writeEncoded(call.out, reply);
}

/** The arguments stay valid only once the work has begun. */
function* setLong(
  ...[call, node, at, deadlineMs, reply, replyStart]: Required<Parameters<typeof setArgument>>
): Work {
  const { out } = call;
  const end = out.length;
  yield* storeString(call, node, 1, call.bytesOf(at), deadlineMs, () => writeEncoded(out, reply));
  if (call.failed) cut(out, replyStart, end);
}

function setWith(call: Call, node: NodeParts, options: ValueOptions, deadlineMs: number): Rest {
  const { condition } = options;
  // The digest of a large value takes milliseconds.
  if (condition !== undefined) node.turn.checkNext();
  const old = options.repliesOld ? call.string(call.read(1)) : call.find(1);
  const isMet =
    condition === undefined ? !isPrevented(options, old !== 0) : holds(call, old, condition);
  if (isMet === undefined || (options.repliesOld && !fitsValue(call, node, old))) return;
  const replyStart = call.out.length;
  if (options.repliesOld) replyValueOrNull(call, old);
  if (!isMet) {
    if (!options.repliesOld) call.null();
    return;
  }
  if (deadlineMs !== 0 && deadlineMs <= call.nowMs && call.isWithinLimits(1, call.length(2))) {
    if (old === 0) call.missed(1);
    else call.remove(1, old);
    call.domain.expired++;
    if (!options.repliesOld) call.ok();
    return;
  }
  const keepsTtl = options.ttl === 'keepttl' && old !== 0;
  const deadline = keepsTtl ? call.engine.arena.deadline(old) : deadlineMs;
  return setArgument(
    call,
    node,
    2,
    deadline,
    options.repliesOld ? NOTHING : REPLIES.ok,
    replyStart,
  );
}

/** Whether `NX` or `XX` prevents the write. */
function isPrevented(options: ValueOptions, isThere: boolean): boolean {
  return options.onlyIfMissing ? isThere : options.onlyIfPresent && !isThere;
}

function setnx(call: Call, node: NodeParts): Rest {
  if (call.find(1) !== 0) return writeEncoded(call.out, REPLIES.zero);
  return setArgument(call, node, 2, 0, REPLIES.one);
}

function setWithDeadline(call: Call, node: NodeParts, unit: DeadlineUnit): Rest {
  const deadlineMs = deadlineFrom(call, 2, unit);
  if (!Number.isNaN(deadlineMs)) return setArgument(call, node, 3, deadlineMs);
}

function getset(call: Call, node: NodeParts): Rest {
  const ref = call.string(call.read(1));
  if (!fitsValue(call, node, ref)) return;
  const replyStart = call.out.length;
  replyValueOrNull(call, ref);
  return setArgument(call, node, 2, 0, NOTHING, replyStart);
}

function getdel(call: Call, node: NodeParts): void {
  const ref = call.string(call.read(1));
  if (!fitsValue(call, node, ref)) return;
  replyValueOrNull(call, ref);
  if (ref === 0) call.missed(1);
  else call.remove(1, ref);
}

function getex(call: Call, node: NodeParts): void {
  const options = parseValueOptions(call, 2, 'getex');
  if (options === undefined) return;
  const ref = call.string(call.read(1));
  if (ref === 0) {
    call.null();
    return;
  }
  const deadlineMs = isUnit(options.ttl) ? deadlineFrom(call, options.timeIndex, options.ttl) : 0;
  if (Number.isNaN(deadlineMs) || !fitsValue(call, node, ref)) return;
  replyValue(call, ref);
  if (options.ttl === undefined) return;
  if (deadlineMs !== 0 && deadlineMs <= call.nowMs) {
    call.remove(1, ref);
  } else if (deadlineMs !== 0 || call.engine.arena.deadline(ref) !== 0) {
    call.setDeadline(1, ref, deadlineMs);
  }
}

function strlen(call: Call): void {
  const ref = call.string(call.read(1));
  writeInteger(call.out, ref === 0 ? 0 : call.engine.arena.valueLength(ref));
}

/** In seconds or milliseconds. No node refuses a time up to this. */
const TIME_MAX = 2 ** 52;

function isValidTime({ bytes, starts, ends }: Arguments, index: number): boolean {
  const time = parseInteger(bytes, starts[index], ends[index]);
  return time > 0 && time <= TIME_MAX;
}

function isUnconditionalSet(request: Arguments): boolean {
  const { count } = request;
  if (count === 5) return isUnit(request.word(3)) && isValidTime(request, 4);
  return count === 3 || (count === 4 && request.is(3, 'keepttl'));
}

const first = { first: 1, last: 1, step: 1 };

export const STRING_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'get',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns the value of a key.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'key',
    proxy: 'near-cache',
    run: get,
  },
  {
    name: 'set',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'RW access update variable_flags', accessOf: accessOfSet }],
    isStateless: true,
    group,
    summary: 'Sets the value of a key, replacing any previous value and TTL.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax:
      'key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | ' +
      'IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
      'PXAT unix-time-milliseconds | KEEPTTL]',
    isBatchable: isUnconditionalSet,
    setsExpiry: (call) => isUnit(parseValueOptions(call, 3, 'set')?.ttl),
    run: set,
  },
  {
    name: 'setnx',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ ...first, access: 'OW insert' }],
    isStateless: true,
    group,
    summary: 'Sets the value of a key that does not exist.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'key value',
    run: setnx,
  },
  {
    name: 'setex',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'OW update' }],
    isStateless: true,
    group,
    summary: 'Sets the value of a key and its time to live, in seconds.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key seconds value',
    isBatchable: (request) => isValidTime(request, 2),
    setsExpiry: () => true,
    run: (call, node) => setWithDeadline(call, node, 'ex'),
  },
  {
    name: 'psetex',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'OW update' }],
    isStateless: true,
    group,
    summary: 'Sets the value of a key and its time to live, in milliseconds.',
    since: '2.6.0',
    complexity: 'O(1)',
    syntax: 'key milliseconds value',
    isBatchable: (request) => isValidTime(request, 2),
    setsExpiry: () => true,
    run: (call, node) => setWithDeadline(call, node, 'px'),
  },
  {
    name: 'getset',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ ...first, access: 'RW access update' }],
    isStateless: true,
    group,
    summary: 'Sets the value of a key and returns the previous value.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'key value',
    run: getset,
  },
  {
    name: 'getdel',
    arity: 2,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW access delete' }],
    isStateless: true,
    group,
    summary: 'Returns the value of a key and removes the key.',
    since: '6.2.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: getdel,
  },
  {
    name: 'getex',
    arity: -2,
    flags: ['write', 'fast'],
    keys: [{ ...first, access: 'RW access update' }],
    isStateless: true,
    group,
    summary: 'Returns the value of a key and sets or removes its TTL.',
    since: '6.2.0',
    complexity: 'O(1)',
    syntax:
      'key [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
      'PXAT unix-time-milliseconds | PERSIST]',
    event: (_, hasExpiry) => (hasExpiry ? 'expire' : 'persist'),
    run: getex,
  },
  {
    name: 'strlen',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO' }],
    isStateless: true,
    group,
    summary: 'Returns the length of a value.',
    since: '2.2.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: strlen,
  },
];
