/** Numbered databases; see `exec/numbered-databases.ts`. */
import { canRenameInPlace, renameInPlace } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { INT32_MAX, INT32_MIN, parseInteger } from '../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import type { Rest } from '../exec/work.ts';
import { moveCollection } from './collections/copying.ts';
import { copyString } from './keys.ts';

function select(call: Call, node: NodeParts): void {
  const number = call.integerWithin(1, INT32_MIN, INT32_MAX);
  if (Number.isNaN(number)) return;
  const { session } = call;
  const domain = node.databases.find(session, number);
  if (typeof domain === 'string') {
    call.fail(domain);
    return;
  }
  session.select(number, domain);
  call.ok();
}

function move(call: Call, node: NodeParts): Rest {
  const number = call.integerWithin(2, INT32_MIN, INT32_MAX);
  if (Number.isNaN(number)) return;
  const source = call.domain;
  const target = node.databases.find(call.session, number);
  if (typeof target === 'string' || target === source) {
    call.fail(
      typeof target === 'string' ? target : 'ERR source and destination objects are the same',
    );
    return;
  }
  const { arena } = call.engine;
  const ref = call.find(1);
  call.continueIn(target);
  if (ref === 0 || call.find(1) !== 0) return call.replyInteger(0);
  if (arena.isCollection(ref)) return moveCollection(call, node, source);
  node.atomic.join();
  if (canRenameInPlace(arena, ref, call.length(1))) {
    if (!call.fitsLimits(1, arena.valueLength(ref))) return;
    renameInPlace(call.engine, target, ref, call.bytesOf(1), source);
    call.changed(1, ref);
    call.domain = source;
    call.changed(1, 0);
  } else {
    const { claim } = call.engine.allocator;
    call.pinKeys();
    claim.command = undefined;
    claim.replacedBytes = arena.recordBytes(ref);
    if (!copyString(call, ref, 1)) return;
    call.domain = source;
    call.remove(1, call.find(1));
  }
  call.replyInteger(1);
}

function swapdb(call: Call, node: NodeParts): void {
  if (node.cluster !== undefined) {
    call.fail('ERR SWAPDB is not allowed in cluster mode');
    return;
  }
  const numbers: number[] = [];
  for (const [index, name] of ['first', 'second'].entries()) {
    const number = parseInteger(call.bytes, call.starts[index + 1], call.ends[index + 1]);
    if (number >= INT32_MIN && number <= INT32_MAX) numbers.push(number);
    else if (!call.failed) call.fail(`ERR invalid ${name} DB index`);
  }
  if (call.failed) return;
  const domains = numbers
    .map((number) => node.databases.find(call.session, number))
    .filter((found) => typeof found !== 'string');
  if (domains.length < 2) {
    call.fail(ERRORS.noDatabase);
    return;
  }
  const [one, other] = domains;
  call.ok();
  if (one === other) return;
  node.databases.swap(one, other);
  node.atomic.hasSwapped = true;
  for (const session of node.sessions.values()) {
    const { database, domain } = session;
    if (domains.includes(domain)) session.select(database, domain === one ? other : one);
  }
  node.changes++;
  for (const domain of domains) {
    node.fills.flushed(domain);
    node.watches.replaced(domain);
  }
  node.waiting.followSessions();
  if (node.tracking.isUsed) node.tracking.invalidateAll(call.session, domains);
}

export const DATABASE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'select',
    arity: 2,
    flags: ['loading', 'stale', 'fast'],
    group: 'connection',
    summary: 'Selects a database.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'index',
    proxy: 'select',
    run: select,
  },
  {
    name: 'move',
    arity: 3,
    flags: ['write', 'fast'],
    keys: [{ first: 1, last: 1, step: 1, access: 'RW access update' }],
    isStateless: true,
    group: 'generic',
    summary: 'Moves a key, with its TTL, to another database that does not have it.',
    since: '1.0.0',
    complexity: 'O(N) with N the length of a string; O(1) for other types',
    mayBeSlow: true,
    syntax: 'key db',
    event: 'move_to',
    writesOtherDatabase: true,
    // Neither a collection nor a string with a segment to itself is copied.
    extraBytesOf: (call, sizes) => {
      const { arena } = call.engine;
      const ref = call.find(1);
      if (ref !== 0 && arena.isCollection(ref)) return 0;
      return Math.min(sizes.most(call, 1), call.length(1) > 0 ? arena.smallBytesMax : Infinity);
    },
    run: move,
  },
  {
    name: 'swapdb',
    arity: 3,
    flags: ['write', 'fast'],
    categories: ['keyspace', 'dangerous'],
    group: 'server',
    summary: 'Swaps two databases, on a standalone node with one process.',
    since: '4.0.0',
    complexity: 'O(N) with N clients',
    syntax: 'index1 index2',
    proxy: 'local',
    run: swapdb,
  },
];
