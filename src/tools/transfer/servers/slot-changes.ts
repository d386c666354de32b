/**
 * Counts for each hash slot how often its primary changed or was unreachable. Writes to such a slot
 * may be lost, and reads of it may be incomplete.
 */
import { SLOT_COUNT, slotOfKey } from '../../../model/index.ts';

/** One byte for each slot: 1 if it is in the set. */
export type SlotSet = Uint8Array;

/** @param slots undefined: all */
export function hasKey(
  slots: SlotSet | undefined,
  key: Uint8Array,
  start = 0,
  end = key.length,
): boolean {
  return slots === undefined || slots[slotOfKey(key, start, end)] === 1;
}

export class SlotChanges {
  readonly #counts = new Uint32Array(SLOT_COUNT);
  #total = 0;

  /** Grows with each change. */
  get version(): number {
    return this.#total;
  }

  note(slot: number): void {
    this.#counts[slot]++;
    this.#total++;
  }

  noteAll(isAffected: (slot: number) => boolean = () => true): void {
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (isAffected(slot)) this.note(slot);
  }

  /** Returns a function that gives the slots affected since its last call; undefined: none. */
  watch(): () => SlotSet | undefined {
    const seen = this.#counts.slice();
    let total = this.#total;
    return () => {
      if (total === this.#total) return undefined;
      const slots = Uint8Array.from(seen, (count, slot) => Number(count !== this.#counts[slot]));
      seen.set(this.#counts);
      total = this.#total;
      return slots;
    };
  }
}
