/** Completes failover receipts with the counts that old primaries report when they return. */
import { METADATA_KEYS } from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';
import { RECEIPTS_PER_COMMIT, withBound } from './receipt.ts';

export class ReceiptBoundLoop implements ControllerLoop {
  readonly name = 'receipt-bounds';
  readonly #rules: ControllerRules;

  constructor(rules: ControllerRules) {
    this.#rules = rules;
  }

  step({ state, members }: Fleet, { wallMs }: LoopTime): LoopStep {
    const reports = [...members.values()].flatMap(({ heartbeat }) => heartbeat?.deposed ?? []);
    const completed = reports.flatMap((report) => {
      const receipt = state.receipts.openFor(report.shard, report.epoch);
      return (receipt && withBound(receipt, this.#rules, report)) ?? [];
    });
    if (completed.length === 0) return NO_STEP;
    const change = new Change(state, wallMs);
    for (const receipt of completed.slice(0, RECEIPTS_PER_COMMIT)) {
      change.put(METADATA_KEYS.receipt(receipt.epoch, receipt.shard), receipt);
    }
    return { commit: change };
  }
}
