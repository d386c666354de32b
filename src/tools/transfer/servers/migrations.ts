/**
 * Finds the slots that a Redis Cluster is migrating key by key. Some of their keys are on the importing
 * node, which `CLUSTER SLOTS` does not name, and omits altogether until it owns a slot.
 */
import { formatAddress, SLOT_COUNT } from '../../../model/index.ts';
import { ReplyError, replyText } from '../../../base/resp/index.ts';
import type { Address } from '../../../base/runtime/index.ts';
import { Batch, indexesBelow } from './batch.ts';
import { isOutage } from './retry.ts';
import type { Server } from './server.ts';
import type { SlotSet } from './slot-changes.ts';
import { keyOfSlot } from './slot-keys.ts';

const EXISTS = Batch.head('EXISTS', 0);

export interface Migration {
  readonly importer: Address;
  readonly slots: SlotSet;
}

/** The outgoing migrations of this primary, or a retryable error. */
export async function migrationsFrom(
  server: Server,
  node: Address,
): Promise<Migration[] | ReplyError> {
  if (!server.isCluster || server.isCachectl) return [];
  // The ACL user of a transfer need not have CLUSTER NODES. Then every slot is a candidate.
  const nodes = await server.ask(node, undefined, ['CLUSTER', 'NODES']);
  const candidates =
    nodes instanceof ReplyError
      ? indexesBelow(SLOT_COUNT).filter((slot) => server.owns(node, slot))
      : [...(replyText(nodes) ?? '').matchAll(/\[(\d+)->-/g)].map(([, slot]) => Number(slot));
  // A request for a key that does not exist is redirected to the importing node.
  const batch = new Batch(0);
  for (const slot of candidates) {
    batch.begin(EXISTS, Buffer.from(`{${keyOfSlot(slot).toString()}}cachectl-probe`));
  }
  const found = new Map<string, Migration>();
  for (const [at, reply] of (await server.runOnce(node, batch)).entries()) {
    if (reply instanceof ReplyError && isOutage(reply)) return reply;
    const importer = server.redirectOf(reply);
    if (importer === undefined) continue;
    const name = formatAddress(importer);
    const migration = found.get(name) ?? { importer, slots: new Uint8Array(SLOT_COUNT) };
    migration.slots[candidates[at]] = 1;
    found.set(name, migration);
  }
  return [...found.values()];
}
