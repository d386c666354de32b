/** Counts a tenant's refusals by quota over the last minute, in periods of ten seconds. Pure. */
import type { QuotaRefusalCounts } from '../../model/index.ts';

const PERIOD_US = 10_000_000;
const PERIODS = 6;

type Counts = Record<keyof QuotaRefusalCounts, number>;

const none = (): Counts => ({ operations: 0, bandwidth: 0, connections: 0, cpu: 0 });

export class QuotaRefusals {
  /** The newest first. */
  #periods: Array<{ readonly period: number; readonly counts: Counts }> = [];

  count(quota: keyof Counts, nowUs: number): void {
    const period = Math.floor(nowUs / PERIOD_US);
    if (this.#periods.at(0)?.period !== period) {
      this.#periods = [{ period, counts: none() }, ...this.#periods].slice(0, PERIODS);
    }
    this.#periods[0].counts[quota]++;
  }

  /** Undefined: there were none. */
  recent(nowUs: number): QuotaRefusalCounts | undefined {
    const recent = this.#periods.filter(({ period }) => period > nowUs / PERIOD_US - PERIODS);
    if (recent.length === 0) return undefined;
    const sum = none();
    for (const { counts } of recent) {
      sum.operations += counts.operations;
      sum.bandwidth += counts.bandwidth;
      sum.connections += counts.connections;
      sum.cpu += counts.cpu;
    }
    // Earlier releases reject the field, and have no CPU quotas.
    const { cpu, ...others } = sum;
    return cpu === 0 ? others : sum;
  }
}
