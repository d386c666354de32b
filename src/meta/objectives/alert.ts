/** The start or end of an alert, as sent to the sink and recorded in the audit log. */
import { formatDuration, formatShare, type Objective } from '../../model/index.ts';
import type { NewEvent } from '../change/index.ts';
import type { ObjectiveStatus } from './tenant-budgets.ts';

/** `isAlerting` is true at the start of an alert, and false at its end. */
export interface Alert extends Objective, ObjectiveStatus {
  readonly clusterId: string;
  readonly tenant: string;
  /** When it started or ended, in Unix milliseconds. */
  readonly atMs: number;
}

/** Delivers alerts in the background. */
export interface AlertSink {
  send(alert: Alert): void;
  /** Counts of delivered and of abandoned alerts. */
  readonly delivered: number;
  readonly lost: number;
}

export function alertEvent(
  tenant: string,
  { kind, periodMs }: Objective,
  { budgetLeft, burnRates, isAlerting }: ObjectiveStatus,
): NewEvent {
  const rates = burnRates.map(({ windowMs, rate }) => {
    return `${rate.toFixed(1)} in ${formatDuration(windowMs)}`;
  });
  const state = isAlerting ? 'burns too fast' : 'no longer burns too fast';
  const left =
    budgetLeft < 0 ? 'it is overspent' : `${formatShare(roundedDown(budgetLeft))} of it is left`;
  return {
    operation: isAlerting ? 'objective.alert' : 'objective.alert-end',
    subject: `tenant ${tenant}`,
    message: `the budget for ${kind} over ${formatDuration(periodMs)} ${state}: ${left}; burn rates: ${rates.join(', ')}`,
  };
}

const roundedDown = (share: number): number => Math.floor(1000 * share) / 1000;
