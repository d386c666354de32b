/**
 * Completes the shortening of the lease: removes `previousLeaseMs` once no node can hold a lease
 * that long.
 *
 * A node that has no leader renews its lease from the witnesses, at the length that came with them.
 * So the wait starts only when every node has the witnesses with the new length, or has been
 * fenced.
 */
import { METADATA_KEYS, storedSettings, type LeaseTimes } from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

export class LeaseLengthLoop implements ControllerLoop {
  readonly name = 'lease-length';
  readonly #longest: LeaseTimes;
  readonly #rules: ControllerRules;
  /** Since when the previous length has not been granted, under this revision of the settings. */
  #since: { readonly revision: number; readonly atUs: number } | undefined;

  constructor(longest: LeaseTimes, rules: ControllerRules) {
    this.#longest = longest;
    this.#rules = rules;
  }

  step({ state }: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { settings, witnesses } = state;
    if (settings?.previousLeaseMs === undefined) return NO_STEP;
    if (witnesses.previous !== undefined || witnesses.current.leaseMs !== settings.leaseMs) {
      this.#since = undefined;
      return NO_STEP;
    }
    const revision = state.revisionOf(METADATA_KEYS.settings);
    if (this.#since?.revision !== revision) this.#since = { revision, atUs: nowUs };
    if (nowUs < this.#since.atUs + this.#rules.heldMs(this.#longest) * 1000) return NO_STEP;
    const { previousLeaseMs: _previous, ...rest } = settings;
    const change = new Change(state, wallMs);
    change.dependsOn(METADATA_KEYS.settings, METADATA_KEYS.witnesses);
    change.put(METADATA_KEYS.settings, storedSettings(rest));
    return { commit: change };
  }
}
