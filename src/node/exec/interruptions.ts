/**
 * Counts transactions and scripts that a hard limit stopped after they had written, until the meta
 * leader has recorded an event for them.
 */
import {
  INTERRUPTION_CAUSES,
  INTERRUPTIONS_REPORTED_MAX,
  type Interruption,
  type InterruptionCause,
} from '../../model/index.ts';
import type { Log } from '../../base/runtime/index.ts';

const REPORT_PERIOD_US = 3_000_000;

interface Counted extends Interruption {
  count: number;
  reported: number;
}

export class Interruptions {
  /** By cause and tenant. */
  readonly #counts = new Map<string, Counted>();
  #dueAtUs = 0;

  /** Counts since the node started. */
  get all(): readonly Interruption[] {
    return [...this.#counts.values()].map(({ tenant, cause, count }) => ({ tenant, cause, count }));
  }

  add(tenant: string, cause: InterruptionCause, log: Log): void {
    const name = `${cause} ${tenant}`;
    const counted = this.#counts.get(name) ?? { tenant, cause, count: 0, reported: 0 };
    counted.count++;
    this.#counts.set(name, counted);
    const limit = INTERRUPTION_CAUSES[cause];
    log.write('warn', `a transaction or script was applied in part: ${limit}`, { tenant });
  }

  /** The counts to report now, if any. Call `taken` once a leader has accepted them. */
  due(nowUs: number): { readonly news: Interruption[]; readonly taken: () => void } | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    const open = [...this.#counts.values()]
      .filter(({ count, reported }) => count > reported)
      .slice(0, INTERRUPTIONS_REPORTED_MAX);
    if (open.length === 0) return undefined;
    this.#dueAtUs = nowUs + REPORT_PERIOD_US;
    const changes = open.map(({ tenant, cause, count, reported }) => {
      return { tenant, cause, count: count - reported };
    });
    return {
      news: changes,
      taken: () => open.forEach((one, at) => (one.reported += changes[at].count)),
    };
  }
}
