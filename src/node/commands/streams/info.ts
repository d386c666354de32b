/** `XINFO`: describes a stream, its groups and their consumers. */
import {
  consumersOf,
  countGroups,
  findGroup,
  groupsOf,
  newId,
  ownedFrom,
  walkPending,
  UNKNOWN,
  type Consumer,
  type Group,
  type Stream,
} from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeNull,
  type RespVersion,
} from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { open } from '../collections/access.ts';
import { eachFrom } from '../collections/walks.ts';
import { container, subcommandsWith } from '../container.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { nameIn } from './group-access.ts';
import { writeId } from './ids.ts';
import { firstIdOf, lagOf } from './read-counters.ts';
import { writeEntry } from './replies.ts';

const KEY = 2;
const COUNT_DEFAULT = 10;
/** Groups, consumers or pending entries read or written between two yields. */
const TOGETHER = 64;

/** Where a reply is written, and how. */
interface Target {
  readonly out: OutputBuffer;
  readonly version: RespVersion;
}

/** The fields of a map reply. A function writes its own value. */
type Fields = Readonly<Record<string, number | Uint8Array | undefined | (() => void | Work)>>;

/** Writes a map. An undefined value becomes null. */
function* writeFields({ out, version }: Target, fields: Fields): Work {
  const entries = Object.entries(fields);
  writeMapHeader(out, entries.length, version);
  for (const [name, value] of entries) {
    writeBulkText(out, name);
    if (typeof value === 'function') yield* value() ?? [];
    else if (typeof value === 'number') writeInteger(out, value);
    else if (value === undefined) writeNull(out, version);
    else writeBulk(out, value);
  }
}

/** Opens the stream; false after an error reply. */
function openStream(call: Call): boolean {
  if (open(call, KEY, call.engine.collections.stream)) return true;
  call.fail(ERRORS.noSuchKey);
  return false;
}

const known = (count: number): number | undefined => (count === UNKNOWN ? undefined : count);

function groups(call: Call, node: NodeParts): Rest {
  if (!openStream(call)) return;
  const { stream } = call.engine.collections;
  const { version } = call;
  return replyInSteps(call, node, {
    collections: [stream],
    write: ({ out }) => writeGroups({ out, version }, stream),
  });
}

function* writeGroups(target: Target, stream: Stream): Work {
  writeArrayHeader(target.out, countGroups(stream));
  let written = 0;
  for (const group of groupsOf(stream)) {
    if (++written % TOGETHER === 0) yield;
    yield* writeFields(target, {
      name: group.name,
      consumers: group.consumers,
      pending: group.pending,
      'last-delivered-id': () => writeId(target.out, group.lastId),
      'entries-read': known(group.entriesRead),
      lag: lagOf(stream, group),
    });
  }
}

function consumers(call: Call, node: NodeParts): Rest {
  if (!openStream(call)) return;
  const { stream } = call.engine.collections;
  const group = findGroup(stream, nameIn(call, 3));
  if (group === undefined) {
    const names = `'${call.quoted(3)}' for key name '${call.quoted(KEY)}'`;
    call.fail(`NOGROUP No such consumer group ${names}`);
    return;
  }
  const { version, nowMs } = call;
  return replyInSteps(call, node, {
    collections: [stream],
    write: ({ out }) => writeConsumers({ out, version }, stream, group, nowMs),
  });
}

function* writeConsumers(target: Target, stream: Stream, group: Group, nowMs: number): Work {
  writeArrayHeader(target.out, group.consumers);
  let written = 0;
  for (const { name, pending, seenMs, activeMs } of consumersOf(stream, group)) {
    if (++written % TOGETHER === 0) yield;
    yield* writeFields(target, {
      name,
      pending,
      idle: Math.max(0, nowMs - seenMs),
      inactive: activeMs === UNKNOWN ? UNKNOWN : Math.max(0, nowMs - activeMs),
    });
  }
}

/** The item limit of `FULL`; undefined without `FULL`, and NaN after an error reply. */
function countIn(call: Call): number | undefined {
  if (call.count === 3) return undefined;
  const isRight = (call.count === 4 || call.count === 6) && call.is(3, 'full');
  if (!isRight || (call.count === 6 && !call.is(4, 'count'))) {
    call.failSubcommand();
    return NaN;
  }
  if (call.count === 4) return COUNT_DEFAULT;
  const count = call.integer(5);
  return count < 0 ? COUNT_DEFAULT : count || (Number.isNaN(count) ? NaN : Infinity);
}

function info(call: Call, node: NodeParts): Rest {
  const { stream } = call.engine.collections;
  if (!openStream(call)) return;
  const count = countIn(call);
  if (count !== undefined && Number.isNaN(count)) return;
  const { version } = call;
  return replyInSteps(call, node, {
    collections: [stream],
    write: ({ out }) => writeInfo({ out, version }, stream, count),
  });
}

function* writeInfo(target: Target, stream: Stream, count: number | undefined): Work {
  const { out } = target;
  const { blocks } = stream;
  const firstId = firstIdOf(stream);
  yield* writeFields(target, {
    length: stream.count,
    'radix-tree-keys': blocks,
    'radix-tree-nodes': blocks + stream.tree.depth + 1,
    'last-generated-id': () => writeId(out, stream.lastId),
    'max-deleted-entry-id': () => writeId(out, stream.deletedIdMax),
    'entries-added': stream.added,
    'recorded-first-entry-id': () => writeId(out, firstId),
    ...(count === undefined ? inShort(target, stream) : inFull(target, stream, count)),
  });
}

function inShort({ out, version }: Target, stream: Stream): Fields {
  const entry = (rank: number) => () => {
    if (stream.count === 0) {
      writeNull(out, version);
      return;
    }
    stream.seek(rank);
    writeEntry(out, stream);
  };
  return {
    groups: countGroups(stream),
    'first-entry': entry(0),
    'last-entry': entry(stream.count - 1),
  };
}

function inFull(target: Target, stream: Stream, countMax: number): Fields {
  const { out } = target;
  return {
    *entries() {
      const count = Math.min(countMax, stream.count);
      writeArrayHeader(out, count);
      yield* eachFrom(stream, 0, count, 1, () => writeEntry(out, stream));
    },
    *groups() {
      writeArrayHeader(out, countGroups(stream));
      for (const group of groupsOf(stream)) yield* writeGroup(target, stream, group, countMax);
    },
  };
}

function* writeGroup(target: Target, stream: Stream, group: Group, countMax: number): Work {
  const { out } = target;
  yield;
  yield* writeFields(target, {
    name: group.name,
    'last-delivered-id': () => writeId(out, group.lastId),
    'entries-read': known(group.entriesRead),
    lag: lagOf(stream, group),
    'pel-count': group.pending,
    *pending() {
      let left = Math.min(countMax, group.pending);
      writeArrayHeader(out, left);
      if (left === 0) return;
      yield* walkPending(stream, group, newId(), (view) => {
        writeArrayHeader(out, 4);
        writeId(out, view.octets, view.idStart);
        writeBulk(out, view.octets, view.consumerStart, view.consumerEnd);
        writeInteger(out, view.deliveredMs);
        writeInteger(out, view.times);
        return --left > 0;
      });
    },
    *consumers() {
      writeArrayHeader(out, group.consumers);
      for (const consumer of consumersOf(stream, group)) {
        yield* writeConsumer(target, stream, group, consumer, countMax);
      }
    },
  });
}

function* writeConsumer(
  target: Target,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  countMax: number,
): Work {
  const { out } = target;
  yield;
  yield* writeFields(target, {
    name: consumer.name,
    'seen-time': consumer.seenMs,
    'active-time': consumer.activeMs,
    'pel-count': consumer.pending,
    *pending() {
      let left = Math.min(countMax, consumer.pending);
      writeArrayHeader(out, left);
      if (left === 0) return;
      for (const { id, deliveredMs, times } of ownedFrom(stream, group, consumer.name, newId())) {
        writeArrayHeader(out, 3);
        writeId(out, id);
        writeInteger(out, deliveredMs);
        writeInteger(out, times);
        if (--left === 0) return;
        if (left % TOGETHER === 0) yield;
      }
    },
  });
}

const SUBCOMMAND = subcommandsWith({
  group: 'stream',
  flags: ['readonly'],
  keys: [{ first: KEY, last: KEY, step: 1, access: 'RO access' }],
  isStateless: true,
  complexity: 'O(N) with N items returned',
});

export const STREAM_INFO_COMMANDS: readonly NodeCommand[] = [
  container(
    { name: 'xinfo', group: 'stream', summary: 'Commands that inspect a stream.', since: '5.0.0' },
    [
      SUBCOMMAND({
        name: 'stream',
        arity: -3,
        summary: 'Describes a stream; with FULL, also its consumer groups.',
        since: '5.0.0',
        syntax: 'key [FULL [COUNT count]]',
        mayBeSlow: true,
        run: info,
      }),
      SUBCOMMAND({
        name: 'groups',
        arity: 3,
        summary: 'Returns the groups of a stream.',
        since: '5.0.0',
        syntax: 'key',
        mayBeSlow: true,
        run: groups,
      }),
      SUBCOMMAND({
        name: 'consumers',
        arity: 4,
        tips: ['nondeterministic_output'],
        summary: 'Returns the consumers of a group.',
        since: '5.0.0',
        syntax: 'key group',
        mayBeSlow: true,
        run: consumers,
      }),
    ],
  ),
];
