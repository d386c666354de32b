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
    this.#baseBytes = Math.max(limitBytes, Math.min(this.#baseBytes, usedBytes));
    return this.#baseBytes + headroomBytesOf(limitBytes) * share - usedBytes;
  }

  /** Usage is below the limit. */
  reset(): void {
    this.#baseBytes = Infinity;
  }
}

/** This much above it stays unpaid too, as when a value grows a little. */
const TOLERATED_BYTES = 128 * 1024;

type Borrower = Readonly<Record<'bytes' | 'withheldBytes', number>>;
type Budget = Readonly<Record<'excessBytes' | 'liveBytesMax' | 'memoryBytes', number>>;

/**
 * The node's headroom that tenants without a quota have filled with keys that cannot be evicted. Tenants
 * within their quotas do not repay it, or it could be borrowed again until they have nothing left.
 *
 * It shrinks by what the borrowers free; what others free, they may fill again. It follows the limit on
 * records, which tables and slack move, except when the node's memory is lowered.
 */
export class UnpaidHeadroom {
  #bytes = 0;
  readonly #budget: Budget;
  readonly #borrowers = new Set<Borrower>();
  /** These three are as of the last call. */
  #borrowersBytes = 0;
  #liveBytesMax = 0;
  #memoryBytes = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** Call before the borrower adds `bytes`. What it does not add counts as freed. */
  keep(borrower: Borrower, bytes: number): void {
    this.#update();
    const borrowedBytes = this.#budget.excessBytes + bytes - this.#bytes;
    if (borrowedBytes <= 0) return;
    if (!this.#borrowers.has(borrower)) this.#borrowersBytes += heldBy(borrower);
    this.#borrowers.add(borrower);
    this.#borrowersBytes += Math.min(bytes, borrowedBytes);
    this.#bytes += borrowedBytes;
  }

  /** Whether `bytes` more stay within it. */
  covers(bytes: number): boolean {
    this.#update();
    return this.#budget.excessBytes + bytes <= this.#bytes + TOLERATED_BYTES;
  }

  #update(): void {
    const { liveBytesMax, memoryBytes } = this.#budget;
    let borrowersBytes = 0;
    for (const borrower of this.#borrowers) borrowersBytes += heldBy(borrower);
    this.#bytes -= Math.max(0, this.#borrowersBytes - borrowersBytes);
    if (this.#bytes > 0 && memoryBytes >= this.#memoryBytes)
      this.#bytes -= liveBytesMax - this.#liveBytesMax;
    if (this.#bytes <= 0 && this.#borrowers.size > 0) {
      this.#borrowers.clear();
      this.#bytes = borrowersBytes = 0;
    }
    this.#borrowersBytes = borrowersBytes;
    this.#liveBytesMax = liveBytesMax;
    this.#memoryBytes = memoryBytes;
  }
}

const heldBy = ({ bytes, withheldBytes }: Borrower): number => bytes + withheldBytes;
