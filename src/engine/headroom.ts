/**
 * Memory beyond a limit, for writes that must not fail: the rest of a transaction or a script, and commands
 * that Redis allows when memory is full. It is used only when nothing can be evicted.
 *
 * Each limit (the node's, a tenant's, a namespace's) has headroom of one eighth, at least 1 MiB and at most
 * 256 MiB. A limit that was lowered below the current usage has its headroom above that usage.
 */
const SHARE = 1 / 8;
const BYTES_MIN = 1024 ** 2;
/** Above the largest memory limit, refs can address only 512 MiB more. */
const BYTES_MAX = 256 * 1024 ** 2;

export function headroomBytesOf(limitBytes: number): number {
  return Math.min(BYTES_MAX, Math.max(BYTES_MIN, limitBytes * SHARE));
}

export class Headroom {
  /** The usage above which the headroom begins. */
  #baseBytes = Infinity;

  /**
   * Bytes that can still be added; negative if usage is already past that point.
   *
   * @param share of the headroom that may be used, from 0 to 1
   */
  leftBytes(usedBytes: number, limitBytes: number, share: number): number {
    this.enter(usedBytes, limitBytes);
    return this.#baseBytes + headroomBytesOf(limitBytes) * share - usedBytes;
  }

  /** Call before usage passes the limit, or that would count as a lowered limit. */
  enter(usedBytes: number, limitBytes: number): void {
    this.#baseBytes = Math.max(limitBytes, Math.min(this.#baseBytes, usedBytes));
  }

  /** Usage is below the limit. */
  reset(): void {
    this.#baseBytes = Infinity;
  }
}

/** This much above it stays unpaid too, as when a value grows a little. */
const TOLERATED_BYTES = 128 * 1024;

type Borrower = Readonly<Record<'bytes' | 'ownBytes' | 'withheldFreeBytes', number>>;

interface Budget extends Readonly<Record<'excessBytes' | 'liveBytesMax' | 'memoryBytes', number>> {
  isFullFor(bytes: number, isCopy: boolean): boolean;
}

/**
 * The node's headroom that tenants without a quota have filled with keys that cannot be evicted. Tenants
 * within their quotas do not repay it, or it could be borrowed again until they have nothing left.
 *
 * It shrinks by the non-replica records that the borrowers free, and is at most what they hold. What others
 * free, they may fill again. It follows the limit on records, which tables and slack move, except when the
 * node's memory is lowered.
 */
export class UnpaidHeadroom {
  #bytes = 0;
  readonly #budget: Budget;
  readonly #borrowers = new Set<Borrower>();
  /** As of the last call: the borrowers' bytes with and without replica records, and the limits. */
  #heldBytes = 0;
  #ownBytes = 0;
  #liveBytesMax = 0;
  #memoryBytes = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /**
   * Call before the borrower adds `bytes`. What it does not add counts as freed.
   *
   * @param owedBytes how much of the excess it may have caused; a lowered limit is not its doing
   */
  keep(borrower: Borrower, bytes: number, owedBytes = bytes): void {
    this.#update();
    const lackingBytes = this.#budget.excessBytes + bytes - this.#bytes;
    if (lackingBytes <= 0) return;
    if (!this.#borrowers.has(borrower)) this.#count(borrower);
    this.#borrowers.add(borrower);
    this.#heldBytes += Math.min(bytes, lackingBytes);
    this.#ownBytes += Math.min(bytes, lackingBytes);
    this.#bytes += Math.min(owedBytes, lackingBytes);
  }

  /** Whether `bytes` more stay within it. */
  covers(bytes: number): boolean {
    this.#update();
    return this.#budget.excessBytes + bytes <= this.#bytes + TOLERATED_BYTES;
  }

  #update(): void {
    const { excessBytes, liveBytesMax, memoryBytes } = this.#budget;
    const heldBefore = this.#heldBytes;
    const ownBefore = this.#ownBytes;
    this.#heldBytes = this.#ownBytes = 0;
    for (const borrower of this.#borrowers) this.#count(borrower);
    const freedBytes = Math.min(heldBefore - this.#heldBytes, ownBefore - this.#ownBytes);
    let bytes = this.#bytes - Math.max(0, freedBytes);
    if (bytes > 0 && memoryBytes >= this.#memoryBytes) bytes -= liveBytesMax - this.#liveBytesMax;
    // Not every addition passes `keep`: the parts of a collection are stored after it.
    const countsCopies = this.#budget.isFullFor(0, true);
    const grownBytes = countsCopies ? this.#heldBytes - heldBefore : this.#ownBytes - ownBefore;
    bytes += Math.max(0, Math.min(grownBytes, excessBytes - bytes));
    this.#bytes = Math.max(0, Math.min(bytes, this.#heldBytes));
    this.#liveBytesMax = liveBytesMax;
    this.#memoryBytes = memoryBytes;
    if (this.#bytes === 0 && this.#borrowers.size > 0) {
      this.#borrowers.clear();
      this.#heldBytes = this.#ownBytes = 0;
    }
  }

  #count({ bytes, ownBytes, withheldFreeBytes }: Borrower): void {
    this.#heldBytes += bytes + withheldFreeBytes;
    this.#ownBytes += ownBytes + withheldFreeBytes;
  }
}
