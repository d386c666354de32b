/** Warns the meta leader of work that cannot yield: see `cluster/busy-notice.ts`. */
import type { Clock } from '../../base/runtime/index.ts';

/** Work on fewer keys ends well within a lease. */
const KEYS_UNANNOUNCED_MAX = 16_384;

export interface LongStallHost {
  readonly settings: { readonly scriptHardMsMax: number };
  readonly cluster: { atomicContinues(nowUs: number, limitMs: number): void } | undefined;
}

/** Sends the busy notice in advance, before work on very many keys that never reads the clock. */
export function announceStall({ cluster, settings }: LongStallHost, keyCount: number): void {
  if (keyCount > KEYS_UNANNOUNCED_MAX)
    cluster?.atomicContinues(Number.MAX_VALUE, settings.scriptHardMsMax);
}

/** A step may change thousands of keys, so a message for each key is cheap only up to this many clients. */
export const RECEIVERS_AT_ONCE = 8;

export interface FanOutHost extends LongStallHost {
  readonly runtime: { readonly clock: Pick<Clock, 'monotonicUs'> };
}

/** Call for each key's messages that are sent at once. Expiry, eviction and replicated changes cannot hold them. */
export function noteReceivers({ cluster, runtime, settings }: FanOutHost, count: number): void {
  if (count > RECEIVERS_AT_ONCE)
    cluster?.atomicContinues(runtime.clock.monotonicUs(), settings.scriptHardMsMax);
}
