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

/** This much above it stays unpaid too, as when a value shrinks and grows again, or tables grow. */
const TOLERATED_BYTES = 128 * 1024;

/**
 * The node's headroom that tenants without a quota have filled with keys that cannot be evicted. Tenants
 * within their quotas do not repay it, or it could be borrowed again until they have nothing left.
 */
export class UnpaidHeadroom {
  #bytes = 0;

  /** @param excessBytes by how much the node exceeds its limit after such a write */
  keep(excessBytes: number): void {
    this.#bytes = Math.max(this.#bytes, excessBytes);
  }

  /** Whether `bytes` more stay within it. It shrinks with the excess. */
  covers(excessBytes: number, bytes: number): boolean {
    this.#bytes = Math.min(this.#bytes, Math.max(0, excessBytes + Math.max(0, bytes)));
    return excessBytes + bytes <= this.#bytes + TOLERATED_BYTES;
  }
}
