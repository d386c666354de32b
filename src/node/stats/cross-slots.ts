/** Counts requests refused for keys in different slots. Many libraries hide that error. */
import {
  CROSS_SLOT_KINDS_MAX,
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  type CrossSlotCount,
} from '../../model/index.ts';

interface Named {
  readonly record: { readonly name: string };
}

/** What is needed of a `Call`. */
interface Refused {
  readonly nowMs: number;
  readonly session: { readonly namespace: (Named & { readonly tenant: Named }) | undefined };
}

export class CrossSlots {
  /** By namespace and command, least recent first. */
  readonly #counts = new Map<string, CrossSlotCount>();

  get all(): CrossSlotCount[] {
    return [...this.#counts.values()];
  }

  /** @param isBatch whether `--split-batches` would have allowed it */
  add({ session, nowMs }: Refused, command: string, isBatch = false): void {
    const tenant = session.namespace?.tenant.record.name ?? DEFAULT_TENANT;
    const namespace = session.namespace?.record.name ?? DEFAULT_NAMESPACE;
    const name = `${tenant}/${namespace} ${command} ${isBatch}`;
    const count = (this.#counts.get(name)?.count ?? 0) + 1;
    this.#counts.delete(name);
    this.#counts.set(name, { tenant, namespace, command, isBatch, count, lastMs: nowMs });
    const [oldest] = this.#counts.keys();
    if (this.#counts.size > CROSS_SLOT_KINDS_MAX) this.#counts.delete(oldest);
  }

  clear(): void {
    this.#counts.clear();
  }
}
