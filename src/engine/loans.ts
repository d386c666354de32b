/**
 * Lends values to replies in flight, so that large ones are sent from their records, not copied.
 *
 * A borrower always sees the value as it was when it was lent. Before a record can change or be
 * freed, the arena recalls its loan: the value is copied once for all its borrowers. Every access to
 * a value begins with `RecordFields.valueStart`, which recalls too, so commands need not know of loans.
 */
import { copyBytes, giveBytes, takeAtLeast, type LentBytes } from '../base/runtime/index.ts';
import type { RecordFields } from './record-fields.ts';

export class Loans {
  /** Whether any record is lent. A field, because every access to a value reads it. */
  areOut = false;
  readonly #arena: RecordFields;
  readonly #byRef = new Map<number, Loan>();

  constructor(arena: RecordFields) {
    this.#arena = arena;
  }

  /** Lends a string's value until `release` is called on the result, once. */
  lend(ref: number): LentBytes {
    const loan = this.#byRef.get(ref) ?? new Loan(this.#arena, ref, () => this.#end(ref));
    loan.borrowers++;
    this.#byRef.set(ref, loan);
    this.areOut = true;
    return loan;
  }

  recall(ref: number): void {
    this.#byRef.get(ref)?.detach();
  }

  recallAll(): void {
    for (const loan of this.#byRef.values()) loan.detach();
  }

  #end(ref: number): void {
    this.#byRef.delete(ref);
    this.areOut = this.#byRef.size > 0;
  }
}

class Loan implements LentBytes {
  readonly length: number;
  borrowers = 0;
  readonly #arena: RecordFields;
  readonly #ref: number;
  /** Within the record's segment, whose memory may move. */
  readonly #start: number;
  /** Called when the record is no longer needed. */
  readonly #onEnd: () => void;
  #copy: Uint8Array<ArrayBuffer> | undefined;

  constructor(arena: RecordFields, ref: number, onEnd: () => void) {
    this.#arena = arena;
    this.#ref = ref;
    this.#onEnd = onEnd;
    this.#start = arena.keyStart(ref) + arena.keyLength(ref);
    this.length = arena.valueLength(ref);
  }

  view(start: number): Uint8Array {
    if (this.#copy !== undefined) return this.#copy.subarray(start, this.length);
    return this.#arena.octets(this.#ref).subarray(this.#start + start, this.#start + this.length);
  }

  release(): void {
    if (--this.borrowers > 0) return;
    if (this.#copy === undefined) this.#onEnd();
    else giveBytes(this.#copy);
  }

  /** Switches to a copy of the value. */
  detach(): void {
    this.#copy = takeAtLeast(this.length);
    copyBytes(this.#arena.octets(this.#ref), this.#start, this.#copy, 0, this.length);
    this.#onEnd();
  }
}
