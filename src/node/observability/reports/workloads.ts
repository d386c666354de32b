/** Reports the tenants' sampled workloads to the leader every few seconds. Pure. */
import type { Workload } from '../../../model/index.ts';
import type { WorkloadSample } from '../hot-keys/workload-sample.ts';

const PERIOD_US = 5_000_000;

export class Workloads {
  readonly #sample: () => WorkloadSample;
  #sinceUs: number;

  constructor(sample: () => WorkloadSample, nowUs: number) {
    this.#sample = sample;
    this.#sinceUs = nowUs;
  }

  /** An empty report is sent too: it tells an idle node from one that cannot report. */
  due(nowUs: number): Workload[] | undefined {
    const elapsedUs = nowUs - this.#sinceUs;
    const sample = this.#sample();
    sample.isComparing = elapsedUs >= PERIOD_US / 2;
    if (elapsedUs < PERIOD_US) return undefined;
    this.#sinceUs = nowUs;
    return sample.take(elapsedUs / 1e6);
  }
}
