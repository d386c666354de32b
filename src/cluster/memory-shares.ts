/**
 * Divides what a tenant may hold among the nodes. Pure.
 *
 * Memory is not like a rate: a share below what a node holds has it evict. So each node's share is
 * what it holds, and room to grow. While much is free, each may grow into all of it, since nobody
 * knows who will: nothing is evicted while the tenant as a whole is inside its quota. What they hold
 * too much together then is taken back, a little at a time. The last of the room is divided by the
 * shards that nodes lead, so that a tenant which stays at its quota stays within it.
 */

/** The part of a quota that is divided, when only so much is free. */
const LAST_PART = 0.05;
/** The part of what a node holds that it may lose at a time. */
const TAKEN_BACK_MAX = 0.05;
/** A tenant that holds less has room for whoever wants it. */
const FULL_PART = 0.98;
/** The part of what a node holds that it gives at a time to others with less than their share. */
const EVENED_MAX = 0.01;

export interface Holding<Id> {
  readonly node: Id;
  /** Bytes of the shards that it leads. */
  readonly heldBytes: number;
  /**
   * The most that may be added by shards that it has just come to lead, or is about to, and has not counted.
   * They also hold keys of other tenants, so this takes no room from other nodes.
   */
  readonly comingBytes: number;
  /** The shards that it leads. */
  readonly shards: number;
}

/**
 * @param isSettled whether all nodes have counted what they hold by the newest map: else nothing is
 *   taken back, since what has moved may have been counted twice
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
 * What each gains or loses so that all shards come to hold alike: one that began empty would stay
 * small else, where all others are full. Room is offered first, and taken from the others only once it
 * has been used and the tenant is over its quota: a node that needs none costs nobody a key.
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
