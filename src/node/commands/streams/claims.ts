/** `XCLAIM` and `XAUTOCLAIM`: transfer idle pending entries to another consumer. */
import { findPending, newId, pendingFrom, type Pending } from '../../../engine/index.ts';
import { writeArrayHeader } from '../../../base/resp/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { bytesOfArguments, limitOf } from '../../exec/growth.ts';
import { begun, STEP_BYTES, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { replaceHeader } from '../collections/replies.ts';
import { claimAll, claimedTogether, type Walk } from './claiming.ts';
import { ofStream } from './entries.ts';
import { failNoGroup, openGroup, pendingBytes, rowBytes } from './group-access.ts';
import { boundIn, idIn, parseId, writeId } from './ids.ts';

/** `XAUTOCLAIM` examines at most this many times COUNT entries. */
const ATTEMPTS_FACTOR = 10;
/** Redis's limit, above which its array of ids would overflow. */
const COUNT_MAX = 2 ** 59 - 1;

const COUNT_DEFAULT = 100;
const FIRST_ID = 5;
/** No stored entry is smaller. */
const ENTRY_BYTES_MIN = 4;
const NO_COUNT = 'ERR COUNT must be > 0';
const idleText = (name: string): string => `ERR Invalid min-idle-time argument for ${name}`;
const optionText = (name: string): string => `ERR Invalid ${name} option argument for XCLAIM`;

interface ClaimOptions {
  /** Defaults to now. */
  deliveredMs: number | undefined;
  /** The delivery count; by default it is incremented. */
  times: number | undefined;
  /** Whether to claim entries that are not pending. */
  isForced: boolean;
  isOnlyIds: boolean;
  lastId: Uint8Array | undefined;
}

/** Parses the options from an argument on. Undefined after an error reply. */
function parseClaim(call: Call, first: number): ClaimOptions | undefined {
  const options: ClaimOptions = {
    ...{ deliveredMs: undefined, times: undefined },
    ...{ isForced: false, isOnlyIds: false, lastId: undefined },
  };
  for (let at = first; at < call.count; at++) {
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

function xclaim(call: Call, node: NodeParts): Rest {
  if (openGroup(call, 1, 2) === undefined) return failNoGroup(call, 1, 2);
  const idleMs = idleIn(call, 'XCLAIM');
  if (Number.isNaN(idleMs)) return;
  return begun(claimNamed(call, node, idleMs));
}

function* claimNamed(call: Call, node: NodeParts, idleMs: number): Work {
  const id = newId();
  let end = FIRST_ID;
  for (; end < call.count && parseId(call, end, id); end++) if (end % STEP_ITEMS === 0) yield;
  const options = parseClaim(call, end);
  if (options === undefined) return;
  const together = claimedTogether(call);
  const walk = (): Walk => {
    let at = FIRST_ID;
    return (group, visit) => {
      const last = Math.min(end, at + together);
      let stepEnd = call.out.length + STEP_BYTES;
      for (; at < last && call.out.length < stepEnd; at++) {
        parseId(call, at, id);
        const pending = findPending(call.engine.collections.stream, group, id);
        // Taking the entry copies that name.
        stepEnd -= pending?.ownerBytes ?? 0;
        const isThere = find(call, id);
        const isTaken = pending
          ? !isThere || !isTooYoung(call, pending, idleMs)
          : isThere && options.isForced;
        if (isTaken) visit(id, pending, isThere);
      }
      return at < end;
    };
  };
  const { out } = call;
  const [start, countMax] = [out.length, end - FIRST_ID];
  // An id can be named many times, and its entry is returned as often.
  const count = yield* claimAll(call, node, {
    ...options,
    walk,
    together,
    countMax,
    repeatsMax: countMax,
  });
  if (count !== undefined) replaceHeader(out, start, start, () => writeArrayHeader(out, count));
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
  const options = { count: COUNT_DEFAULT, isOnlyIds: false };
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

function xautoclaim(call: Call, node: NodeParts): Rest {
  const idleMs = idleIn(call, 'XAUTOCLAIM');
  const first = Number.isNaN(idleMs) ? undefined : boundIn(call, 5, 'start');
  const options = first && parseAuto(call);
  if (first === undefined || options === undefined) return;
  const group = openGroup(call, 1, 2);
  if (group === undefined) return failNoGroup(call, 1, 2);
  return begun(claimFrom(call, node, first, idleMs, options, group.pending));
}

function* claimFrom(
  call: Call,
  node: NodeParts,
  first: Uint8Array,
  idleMs: number,
  { count, isOnlyIds }: AutoOptions,
  pendingCount: number,
): Work {
  /** The cursor; 0-0 when the scan is complete. */
  let next = first;
  const together = claimedTogether(call);
  const walk = (): Walk => {
    let [attempts, taken] = [0, 0];
    next = first;
    return (group, visit) => {
      const last = attempts + together;
      let stepEnd = call.out.length + STEP_BYTES;
      for (const pending of pendingFrom(call.engine.collections.stream, group, next)) {
        next = pending.id;
        if (attempts === count * ATTEMPTS_FACTOR || taken === count) return false;
        if (attempts === last || call.out.length >= stepEnd) return true;
        attempts++;
        stepEnd -= pending.ownerBytes;
        const isThere = find(call, next);
        if (isThere && isTooYoung(call, pending, idleMs)) continue;
        taken++;
        visit(next, pending, isThere);
      }
      next = newId();
      return false;
    };
  };
  const { out } = call;
  const [start, countMax] = [out.length, Math.min(count, pendingCount)];
  let dropped: OutputBuffer | undefined;
  let droppedCount = 0;
  const onDropped = (id: Uint8Array): void => {
    writeId((dropped ??= new OutputBuffer(256)), id);
    droppedCount++;
  };
  const claim = { walk, together, countMax, repeatsMax: 1, isOnlyIds, onDropped };
  const claimed = yield* claimAll(call, node, claim);
  if (claimed === undefined) return;
  replaceHeader(out, start, start, () => {
    writeArrayHeader(out, 3);
    writeId(out, next);
    writeArrayHeader(out, claimed);
  });
  writeArrayHeader(out, droppedCount);
  if (dropped !== undefined) out.append(dropped.bytes, 0, dropped.length);
}

const common = {
  flags: ['write', 'fast'],
  tips: ['nondeterministic_output'],
  mayBeSlow: true,
  reservesExtra: true,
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
    extraBytesOf: (call, sizes) => {
      const rows = Math.min(call.count - FIRST_ID, sizes.most(call, 1) / ENTRY_BYTES_MIN);
      return bytesOfArguments(rowBytes(call, 3, Math.ceil(rows)), 1);
    },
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
    extraBytesOf: (call, sizes) => {
      const rowsMax = sizes.most(call, 1) / pendingBytes(0);
      const rows = Math.min(rowsMax, limitOf(call, 6, 'count', 1) ?? COUNT_DEFAULT);
      // The entries are pending already, so only the consumer's name can add to them.
      return bytesOfArguments(rows * 2 * call.length(3) + rowBytes(call, 3, 0), 1);
    },
    run: xautoclaim,
  }),
];
