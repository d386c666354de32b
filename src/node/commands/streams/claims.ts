/** `XCLAIM` and `XAUTOCLAIM`: transfer idle pending entries to another consumer. */
import {
  compareIds,
  findPending,
  newId,
  pendingFrom,
  type Consumer,
  type Group,
  type GroupEdit,
  type Pending,
} from '../../../engine/index.ts';
import { writeArrayHeader } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { ofStream } from './entries.ts';
import {
  consumerOf,
  editGroup,
  failNoGroup,
  finishGroup,
  hasFewIds,
  reserveRows,
  openGroup,
} from './group-access.ts';
import { boundIn, idIn, parseId, writeId } from './ids.ts';
import { entryBytes, writeEntry } from './replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';

/** `XAUTOCLAIM` examines at most this many times COUNT entries. */
const ATTEMPTS_FACTOR = 10;
/** Redis's limit, above which its array of ids would overflow. */
const COUNT_MAX = 2 ** 59 - 1;

/** In a cluster `XAUTOCLAIM` returns its cursor after this much CPU time, whatever its COUNT. */
const AUTO_MS_MAX = 100;
const ATTEMPTS_UNTIMED = 256;
/** Claiming this many entries takes about as long as a node in a cluster may be busy. */
const CLAIMED_MAX = 10_000;
const NO_COUNT = 'ERR COUNT must be > 0';
const idleText = (name: string): string => `ERR Invalid min-idle-time argument for ${name}`;
const optionText = (name: string): string => `ERR Invalid ${name} option argument for XCLAIM`;

interface ClaimOptions {
  readonly ids: readonly Uint8Array[];
  /** Defaults to now. */
  deliveredMs: number | undefined;
  /** The delivery count; by default it is incremented. */
  times: number | undefined;
  /** Whether to claim entries that are not pending. */
  isForced: boolean;
  isOnlyIds: boolean;
  lastId: Uint8Array | undefined;
}

/** Parses the ids from argument 5 on, then the options. Undefined after an error reply. */
function parseClaim(call: Call): ClaimOptions | undefined {
  const ids: Uint8Array[] = [];
  let at = 5;
  for (; at < call.count; at++) {
    const id = newId();
    if (!parseId(call, at, id)) break;
    ids.push(id);
  }
  const options: ClaimOptions = {
    ...{ ids, deliveredMs: undefined, times: undefined },
    ...{ isForced: false, isOnlyIds: false, lastId: undefined },
  };
  for (; at < call.count; at++) {
    const hasValue = at + 1 < call.count;
    if (call.is(at, 'force')) options.isForced = true;
    else if (call.is(at, 'justid')) options.isOnlyIds = true;
    else if (hasValue && call.is(at, 'idle')) {
      options.deliveredMs = call.nowMs - call.integer(++at, optionText('IDLE'));
    } else if (hasValue && call.is(at, 'time')) {
      options.deliveredMs = call.integer(++at, optionText('TIME'));
    } else if (hasValue && call.is(at, 'retrycount')) {
      options.times = call.integer(++at, optionText('RETRYCOUNT'));
    } else if (hasValue && call.is(at, 'lastid')) {
      options.lastId = idIn(call, ++at);
    } else {
      call.fail(`ERR Unrecognized XCLAIM option '${call.quoted(at)}'`);
    }
    if (call.failed) return undefined;
  }
  return options;
}

/** Parses `min-idle-time`. Returns NaN after an error reply. */
function idleIn(call: Call, name: string): number {
  return Math.max(0, call.integer(4, idleText(name)));
}

/** Seeks to the entry with this id. Returns false if there is none. */
function find({ engine }: Call, id: Uint8Array): boolean {
  const { stream } = engine.collections;
  const before = stream.entriesBefore(id);
  if (stream.isFound) stream.seek(before);
  return stream.isFound;
}

/** Writes the current entry, or only its id. */
function replyClaimed(call: Call, id: Uint8Array, isOnlyId: boolean): void {
  if (isOnlyId) writeId(call.out, id);
  else writeEntry(call.out, call.engine.collections.stream);
}

/** An id can be named many times, and its entry is returned as often. */
function fitsEntries(call: Call, node: NodeParts, ids: readonly Uint8Array[]): boolean {
  const { stream } = call.engine.collections;
  if (stream.bytes * ids.length <= node.clientMemory.replyBytesMax) return true;
  let bytes = 0;
  for (const id of ids) if (find(call, id)) bytes += entryBytes(stream);
  return fitsReply(call, node, bytes);
}

function xclaim(call: Call, node: NodeParts): void {
  if (openGroup(call, 1, 2) === undefined) {
    failNoGroup(call, 1, 2);
    return;
  }
  const idleMs = idleIn(call, 'XCLAIM');
  const options = Number.isNaN(idleMs) ? undefined : parseClaim(call);
  if (options === undefined) return;
  if (!hasFewIds(call, node, options.ids.length, CLAIMED_MAX)) return;
  if (!options.isOnlyIds && !fitsEntries(call, node, options.ids)) return;
  if (!reserveRows(call, 1, 3, options.ids.length)) return;
  const edit = editGroup(call, 1, 2);
  if (edit === undefined) {
    failNoGroup(call, 1, 2);
    return;
  }
  const { group } = edit;
  const { lastId } = options;
  if (lastId !== undefined && compareIds(lastId, 0, group.lastId, 0) > 0) group.lastId.set(lastId);
  const consumer = consumerOf(call, 1, edit, call.copy(3));
  const claimed = options.ids.filter((id) => claim(call, edit, consumer, id, idleMs, options));
  writeArrayHeader(call.out, claimed.length);
  for (const id of claimed) {
    find(call, id);
    replyClaimed(call, id, options.isOnlyIds);
  }
  finishGroup(call, 1, edit);
}

function claim(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  id: Uint8Array,
  idleMs: number,
  { deliveredMs = call.nowMs, times, isForced, isOnlyIds }: ClaimOptions,
): boolean {
  const pending = findPending(call.engine.collections.stream, edit.group, id);
  if (!find(call, id)) {
    if (pending !== undefined) edit.release(id, 1);
    return false;
  }
  if (pending === undefined && !isForced) return false;
  if (pending !== undefined && isTooYoung(call, pending, idleMs)) return false;
  const isSane = deliveredMs >= 0 && deliveredMs <= call.nowMs;
  const before = pending?.times ?? 1;
  const given = times !== undefined && times >= 0 ? times : before + (isOnlyIds ? 0 : 1);
  edit.give(consumer, id, isSane ? deliveredMs : call.nowMs, given);
  consumer.activeMs = call.nowMs;
  return true;
}

function isTooYoung({ nowMs }: Call, { deliveredMs }: Pending, idleMs: number): boolean {
  return idleMs > 0 && nowMs - deliveredMs < idleMs;
}

interface AutoOptions {
  count: number;
  isOnlyIds: boolean;
}

/** Undefined after an error reply. */
function parseAuto(call: Call): AutoOptions | undefined {
  const options = { count: 100, isOnlyIds: false };
  for (let at = 6; at < call.count; at++) {
    if (call.is(at, 'count') && at + 1 < call.count) {
      options.count = call.integer(++at, NO_COUNT);
      if (options.count < 1 || options.count > COUNT_MAX) call.fail(NO_COUNT);
      if (call.failed) return undefined;
    } else if (call.is(at, 'justid')) {
      options.isOnlyIds = true;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return options;
}

/** Whether the entries that `claimFrom` could claim fit in a reply. Replies an error if not. */
function fitsClaimable(
  call: Call,
  node: NodeParts,
  group: Group,
  first: Uint8Array,
  idleMs: number,
  { count }: AutoOptions,
): boolean {
  const { stream } = call.engine.collections;
  const { replyBytesMax } = node.clientMemory;
  if (stream.bytes <= replyBytesMax) return true;
  let [bytes, attempts, taken] = [0, 0, 0];
  for (const pending of pendingFrom(stream, group, first)) {
    if (attempts++ === count * ATTEMPTS_FACTOR || taken === count || bytes > replyBytesMax) break;
    const isThere = find(call, pending.id);
    if (isThere && isTooYoung(call, pending, idleMs)) continue;
    taken++;
    if (isThere) bytes += entryBytes(stream);
  }
  return fitsReply(call, node, bytes);
}

function xautoclaim(call: Call, node: NodeParts): void {
  const idleMs = idleIn(call, 'XAUTOCLAIM');
  const first = Number.isNaN(idleMs) ? undefined : boundIn(call, 5, 'start');
  const options = first && parseAuto(call);
  if (first === undefined || options === undefined) return;
  const found = openGroup(call, 1, 2);
  if (found !== undefined) {
    if (!options.isOnlyIds && !fitsClaimable(call, node, found, first, idleMs, options)) return;
    if (!reserveRows(call, 1, 3, Math.min(options.count, found.pending))) return;
  }
  const edit = found && editGroup(call, 1, 2);
  if (edit === undefined) {
    failNoGroup(call, 1, 2);
    return;
  }
  const consumer = consumerOf(call, 1, edit, call.copy(3));
  const { budget, isRunning } = node.atomic;
  const isTimed = node.cluster !== undefined && !isRunning;
  if (isTimed) budget.begin();
  const isLate = (): boolean => isTimed && budget.hasTaken(AUTO_MS_MAX);
  const limits = { ...options, isLate };
  const { claimed, removed, next } = claimFrom(call, edit, consumer, first, idleMs, limits);
  writeArrayHeader(call.out, 3);
  writeId(call.out, next);
  writeArrayHeader(call.out, claimed.length);
  for (const id of claimed) {
    find(call, id);
    replyClaimed(call, id, options.isOnlyIds);
  }
  writeArrayHeader(call.out, removed.length);
  for (const id of removed) writeId(call.out, id);
  finishGroup(call, 1, edit);
}

interface AutoClaimed {
  readonly claimed: Uint8Array[];
  /** Pending ids whose entries have been deleted from the stream. */
  readonly removed: Uint8Array[];
  /** The next cursor; 0-0 when the scan is complete. */
  readonly next: Uint8Array;
}

function claimFrom(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  first: Uint8Array,
  idleMs: number,
  { count, isOnlyIds, isLate }: AutoOptions & { readonly isLate: () => boolean },
): AutoClaimed {
  const claimed: Uint8Array[] = [];
  const removed: Uint8Array[] = [];
  let attempts = 0;
  for (const pending of pendingFrom(call.engine.collections.stream, edit.group, first)) {
    const { id, times } = pending;
    const isDone =
      attempts++ === count * ATTEMPTS_FACTOR || claimed.length + removed.length === count;
    if (isDone || (attempts > ATTEMPTS_UNTIMED && isLate())) {
      return { claimed, removed, next: id };
    }
    if (!find(call, id)) {
      edit.release(id, 1);
      removed.push(id);
    } else if (!isTooYoung(call, pending, idleMs)) {
      edit.give(consumer, id, call.nowMs, times + (isOnlyIds ? 0 : 1));
      consumer.activeMs = call.nowMs;
      claimed.push(id);
    }
  }
  return { claimed, removed, next: newId() };
}

const common = {
  flags: ['write', 'fast'],
  tips: ['nondeterministic_output'],
  complexity: 'O(log(N)) with N pending entries, for each entry examined',
} as const;

export const CLAIM_COMMANDS: readonly NodeCommand[] = [
  ofStream({
    ...common,
    name: 'xclaim',
    arity: -6,
    access: 'RW update',
    summary: 'Transfers idle pending entries to another consumer, and returns them.',
    since: '5.0.0',
    syntax:
      'key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] ' +
      '[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]',
    run: xclaim,
  }),
  ofStream({
    ...common,
    name: 'xautoclaim',
    arity: -6,
    access: 'RW delete',
    summary: 'Like XCLAIM, for pending entries from an id onward, in batches.',
    since: '6.2.0',
    syntax: 'key group consumer min-idle-time start [COUNT count] [JUSTID]',
    run: xautoclaim,
  }),
];
