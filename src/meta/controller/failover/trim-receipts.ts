/** Deletes the oldest receipts once there are more than this. */
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';

const RECEIPTS_MAX = 10_000;
/** Receipts deleted per commit, so that trimming does not cost a commit for each one. */
const DROPPED = 1000;

export class TrimLoop implements ControllerLoop {
  readonly name = 'trim';

  step({ state }: Fleet, { wallMs }: LoopTime): LoopStep {
    if (state.receipts.keys.size <= RECEIPTS_MAX) return NO_STEP;
    const change = new Change(state, wallMs);
    for (const key of [...state.receipts.keys].sort().slice(0, DROPPED)) change.delete(key);
    return { commit: change };
  }
}
