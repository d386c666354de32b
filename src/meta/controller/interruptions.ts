/** Records events for transactions and scripts that a hard limit stopped after a write. */
import {
  INTERRUPTION_CAUSES,
  type InterruptionCause,
  type InterruptionsCall,
  type NodeId,
} from '../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../change/index.ts';
import type { Fleet } from '../fleet/index.ts';

/**
 * Repeats for the same tenant and cause are aggregated for this long, to avoid flooding the log.
 */
const QUIET_US = 60_000_000;
/** Events per commit; the rest go into later commits. */
const EVENTS_MAX = 8;

interface Reported {
  readonly tenant: string;
  readonly cause: InterruptionCause;
  /** Interruptions not yet recorded in an event. */
  count: number;
  node: NodeId;
  quietUntilUs: number;
}

export class InterruptionLoop implements ControllerLoop {
  readonly name = 'interruptions';
  /** By cause and tenant. */
  readonly #reported = new Map<string, Reported>();

  take({ id: node, interruptions }: InterruptionsCall): void {
    for (const { tenant, cause, count } of interruptions) {
      const name = `${cause} ${tenant}`;
      const known = this.#reported.get(name) ?? {
        tenant,
        cause,
        count: 0,
        node,
        quietUntilUs: -Infinity,
      };
      this.#reported.set(name, Object.assign(known, { count: known.count + count, node }));
    }
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (this.#reported.size === 0) return NO_STEP;
    const change = new Change(fleet.state, wallMs);
    const recorded = new Map<Reported, number>();
    for (const [name, reported] of this.#reported) {
      const { tenant, cause, count, node, quietUntilUs } = reported;
      if (nowUs < quietUntilUs || change.events.length === EVENTS_MAX) continue;
      if (count === 0) {
        this.#reported.delete(name);
        continue;
      }
      const times = count === 1 ? '' : ` (${count} times)`;
      change.event({
        operation: 'transaction.interrupted',
        subject: `tenant ${tenant}`,
        message:
          `A transaction or script was applied in part on ${fleet.nameOf(node)}${times}: ` +
          `${INTERRUPTION_CAUSES[cause]}.`,
      });
      recorded.set(reported, count);
      reported.count = 0;
      reported.quietUntilUs = nowUs + QUIET_US;
    }
    const undo = (): void => {
      for (const [reported, count] of recorded) {
        reported.count += count;
        reported.quietUntilUs = -Infinity;
      }
    };
    return recorded.size === 0 ? NO_STEP : { commit: change, undo };
  }
}
