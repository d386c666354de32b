/** `FLUSHDB` and `FLUSHALL`. `ASYNC` and `SYNC` behave alike. */
import type { Domain } from '../../engine/index.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { SHARD_ROLE } from '../routing/routing.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { STEP_ITEMS, type Rest, type Work } from '../exec/work.ts';
import type { NodeParts } from '../node-parts.ts';
import { slotIn } from '../slots.ts';

const SHARD_MOVES =
  'TRYAGAIN a shard is being moved to another node, and its keys were not removed';

/** A standalone node frees whole segments at once. */
export function flush(call: Call, node: NodeParts, domains: readonly Domain[]): Rest {
  if (call.count > 2 || (call.count === 2 && !call.is(1, 'async') && !call.is(1, 'sync')))
    return call.fail(ERRORS.syntax);
  const { cluster, databases, fills, tracking, watches } = node;
  if (domains.some(({ items }) => items > 0)) databases.countLoss(databases.of(call.session));
  if (cluster !== undefined) return removeServedKeys(call, node, cluster, domains);
  for (const domain of domains) {
    fills.flushed(domain);
    node.changes += domain.items;
    watches.flushed(domain);
    node.waiting.flushed(domain);
    call.engine.flush(domain);
  }
  call.engine.allocator.claim.flushed(domains);
  if (tracking.isUsed) tracking.invalidateAll(call.session, domains);
  call.ok();
}

/** Removes the keys of this node's primary shards, or none. Each removal is replicated. */
function* removeServedKeys(
  call: Call,
  node: NodeParts,
  cluster: Cluster,
  domains: readonly Domain[],
): Work {
  const { engine } = call;
  const { routing } = cluster;
  let mayFlush = cluster.isOpen;
  // No shard is frozen while the lock is held.
  if (routing.shardRoles.includes(SHARD_ROLE.frozen)) {
    yield* eachRecord(call, domains, (_domain, _ref, slot) => {
      mayFlush &&= routing.shardRoleOf(slot) !== SHARD_ROLE.frozen;
    });
  }
  if (!mayFlush) return call.fail(SHARD_MOVES);
  for (const domain of domains) node.fills.flushed(domain);
  yield* eachRecord(call, domains, (domain, ref, slot) => {
    if (routing.shardRoleOf(slot) !== SHARD_ROLE.primary) return;
    const start = engine.arena.keyStart(ref);
    const key = engine.arena.octets(ref).slice(start, start + engine.arena.keyLength(ref));
    engine.remove(domain, ref);
    node.keyChanged(domain, key, 0, key.length, slot, 0, undefined);
  });
  engine.allocator.claim.flushed(domains);
  call.ok();
}

/** Includes expired records: they count in `DBSIZE` until they are removed. */
function* eachRecord(
  { engine: { arena } }: Call,
  domains: readonly Domain[],
  visit: (domain: Domain, ref: number, slot: number) => void,
): Work {
  const refs: number[] = [];
  const found = (ref: number): void => void refs.push(ref);
  for (const domain of domains) {
    let [cursor, buckets] = [0, 0];
    do {
      cursor = domain.index.scan(cursor, found);
      for (const ref of refs.splice(0)) {
        const start = arena.keyStart(ref);
        visit(domain, ref, slotIn(domain, arena.octets(ref), start, start + arena.keyLength(ref)));
      }
      if (++buckets % (STEP_ITEMS / 4) === 0) yield;
    } while (cursor !== 0);
  }
}
