/** Set commands. */
import { REPLIES, writeEncoded, writeInteger } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { bytesOfArguments } from '../../exec/growth.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { itemsFrom, overItems, replyTotal } from '../../exec/items.ts';
import type { Rest } from '../../exec/work.ts';
import {
  bytesFrom,
  edit,
  editExisting,
  finish,
  mayEdit,
  leave,
  lengthsFrom,
  open,
  openToWrite,
} from './access.ts';
import { replyMembers } from './members.ts';

const NONE = new Uint8Array(0);

function sadd(call: Call, node: NodeParts, from: number, to: number): number {
  const { set } = call.engine.collections;
  if (!edit(call, node, 1, set, bytesFrom(call, from, to))) return 0;
  if (set.count === 0) set.prepare(to - from, lengthsFrom(call, from, to));
  let added = 0;
  for (let i = from; i < to; i++) {
    if (set.put(call.bytes, call.starts[i], call.length(i), NONE, 0, 0)) added++;
  }
  if (added > 0) finish(call, 1, set, 'sadd');
  else leave(call, set);
  return added;
}

function srem(call: Call, _node: NodeParts, from: number, to: number): number {
  const { set } = call.engine.collections;
  if (!editExisting(call, 1, set)) return 0;
  let removed = 0;
  for (let i = from; i < to && set.count > 0; i++) {
    if (set.cut(call.bytes, call.starts[i], call.length(i))) removed++;
  }
  if (removed > 0) finish(call, 1, set, 'srem');
  else leave(call, set);
  return removed;
}

function scard(call: Call): void {
  const { set } = call.engine.collections;
  writeInteger(call.out, open(call, 1, set) ? set.count : 0);
}

function sismember(call: Call): void {
  const { set } = call.engine.collections;
  const isThere = open(call, 1, set) && set.find(call.bytes, call.starts[2], call.length(2));
  writeEncoded(call.out, isThere ? REPLIES.one : REPLIES.zero);
}

function smismember(call: Call, _node: NodeParts, from: number, to: number): number {
  const { set } = call.engine.collections;
  const isThere = open(call, 1, set);
  for (let i = from; i < to; i++) {
    const isMember = isThere && set.find(call.bytes, call.starts[i], call.length(i));
    writeEncoded(call.out, isMember ? REPLIES.one : REPLIES.zero);
  }
  return 0;
}

function smembers(call: Call, node: NodeParts): Rest {
  const { set } = call.engine.collections;
  return replyMembers(call, node, set, open(call, 1, set));
}

/** The destination's type is checked only if the source exists. */
function smove(call: Call, node: NodeParts): void {
  const { set } = call.engine.collections;
  if (!openToWrite(call, 1, set)) {
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  const isMember = set.find(call.bytes, call.starts[3], call.length(3));
  openToWrite(call, 2, set);
  const isMoved = isMember && !call.isSameKey(1, 2);
  if (isMoved && !mayEdit(call, node, 2, call.length(3))) return;
  if (isMoved && !moveMember(call, node)) return;
  writeEncoded(call.out, isMember ? REPLIES.one : REPLIES.zero);
}

function moveMember(call: Call, node: NodeParts): boolean {
  const { set } = call.engine.collections;
  const { bytes, starts } = call;
  node.atomic.join();
  if (editExisting(call, 1, set)) {
    set.cut(bytes, starts[3], call.length(3));
    finish(call, 1, set, 'srem');
  }
  if (!edit(call, node, 2, set, call.length(3))) return false;
  if (set.put(bytes, starts[3], call.length(3), NONE, 0, 0)) finish(call, 2, set, 'sadd');
  else leave(call, set);
  return true;
}

type Row = Omit<NodeCommand, 'group' | 'keys' | 'isStateless'> & { readonly access: string };

/** A command with one key, which is a set. */
export function ofSet({ access, ...rest }: Row): NodeCommand {
  const keys = [{ first: 1, last: 1, step: 1, access }];
  return { ...rest, keys, isStateless: true, group: 'set' };
}

const EACH = 'O(N) with N members';

export const SET_COMMANDS: readonly NodeCommand[] = [
  ...[
    {
      name: 'sadd',
      arity: -3,
      flags: ['write', 'denyoom', 'fast'] as const,
      access: 'RW insert',
      summary: 'Adds members to a set; returns how many of them are new.',
      since: '1.0.0',
      complexity: EACH,
      syntax: 'key member [member ...]',
      run: overItems({ parse: itemsFrom(2), run: sadd, reply: replyTotal }),
    },
    {
      name: 'srem',
      arity: -3,
      flags: ['write', 'fast'] as const,
      access: 'RW delete',
      summary: 'Removes members of a set; returns how many existed.',
      since: '1.0.0',
      complexity: EACH,
      syntax: 'key member [member ...]',
      run: overItems({ parse: itemsFrom(2), run: srem, reply: replyTotal }),
    },
    {
      name: 'scard',
      arity: 2,
      flags: ['readonly', 'fast'] as const,
      access: 'RO',
      summary: 'Returns how many members a set has.',
      since: '1.0.0',
      complexity: 'O(1)',
      syntax: 'key',
      run: scard,
    },
    {
      name: 'sismember',
      arity: 3,
      flags: ['readonly', 'fast'] as const,
      access: 'RO',
      summary: 'Checks whether a value is a member of a set.',
      since: '1.0.0',
      complexity: 'O(1)',
      syntax: 'key member',
      run: sismember,
    },
    {
      name: 'smismember',
      arity: -3,
      flags: ['readonly', 'fast'] as const,
      access: 'RO access',
      summary: 'Checks whether each of several values is a member of a set.',
      since: '6.2.0',
      complexity: EACH,
      syntax: 'key member [member ...]',
      run: overItems({ parse: itemsFrom(2), run: smismember, reply: 'array' }),
    },
    {
      name: 'smembers',
      scans: 'sources' as const,
      arity: 2,
      flags: ['readonly'] as const,
      access: 'RO access',
      tips: ['nondeterministic_output_order'],
      summary: 'Returns all members of a set.',
      since: '1.0.0',
      complexity: EACH,
      syntax: 'key',
      mayBeSlow: true,
      run: smembers,
    },
  ].map(ofSet),
  {
    name: 'smove',
    arity: 4,
    flags: ['write', 'fast'],
    keys: [
      { first: 1, last: 1, step: 1, access: 'RW access delete' },
      { first: 2, last: 2, step: 1, access: 'RW insert' },
    ],
    isStateless: true,
    group: 'set',
    summary: 'Moves a member from one set to another.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'source destination member',
    // The destination may be new.
    extraBytesOf: () => bytesOfArguments(0, 2),
    run: smove,
  },
];
