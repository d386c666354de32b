/**
 * What one leader has added up, by day and tenant. It overwrites its own records, so a repeat is
 * harmless.
 */
import { addUsage, METADATA_KEYS, type TenantDay, type UsagePart } from '../../model/index.ts';
import type { Change } from '../change/index.ts';

const TENANTS_A_PART = 200;
/** Names in one record; any one of them marks the day. */
const MISSING_MAX = 100;

interface Part {
  readonly tenants: Map<string, TenantDay>;
  /** Counts the changes. */
  version: number;
  storedVersion: number;
}

interface Day {
  readonly parts: Part[];
  readonly partOf: Map<string, Part>;
  /** Stored with the first part. */
  readonly missing: Set<string>;
}

const newPart = (): Part => ({ tenants: new Map(), version: 0, storedVersion: 0 });

export class UsageTotals {
  readonly #isExact: boolean;
  readonly #days = new Map<string, Day>();
  /** Distinguishes this leader's records from those of others. */
  #writer: string | undefined;

  /** @param isExact whether its records list all members whose usage may be missing */
  constructor(isExact: boolean) {
    this.#isExact = isExact;
  }

  get hasManyTenants(): boolean {
    return [...this.#days.values()].some(({ parts }) => parts.length > 1);
  }

  add(name: string, usage: TenantDay): void {
    if (usage.operations + usage.movedBytes + usage.byteHours === 0) return;
    const { parts, partOf } = this.#day(name);
    const part =
      partOf.get(usage.tenant) ?? (parts[Math.floor(partOf.size / TENANTS_A_PART)] ??= newPart());
    const before = part.tenants.get(usage.tenant);
    partOf.set(usage.tenant, part);
    part.tenants.set(usage.tenant, before === undefined ? usage : addUsage(before, usage));
    part.version++;
  }

  markMissing(name: string, member: string): void {
    const { parts, missing } = this.#day(name);
    if (missing.has(member) || missing.size >= MISSING_MAX) return;
    missing.add(member);
    parts[0].version++;
  }

  /** Puts the parts that have changed. @returns a function to call if the change is committed */
  write(change: Change, writer: string): () => void {
    this.#writer ??= writer;
    const written: Array<readonly [Part, number]> = [];
    for (const [day, { parts, missing }] of this.#days) {
      for (const [number, own] of parts.entries()) {
        if (own.version === own.storedVersion) continue;
        const part = `${this.#writer}-${number}`;
        const tenants = Array.from(own.tenants.values(), rounded);
        const marks = this.#isExact ? { missing: number === 0 ? [...missing] : [] } : {};
        const key = METADATA_KEYS.usagePart(day, part);
        change.dependsOn(key);
        change.put(key, { day, part, tenants, ...marks } satisfies UsagePart);
        written.push([own, own.version]);
      }
    }
    return () => {
      for (const [part, version] of written) part.storedVersion = version;
    };
  }

  /** Usage can arrive days late, so a day is kept for as long as its records. */
  forgetBefore(oldestDay: string): void {
    for (const day of this.#days.keys()) if (day < oldestDay) this.#days.delete(day);
  }

  #day(name: string): Day {
    const day = this.#days.get(name) ?? {
      parts: [newPart()],
      partOf: new Map(),
      missing: new Set(),
    };
    this.#days.set(name, day);
    return day;
  }
}

const rounded = (usage: TenantDay): TenantDay => ({
  ...usage,
  processorMs: Math.round(usage.processorMs),
  byteHours: Math.round(usage.byteHours),
});
