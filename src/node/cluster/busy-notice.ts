/**
 * Decides when a node tells the leader that it is busy and not dead: once its heartbeat is overdue
 * inside a script or transaction. The notice lasts until the next heartbeat, so one is enough.
 */
import { LEASE_TIMES } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';

const OVERDUE_US = 1.2 * LEASE_TIMES.heartbeatMs * 1000;

/** Work on fewer keys ends well within a lease. */
const KEYS_UNANNOUNCED_MAX = 16_384;

export interface LongStallHost {
  readonly settings: { readonly scriptHardMsMax: number };
  readonly cluster: { atomicContinues(nowUs: number, limitMs: number): void } | undefined;
}

/** Sends the notice in advance, before one step on very many keys that does not read the clock. */
export function announceStall({ cluster, settings }: LongStallHost, keyCount: number): void {
  if (keyCount > KEYS_UNANNOUNCED_MAX)
    cluster?.atomicContinues(Number.MAX_VALUE, settings.scriptHardMsMax);
}

export class BusyNotice {
  #dueAtUs = Infinity;

  heartbeatSent(nowUs: number): void {
    this.#dueAtUs = nowUs + OVERDUE_US;
  }

  /**
   * Follows the heartbeat that is being written with a notice that delays no failover. While work is
   * suspended, this makes proxies and forwarders keep waiting for its namespace's replies.
   */
  sendBrief(
    { timers }: Pick<Runtime, 'timers'>,
    link: { readonly reports: { reportBusy(forMs: number): void } } | undefined,
  ): void {
    timers.defer(() => link?.reports.reportBusy(0));
  }

  /** True at most once after each heartbeat. */
  takeIfDue(nowUs: number): boolean {
    if (nowUs < this.#dueAtUs) return false;
    this.#dueAtUs = Infinity;
    return true;
  }
}
