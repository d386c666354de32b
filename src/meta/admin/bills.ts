/** Tenant usage by day, and the days for which it may be incomplete. */
import { addUsage, dayOf, few, METADATA_KEYS, usagePartSchema } from '../../model/index.ts';
import type { ReadHandlers } from './handlers.ts';
import { readTenant } from './tenants.ts';
import type { TenantDayView } from './views.ts';

export const billReads = {
  'tenant.usage': ({ draft, revision }, { tenant: wanted, sinceMs = 0 }) => {
    if (wanted !== undefined) readTenant(draft, wanted);
    const parts = draft
      .readAll(METADATA_KEYS.usages, usagePartSchema)
      .map(({ value }) => value)
      .filter(({ day }) => day >= dayOf(sinceMs));
    const sampled = parts.filter(({ missing }) => missing === undefined);
    const partial = parts.filter(({ missing = [] }) => missing.length > 0);
    const incomplete = new Set([...sampled, ...partial].map(({ day }) => day));
    const days = new Map<string, TenantDayView>();
    for (const { day, tenants } of parts) {
      const mark = incomplete.has(day) ? ({ isIncomplete: true } as const) : {};
      for (const one of tenants) {
        if (wanted !== undefined && one.tenant !== wanted) continue;
        const key = `${day} ${one.tenant}`;
        const before = days.get(key);
        days.set(key, before === undefined ? { day, ...one, ...mark } : addUsage(before, one));
      }
    }
    const members = unique(partial.flatMap(({ missing = [] }) => missing));
    const warnings = [
      ...warningFor(partial, `${few(members)} stopped or lost contact without a final report`),
      ...warningFor(sampled, 'it was sampled, as it is until cachectl upgrade finalize'),
    ];
    return { days: [...days.values()], revision, warnings };
  },
} satisfies Partial<ReadHandlers>;

const unique = (names: readonly string[]): string[] => [...new Set(names)];

function warningFor(parts: ReadonlyArray<{ readonly day: string }>, reason: string): string[] {
  const days = unique(parts.map(({ day }) => day));
  return days.length === 0 ? [] : [`the usage of ${few(days)} may be incomplete: ${reason}`];
}
