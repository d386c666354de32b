/** What the controller and the metrics need of the stored receipts, without keeping them all. */
import {
  asShardId,
  lossBoundOf,
  readKnown,
  receiptSchema,
  type Epoch,
  type Receipt,
  type ShardId,
} from '../../model/index.ts';

export class ReceiptIndex {
  /** Totals over all receipts seen. A later bound adds its excess over the estimate. */
  readonly totals = { writesAtRisk: 0, uncounted: 0, emptied: 0 };
  readonly #keys = new Set<string>();
  /** By shard: its latest receipt that the old primary can still complete. */
  readonly #open = new Map<ShardId, { readonly key: string; readonly receipt: Receipt }>();

  get keys(): ReadonlySet<string> {
    return this.#keys;
  }

  /** The receipt of the failover that ended this epoch of the shard, while it has no bound. */
  openFor(shard: ShardId, oldEpoch: Epoch): Receipt | undefined {
    const { receipt } = this.#open.get(shard) ?? {};
    return receipt?.oldEpoch === oldEpoch ? receipt : undefined;
  }

  put(key: string, value: string): void {
    const isNew = !this.#keys.has(key);
    this.#keys.add(key);
    const found = readKnown(receiptSchema, JSON.parse(value));
    if (!found.success) return;
    const { data: receipt } = found;
    const { totals } = this;
    const bound = lossBoundOf(receipt);
    totals.writesAtRisk += Math.max(0, (bound?.writes ?? 0) - receipt.writesAtRisk);
    if (isNew) {
      totals.writesAtRisk += receipt.writesAtRisk;
      if (bound === undefined) totals.uncounted++;
      if (receipt.isEmpty === true) totals.emptied++;
    }
    if (bound !== undefined) this.#close(key, receipt.shard);
    else if (receipt.oldEpoch !== undefined) this.#open.set(receipt.shard, { key, receipt });
  }

  remove(key: string): void {
    if (this.#keys.delete(key)) this.#close(key, asShardId(Number(key.split('/').at(-1))));
  }

  #close(key: string, shard: ShardId): void {
    if (this.#open.get(shard)?.key === key) this.#open.delete(shard);
  }
}
