/** `MULTI`, `EXEC`, `DISCARD` and `WATCH`. */
import { writeNullArray } from '../../base/resp/index.ts';
import { CLUSTER_ERRORS } from '../routing/routing.ts';
import type { Call } from '../exec/call.ts';
import { NO_SLOT, transactionOf, type Transaction } from '../exec/transaction.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { runTransaction } from '../exec/transaction-run.ts';
import { overItems, type Items } from '../exec/items.ts';
import type { Rest } from '../exec/work.ts';

const group = 'transactions';
const flags = ['noscript', 'loading', 'stale', 'fast', 'allow_busy'] as const;

function multi(call: Call, node: NodeParts): void {
  const { session } = call;
  if (session.transaction !== undefined) {
    call.fail('ERR MULTI calls can not be nested');
    return;
  }
  session.beginTransaction(node.transactions.take());
  call.ok();
}

function discard(call: Call): void {
  const { session } = call;
  if (session.transaction === undefined) {
    call.fail('ERR DISCARD without MULTI');
    return;
  }
  transactionOf(session)?.free();
  session.endTransaction();
  call.ok();
}

function exec(call: Call, node: NodeParts): Rest {
  const { session } = call;
  const transaction = transactionOf(session);
  if (transaction === undefined) {
    call.fail('ERR EXEC without MULTI');
    return;
  }
  if (!transaction.isBroken && !mayBegin(call, node, transaction)) {
    if (!session.isBlocked) session.endTransaction();
    return;
  }
  const { watched } = session;
  const mayEvict = transaction.growthBytes > 0 && call.domain.policyName !== 'noeviction';
  const isDelayed = watched !== undefined || call.domain.isOverdrawn;
  if (transaction.growthBytes > 0) node.atomic.memory.repay(call);
  const hasChanged = node.watches.haveChanged(session);
  // The transaction relies on their values, also if it reads them only after it has caused evictions.
  const pinning = watched !== undefined && mayEvict ? node.watches.pinning(watched) : undefined;
  // That work does not count as the transaction's time.
  if (isDelayed) call.beganAtUs = node.runtime.clock.monotonicUs();
  session.endTransaction();
  if (transaction.isBroken) {
    const { unknownCommand } = transaction;
    const cause = unknownCommand === undefined ? '' : `: unknown command '${unknownCommand}'`;
    call.fail(`EXECABORT Transaction discarded because of previous errors${cause}.`);
  } else if (hasChanged) {
    writeNullArray(call.out, call.version);
  } else {
    return runTransaction(call, node, transaction, pinning);
  }
  transaction.free();
  node.transactions.recycle(transaction);
}

/** Whether the transaction can run here now. If not, it has been rejected or the client blocked. */
function mayBegin(call: Call, node: NodeParts, transaction: Transaction): boolean {
  const { typical, commonSlot, isAcrossSlots } = transaction;
  const isAnywhere = typical === undefined || commonSlot === NO_SLOT;
  if (node.cluster === undefined || isAnywhere) return true;
  const { router, limits, routing } = node.cluster;
  // Only a proxy may mix slots, because it knows which of them share a shard.
  const { routesItself } = call.session.origin;
  if (isAcrossSlots && !routesItself) {
    call.failCrossSlot(CLUSTER_ERRORS.crossSlot, 'exec');
    return false;
  }
  if (isAcrossSlots) {
    const [slots, { shardBySlot }] = [slotsOf(transaction), routing];
    const isInOneShard = slots.every((slot) => shardBySlot[slot] === shardBySlot[commonSlot]);
    if (!isInOneShard && !router.arePartsHere(call, typical, slots, 'exec')) return false;
  }
  if (!router.isTransactionHere(call, typical, commonSlot)) return false;
  const tenant = call.session.namespace?.tenant;
  return (
    tenant?.hasDurabilityRules !== true || limits.hasReplicasAt(call, typical, tenant, commonSlot)
  );
}

function slotsOf(transaction: Transaction): number[] {
  const slots = [...(transaction.furtherSlots ?? [])];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    slots.push(transaction.slot);
  }
  return slots;
}

const watch = overItems({
  parse(call): Items | undefined {
    if (call.session.transaction === undefined) return { first: 1, width: 1 };
    call.fail('ERR WATCH inside MULTI is not allowed');
    return undefined;
  },
  run({ session, bytes, starts, ends, slot }, node: NodeParts, from, to) {
    for (let at = from; at < to; at++) node.watches.add(session, bytes, starts[at], ends[at], slot);
    return 0;
  },
  reply: (call) => call.ok(),
});

function unwatch(call: Call, node: NodeParts): void {
  node.watches.end(call.session);
  call.ok();
}

export const TRANSACTION_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'multi',
    arity: 1,
    flags,
    group,
    summary: 'Starts a transaction: EXEC runs the following commands atomically.',
    since: '1.2.0',
    complexity: 'O(1)',
    syntax: '',
    isAtOnce: true,
    proxy: 'multi',
    isSentByProxy: true,
    run: multi,
  },
  {
    name: 'exec',
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
    group,
    summary: 'Runs the transaction, unless a watched key has changed.',
    since: '1.2.0',
    complexity: 'The sum of its commands.',
    syntax: '',
    isAtOnce: true,
    mayBeSlow: true,
    proxy: 'exec',
    isSentByProxy: true,
    run: exec,
  },
  {
    name: 'discard',
    arity: 1,
    flags,
    group,
    summary: 'Discards the transaction, and unwatches all keys.',
    since: '2.0.0',
    complexity: 'O(N) with N requests',
    syntax: '',
    isAtOnce: true,
    proxy: 'unwatch',
    run: discard,
  },
  {
    name: 'watch',
    arity: -2,
    flags,
    keys: [{ first: 1, last: -1, step: 1, access: 'RO' }],
    group,
    summary: 'Makes the next transaction fail if one of the keys changes first.',
    since: '2.2.0',
    complexity: 'O(1) for each key',
    syntax: 'key [key ...]',
    isAtOnce: true,
    proxy: 'watch',
    run: watch,
  },
  {
    name: 'unwatch',
    arity: 1,
    flags,
    group,
    summary: 'Unwatches all keys.',
    since: '2.2.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'unwatch',
    isSentByProxy: true,
    run: unwatch,
  },
];
