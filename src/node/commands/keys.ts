/** Commands that work on keys of any type. */
import {
  REPLIES,
  writeBulk,
  writeEncoded,
  writeInteger,
  writeSimpleString,
} from '../../base/resp/index.ts';
import { canRenameInPlace, grownByRename, renameInPlace } from '../../engine/index.ts';
import { copyBytes, giveBytes, takeAtLeast } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { INT32_MAX, INT32_MIN } from '../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import type { Rest, Work } from '../exec/work.ts';
import { sizeAt } from '../exec/growth.ts';
import { releaseSources, withRoom } from '../exec/reservations.ts';
import { itemsFrom, overItems, replyTotal } from '../exec/items.ts';
import { typeNameOf } from './collections/types.ts';
import { eachKey, seesAllKeys, shownOnly, type KeyFilter } from './keyspace.ts';
import { copyCollection, renameCollection } from './collections/copying.ts';
import { flush } from './flush.ts';

const group = 'generic';

function del(call: Call, _node: NodeParts, from: number, to: number): number {
  let removed = 0;
  for (let i = from; i < to; i++) {
    const ref = call.find(i);
    if (ref === 0) {
      call.missed(i);
      continue;
    }
    call.remove(i, ref);
    removed++;
  }
  return removed;
}

function exists(call: Call, _node: NodeParts, from: number, to: number): number {
  let found = 0;
  for (let i = from; i < to; i++) if (call.peek(i) !== 0) found++;
  return found;
}

function touch(call: Call, _node: NodeParts, from: number, to: number): number {
  let found = 0;
  for (let i = from; i < to; i++) if (call.read(i) !== 0) found++;
  return found;
}

function type(call: Call): void {
  const ref = call.peek(1);
  writeSimpleString(call.out, ref === 0 ? 'none' : typeNameOf(call.engine, ref));
}

function rename(call: Call, node: NodeParts): Rest {
  return move(call, node, call.find(1), REPLIES.ok);
}

function renamenx(call: Call, node: NodeParts): Rest {
  const ref = call.find(1);
  if (ref !== 0 && call.find(2) !== 0) return writeEncoded(call.out, REPLIES.zero);
  return move(call, node, ref, REPLIES.one);
}

/** Renames key 1 to key 2, and replies. */
function move(call: Call, node: NodeParts, ref: number, reply: Uint8Array): Rest {
  if (ref === 0) return call.fail(ERRORS.noSuchKey);
  if (call.isSameKey(1, 2)) return writeEncoded(call.out, reply);
  if (call.engine.arena.isCollection(ref)) return renameCollection(call, node, reply);
  node.atomic.join();
  if (!renameString(call, ref)) return;
  const old = call.find(1);
  if (old !== 0) call.remove(1, old);
  writeEncoded(call.out, reply);
}

/** May leave key 1 for the caller to remove. False after an error reply. */
function renameString(call: Call, ref: number): boolean {
  const { engine, domain, bytes, starts, ends } = call;
  const keyLength = call.length(2);
  if (!canRenameInPlace(engine.arena, ref, keyLength)) return copyString(call, ref, 2);
  if (!call.fitsLimits(2, engine.arena.valueLength(ref))) return false;
  const grownBytes = grownByRename(engine.arena, ref, keyLength);
  const hasMemory = grownBytes <= 0 || engine.allocator.reserveWithinLimits(domain, grownBytes);
  // Nothing moves a large record.
  if (!hasMemory) {
    call.fail(ERRORS.outOfMemory);
    return false;
  }
  const replaced = call.find(2);
  if (replaced !== 0) engine.remove(domain, replaced);
  renameInPlace(engine, domain, ref, bytes.subarray(starts[2], ends[2]));
  call.changed(2, ref);
  call.changed(1, 0);
  return true;
}

/** Copies a string, with its TTL, to the key at argument `to`. False after an error reply. */
export function copyString(call: Call, ref: number, to: number): boolean {
  const { arena } = call.engine;

  const length = arena.valueLength(ref);
  if (!call.fitsLimits(to, length)) return false;
  // Copy first: freeing memory may move the record.
  const value = takeAtLeast(length);
  copyBytes(arena.octets(ref), arena.valueStart(ref), value, 0, length);
  const isStored = call.store(to, value, 0, length, arena.deadline(ref));
  giveBytes(value);
  if (!isStored) call.fail(ERRORS.outOfMemory);
  return isStored;
}

function copy(call: Call, node: NodeParts): Rest {
  let replaces = false;
  let target = call.domain;
  for (let i = 3; i < call.count; i++) {
    if (call.is(i, 'replace')) {
      replaces = true;
    } else if (call.is(i, 'db') && i + 1 < call.count) {
      const number = call.integerWithin(++i, INT32_MIN, INT32_MAX);
      if (Number.isNaN(number)) return;
      const found = node.databases.find(call.session, number);
      if (typeof found === 'string') {
        call.fail(found);
        return;
      }
      target = found;
    } else {
      call.fail(ERRORS.syntax);
      return;
    }
  }
  if (target === call.domain && call.isSameKey(1, 2)) {
    call.fail('ERR source and destination objects are the same');
    return;
  }
  const source = call.domain;
  const ref = call.read(1);
  call.continueIn(target);
  if (ref === 0 || (!replaces && call.find(2) !== 0)) return writeEncoded(call.out, REPLIES.zero);
  const { arena } = call.engine;
  if (arena.isCollection(ref)) return copyCollection(call, node, source);
  const bytes = arena.recordBytes(ref);
  return withRoom(call, node, bytes - sizeAt(call, 2), () => {
    const from = call.engine.find(source, call.bytes, call.starts[1], call.length(1));
    if (arena.isLarge(bytes) && call.domain.evictsAnyKey) releaseSources(call, node.atomic, bytes);
    if (copyString(call, from, 2)) writeEncoded(call.out, REPLIES.one);
  });
}

/** How many buckets to try before scanning for an unexpired key that this client may see. */
const DRAWS_MAX = 1000;

function randomkey(call: Call, node: NodeParts): Rest {
  const isShown = shownOnly(call, node);
  const { arena } = call.engine;
  for (let draw = 0; draw < DRAWS_MAX; draw++) {
    if (call.domain.items === 0) return call.null();
    const ref = call.engine.drawRecord(call.domain);
    if (ref === 0) continue;
    const start = arena.keyStart(ref);
    const end = start + arena.keyLength(ref);
    if (isShown?.(arena.octets(ref), start, end) === false) continue;
    call.engine.listed(call.domain, ref);
    writeBulk(call.out, arena.octets(ref), start, end);
    return;
  }
  return scannedKey(call, node, isShown ?? (() => true));
}

/**
 * Fallback for when few buckets have an unexpired key that this client may see. It scans from a random
 * cursor, and a little beyond the first such key, because they may all be adjacent.
 */
function* scannedKey(call: Call, { runtime: { random } }: NodeParts, isShown: KeyFilter): Work {
  const { engine, domain } = call;
  let chosen: Uint8Array | undefined;
  let [count, left] = [0, DRAWS_MAX];
  const isLast: KeyFilter = (octets, start, end) => {
    if (isShown(octets, start, end) && random.uint32() % ++count === 0)
      chosen = octets.slice(start, end);
    return count > 0 && --left === 0;
  };
  yield* eachKey(call, isLast, 1, undefined, random.uint32());
  if (count === 0) yield* eachKey(call, isLast, 1);
  if (chosen === undefined) return call.null();
  const ref = engine.find(domain, chosen, 0, chosen.length);
  if (ref !== 0) engine.listed(domain, ref);
  writeBulk(call.out, chosen);
}

function dbsize(call: Call, node: NodeParts): void {
  const { cluster } = node;
  const isAll = cluster === undefined || seesAllKeys(call, node);
  writeInteger(
    call.out,
    isAll ? call.domain.items : cluster.itemsShownTo(call.session, call.domain),
  );
}

const first = { first: 1, last: 1, step: 1 };
const all = { first: 1, last: -1, step: 1 };
const sumOfShards = ['request_policy:multi_shard', 'response_policy:agg_sum'];

export const KEY_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'del',
    arity: -2,
    flags: ['write'],
    keys: [{ ...all, access: 'RM delete' }],
    isStateless: true,
    tips: sumOfShards,
    group,
    summary: 'Removes keys; returns how many existed.',
    since: '1.0.0',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    mayBeSlow: true,
    proxy: 'shards',
    isBatchable: () => true,
    run: overItems({ parse: itemsFrom(1), run: del, reply: replyTotal }),
  },
  {
    name: 'unlink',
    arity: -2,
    flags: ['write', 'fast'],
    keys: [{ ...all, access: 'RM delete' }],
    isStateless: true,
    tips: sumOfShards,
    group,
    summary: 'Removes keys, like DEL; returns how many existed.',
    since: '4.0.0',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    mayBeSlow: true,
    proxy: 'shards',
    isBatchable: () => true,
    run: overItems({ parse: itemsFrom(1), run: del, reply: replyTotal }),
  },
  {
    name: 'exists',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: [{ ...all, access: 'RO' }],
    isStateless: true,
    tips: sumOfShards,
    group,
    summary: 'Returns how many of the keys exist; one that is named twice counts twice.',
    since: '1.0.0',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    proxy: 'shards',
    run: overItems({ parse: itemsFrom(1), run: exists, reply: replyTotal }),
  },
  {
    name: 'touch',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: [{ ...all, access: 'RO' }],
    isStateless: true,
    tips: sumOfShards,
    group,
    summary: 'Marks keys as used now; returns how many of them exist.',
    since: '3.2.1',
    complexity: 'O(N) with N keys',
    syntax: 'key [key ...]',
    proxy: 'shards',
    run: overItems({ parse: itemsFrom(1), run: touch, reply: replyTotal }),
  },
  {
    name: 'type',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO' }],
    isStateless: true,
    group,
    summary: 'Returns the type of a key, or none if it does not exist.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: type,
  },
  {
    name: 'rename',
    arity: 3,
    flags: ['write'],
    keys: [
      { ...first, access: 'RW access delete' },
      { first: 2, last: 2, step: 1, access: 'OW update' },
    ],
    isStateless: true,
    group,
    summary: 'Renames a key, overwriting the destination.',
    since: '1.0.0',
    complexity: 'O(N) with N the length of the value',
    syntax: 'key newkey',
    event: 'rename_to',
    run: rename,
  },
  {
    name: 'renamenx',
    arity: 3,
    flags: ['write', 'fast'],
    keys: [
      { ...first, access: 'RW access delete' },
      { first: 2, last: 2, step: 1, access: 'OW insert' },
    ],
    isStateless: true,
    group,
    summary: 'Renames a key if no key has the new name.',
    since: '1.0.0',
    complexity: 'O(N) with N the length of the value',
    syntax: 'key newkey',
    event: 'rename_to',
    run: renamenx,
  },
  {
    name: 'copy',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [
      { ...first, access: 'RO access' },
      { first: 2, last: 2, step: 1, access: 'OW update' },
    ],
    isStateless: true,
    group,
    summary: 'Copies a key, with its TTL, to another key.',
    since: '6.2.0',
    complexity: 'O(N) with N the length of the value',
    syntax: 'source destination [DB destination-db] [REPLACE]',
    event: 'copy_to',
    writesOtherDatabase: true,
    extraBytesOf: (call, sizes) => sizes.most(call, 1),
    run: copy,
  },
  {
    name: 'randomkey',
    isStateless: true,
    arity: 1,
    flags: ['readonly'],
    tips: ['request_policy:all_shards', 'nondeterministic_output'],
    group,
    summary: 'Returns a random key.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'randomkey',
    needsAllKeys: false,
    run: randomkey,
  },
  {
    name: 'dbsize',
    isStateless: true,
    arity: 1,
    flags: ['readonly', 'fast'],
    tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
    group: 'server',
    categories: ['keyspace'],
    summary: 'Returns the number of keys. Expired ones may still be counted.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'fan-out',
    isSentByProxy: true,
    run: dbsize,
  },
  ...(
    [
      ['flushdb', 'Removes all keys of the selected database.'],
      ['flushall', 'Removes all keys of all databases.'],
    ] as const
  ).map(([name, summary]): NodeCommand => ({
    name,
    summary,
    arity: -1,
    flags: ['write'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    group: 'server',
    categories: ['keyspace', 'dangerous'],
    since: '1.0.0',
    complexity: 'O(N) with N MiB of memory',
    syntax: '[ASYNC | SYNC]',
    mayBeSlow: true,
    proxy: 'fan-out',
    run: (call, node) => {
      const { databases } = node;
      return flush(
        call,
        node,
        name === 'flushdb' ? [call.domain] : [...databases.of(call.session).values()],
      );
    },
  })),
];
