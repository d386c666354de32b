/** The hot keys from each node's latest report. */
import type { ReportedKey, HotKeysCall, NodeId } from '../../model/index.ts';
import { LatestReports } from './latest-reports.ts';

/** Nodes report hot keys about once per second. */
const KEPT_MS = 5000;
const NONE: readonly ReportedKey[] = [];

export class HotKeyReports {
  readonly #reported = new LatestReports<readonly ReportedKey[]>(KEPT_MS);

  take({ id, keys }: HotKeysCall, nowUs: number): void {
    this.#reported.take(id, keys, nowUs);
  }

  of(node: NodeId, nowUs: number): readonly ReportedKey[] {
    return this.#reported.of(node, nowUs) ?? NONE;
  }

  forget(node: NodeId): void {
    this.#reported.forget(node);
  }
}
