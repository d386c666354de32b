/** Counts a tenant's refusals by quota over the last minute, in steps of ten seconds. Pure. */
import type { QuotaRefusalCounts } from '../../model/index.ts';

const STEP_US = 10_000_000;
const STEPS = 6;

type Counts = Record<keyof QuotaRefusalCounts, number>;

const none = (): Counts => ({ operations: 0, bandwidth: 0, connections: 0, cpu: 0 });

export class QuotaRefusals {
  /** The newest first. */
  #steps: Array<{ readonly step: number; readonly counts: Counts }> = [];

  count(quota: keyof Counts, nowUs: number): void {
    const step = Math.floor(nowUs / STEP_US);
    if (this.#steps.at(0)?.step !== step) {
      this.#steps = [{ step, counts: none() }, ...this.#steps].slice(0, STEPS);
    }
    this.#steps[0].counts[quota]++;
  }

  /** Undefined: there were none. */
  recent(nowUs: number): QuotaRefusalCounts | undefined {
    const recent = this.#steps.filter(({ step }) => step > nowUs / STEP_US - STEPS);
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
