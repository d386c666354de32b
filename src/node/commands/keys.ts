/** Commands that work on keys of any type. */
import { containsSlots, ledSince, type Shard } from '../../model/index.ts';
import {
  REPLIES,
  writeBulk,
  writeEncoded,
  writeError,
  writeInteger,
  writeNull,
  writeSimpleString,
} from '../../base/resp/index.ts';
import { canRenameInPlace, grownByRename, renameInPlace, type Domain } from '../../engine/index.ts';
import { copyBytes, giveBytes, type OutputBuffer, takeAtLeast } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { batched } from '../exec/batches.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { SHARD_ROLE } from '../cluster/routing.ts';
import { ERRORS } from '../exec/errors.ts';
import type { LongCommand } from '../exec/long-commands.ts';
import { INT32_MAX, INT32_MIN } from '../exec/numbers.ts';
import { sizeAt } from '../exec/growth.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import type { Session } from '../connection/session.ts';
import { slotIn } from '../slots.ts';
import { typeNameOf } from './collections/types.ts';
import {
  copyCollection,
  copyInSteps,
  copyPartsInSteps,
  hasManyParts,
  isCopiedInSteps,
  renameCollection,
} from './collections/whole.ts';
import { KeyCollector, shownOnly, type KeyFilter } from './keyspace.ts';

const group = 'generic';

function del(call: Call): void {
  let removed = 0;
  for (let i = 1; i < call.count; i++) {
    const ref = call.find(i);
    if (ref === 0) {
      call.missed(i);
      continue;
    }
    call.remove(i, ref);
    removed++;
  }
  writeInteger(call.out, removed);
}

function exists(call: Call): void {
  let found = 0;
  for (let i = 1; i < call.count; i++) if (call.peek(i) !== 0) found++;
  writeInteger(call.out, found);
}

function touch(call: Call): void {
  let found = 0;
  for (let i = 1; i < call.count; i++) if (call.read(i) !== 0) found++;
  writeInteger(call.out, found);
}

function type(call: Call): void {
  const ref = call.peek(1);
  writeSimpleString(call.out, ref === 0 ? 'none' : typeNameOf(call.engine, ref));
}

function rename(call: Call, node: NodeParts): void {
  if (move(call, node, call.find(1))) call.ok();
}

function renamenx(call: Call, node: NodeParts): void {
  const ref = call.find(1);
  if (ref !== 0 && call.find(2) !== 0) writeEncoded(call.out, REPLIES.zero);
  else if (move(call, node, ref)) writeEncoded(call.out, REPLIES.one);
}

/** Renames key 1 to key 2. Returns false after an error reply. */
function move(call: Call, node: NodeParts, ref: number): boolean {
  if (ref === 0) {
    call.fail(ERRORS.noSuchKey);
    return false;
  }
  if (call.isSameKey(1, 2)) return true;
  const isCollection = call.engine.arena.isCollection(ref);
  if (!(isCollection ? renameCollection(call, node) : renameString(call, node, ref))) return false;
  const old = call.find(1);
  if (old !== 0) call.remove(1, old);
  return true;
}

/** May leave key 1 for the caller to remove. False after an error reply. */
function renameString(call: Call, node: NodeParts, ref: number): boolean {
  const { engine, domain, bytes, starts, ends } = call;
  const keyLength = call.length(2);
  if (!canRenameInPlace(engine.arena, ref, keyLength)) return duplicate(call, node, ref);
  if (!call.fitsLimits(2, engine.arena.valueLength(ref))) return false;
  const grownBytes = grownByRename(engine.arena, ref, keyLength);
  const hasMemory = grownBytes <= 0 || engine.allocator.reserveWithinLimits(domain, grownBytes);
  // Freeing memory may have evicted the source. Nothing moves a large record.
  if (!hasMemory || call.find(1) !== ref) {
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

/** Copies a record, with its TTL, to the key at argument `to`. False after an error reply. */
export function duplicate(call: Call, node: NodeParts, ref: number, to = 2): boolean {
  const { arena } = call.engine;
  if (arena.isCollection(ref)) return copyCollection(call, node, ref, to);
  const length = arena.valueLength(ref);
  if (!call.fitsLimits(to, length)) return false;
  // Copy first: freeing memory may move or evict the record.
  const value = takeAtLeast(length);
  copyBytes(arena.octets(ref), arena.valueStart(ref), value, 0, length);
  const isStored = call.store(to, value, 0, length, arena.deadline(ref));
  giveBytes(value);
  if (!isStored) call.fail(ERRORS.outOfMemory);
  return isStored;
}

function copy(call: Call, node: NodeParts): void {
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
  const ref = call.read(1);
  // From here on the command works on the other database.
  call.domain = target;
  if (ref === 0 || (!replaces && call.find(2) !== 0)) writeEncoded(call.out, REPLIES.zero);
  else if (isCopiedInSteps(call, node, ref)) copyInSteps(call, node, ref, 2);
  else if (hasManyParts(call, ref)) copyPartsInSteps(call, node, ref);
  else if (duplicate(call, node, ref)) writeEncoded(call.out, REPLIES.one);
}

/** How many random keys to try before scanning for one that this client may see. */
const DRAWS_MAX = 1000;

function randomkey(call: Call, node: NodeParts): void {
  const isShown = shownOnly(call, node);
  const { arena } = call.engine;
  for (let draw = 0; draw < DRAWS_MAX; draw++) {
    const ref = call.engine.randomRecord(call.domain);
    if (ref === 0) {
      call.null();
      return;
    }
    const start = arena.keyStart(ref);
    const end = start + arena.keyLength(ref);
    if (isShown?.(arena.octets(ref), start, end) === false) continue;
    writeBulk(call.out, arena.octets(ref), start, end);
    return;
  }
  if (isShown !== undefined) firstKey(call, node, isShown);
}

/** Fallback for when few of the stored keys are visible to this client. */
function firstKey(call: Call, node: NodeParts, isShown: KeyFilter): void {
  const { version } = call;
  const collector = new KeyCollector(call, isShown, { countMax: 1 });
  node.longCommands.start(call, {
    step: () => collector.step(),
    reply: (out) => {
      if (collector.count === 0) writeNull(out, version);
      else while (!collector.replyMore(out));
    },
  });
}

function dbsize(call: Call, node: NodeParts): void {
  const { cluster } = node;
  const isAll = cluster === undefined;
  writeInteger(
    call.out,
    isAll ? call.domain.items : cluster.itemsShownTo(call.session, call.domain),
  );
}

/** `ASYNC` and `SYNC` behave alike. A standalone node frees whole segments at once. */
function flush(call: Call, node: NodeParts, domains: readonly Domain[]): void {
  if (call.count > 2 || (call.count === 2 && !call.is(1, 'async') && !call.is(1, 'sync'))) {
    call.fail(ERRORS.syntax);
    return;
  }
  const { cluster, fills, longCommands, tracking, watches } = node;
  for (const domain of domains) fills.flushed(domain);
  if (cluster !== undefined) {
    longCommands.start(call, new ServedKeysRemoval(call, node, cluster, domains));
    return;
  }
  for (const domain of domains) {
    node.changes += domain.items;
    watches.flushed(domain);
    node.waiting.flushed(domain);
    call.engine.flush(domain);
  }
  if (tracking.isUsed) tracking.invalidateAll(call.session, domains);
  call.ok();
}

const SHARD_MOVES =
  'TRYAGAIN a shard is being moved to another node, and its keys were not removed';

/** Approximate limits for one step: index buckets visited and records removed. */
const BUCKETS_A_STEP = 2000;
const RECORDS_A_STEP = 500;

/** Removes the keys of this node's primary shards one by one, replicating each removal. */
class ServedKeysRemoval implements LongCommand {
  readonly #node: NodeParts;
  readonly #session: Session;
  /** The domains still to be flushed. */
  readonly #domains: Domain[];
  readonly #cluster: Cluster;
  /** The shards that this node led when the flush began. */
  readonly #shards: readonly Shard[];
  #cursor = 0;
  /** Some keys were skipped because their shard is migrating. */
  #hasLeftSome = false;

  constructor({ session }: Call, node: NodeParts, cluster: Cluster, domains: readonly Domain[]) {
    this.#node = node;
    this.#session = session;
    this.#domains = [...domains];
    this.#cluster = cluster;
    const { map, self } = cluster.routing;
    this.#shards = map.shards.filter(({ primary }) => primary === self);
  }

  step(): boolean {
    const domain = this.#domains.at(-1);
    if (domain === undefined) return true;
    if (!this.#leadsAll()) {
      this.#hasLeftSome = true;
      return true;
    }
    let records = 0;
    for (let buckets = 0; buckets < BUCKETS_A_STEP && records < RECORDS_A_STEP; buckets++) {
      const refs: number[] = [];
      // Expired keys too: they count in `DBSIZE` until they are removed.
      this.#cursor = domain.index.scan(this.#cursor, (ref) => refs.push(ref));
      for (const ref of refs) this.#remove(domain, ref);
      records += refs.length;
      if (this.#cursor !== 0) continue;
      this.#domains.pop();
      return this.#domains.length === 0;
    }
    return false;
  }

  reply(out: OutputBuffer): void {
    if (!this.#hasLeftSome) {
      writeEncoded(out, REPLIES.ok);
      return;
    }
    // The error already reports the outcome of these writes.
    this.#session.noted.repliesSent();
    writeError(out, SHARD_MOVES);
  }

  /** False if a shard changed owner between two steps, taking its keys along. */
  #leadsAll(): boolean {
    const { isOpen, routing } = this.#cluster;
    const { shards } = routing.map;
    const isStillLed = (old: Shard): boolean =>
      shards.at(old.id)?.epoch === old.epoch ||
      shards.every((part) => !containsSlots(old, part) || ledSince(part) === ledSince(old));
    return isOpen && this.#shards.every(isStillLed);
  }

  #remove(domain: Domain, ref: number): void {
    const { engine } = this.#node;
    const { arena } = engine;
    const octets = arena.octets(ref);
    const start = arena.keyStart(ref);
    const end = start + arena.keyLength(ref);
    const slot = slotIn(domain, octets, start, end);
    const shardRole = this.#cluster.routing.shardRoleOf(slot);
    if (shardRole === SHARD_ROLE.frozen) this.#hasLeftSome = true;
    if (shardRole !== SHARD_ROLE.primary) return;
    const key = octets.slice(start, end);
    engine.remove(domain, ref);
    this.#node.keyChanged(domain, key, 0, key.length, slot, 0, undefined);
    const held = this.#cluster.replication.ofSlot(slot);
    if (held !== undefined) this.#session.noteWrite(held);
  }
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
    run: batched(del, { first: 1, reply: 'sum' }),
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
    run: batched(del, { first: 1, reply: 'sum' }),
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
    run: batched(exists, { first: 1, reply: 'sum' }),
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
    run: batched(touch, { first: 1, reply: 'sum' }),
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
    extraBytesOf: (call) => sizeAt(call, 1),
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
      flush(
        call,
        node,
        name === 'flushdb' ? [call.domain] : [...databases.of(call.session).values()],
      );
    },
  })),
];
