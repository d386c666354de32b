/** `APPEND`, `GETRANGE` and `SETRANGE`. */
import { REPLIES, writeBulk, writeEncoded, writeInteger } from '../../base/resp/index.ts';
import { copyBytes } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { extensionTo, numberAt } from '../exec/growth.ts';
import type { Rest } from '../exec/work.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { extendString } from './long-strings.ts';

const group = 'string';

function append(call: Call, node: NodeParts): Rest {
  const lengthBefore = valueLengthOf(call);
  return extendString(call, node, lengthBefore, lengthBefore + call.length(2), () =>
    writePart(call, 2),
  );
}

function setrange(call: Call, node: NodeParts): Rest {
  const offset = call.integer(2);
  if (Number.isNaN(offset)) return;
  if (offset < 0) {
    call.fail(ERRORS.offset);
    return;
  }
  const added = call.length(3);
  if (added === 0) {
    writeInteger(call.out, valueLengthOf(call));
    return;
  }
  return extendString(call, node, valueLengthOf(call), offset + added, () =>
    writePart(call, 3, offset),
  );
}

function valueLengthOf(call: Call): number {
  const ref = call.string(call.find(1));
  return ref === 0 ? 0 : call.engine.arena.valueLength(ref);
}

/** Copies argument `source` into the value, by default at its end, and replies with the new length. Reserve first. */
function writePart(call: Call, source: number, at?: number): void {
  const lengthBefore = valueLengthOf(call);
  const offset = at ?? lengthBefore;
  const added = call.length(source);
  const length = Math.max(lengthBefore, offset + added);
  const ref = call.resize(1, length);
  const { arena } = call.engine;
  const target = arena.valueStart(ref) + offset;
  copyBytes(call.bytes, call.starts[source], arena.octets(ref), target, added);
  call.patched(1, ref, lengthBefore, [offset, offset + added]);
  writeInteger(call.out, length);
}

function getrange(call: Call): void {
  const from = call.integer(2);
  if (Number.isNaN(from)) return;
  const to = call.integer(3);
  if (Number.isNaN(to)) return;
  const ref = call.string(call.read(1));
  const { arena } = call.engine;
  const length = ref === 0 ? 0 : arena.valueLength(ref);
  const start = from < 0 ? Math.max(0, length + from) : from;
  const end = Math.min(length - 1, to < 0 ? Math.max(0, length + to) : to);
  if (start > end || (from < 0 && to < 0 && call.isAbove(2, 3))) {
    writeEncoded(call.out, REPLIES.emptyBulk);
    return;
  }
  const valueStart = arena.valueStart(ref);
  writeBulk(call.out, arena.octets(ref), valueStart + start, valueStart + end + 1);
}

const first = { first: 1, last: 1, step: 1 };

export const STRING_RANGE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'append',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ ...first, access: 'RW insert' }],
    isStateless: true,
    group,
    summary: 'Adds bytes to the end of a value; a key that does not exist is created.',
    since: '2.0.0',
    complexity: 'O(N) amortized, with N the number of bytes written',
    syntax: 'key value',
    event: 'append',
    run: append,
  },
  {
    name: 'getrange',
    arity: 4,
    flags: ['readonly'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns a part of a value.',
    since: '2.4.0',
    complexity: 'O(N) with N the length of the part',
    syntax: 'key start end',
    run: getrange,
  },
  {
    name: 'substr',
    arity: 4,
    flags: ['readonly'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns a part of a value; an older name of GETRANGE.',
    since: '1.0.0',
    complexity: 'O(N) with N the length of the part',
    syntax: 'key start end',
    run: getrange,
  },
  {
    name: 'setrange',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'RW update' }],
    isStateless: true,
    group,
    summary: 'Overwrites a part of a value, and fills a gap before it with zeros.',
    since: '2.2.0',
    complexity: 'O(N) amortized, with N the number of bytes written',
    syntax: 'key offset value',
    event: 'setrange',
    extraBytesOf: (call, sizes) => extensionTo(call, sizes, numberAt(call, 2)),
    run: setrange,
  },
];
