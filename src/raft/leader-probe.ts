/**
 * A follower on a busy machine waits longer for a silent leader (`base/runtime/lag.ts`). That only helps
 * if the leader is late, so the follower probes the leader's machine in the meantime.
 */
import { probeMachine, type Address, type Runtime, type Timer } from '../base/runtime/index.ts';
import type { RaftLimits } from './options.ts';

/** A leader is silent once it has missed this many heartbeats. */
const SILENT_HEARTBEATS = 2;
/** The probe's share of the fixed election timeout, so that its result comes about when that ends. */
const PROBE_SHARE = 0.6;

export function isSilent({ heartbeatIntervalMs }: RaftLimits, heardAgoUs: number): boolean {
  return heardAgoUs > SILENT_HEARTBEATS * heartbeatIntervalMs * 1000;
}

export class LeaderProbe {
  readonly #runtime: Pick<Runtime, 'network' | 'timers'>;
  readonly #timeoutMs: number;
  #probe: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'network' | 'timers'>, { electionTimeoutMs }: RaftLimits) {
    this.#runtime = runtime;
    this.#timeoutMs = PROBE_SHARE * electionTimeoutMs;
  }

  /** Does nothing while a probe is in flight. */
  start(leader: Address | undefined, onUnreachable: () => void): void {
    if (leader === undefined) return;
    this.#probe ??= probeMachine(this.#runtime, [leader], this.#timeoutMs, (result) => {
      this.#probe = undefined;
      if (result === 'unreachable') onUnreachable();
    });
  }

  cancel(): void {
    this.#probe?.cancel();
    this.#probe = undefined;
  }
}
