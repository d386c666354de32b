/**
 * Decides when a node tells the leader that it is busy and not dead: once its heartbeat is overdue
 * inside a script or transaction. The notice lasts until the next heartbeat, so one is enough.
 * Pure.
 */
import { LEASE_TIMES } from '../../model/index.ts';

const OVERDUE_US = 1.2 * LEASE_TIMES.heartbeatMs * 1000;

export class BusyNotice {
  #dueAtUs = Infinity;

  heartbeatSent(nowUs: number): void {
    this.#dueAtUs = nowUs + OVERDUE_US;
  }

  /** True at most once after each heartbeat. */
  takeIfDue(nowUs: number): boolean {
    if (nowUs < this.#dueAtUs) return false;
    this.#dueAtUs = Infinity;
    return true;
  }
}
