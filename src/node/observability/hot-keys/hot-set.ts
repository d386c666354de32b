/**
 * The set of hot keys: those read so often that clients may cache them, and use replicas. Pure.
 *
 * A key becomes hot after a few seconds at the threshold rate, and cools after a while below half
 * of it. Caching lowers its rate, so it seems to cool because it is hot: if it soon becomes hot
 * again, its hold time doubles.
 *
 * A frequently written key is never hot, since it would be invalidated all the time.
 */
import type { KeyRate } from './tracker.ts';

const HOT_MAX = 64;
/** A hot key stays hot at this share of the threshold. */
export const WARM_SHARE = 0.5;
/** Consecutive ticks, a second apart, until a key is hot. */
const TICKS_TO_HEAT = 3;
const WRITES_MAX = 0.1;
/** Consecutive ticks until a key has cooled: initially, and at most. */
const HOLD_MIN = 30;
const HOLD_MAX = 1920;
/** Ticks after which a cooled key's hold time is forgotten. */
const REMEMBERED = 600;

interface Heat {
  readonly rate: KeyRate;
  readonly hold: number;
  /** The last tick at which it was read at `WARM_SHARE` of the threshold or more. */
  warmAt: number;
}

export class HotSet {
  #ticks = 0;
  /** By id, the number of consecutive ticks at the threshold. */
  #warm = new Map<number, number>();
  readonly #hot = new Map<number, Heat>();
  /** By id, a cooled key's last hold time, and the tick at which it cooled. */
  readonly #cooled = new Map<number, { readonly hold: number; readonly at: number }>();

  has(id: number): boolean {
    return this.#hot.has(id);
  }

  keys(): readonly KeyRate[] {
    return Array.from(this.#hot.values(), ({ rate }) => rate);
  }

  /**
   * Call once a second.
   *
   * @param rates per-second rates over the last few seconds
   * @param readsPerSecond the threshold; 0: no key is hot
   */
  tick(rates: readonly KeyRate[], readsPerSecond: number): void {
    this.#ticks++;
    if (readsPerSecond === 0) this.#hot.clear();
    const warm = new Map<number, number>();
    for (const rate of readsPerSecond === 0 ? [] : rates) {
      const { id } = rate;
      const known = this.#hot.get(id);
      if (known !== undefined) {
        if (isReadAt(rate, readsPerSecond * WARM_SHARE)) known.warmAt = this.#ticks;
      } else if (isReadAt(rate, readsPerSecond)) {
        const ticks = (this.#warm.get(id) ?? 0) + 1;
        if (ticks < TICKS_TO_HEAT || this.#hot.size >= HOT_MAX) warm.set(id, ticks);
        else this.#hot.set(id, { rate, hold: this.#holdOf(id), warmAt: this.#ticks });
      }
    }
    this.#warm = warm;
    this.#cool();
  }

  #holdOf(id: number): number {
    const before = this.#cooled.get(id);
    return before === undefined ? HOLD_MIN : Math.min(HOLD_MAX, before.hold * 2);
  }

  #cool(): void {
    for (const [id, { hold, warmAt }] of this.#hot) {
      if (this.#ticks - warmAt < hold) continue;
      this.#hot.delete(id);
      this.#cooled.set(id, { hold, at: this.#ticks });
    }
    for (const [id, { at }] of this.#cooled) {
      if (this.#ticks - at > REMEMBERED) this.#cooled.delete(id);
    }
  }
}

function isReadAt({ key, operations, reads }: KeyRate, perSecond: number): boolean {
  return !key.isCut && reads >= perSecond && operations - reads <= reads * WRITES_MAX;
}
