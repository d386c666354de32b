/**
 * `HGETEX`, `HSETEX` and `HGETDEL`: get or set fields while changing their TTLs or deleting them.
 */
import { REPLIES, writeEncoded } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { INT32_MAX, parseInteger } from '../../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { isUnit } from '../options/value-options.ts';
import { overItems, type Items } from '../../exec/items.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import type { DeadlineUnit } from '../options/deadline.ts';
import {
  bytesFrom,
  edit,
  editExisting,
  finish,
  leave,
  lengthsFrom,
  openToWrite,
} from './access.ts';
import {
  addingDeadlines,
  DEADLINE_BYTES,
  deadlineBytesOf,
  giveTime,
  isFuture,
  reserveDeadlines,
} from './field-deadlines.ts';
import { fieldDeadline, fieldItems } from './field-options.ts';
import { ofHash } from './hashes.ts';
import { writeValue } from './replies.ts';
import { bytesOfValues } from './reply-sizes.ts';

const OPTIONS = ['fields', 'ex', 'px', 'exat', 'pxat', 'keepttl', 'persist', 'fxx', 'fnx'];

/** The option in an argument, found without making a string; empty if it is none. */
function optionIn(call: Call, index: number): string {
  for (const word of OPTIONS) if (call.is(index, word)) return word;
  return '';
}

/** Writes the value of the field in an argument, or null; returns whether there is one. */
function replyField(call: Call, isThere: boolean, index: number): boolean {
  const { hash } = call.engine.collections;
  const has = isThere && hash.find(call.bytes, call.starts[index], call.length(index));
  if (has) writeValue(call.out, hash);
  else call.null();
  return has;
}

function parseRemoved(call: Call): Items | undefined {
  openToWrite(call, 1, call.engine.collections.hash);
  return fieldItems(call, 2);
}

function hgetdel(call: Call, _node: NodeParts, from: number, to: number): number {
  const { hash } = call.engine.collections;
  const isThere = editExisting(call, 1, hash);
  let removed = 0;
  for (let i = from; i < to; i++) {
    if (!replyField(call, isThere, i)) continue;
    hash.cutFound();
    removed++;
  }
  if (!isThere) return 0;
  if (removed === 0) leave(call, hash);
  else finish(call, 1, hash, 'hdel');
  return 0;
}

interface GetOptions extends Items {
  readonly unit: DeadlineUnit | undefined;
  readonly isPersisting: boolean;
  readonly deadlineMs: number;
}

function parseGetOptions(call: Call): GetOptions | undefined {
  openToWrite(call, 1, call.engine.collections.hash);
  const word = optionIn(call, 2);
  const unit = isUnit(word) ? word : undefined;
  const isPersisting = word === 'persist';
  const deadlineMs = unit === undefined ? 0 : fieldDeadline(call, 3, unit);
  if (Number.isNaN(deadlineMs)) return undefined;
  const items = fieldItems(call, 2 + (unit === undefined ? 0 : 2) + (isPersisting ? 1 : 0));
  return items && { first: items.first, width: 1, unit, isPersisting, deadlineMs };
}

function givesDeadlines(call: Call): boolean {
  const word = optionIn(call, 2);
  return isUnit(word) && isFuture(call, 3, word);
}

function hgetex(
  call: Call,
  _node: NodeParts,
  from: number,
  to: number,
  options: GetOptions,
): number {
  const { unit, isPersisting, deadlineMs } = options;
  const { hash } = call.engine.collections;
  if (!reserveDeadlines(call, from, to, options)) return 0;
  const isThere = editExisting(call, 1, hash);
  let changed = 0;
  for (let i = from; i < to; i++) {
    if (!replyField(call, isThere, i)) continue;
    if (unit !== undefined) giveTime(call, i, deadlineMs);
    else if (!isPersisting || hash.deadlineMs === 0) continue;
    else hash.giveDeadline(call.bytes, call.starts[i], call.length(i), 0);
    changed++;
  }
  if (!isThere) return 0;
  if (changed === 0) leave(call, hash);
  else if (isPersisting) finish(call, 1, hash, 'hpersist');
  else finish(call, 1, hash, deadlineMs > call.nowMs ? 'hexpire' : 'hdel');
  return 0;
}

interface SetOptions extends Items {
  /** Unix milliseconds; 0 if none was given. */
  deadlineMs: number;
  keepsDeadline: boolean;
  /** Whether all of the fields must exist, or none. */
  only: 'fxx' | 'fnx' | undefined;
  /** The index of the first field. */
  first: number;
}

/** Undefined after an error reply. */
function parseSetOptions(call: Call): SetOptions | undefined {
  const options: SetOptions = {
    deadlineMs: 0,
    keepsDeadline: false,
    only: undefined,
    first: 0,
    width: 2,
  };
  let hasTime = false;
  for (let i = 2; i < call.count; i++) {
    const word = optionIn(call, i);
    if (word === 'fields') return takeFields(call, i, options);
    const isTime = isUnit(word) || word === 'keepttl';
    if (isTime && hasTime) {
      call.fail('ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified');
      return undefined;
    }
    hasTime ||= isTime;
    if (word === 'keepttl') {
      options.keepsDeadline = true;
    } else if (isUnit(word)) {
      if (++i === call.count) {
        call.fail('ERR missing expire time');
        return undefined;
      }
      options.deadlineMs = fieldDeadline(call, i, word);
      if (Number.isNaN(options.deadlineMs)) return undefined;
      // 0 means no expiry here, so use another time in the past.
      options.deadlineMs ||= 1;
    } else if (word !== 'fxx' && word !== 'fnx') {
      call.fail(`ERR unknown argument: ${call.quoted(i)}`);
      return undefined;
    } else if (options.only === undefined) {
      options.only = word;
    } else {
      call.fail('ERR Only one of FXX or FNX arguments can be specified');
      return undefined;
    }
  }
  call.failArity();
  return undefined;
}

function takeFields(call: Call, at: number, options: SetOptions): SetOptions | undefined {
  const count =
    at < call.count - 3 ? parseInteger(call.bytes, call.starts[at + 1], call.ends[at + 1]) : 0;
  if (at >= call.count - 3) {
    call.failArity();
  } else if (!(count > 0 && count <= INT32_MAX)) {
    call.fail('ERR invalid number of fields');
  } else if (count * 2 !== call.count - at - 2) {
    call.failArity();
  } else {
    options.first = at + 2;
    return options;
  }
  return undefined;
}

function hsetex(
  call: Call,
  node: NodeParts,
  from: number,
  to: number,
  { deadlineMs, keepsDeadline }: SetOptions,
): number {
  const { hash } = call.engine.collections;
  const timesBytes = deadlineMs === 0 ? 0 : (to - from) * DEADLINE_BYTES;
  if (!edit(call, node, 1, hash, bytesFrom(call, from, to) + timesBytes)) return 0;
  const { bytes, starts } = call;
  const isOver = deadlineMs !== 0 && deadlineMs <= call.nowMs;
  for (let i = from; i < to; i += 2) {
    const isThere = hash.find(bytes, starts[i], call.length(i));
    const givenMs = isThere && keepsDeadline ? hash.deadlineMs : isOver ? 0 : deadlineMs;
    hash.give(bytes, starts[i], call.length(i), bytes, starts[i + 1], call.length(i + 1), givenMs);
    if (isOver) hash.cut(bytes, starts[i], call.length(i));
  }
  if (deadlineMs === 0) {
    finish(call, 1, hash, 'hset');
  } else {
    call.emitEvent(1, 'hset');
    finish(call, 1, hash, isOver ? 'hdel' : 'hexpire');
  }
  return 0;
}

/** Whether all of the fields exist (`FXX`), or none does (`FNX`). Otherwise it replies with 0. */
function meetsCondition(call: Call, from: number, to: number, { only }: SetOptions): boolean {
  if (only === undefined) return true;
  const { hash } = call.engine.collections;
  const isThere = openToWrite(call, 1, hash);
  for (let i = from; i < to; i += 2) {
    if ((isThere && hash.find(call.bytes, call.starts[i], call.length(i))) === (only === 'fxx'))
      continue;
    writeEncoded(call.out, REPLIES.zero);
    return false;
  }
  return true;
}

function replyBytesOf(call: Call, from: number, to: number): number {
  const { hash } = call.engine.collections;
  return openToMeasure(call, 1, hash) ? bytesOfValues(call, hash, from, to) : 0;
}

const EACH = 'O(N) with N fields';
const SINCE = '8.0.0';

export const FIELD_VALUE_COMMANDS: readonly NodeCommand[] = [
  ofHash({
    name: 'hgetdel',
    arity: -5,
    flags: ['write', 'fast'],
    access: 'RW access delete',
    summary: 'Removes fields of a hash, and returns the values that they had.',
    since: SINCE,
    complexity: EACH,
    syntax: 'key FIELDS numfields field [field ...]',
    run: overItems({ parse: parseRemoved, replyBytesOf, run: hgetdel, reply: 'array' }),
  }),
  ofHash({
    ...addingDeadlines(givesDeadlines),
    name: 'hgetex',
    arity: -5,
    flags: ['write', 'fast'],
    access: 'RW access update',
    summary: 'Returns the values of hash fields, and sets or removes their TTLs.',
    since: SINCE,
    complexity: EACH,
    syntax:
      'key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] ' +
      'FIELDS numfields field [field ...]',
    run: overItems({
      parse: parseGetOptions,
      bytesOf: deadlineBytesOf,
      replyBytesOf,
      run: hgetex,
      reply: 'array',
    }),
  }),
  ofHash({
    name: 'hsetex',
    arity: -6,
    flags: ['write', 'denyoom', 'fast'],
    access: 'RW update',
    summary: 'Sets hash fields and their TTLs.',
    since: SINCE,
    complexity: EACH,
    syntax:
      'key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
      'PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]',
    run: overItems({
      parse: parseSetOptions,
      check: meetsCondition,
      bytesOf: (call, from, to) =>
        lengthsFrom(call, from, to) * (9 / 8) + (to - from) * 2 * DEADLINE_BYTES,
      run: hsetex,
      reply: (call) => writeEncoded(call.out, REPLIES.one),
    }),
  }),
];
