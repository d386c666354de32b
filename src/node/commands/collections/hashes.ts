/** Hash commands. */
import {
  REPLIES,
  writeArrayHeader,
  writeEncoded,
  writeInteger,
  writeMapHeader,
} from '../../../base/resp/index.ts';
import type { FieldTable } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { itemsFrom, overItems, replyTotal } from '../../exec/items.ts';
import { BYTES_AT_ONCE, type Rest } from '../../exec/work.ts';
import {
  bytesFrom,
  edit,
  editExisting,
  finish,
  leave,
  lengthsFrom,
  open,
  openToWrite,
  withRoomForElement,
} from './access.ts';
import { writeName, writeValue } from './replies.ts';
import { replyRange, type ReplyForm } from './walks.ts';
import { bytesOfValues, fitsReply, FRAMING_BYTES_MAX } from './reply-sizes.ts';

/** Returns the number of new fields. */
function setFields(call: Call, node: NodeParts, from: number, to: number): number {
  const { hash } = call.engine.collections;
  if (!edit(call, node, 1, hash, bytesFrom(call, from, to))) return 0;
  const { bytes, starts } = call;
  if (hash.tree.count === 0) hash.prepare((to - from) / 2, lengthsFrom(call, from, to));
  let added = 0;
  for (let i = from; i < to; i += 2) {
    const isNew = hash.put(
      bytes,
      starts[i],
      call.length(i),
      bytes,
      starts[i + 1],
      call.length(i + 1),
    );
    if (isNew) added++;
  }
  finish(call, 1, hash, 'hset');
  return added;
}

function hsetnx(call: Call, node: NodeParts): Rest {
  const { hash } = call.engine.collections;
  if (openToWrite(call, 1, hash) && hash.find(call.bytes, call.starts[2], call.length(2)))
    return writeEncoded(call.out, REPLIES.zero);
  return withRoomForElement(call, node, bytesFrom(call, 2), () => {
    setFields(call, node, 2, 4);
    if (!call.failed) writeEncoded(call.out, REPLIES.one);
  });
}

function hget(call: Call): void {
  const { hash } = call.engine.collections;
  const isThere = open(call, 1, hash) && hash.find(call.bytes, call.starts[2], call.length(2));
  if (isThere) writeValue(call.out, hash);
  else call.null();
}

/** Once a reply reaches this size, its total is checked against the output limit. */
const LONG_REPLY_BYTES = 256 * 1024;

function hmget(call: Call, node: NodeParts, from: number, to: number): number {
  const { hash } = call.engine.collections;
  const isThere = open(call, 1, hash);
  const { out } = call;
  const start = out.length;
  let isChecked = false;

  for (let i = from; i < to; i++) {
    if (isThere && !isChecked && out.length - start > LONG_REPLY_BYTES) {
      isChecked = true;
      const { length } = out;
      const restBytes = bytesOfValues(call, hash, i, to);
      out.length = start;
      if (!fitsReply(call, node, length - start + restBytes)) return 0;
      out.length = length;
      // Reserve once: growing by doubling would use three times the memory.
      out.reserve(restBytes + (to - i) * FRAMING_BYTES_MAX);
      if (restBytes > BYTES_AT_ONCE) return to - i;
    }
    if (isThere && hash.find(call.bytes, call.starts[i], call.length(i))) {
      writeValue(call.out, hash);
    } else {
      call.null();
    }
  }
  return 0;
}

const FIELDS: ReplyForm<FieldTable> = {
  head: writeMapHeader,
  write(out, hash) {
    writeName(out, hash);
    writeValue(out, hash);
  },
};
const NAMES: ReplyForm<FieldTable> = { head: writeArrayHeader, write: writeName };
const VALUES: ReplyForm<FieldTable> = { head: writeArrayHeader, write: writeValue };

function replyFields(call: Call, node: NodeParts, form: ReplyForm<FieldTable>): Rest {
  const { hash } = call.engine.collections;
  return replyRange(call, node, hash, undefined, open(call, 1, hash) ? hash.count : 0, 1, form);
}

function hlen(call: Call): void {
  const { hash } = call.engine.collections;
  writeInteger(call.out, open(call, 1, hash) ? hash.count : 0);
}

function hstrlen(call: Call): void {
  const { hash } = call.engine.collections;
  const isThere = open(call, 1, hash) && hash.find(call.bytes, call.starts[2], call.length(2));
  writeInteger(call.out, isThere ? hash.valueLength : 0);
}

function hexists(call: Call): void {
  const { hash } = call.engine.collections;
  const isThere = open(call, 1, hash) && hash.find(call.bytes, call.starts[2], call.length(2));
  writeEncoded(call.out, isThere ? REPLIES.one : REPLIES.zero);
}

function hdel(call: Call, _node: NodeParts, from: number, to: number): number {
  const { hash } = call.engine.collections;
  if (!editExisting(call, 1, hash)) return 0;
  let removed = 0;
  for (let i = from; i < to && hash.count > 0; i++) {
    if (hash.cut(call.bytes, call.starts[i], call.length(i))) removed++;
  }
  if (removed > 0) finish(call, 1, hash, 'hdel');
  else leave(call, hash);
  return removed;
}

type Row = Omit<NodeCommand, 'group' | 'keys' | 'isStateless'> & { readonly access: string };

/** A command with one key, which is a hash. */
export function ofHash({ access, ...rest }: Row): NodeCommand {
  const keys = [{ first: 1, last: 1, step: 1, access }];
  return { ...rest, keys, isStateless: true, group: 'hash' };
}

const EACH = 'O(N) with N fields';
const UNORDERED = ['nondeterministic_output_order'];

export const HASH_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'hset',
    arity: -4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW update',
    summary: 'Sets hash fields; returns how many are new.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key field value [field value ...]',
    run: overItems({ parse: itemsFrom(2, 2), run: setFields, reply: replyTotal }),
  },
  {
    name: 'hmset',
    arity: -4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW update',
    summary: 'Sets hash fields. Like HSET, but replies OK.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key field value [field value ...]',
    run: overItems({ parse: itemsFrom(2, 2), run: setFields, reply: (call) => call.ok() }),
  },
  {
    name: 'hsetnx',
    arity: 4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW insert',
    summary: 'Sets a hash field unless it exists.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key field value',
    run: hsetnx,
  },
  {
    name: 'hget',
    arity: 3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: 'Returns the value of a field of a hash.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key field',
    run: hget,
  },
  {
    name: 'hmget',
    arity: -3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: 'Returns the values of fields of a hash.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key field [field ...]',
    run: overItems({ parse: itemsFrom(2), run: hmget, reply: 'array' }),
  },
  {
    name: 'hgetall',
    scans: 'sources' as const,
    arity: 2,
    flags: ['readonly'] as const,
    access: 'RO access',
    tips: UNORDERED,
    summary: 'Returns all fields of a hash with their values.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key',
    mayBeSlow: true,
    run: (call: Call, node: NodeParts) => replyFields(call, node, FIELDS),
  },
  {
    name: 'hkeys',
    scans: 'sources' as const,
    arity: 2,
    flags: ['readonly'] as const,
    access: 'RO access',
    tips: UNORDERED,
    summary: 'Returns the names of all fields of a hash.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key',
    mayBeSlow: true,
    run: (call: Call, node: NodeParts) => replyFields(call, node, NAMES),
  },
  {
    name: 'hvals',
    scans: 'sources' as const,
    arity: 2,
    flags: ['readonly'] as const,
    access: 'RO access',
    tips: UNORDERED,
    summary: 'Returns the values of all fields of a hash.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key',
    mayBeSlow: true,
    run: (call: Call, node: NodeParts) => replyFields(call, node, VALUES),
  },
  {
    name: 'hlen',
    arity: 2,
    flags: ['readonly', 'fast'] as const,
    access: 'RO',
    summary: 'Returns how many fields a hash has.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: hlen,
  },
  {
    name: 'hstrlen',
    arity: 3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO',
    summary: 'Returns the length of the value of a field.',
    since: '3.2.0',
    complexity: 'O(1)',
    syntax: 'key field',
    run: hstrlen,
  },
  {
    name: 'hexists',
    arity: 3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO',
    summary: 'Checks whether a hash field exists.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key field',
    run: hexists,
  },
  {
    name: 'hdel',
    arity: -3,
    flags: ['write', 'fast'] as const,
    access: 'RW delete',
    summary: 'Removes hash fields; returns how many existed.',
    since: '2.0.0',
    complexity: EACH,
    syntax: 'key field [field ...]',
    run: overItems({ parse: itemsFrom(2), run: hdel, reply: replyTotal }),
  },
].map(ofHash);
