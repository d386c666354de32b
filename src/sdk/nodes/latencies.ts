/** The 95th percentile of recent read latencies. Pure. */
const KEPT = 512;
const SCANNED_PER_STEP = 64;
const SHARE = 0.95;

export class Latencies {
  readonly #kept = new Float64Array(KEPT);
  #count = 0;
  /** Undefined until there are enough samples. */
  p95Ms: number | undefined;

  add(latencyMs: number): void {
    this.#kept[this.#count % KEPT] = latencyMs;
    this.#count++;
    if (this.#count % SCANNED_PER_STEP !== 0) return;
    const known = this.#kept.slice(0, Math.min(this.#count, KEPT)).sort();
    this.p95Ms = known[Math.floor(known.length * SHARE)];
  }
}
