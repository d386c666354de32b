/**
 * The large values of the current reply. They are not copied to the output buffer: the connection
 * sends them from their records (see `engine/loans.ts`).
 *
 * They stay here only until their request has been executed. The session then sends them, or copies
 * them if its replies have to wait.
 */
import { OutputBuffer, type Insertion, type LentBytes } from '../../base/runtime/index.ts';

/** A reply with lent values needs a write of its own, which costs about as much as copying this. */
export const LENT_BYTES_MIN = 64 * 1024;

export class LentValues {
  /** Their total length. */
  bytes = 0;
  #insertions: Insertion[] = [];

  /** Inserts a value at the current end of `out`. */
  add(out: OutputBuffer, value: LentBytes): void {
    this.#insertions.push({ at: out.length, value });
    this.bytes += value.length;
  }

  /** The caller must release each value. */
  take(): readonly Insertion[] {
    const insertions = this.#insertions;
    this.#insertions = [];
    this.bytes = 0;
    return insertions;
  }

  /** Call when their reply is discarded. */
  drop(): void {
    if (this.bytes > 0) for (const { value } of this.take()) value.release();
  }

  /** Replaces the values by copies, for a request that continues in a later turn. */
  copyInto(out: OutputBuffer): void {
    if (this.bytes === 0) return;
    const whole = new OutputBuffer(0);
    this.moveTo(out, whole);
    out.append(whole.bytes, 0, whole.length);
  }

  /** Moves the content of `out`, with copies of the values, to the end of `target`. */
  moveTo(out: OutputBuffer, target: OutputBuffer): void {
    target.reserve(out.length + this.bytes);
    let from = 0;
    if (this.bytes > 0) {
      for (const { at, value } of this.take()) {
        target.append(out.bytes, from, at);
        target.append(value.view(0));
        value.release();
        from = at;
      }
    }
    target.append(out.bytes, from, out.length);
    out.clear();
  }
}
