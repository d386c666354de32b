/**
 * Deletes all keys with a prefix, and succeeds only if every slot was covered.
 *
 * `SCAN` never redirects: a node silently omits the shards that it no longer serves. So the
 * client's slot map only tells where to start. A slot is covered once a node has named itself as
 * the slot's primary both before and after its scan. Every primary that any node names is scanned
 * too, which finds new nodes, and the successor of a primary that is unaware of its failover.
 */
import { CachectlError } from '../model/errors.ts';
import { SLOT_COUNT } from '../model/slots.ts';
import { TIMING } from '../model/timing.ts';
import type { Address, ClientRuntime } from '../base/runtime/index.ts';
import type { Key } from './call-options.ts';
import { keysOf } from './keys-of.ts';
import { nameOf, type Router } from './nodes/index.ts';

/** Limits the work while other clients keep writing, or shards keep moving. */
const ROUNDS_MAX = 5;

interface ClearHost {
  readonly router: Router;
  readonly timers: ClientRuntime['timers'];
  readonly timeoutMs: number;
  /** Returns the number of keys that existed. */
  deleteMany(keys: readonly Key[]): Promise<number>;
}

/**
 * Repeats the scan until all slots are covered and a round finds no key.
 *
 * @returns the number of keys deleted
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT` if some slots were never covered
 */
export async function clearPrefix(host: ClearHost, prefix: string): Promise<number> {
  const { router, timers } = host;
  const uncovered = new Set(Array.from({ length: SLOT_COUNT }, (_, slot) => slot));
  let deleted = 0;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    if (round > 0 && uncovered.size > 0) {
      await new Promise<void>((resolve) => void timers.after(TIMING.mapAgainMs, resolve));
    }
    const deletedNow = await clearRound(host, prefix, uncovered);
    deleted += deletedNow;
    if (uncovered.size > 0) router.refreshMapSoon();
    // Without a map, the cache has never been reached: fail at once, as other calls do.
    if (router.primaries.length === 0 || (uncovered.size === 0 && deletedNow === 0)) break;
  }
  if (uncovered.size === 0) return deleted;
  const message = `clear() could not scan ${uncovered.size} of ${SLOT_COUNT} slots, which are moving or have no known primary; call it again`;
  throw new CachectlError('ERR_CACHECTL_CONNECT', message);
}

/** Scans each primary once, and removes the slots that it has covered from `uncovered`. */
async function clearRound(
  host: ClearHost,
  prefix: string,
  uncovered: Set<number>,
): Promise<number> {
  const { router, timeoutMs } = host;
  const nodes = new Map(router.primaries.map((node) => [nameOf(node), node]));
  let deleted = 0;
  // The iterator also visits the nodes that are added during the loop.
  for (const node of nodes.values()) {
    const before = await router.mapOf(node, timeoutMs);
    await revokeLeases(host, node, prefix);
    for await (const keys of keysOf(router, node, prefix, timeoutMs)) {
      deleted += await host.deleteMany(keys.map((key) => textOf(key) ?? key));
    }
    const after = await router.mapOf(node, timeoutMs);
    for (const slot of uncovered) {
      if (before.isOwner(node, slot) && after.isOwner(node, slot)) uncovered.delete(slot);
    }
    for (const primary of [...before.nodes, ...after.nodes]) nodes.set(nameOf(primary), primary);
  }
  return deleted;
}

/** Keeps loads in progress from storing their values. A server without fill leases refuses this. */
function revokeLeases(host: ClearHost, node: Address, prefix: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (error: CachectlError): void => {
      if (error.code === 'ERR_CACHECTL_SERVER') resolve();
      else reject(error);
    };
    host.router.callNode(node, ['LEASE.CLEAR', prefix], host.timeoutMs, () => resolve(), onError);
  });
}

/** Undefined if the bytes are not UTF-8. Read-through calls track their keys as strings. */
function textOf(key: Uint8Array): string | undefined {
  const text = Buffer.from(key).toString();
  return Buffer.from(text).equals(key) ? text : undefined;
}
