/** Load durations of the most recently loaded keys. */
const KEYS_MAX = 10_000;

export class LoadTimes {
  readonly #durationsMs = new Map<string, number>();

  /** 0 if unknown. */
  of(key: string): number {
    return this.#durationsMs.get(key) ?? 0;
  }

  add(key: string, durationMs: number): void {
    this.#durationsMs.delete(key);
    this.#durationsMs.set(key, durationMs);
    if (this.#durationsMs.size <= KEYS_MAX) return;
    const [oldest] = this.#durationsMs.keys();
    this.#durationsMs.delete(oldest);
  }
}
