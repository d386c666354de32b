/** `XGROUP`: manages consumer groups and their consumers. */
import {
  findConsumer,
  findGroup,
  GroupEdit,
  newId,
  UNKNOWN,
  type Stream,
} from '../../../engine/index.ts';
import { writeInteger } from '../../../base/resp/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { Proxied } from '../../exec/command-spec.ts';
import { type Rest, type Work } from '../../exec/work.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { create, editExisting, reserveElements, openToWrite } from '../collections/access.ts';
import { container, subcommandsWith } from '../container.ts';
import { editGroup, finishGroup, nameIn, reserveRows } from './group-access.ts';
import { moveToId } from './group-needs.ts';
import { boundIn, idIn } from './ids.ts';

const KEY = 2;
const NAME = 3;
const GROUP_BYTES = 256;
/** The pending entries that one step removes. Between those of other consumers, each takes a search. */
const RELEASED_TOGETHER = 256;
/** The same for the rows of a whole group, which are adjacent. */
const DESTROYED_TOGETHER = 8192;
const CHANGED = 'a locked stream has changed';
/** Arguments of `XGROUP CREATE`, the name included. */
const COUNT_MAX = 8;

const NO_KEY =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use ' +
  'the MKSTREAM option to create an empty stream automatically.';

/** Rejects more arguments than all options together need. False after an error reply. */
function checkOptionCount(call: Call): boolean {
  if (call.count <= COUNT_MAX) return true;
  call.failSubcommand();
  return false;
}

interface GroupOptions {
  makesStream: boolean;
  entriesRead: number;
}

/** Parses the options after the id. Returns undefined after an error reply. */
function parseOptions(call: Call, isCreating: boolean): GroupOptions | undefined {
  const options = { makesStream: false, entriesRead: UNKNOWN };
  for (let at = 5; at < call.count; at++) {
    if (isCreating && call.is(at, 'mkstream')) {
      options.makesStream = true;
    } else if (call.is(at, 'entriesread') && at + 1 < call.count) {
      options.entriesRead = call.integer(++at);
      if (Number.isNaN(options.entriesRead)) return undefined;
      if (options.entriesRead < UNKNOWN) {
        call.fail('ERR value for ENTRIESREAD must be positive or -1');
        return undefined;
      }
    } else {
      call.failSubcommand();
      return undefined;
    }
  }
  return options;
}

/** Opens the stream. Returns false after an error reply if it does not exist. */
function openExisting(call: Call, stream: Stream): boolean {
  if (openToWrite(call, KEY, stream)) return true;
  call.fail(NO_KEY);
  return false;
}

function failNoGroup(call: Call): void {
  const names = `'${call.quoted(NAME)}' for key name '${call.quoted(KEY)}'`;
  call.fail(`NOGROUP No such consumer group ${names}`);
}

/** The id in argument 4, where `$` is the stream's last one; undefined after an error reply. */
function idOf(call: Call, stream: Stream | undefined, takesEnds: boolean): Uint8Array | undefined {
  if (!call.is(4, '$')) {
    const isEnd = takesEnds && (call.is(4, '-') || call.is(4, '+'));
    return isEnd ? boundIn(call, 4, 'start') : idIn(call, 4);
  }
  const id = newId();
  if (stream !== undefined) id.set(stream.lastId);
  return id;
}

function createGroup(call: Call, node: NodeParts): void {
  const options = parseOptions(call, true);
  if (options === undefined) return;
  const { stream } = call.engine.collections;
  const isThere = openToWrite(call, KEY, stream);
  if (!isThere && !options.makesStream) {
    call.fail(NO_KEY);
    return;
  }
  const id = checkOptionCount(call) ? idOf(call, isThere ? stream : undefined, false) : undefined;
  if (id === undefined) return;
  const name = nameIn(call, NAME);
  if (isThere && findGroup(stream, name) !== undefined) {
    call.fail('BUSYGROUP Consumer Group name already exists');
    return;
  }
  if (!reserveElements(call, KEY, name.length + GROUP_BYTES)) return;
  const isEdited = editExisting(call, KEY, stream);
  if (!isEdited && !create(call, node, KEY, stream)) return;
  GroupEdit.make(stream, name, id, options.entriesRead);
  if (isEdited) {
    call.replicateOnly(KEY, stream.close());
    call.emitEvent(KEY, 'xgroup-create');
  } else {
    call.changedBy(KEY, stream.close(), 'xgroup-create');
  }
  call.ok();
}

function setGroupId(call: Call): void {
  const options = parseOptions(call, false);
  const { stream } = call.engine.collections;
  if (options === undefined || !openExisting(call, stream)) return;
  if (findGroup(stream, nameIn(call, NAME)) === undefined) {
    failNoGroup(call);
    return;
  }
  const id = checkOptionCount(call) ? idOf(call, stream, true) : undefined;
  const edit = id && editGroup(call, KEY, NAME);
  if (id === undefined || edit === undefined) return;
  edit.group.lastId.set(id);
  edit.group.entriesRead = options.entriesRead;
  finishGroup(call, KEY, edit);
  call.emitEvent(KEY, 'xgroup-setid');
  call.ok();
}

function destroyGroup(call: Call, node: NodeParts): Rest {
  const { stream } = call.engine.collections;
  if (!openExisting(call, stream)) return;
  const group = findGroup(stream, nameIn(call, NAME));
  if (group === undefined) return writeInteger(call.out, 0);
  return removeGroup(call, node);
}

function* removeGroup(call: Call, { waiting }: NodeParts): Work {
  for (; ; yield) {
    const edit = editGroup(call, KEY, NAME);
    invariant(edit !== undefined, CHANGED);
    const isGone = edit.destroy(DESTROYED_TOGETHER);
    call.replicateOnly(KEY, call.engine.collections.stream.close());
    if (isGone) break;
  }
  call.emitEvent(KEY, 'xgroup-destroy');
  // Wake the clients that are blocked on this group.
  const { domain, bytes, starts, ends } = call;
  if (waiting.isUsed) waiting.changed(domain, bytes, starts[KEY], ends[KEY], call.find(KEY));
  writeInteger(call.out, 1);
}

/** Runs `change` in an edit of an existing group, and replies with its result. */
function withConsumer(call: Call, change: (edit: GroupEdit) => number): void {
  const { stream } = call.engine.collections;
  if (!openExisting(call, stream)) return;
  const edit = editGroup(call, KEY, NAME);
  if (edit === undefined) {
    failNoGroup(call);
    return;
  }
  const result = change(edit);
  finishGroup(call, KEY, edit);
  writeInteger(call.out, result);
}

function createConsumer(call: Call): void {
  if (!reserveRows(call, KEY, 4, 0)) return;
  withConsumer(call, (edit) => {
    const name = nameIn(call, 4);
    if (edit.consumer(name) !== undefined) return 0;
    edit.makeConsumer(name, call.nowMs);
    call.emitEvent(KEY, 'xgroup-createconsumer');
    return 1;
  });
}

function deleteConsumer(call: Call): Rest {
  const { stream } = call.engine.collections;
  const group = openToWrite(call, KEY, stream) ? findGroup(stream, nameIn(call, NAME)) : undefined;
  const count = (group && findConsumer(stream, group, nameIn(call, 4))?.pending) ?? 0;
  return count > RELEASED_TOGETHER ? removeInSteps(call, count) : removeConsumer(call, 0);
}

/** @param released the pending entries that it had, besides those that are left */
function removeConsumer(call: Call, released: number): void {
  withConsumer(call, (edit) => {
    const consumer = edit.consumer(nameIn(call, 4));
    if (consumer === undefined) return 0;
    const pending = edit.removeConsumer(consumer);
    call.emitEvent(KEY, 'xgroup-delconsumer');
    return released + pending;
  });
}

function* removeInSteps(call: Call, count: number): Work {
  for (let left = count; left > 0; left -= RELEASED_TOGETHER, yield) {
    const edit = editGroup(call, KEY, NAME);
    const consumer = edit?.consumer(nameIn(call, 4));
    invariant(edit !== undefined && consumer !== undefined, CHANGED);
    edit.releaseOwned(consumer, Math.min(left, RELEASED_TOGETHER));
    finishGroup(call, KEY, edit);
  }
  removeConsumer(call, count);
}

const SUBCOMMAND = subcommandsWith({
  group: 'stream',
  flags: ['write'],
  complexity: 'O(log(N)) with N entries that are pending',
});

const keyWith = (access: string): Proxied => ({
  keys: [{ first: KEY, last: KEY, step: 1, access }],
  isStateless: true,
});

export const GROUP_COMMANDS: readonly NodeCommand[] = [
  container(
    {
      name: 'xgroup',
      group: 'stream',
      summary: 'Consumer group commands.',
      since: '5.0.0',
    },
    [
      SUBCOMMAND({
        name: 'create',
        arity: -5,
        flags: ['write', 'denyoom'],
        ...keyWith('RW insert'),
        summary: 'Creates a consumer group that starts after an id.',
        since: '5.0.0',
        syntax: 'key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]',
        movesGroup: moveToId,
        run: createGroup,
      }),
      SUBCOMMAND({
        name: 'setid',
        arity: -5,
        ...keyWith('RW update'),
        summary: 'Sets the last delivered id of a consumer group.',
        since: '5.0.0',
        syntax: 'key group <id | $> [ENTRIESREAD entries-read]',
        movesGroup: moveToId,
        run: setGroupId,
      }),
      SUBCOMMAND({
        name: 'destroy',
        arity: 4,
        ...keyWith('RW delete'),
        summary: 'Removes a consumer group and its pending entries.',
        since: '5.0.0',
        syntax: 'key group',
        mayBeSlow: true,
        run: destroyGroup,
      }),
      SUBCOMMAND({
        name: 'createconsumer',
        arity: 5,
        flags: ['write', 'denyoom'],
        ...keyWith('RW insert'),
        summary: 'Adds a consumer to a group; returns 0 if it exists.',
        since: '6.2.0',
        syntax: 'key group consumer',
        run: createConsumer,
      }),
      SUBCOMMAND({
        name: 'delconsumer',
        arity: 5,
        ...keyWith('RW delete'),
        summary: 'Removes a consumer; returns its number of pending entries.',
        since: '5.0.0',
        syntax: 'key group consumer',
        mayBeSlow: true,
        run: deleteConsumer,
      }),
    ],
  ),
];
