/** `XADD`, `XDEL`, `XTRIM`, `XLEN` and `XSETID`. */
import {
  compareIds,
  copyId,
  distance,
  halfAt,
  ID_BYTES,
  increment,
  newId,
  putHalf,
  type Stream,
} from '../../../engine/index.ts';
import { writeInteger } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import {
  bytesFrom,
  edit,
  editExisting,
  open,
  openToWrite,
  reservedFor,
} from '../collections/access.ts';
import { itemsFrom, overItems, replyTotal } from '../../exec/items.ts';
import { lacksRoom, makeRoom } from '../../exec/reservations.ts';
import type { Rest } from '../../exec/work.ts';
import { BLOCK_BYTES, finish, removeEntries } from './access.ts';
import { idIn, idsIn, writeId, type WantedId } from './ids.ts';
import { parseTrim, surplusOf } from './trimming.ts';

const ZERO = newId();
const HIGHEST = newId().fill(0xff);
const NUMBER_AT = 8;

const NOT_ABOVE =
  'ERR The ID specified in XADD is equal or smaller than the target stream top item';

/**
 * Completes the id of a new entry.
 *
 * @returns undefined if it would not be greater than `lastId`
 */
function nextId({ id, has }: WantedId, lastId: Uint8Array, nowMs: number): Uint8Array | undefined {
  if (has === 'nothing') {
    putHalf(id, 0, nowMs);
    putHalf(id, NUMBER_AT, 0);
  }
  const isBehind = compareIds(id, 0, lastId, 0) <= 0;
  // Continue from the last id if the clock is behind it, or if `5-*` names its millisecond.
  const continuesLast =
    has === 'nothing' ? isBehind : has === 'milliseconds' && distance(id, 0, lastId, 0) === 0;
  if (!continuesLast) return isBehind ? undefined : id;
  copyId(lastId, 0, id);
  increment(id);
  const isCounted = has === 'nothing' || halfAt(id, NUMBER_AT) !== 0;
  return isCounted ? id : undefined;
}

function xadd(call: Call, node: NodeParts, hasRoom = false): Rest {
  const options = parseTrim(call, true);
  if (options === undefined) return;
  const { trim, isOnlyExisting, id: wanted, next: first } = options;
  if (wanted === undefined || call.count - first < 2 || (call.count - first) % 2 === 1) {
    call.failArity();
    return;
  }
  if (wanted.has === 'all' && compareIds(wanted.id, 0, ZERO, 0) === 0) {
    call.fail('ERR The ID specified in XADD must be greater than 0-0');
    return;
  }
  const { stream } = call.engine.collections;
  const isThere = openToWrite(call, 1, stream);
  if (!isThere && isOnlyExisting) {
    call.null();
    return;
  }
  const lastId = isThere ? stream.lastId : ZERO;
  if (compareIds(lastId, 0, HIGHEST, 0) === 0) {
    call.fail('ERR The stream has exhausted the last possible ID, unable to add more items');
    return;
  }
  const id = nextId(wanted, lastId, call.nowMs);
  if (id === undefined) {
    call.fail(NOT_ABOVE);
    return;
  }
  const bytes = bytesFrom(call, first) + BLOCK_BYTES;
  // The id and the open stream do not outlast a yield.
  if (!hasRoom && lacksRoom(call, bytes))
    return makeRoom(
      call,
      node,
      bytes,
      () => xadd(call, node, true),
      reservedFor(bytes, call.count),
    );
  if (!edit(call, node, 1, stream, bytes, isThere)) return;
  stream.add(id, call, first, call.count);
  const removed = trim === undefined ? 0 : surplusOf(stream, trim);
  if (removed > 0) removeEntries(stream, 0, removed);
  finish(call, 1, stream, 'xadd');
  if (removed > 0) call.emitEvent(1, 'xtrim');
  writeId(call.out, id);
}

function xlen(call: Call): void {
  const { stream } = call.engine.collections;
  writeInteger(call.out, open(call, 1, stream) ? stream.count : 0);
}

const xdel = overItems({
  parse: itemsFrom(2),
  // The ids are not checked if the stream is missing, and `run` checks those of a single step.
  check: (call, from, to, _items, isOneStep) =>
    isOneStep ||
    !openToWrite(call, 1, call.engine.collections.stream) ||
    idsIn(call, from, to) !== undefined,
  run: removeIds,
  reply: replyTotal,
});

function removeIds(call: Call, _node: NodeParts, from: number, to: number): number {
  const { stream } = call.engine.collections;
  const ids = openToWrite(call, 1, stream) ? idsIn(call, from, to) : undefined;
  if (ids === undefined) return 0;
  const id = newId();
  let removed = 0;
  stream.editOpen(call.domain);
  for (let index = 0; index < to - from; index++) {
    copyId(ids, index * ID_BYTES, id);
    const before = stream.entriesBefore(id);
    if (!stream.isFound) continue;
    removeEntries(stream, before, 1);
    if (compareIds(id, 0, stream.deletedIdMax, 0) > 0) stream.deletedIdMax.set(id);
    removed++;
  }
  if (removed > 0) {
    stream.noteNumbers();
    finish(call, 1, stream, 'xdel');
  } else {
    stream.close();
  }
  return removed;
}

function xtrim(call: Call): void {
  const trim = parseTrim(call, false)?.trim;
  if (trim === undefined) return;
  const { stream } = call.engine.collections;
  const removed = openToWrite(call, 1, stream) ? surplusOf(stream, trim) : 0;
  if (removed > 0) {
    editExisting(call, 1, stream);
    removeEntries(stream, 0, removed);
    finish(call, 1, stream, 'xtrim');
  }
  writeInteger(call.out, removed);
}

interface SetId {
  readonly id: Uint8Array;
  added: number | undefined;
  deletedIdMax: Uint8Array;
}

/** Undefined after an error reply. */
function parseSetId(call: Call): SetId | undefined {
  const id = idIn(call, 2);
  if (id === undefined) return undefined;
  const set: SetId = { id, added: undefined, deletedIdMax: ZERO };
  for (let at = 3; at < call.count; at += 2) {
    if (at + 1 < call.count && call.is(at, 'entriesadded')) {
      set.added = call.integer(at + 1);
      if (Number.isNaN(set.added)) return undefined;
      if (set.added < 0) return fail(call, 'entries_added must be positive');
    } else if (at + 1 < call.count && call.is(at, 'maxdeletedid')) {
      const deleted = idIn(call, at + 1);
      if (deleted === undefined) return undefined;
      if (compareIds(id, 0, deleted, 0) < 0)
        return fail(call, smallerThan(`the provided ${DELETED}`));
      set.deletedIdMax = deleted;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return set;
}

const DELETED = 'max_deleted_entry_id';

function smallerThan(what: string): string {
  return `The ID specified in XSETID is smaller than ${what}`;
}

function fail(call: Call, text: string): undefined {
  call.fail(`ERR ${text}`);
}

function xsetid(call: Call): void {
  const set = parseSetId(call);
  if (set === undefined) return;
  const { id, added, deletedIdMax } = set;
  const { stream } = call.engine.collections;
  if (!openToWrite(call, 1, stream)) {
    call.fail(ERRORS.noSuchKey);
    return;
  }
  const refusal = refusalOfId(stream, set);
  if (refusal !== undefined) {
    fail(call, refusal);
    return;
  }
  editExisting(call, 1, stream);
  stream.lastId.set(id);
  if (added !== undefined) stream.added = added;
  if (compareIds(deletedIdMax, 0, ZERO, 0) !== 0) stream.deletedIdMax.set(deletedIdMax);
  stream.noteNumbers();
  finish(call, 1, stream, 'xsetid');
  call.ok();
}

function refusalOfId(stream: Stream, { id, added }: SetId): string | undefined {
  if (compareIds(id, 0, stream.deletedIdMax, 0) < 0) return smallerThan(`current ${DELETED}`);
  if (stream.count === 0) return undefined;
  const highest = new Uint8Array(ID_BYTES);
  stream.seek(stream.count - 1);
  stream.copyId(highest);
  if (compareIds(id, 0, highest, 0) < 0) return smallerThan('the target stream top item');
  if (added === undefined || added >= stream.count) return undefined;
  return 'The entries_added specified in XSETID is smaller than the target stream length';
}

type Row = Omit<NodeCommand, 'group' | 'keys' | 'isStateless'> & { readonly access: string };

/** A command with one key, which is a stream. */
export function ofStream({ access, ...rest }: Row): NodeCommand {
  const keys = [{ first: 1, last: 1, step: 1, access }];
  return { ...rest, keys, isStateless: true, group: 'stream' };
}

const REMOVED = 'O(N) with N entries removed';
const BOUND = '<MAXLEN | MINID> [= | ~] threshold [LIMIT count]';

export const STREAM_COMMANDS: readonly NodeCommand[] = [
  ofStream({
    name: 'xadd',
    arity: -5,
    flags: ['write', 'denyoom', 'fast'],
    access: 'RW update',
    tips: ['nondeterministic_output'],
    summary: 'Appends an entry to a stream, creating it if needed; returns its id.',
    since: '5.0.0',
    complexity: `O(1), and ${REMOVED}`,
    syntax: `key [NOMKSTREAM] [${BOUND}] <* | id> field value [field value ...]`,
    run: xadd,
  }),
  ofStream({
    name: 'xlen',
    arity: 2,
    flags: ['readonly', 'fast'],
    access: 'RO',
    summary: 'Returns how many entries a stream has.',
    since: '5.0.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: xlen,
  }),
  ofStream({
    name: 'xdel',
    arity: -3,
    flags: ['write', 'fast'],
    access: 'RW delete',
    summary: 'Removes entries of a stream; returns how many existed.',
    since: '5.0.0',
    complexity: 'O(log(N)) with N entries in the stream, for each id',
    syntax: 'key id [id ...]',
    run: xdel,
  }),
  ofStream({
    name: 'xtrim',
    arity: -4,
    flags: ['write'],
    access: 'RW delete',
    tips: ['nondeterministic_output'],
    summary: 'Removes the oldest entries of a stream, down to a length or an id; returns how many.',
    since: '5.0.0',
    complexity: REMOVED,
    syntax: `key ${BOUND}`,
    mayBeSlow: true,
    run: xtrim,
  }),
  ofStream({
    name: 'xsetid',
    arity: -3,
    flags: ['write', 'denyoom', 'fast'],
    access: 'RW update',
    summary: 'Sets the last id of a stream.',
    since: '5.0.0',
    complexity: 'O(1)',
    syntax: 'key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]',
    run: xsetid,
  }),
];
