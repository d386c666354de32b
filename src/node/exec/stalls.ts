/** Warns the meta leader of work that cannot yield: see `cluster/busy-notice.ts`. */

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
