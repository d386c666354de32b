/** The report of tenant usage, for billing. */
import type { TenantDayView } from '../../meta/admin/index.ts';
import { roughSize } from '../admin/admin-views.ts';
import type { Report } from '../output/output.ts';

const GIB = 1024 ** 3;

interface Entry {
  readonly tenant: string;
  /** The first day, or the only one. */
  readonly from: string;
  readonly to: string;
  readonly operations: number;
  readonly processorSeconds: number;
  readonly memoryGbHours: number;
  readonly trafficBytes: number;
  /** Some usage may be missing, so the figures are lower bounds. */
  readonly isIncomplete?: true;
}

/** @param isDaily whether there is an entry per tenant and day, instead of per tenant */
export function billReport(days: readonly TenantDayView[], isDaily: boolean): Report {
  const groups = new Map<string, TenantDayView[]>();
  for (const day of days) {
    const key = isDaily ? `${day.tenant} ${day.day}` : day.tenant;
    groups.set(key, [...(groups.get(key) ?? []), day]);
  }
  const entries = Array.from(groups, ([, own]) => entryOf(own)).toSorted((one, other) =>
    one.tenant === other.tenant
      ? one.from.localeCompare(other.from)
      : one.tenant.localeCompare(other.tenant),
  );
  const isAnyIncomplete = entries.some(({ isIncomplete }) => isIncomplete);
  const right = 'right' as const;
  return {
    kind: 'TenantUsageList',
    data: entries,
    view: {
      columns: [
        { title: 'tenant' },
        { title: 'from' },
        { title: 'to' },
        { title: 'operations', align: right },
        { title: 'cpu', align: right },
        { title: 'memory', align: right },
        { title: 'traffic', align: right },
        ...(isAnyIncomplete ? [{ title: 'complete' }] : []),
      ],
      rows: entries.map((entry) => [
        ...[entry.tenant, entry.from, entry.to, entry.operations],
        ...[`${entry.processorSeconds} s`, `${entry.memoryGbHours} GB h`],
        roughSize(entry.trafficBytes),
        ...(isAnyIncomplete ? [entry.isIncomplete === true ? 'no' : 'yes'] : []),
      ]),
    },
    names: [...new Set(entries.map(({ tenant }) => tenant))],
  };
}

/** `days` must not be empty. */
function entryOf(days: readonly TenantDayView[]): Entry {
  const names = days.map(({ day }) => day).toSorted();
  const sum = (field: 'operations' | 'processorMs' | 'byteHours' | 'movedBytes'): number =>
    days.reduce((total, day) => total + day[field], 0);
  return {
    tenant: days[0].tenant,
    from: names[0],
    to: names[names.length - 1],
    operations: sum('operations'),
    processorSeconds: Number((sum('processorMs') / 1000).toFixed(1)),
    memoryGbHours: Number((sum('byteHours') / GIB).toFixed(3)),
    trafficBytes: sum('movedBytes'),
    ...(days.some(({ isIncomplete }) => isIncomplete) ? { isIncomplete: true } : {}),
  };
}
