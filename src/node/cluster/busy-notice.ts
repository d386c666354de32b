/**
 * Decides when a node tells the leader that it is busy and not dead: once its heartbeat is overdue
 * inside a script or transaction. The notice lasts until the next heartbeat, so one is enough.
 */
import { LEASE_TIMES } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';

const OVERDUE_US = 1.2 * LEASE_TIMES.heartbeatMs * 1000;

export class BusyNotice {
  #dueAtUs = Infinity;
  #repeatAtUs = Infinity;

  heartbeatSent(nowUs: number): void {
    this.#dueAtUs = this.#repeatAtUs = nowUs + OVERDUE_US;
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

  /** The same again and again, for work that has no time limit. */
  takeRepeated(nowUs: number): boolean {
    if (nowUs < this.#repeatAtUs) return false;
    this.#repeatAtUs = nowUs + OVERDUE_US;
    return true;
  }
}
