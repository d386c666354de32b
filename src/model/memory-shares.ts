/**
 * Divides a tenant's memory quota among the nodes. Pure.
 *
 * Unlike a rate, a share below a node's usage causes evictions. So each share is the node's usage
 * plus headroom. While much is free, every node may grow into all of it, since it is unknown which
 * will: nothing is evicted while the tenant is within its quota. Any overshoot is reclaimed
 * gradually. The last part of the quota is divided by primary shard count, so that a full tenant
 * stays within it.
 */

/** The last fraction of a quota, which is divided instead of offered to every node. */
export const LAST_PART = 0.05;
/** The largest fraction of a node's usage that is reclaimed in one round. */
const TAKEN_BACK_MAX = 0.05;
/** Above this fraction of the quota, shares are evened out between nodes. */
const FULL_PART = 0.98;
/** The largest fraction of its usage that a node cedes in one round to nodes below their share. */
const EVENED_MAX = 0.01;

/**
 * For this long after a node has taken or handed over shards, it prefers its own shares. Until its next
 * heartbeat, the leader's include the shards that it has handed over, and all tenants' data in the new ones.
 */
export const UNREPORTED_US = 500_000;

export interface Holding<Id> {
  readonly node: Id;
  /** Bytes of the shards that it leads. */
  readonly heldBytes: number;
  /**
   * An upper bound on the uncounted bytes of shards that it has just taken over, or is about to.
   * They include other tenants' keys, so this does not reduce the shares of other nodes.
   */
  readonly comingBytes: number;
  /** The number of shards that it leads. */
  readonly shards: number;
}

/**
 * @param isSettled whether all nodes have reported their usage under the newest map. If not,
 * nothing is reclaimed, because moved shards may have been counted twice.
 */
export function divideMemory<Id>(
  limitBytes: number,
  holdings: ReadonlyArray<Holding<Id>>,
  isSettled: boolean,
): ReadonlyMap<Id, number> {
  const held = sumOf(holdings, ({ heldBytes }) => heldBytes);
  const led = sumOf(holdings, ({ shards }) => shards);
  const partOf = ({ shards }: Holding<Id>): number =>
    led === 0 ? 1 / holdings.length : shards / led;
  const free = Math.max(0, limitBytes - held);
  const forAnyone = Math.max(0, free - limitBytes * LAST_PART);
  const isOver = isSettled && held > limitBytes;
  const kept = isOver ? Math.max(limitBytes / held, 1 - TAKEN_BACK_MAX) : 1;
  const isFull = isSettled && held > limitBytes * FULL_PART;
  const evened = isFull ? evenedOut(limitBytes, holdings, partOf, isOver) : undefined;
  const shareOf = (holding: Holding<Id>, index: number): number => {
    const part = partOf(holding);
    const room = free * part + forAnyone * (1 - part) + (evened?.[index] ?? 0);
    return Math.floor(holding.heldBytes * kept + holding.comingBytes + room);
  };
  return new Map(holdings.map((holding, index) => [holding.node, shareOf(holding, index)]));
}

/**
 * Each node's adjustment toward equal usage per shard. Without it, a shard that restarted empty
 * would stay small while the others are full. Memory is offered first, and taken from other nodes
 * only once the tenant is over its quota, so an unused offer causes no evictions.
 */
function evenedOut<Id>(
  limitBytes: number,
  holdings: ReadonlyArray<Holding<Id>>,
  partOf: (holding: Holding<Id>) => number,
  isOver: boolean,
): number[] {
  const missing = holdings.map((one) => Math.max(0, limitBytes * partOf(one) - one.heldBytes));
  const spare = holdings.map((one) =>
    Math.min(Math.max(0, one.heldBytes - limitBytes * partOf(one)), one.heldBytes * EVENED_MAX),
  );
  const [missingSum, spareSum] = [missing, spare].map((all) => sumOf(all, (bytes) => bytes));
  const moved = Math.min(missingSum, spareSum);
  if (moved === 0) return holdings.map(() => 0);
  return holdings.map(
    (_, index) => moved * (missing[index] / missingSum - (isOver ? spare[index] / spareSum : 0)),
  );
}

function sumOf<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + of(item), 0);
}
