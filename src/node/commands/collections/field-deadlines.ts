/** Hash field expiry: `HEXPIRE`, `HTTL`, `HPERSIST` and their variants. */
import { writeInteger } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { parseInteger } from '../../request/numbers.ts';
import type { DeadlineUnit } from '../options/deadline.ts';
import { overItems, type Items } from '../../exec/items.ts';
import type { KeySize } from '../../exec/key-sizes.ts';
import { isLongRequest, STEP_ITEMS, type Work } from '../../exec/work.ts';
import {
  editExisting,
  finish,
  isOfType,
  leave,
  open,
  openToWrite,
  reservedFor,
  reserveElements,
} from './access.ts';
import { deadlineOf, fieldDeadline, fieldItems } from './field-options.ts';
import { ofHash } from './hashes.ts';

const NO_FIELD = -2;
const NO_DEADLINE = -1;
const NOT_MET = 0;
const DONE = 1;
const REMOVED = 2;

/** Memory for a `FieldTimes` entry and an expiry time. */
export const DEADLINE_BYTES = 32;
/** An entry that moves leaves its old leaf of `FieldTimes` emptier, and may split its new one. */
const RENEWAL_BYTES = 16;
/** A field's part may move to its next size, which is larger by at most this share, and these bytes. */
const RESIZED_SHARE = 1 / 16;
const RESIZED_BYTES_MAX = 1024;
/** The earliest argument that can name a field that gets a TTL. */
const FIRST_FIELD = 5;

type Condition = 'nx' | 'xx' | 'gt' | 'lt';
const CONDITIONS: readonly Condition[] = ['nx', 'xx', 'gt', 'lt'];

/** `current` is 0 if the field has no TTL, which counts as infinite. */
function isMet(condition: Condition | undefined, current: number, wanted: number): boolean {
  switch (condition) {
    case undefined:
      return true;
    case 'nx':
      return current === 0;
    case 'xx':
      return current !== 0;
    case 'gt':
      return current !== 0 && wanted > current;
    case 'lt':
      return current === 0 || wanted < current;
  }
}

interface Wanted {
  readonly deadlineMs: number;
  readonly condition?: Condition | undefined;
}

type Expiry = Items & Wanted;

function parseExpiry(call: Call, unit: DeadlineUnit): Expiry | undefined {
  openToWrite(call, 1, call.engine.collections.hash);
  const deadlineMs = fieldDeadline(call, 2, unit);
  if (Number.isNaN(deadlineMs)) return undefined;
  const condition = CONDITIONS.find((word) => call.is(3, word));
  const wordAt = condition === undefined ? 3 : 4;
  const items = fieldItems(call, wordAt, 'ERR Parameter `numFields` should be greater than 0');
  return items && { first: items.first, width: 1, deadlineMs, condition };
}

/**
 * For the fields in the arguments `[from, to)`. False after an error reply. A time in the past removes
 * them, which needs no room. On full memory, it looks up what each of them needs.
 */
export function reserveDeadlines(call: Call, from: number, to: number, wanted: Wanted): boolean {
  if (wanted.deadlineMs <= call.nowMs) return true;
  const bytesMax = (to - from) * (DEADLINE_BYTES + RESIZED_BYTES_MAX);
  if (to - from === 1 || call.engine.allocator.isFreeFor(call.domain, reservedFor(bytesMax, 0)))
    return reserveElements(call, 1, (to - from) * DEADLINE_BYTES, 0);
  // A long request has reserved for its renewals, which seldom need it, so nothing is evicted ahead.
  const renewalBytes = isLongRequest(call) ? 0 : RENEWAL_BYTES;
  return reserveElements(call, 1, deadlineBytesOf(call, from, to, wanted, renewalBytes), 0);
}

/** The memory that this expiry time adds to the fields in the arguments `[from, to)`. */
export function deadlineBytesOf(
  call: Call,
  from: number,
  to: number,
  { deadlineMs, condition }: Wanted,
  renewalBytes = RENEWAL_BYTES,
): number {
  const { hash } = call.engine.collections;
  if (deadlineMs <= call.nowMs || !openToWrite(call, 1, hash)) return 0;
  let bytes = 0;
  for (let at = from; at < to; at++) {
    if (!hash.find(call.bytes, call.starts[at], call.length(at))) continue;
    if (!isMet(condition, hash.deadlineMs, deadlineMs)) continue;
    if (hash.deadlineMs === 0) bytes += Math.max(DEADLINE_BYTES, hash.timedGrowthBytes);
    else if (hash.deadlineMs !== deadlineMs) bytes += renewalBytes;
  }
  return bytes;
}

/** Each field counts, since an earlier command may add it or remove its TTL. */
function* measuresExtra(call: Call, size: KeySize, pause: () => Work): Work<number> {
  if (!size.isOriginal) {
    const count = call.count - FIRST_FIELD;
    const leftBytes = Math.max(0, size.bytesMax * RESIZED_SHARE - size.layoutBytes);
    const resizedBytes = Math.ceil(Math.min(count * RESIZED_BYTES_MAX, leftBytes));
    size.layoutBytes += resizedBytes;
    return count * DEADLINE_BYTES + resizedBytes;
  }
  let bytes = 0;
  for (let from = FIRST_FIELD; from < call.count; from += STEP_ITEMS) {
    if (from > FIRST_FIELD) yield* pause();
    const { hash } = call.engine.collections;
    const isThere = isOfType(call, 1, hash);
    if (isThere) hash.open(call.find(1));
    for (let at = from; at < Math.min(call.count, from + STEP_ITEMS); at++) {
      const isFound = isThere && hash.find(call.bytes, call.starts[at], call.length(at));
      bytes += Math.max(DEADLINE_BYTES, isFound ? hash.timedGrowthBytes : 0);
    }
  }
  return bytes;
}

/** Whether the argument is a time in the future. It replies with no error. */
export function isFuture(call: Call, index: number, unit: DeadlineUnit): boolean {
  const given = parseInteger(call.bytes, call.starts[index], call.ends[index]);
  return deadlineOf(call, given, unit) > call.nowMs;
}

/**
 * The part of a command's spec that estimates the memory of its TTLs.
 *
 * @param givesAny false for a request that only reads or removes, and so needs no room
 */
export const addingDeadlines = (
  givesAny: (call: Call) => boolean,
): Pick<NodeCommand, 'extraBytesOf' | 'measuresExtra' | 'reservesExtra'> => ({
  extraBytesOf: (call) =>
    givesAny(call) ? (call.count - FIRST_FIELD) * (DEADLINE_BYTES + RESIZED_BYTES_MAX) : 0,
  *measuresExtra(call, size, pause) {
    return givesAny(call) ? yield* measuresExtra(call, size, pause) : 0;
  },
  reservesExtra: true,
});

function hexpire(call: Call, _node: NodeParts, from: number, to: number, expiry: Expiry): number {
  const { deadlineMs, condition } = expiry;
  const { hash } = call.engine.collections;
  if (!reserveDeadlines(call, from, to, expiry)) return 0;
  const isThere = editExisting(call, 1, hash);
  let changed = 0;
  for (let i = from; i < to; i++) {
    let result = NO_FIELD;
    if (isThere && hash.find(call.bytes, call.starts[i], call.length(i))) {
      result = NOT_MET;
      if (isMet(condition, hash.deadlineMs, deadlineMs)) result = giveTime(call, i, deadlineMs);
    }
    if (result === DONE || result === REMOVED) changed++;
    writeInteger(call.out, result);
  }
  if (!isThere) return 0;
  if (changed === 0) leave(call, hash);
  else finish(call, 1, hash, deadlineMs > call.nowMs ? 'hexpire' : 'hdel');
  return 0;
}

/** Sets the expiry time of the field that was just found. A time in the past deletes it. */
export function giveTime(
  call: Call,
  index: number,
  deadlineMs: number,
): typeof DONE | typeof REMOVED {
  const { hash } = call.engine.collections;
  const { bytes, starts } = call;
  if (deadlineMs > call.nowMs) {
    hash.giveDeadline(bytes, starts[index], call.length(index), deadlineMs);
    return DONE;
  }
  hash.cutFound();
  return REMOVED;
}

function parsePersisted(call: Call): Items | undefined {
  openToWrite(call, 1, call.engine.collections.hash);
  return fieldItems(call, 2);
}

function hpersist(call: Call, _node: NodeParts, from: number, to: number): number {
  const { hash } = call.engine.collections;
  const isThere = editExisting(call, 1, hash);
  let changed = 0;
  for (let i = from; i < to; i++) {
    const start = call.starts[i];
    const length = call.length(i);
    let result = NO_FIELD;
    if (isThere && hash.find(call.bytes, start, length)) {
      result = hash.deadlineMs === 0 ? NO_DEADLINE : DONE;
      hash.giveDeadline(call.bytes, start, length, 0);
    }
    if (result === DONE) changed++;
    writeInteger(call.out, result);
  }
  if (!isThere) return 0;
  if (changed === 0) leave(call, hash);
  else finish(call, 1, hash, 'hpersist');
  return 0;
}

function parseAsked(call: Call): Items | undefined {
  const { hash } = call.engine.collections;
  // A wrong type is reported before the syntax.
  if (call.find(1) !== 0 && !isOfType(call, 1, hash)) open(call, 1, hash);
  return fieldItems(call, 2);
}

function httl(
  call: Call,
  from: number,
  to: number,
  isAbsolute: boolean,
  inSeconds: boolean,
): number {
  const { hash } = call.engine.collections;
  const isThere = open(call, 1, hash);
  for (let i = from; i < to; i++) {
    if (!isThere || !hash.find(call.bytes, call.starts[i], call.length(i))) {
      writeInteger(call.out, NO_FIELD);
    } else if (hash.deadlineMs === 0) {
      writeInteger(call.out, NO_DEADLINE);
    } else {
      const milliseconds = isAbsolute ? hash.deadlineMs : hash.deadlineMs - call.nowMs;
      writeInteger(call.out, inSeconds ? Math.ceil(milliseconds / 1000) : milliseconds);
    }
  }
  return 0;
}

const SINCE = '7.4.0';
const EACH = 'O(N) with N fields';

function expiring(name: string, unit: DeadlineUnit, time: string, summary: string): NodeCommand {
  return ofHash({
    name,
    arity: -6,
    flags: ['write', 'fast'],
    access: 'RW update',
    summary,
    since: SINCE,
    complexity: EACH,
    ...addingDeadlines((call) => isFuture(call, 2, unit)),
    syntax: `key ${time} [NX | XX | GT | LT] FIELDS numfields field [field ...]`,
    run: overItems({
      parse: (call) => parseExpiry(call, unit),
      bytesOf: deadlineBytesOf,
      run: hexpire,
      reply: 'array',
    }),
  });
}

function asking(
  name: string,
  isAbsolute: boolean,
  inSeconds: boolean,
  summary: string,
): NodeCommand {
  return ofHash({
    name,
    arity: -5,
    flags: ['readonly', 'fast'],
    access: 'RO access',
    tips: isAbsolute ? [] : ['nondeterministic_output'],
    summary,
    since: SINCE,
    complexity: EACH,
    syntax: 'key FIELDS numfields field [field ...]',
    run: overItems({
      parse: parseAsked,
      run: (call, _node: NodeParts, from, to) => httl(call, from, to, isAbsolute, inSeconds),
      reply: 'array',
    }),
  });
}

export const FIELD_DEADLINE_COMMANDS: readonly NodeCommand[] = [
  expiring('hexpire', 'ex', 'seconds', 'Sets the time to live of fields of a hash, in seconds.'),
  expiring(
    'hpexpire',
    'px',
    'milliseconds',
    'Sets the time to live of fields of a hash, in milliseconds.',
  ),
  expiring(
    'hexpireat',
    'exat',
    'unix-time-seconds',
    'Sets the expiry time of hash fields, in Unix seconds.',
  ),
  expiring(
    'hpexpireat',
    'pxat',
    'unix-time-milliseconds',
    'Sets the expiry time of hash fields, in Unix milliseconds.',
  ),
  asking('httl', false, true, 'Returns the time to live of fields of a hash, in seconds.'),
  asking('hpttl', false, false, 'Returns the time to live of fields of a hash, in milliseconds.'),
  asking('hexpiretime', true, true, 'Returns the expiry times of hash fields, in Unix seconds.'),
  asking(
    'hpexpiretime',
    true,
    false,
    'Returns the expiry times of hash fields, in Unix milliseconds.',
  ),
  ofHash({
    name: 'hpersist',
    arity: -5,
    flags: ['write', 'fast'],
    access: 'RW update',
    summary: 'Removes the TTLs of hash fields.',
    since: SINCE,
    complexity: EACH,
    syntax: 'key FIELDS numfields field [field ...]',
    run: overItems({ parse: parsePersisted, run: hpersist, reply: 'array' }),
  }),
];
