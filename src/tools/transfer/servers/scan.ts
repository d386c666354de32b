/** `SCAN` over all primaries. A slot is scanned again if its primary failed or changed meanwhile. */
import { CachectlError, SLOT_COUNT } from '../../../model/index.ts';
import { ReplyError } from '../../../base/resp/index.ts';
import type { Address } from '../../../base/runtime/index.ts';
import { bytesOf, itemsOf } from './link.ts';
import { migrationsFrom } from './migrations.ts';
import type { Server } from './server.ts';
import { hasKey, type SlotSet } from './slot-changes.ts';

const PAGE_KEYS = 1000;
/** The length of the names is not known before the first page. */
const FIRST_PAGE_KEYS = 100;
const RESTARTS_MAX = 10;
const NOT_SERVED = new ReplyError('CLUSTERDOWN Hash slot not served');

interface Progress {
  /** Whether a node has answered some pages, and not the last. */
  isMidway: boolean;
}

/**
 * Yields, in pages, every key that exists throughout the scan. A key can come more than once.
 *
 * @param only undefined: all slots
 */
export async function* scan(
  server: Server,
  database: number,
  only?: SlotSet,
): AsyncGenerator<Buffer[], void> {
  const pending = only?.slice() ?? new Uint8Array(SLOT_COUNT).fill(1);
  const retry = server.retry();
  let restarts = 0;
  for (let first = pending.indexOf(1); first >= 0; first = pending.indexOf(1)) {
    const node = server.ownerOf(first);
    const changed = server.changes.watch();
    const slots = pending.map(
      (isPending, slot) => isPending & Number(server.ownerOf(slot) === node),
    );
    const progress = { isMidway: false };
    const failure =
      node === undefined ? NOT_SERVED : yield* scanSlots(server, node, database, slots, progress);
    const hasProgressed = failure === undefined || progress.isMidway;
    if (hasProgressed) retry.progressed();
    if (failure !== undefined) await retry.after(failure);
    // In a Redis Cluster, other nodes learn only later that this one has migrated a slot.
    await server.refresh(failure === undefined && !server.isCachectl ? node : undefined);
    if (!hasProgressed) continue;
    if (failure === undefined) {
      const again = changed();
      for (const [slot, isDone] of slots.entries()) if (isDone) pending[slot] = again?.[slot] ?? 0;
    }
    restarts = pending[first] === 1 ? restarts + 1 : 0;
    if (restarts === RESTARTS_MAX) {
      const message = `${server.name}: the primary of slot ${first} changed or failed during each of ${restarts} scans`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: 'Wait until the cluster is stable, and run the command again.',
      });
    }
  }
}

/** Keys move from a slot's primary to its importing node, so a scan in that order misses none. */
async function* scanSlots(
  server: Server,
  node: Address,
  database: number,
  slots: SlotSet,
  progress: Progress,
): AsyncGenerator<Buffer[], ReplyError | undefined> {
  const only = slots.includes(0) ? slots : undefined;
  let failure = yield* scanNode(server, node, database, only, progress);
  const migrations = failure ?? (await migrationsFrom(server, node));
  if (migrations instanceof ReplyError) return migrations;
  for (const migration of migrations) {
    const wanted = migration.slots.map((isMoving, slot) => isMoving & slots[slot]);
    if (wanted.includes(1))
      failure ??= yield* scanNode(server, migration.importer, database, wanted, progress);
  }
  return failure;
}

async function* scanNode(
  server: Server,
  node: Address,
  database: number,
  slots: SlotSet | undefined,
  progress: Progress,
): AsyncGenerator<Buffer[], ReplyError | undefined> {
  let [count, countMax] = [FIRST_PAGE_KEYS, PAGE_KEYS];
  for (let cursor = '0'; ;) {
    const reply = await server.ask(node, database, ['SCAN', cursor, 'COUNT', `${count}`]);
    if (reply instanceof ReplyError) {
      if (!reply.text.startsWith('GUARD max-scan') || count === 1) return reply;
      countMax = count >>= 1;
      continue;
    }
    const [next, keys] = itemsOf(reply);
    if (keys === undefined) return new ReplyError('ERR the reply to SCAN is invalid');
    const page = itemsOf(keys).map((key) => bytesOf(key));
    const bytes = page.reduce((sum, key) => sum + key.length, 1);
    count = Math.min(countMax, Math.ceil((count * server.budget.bytesMax) / 4 / bytes));
    yield slots === undefined ? page : page.filter((key) => hasKey(slots, key));
    cursor = bytesOf(next).toString('latin1');
    progress.isMidway = cursor !== '0';
    if (!progress.isMidway) return undefined;
  }
}
