import type { CopyCredit } from './copy-credit.ts';
import type { HeldShard } from './held-shard.ts';

/** The primary's send state for one shard and one follower. */
export interface Following {
  readonly held: HeldShard;
  readonly epoch: number;
  /** `announced`: a full sync waits for the follower's `READY`; nothing is sent meanwhile. */
  state: 'announced' | 'streaming';
  /** The offset of the next effect to send. */
  cursor: number;
  /** The number of the current or last full sync; 0: none. */
  copy: number;
  /** `walking`: the current walk covers this shard; `waiting`: the next one will. */
  walk: 'none' | 'waiting' | 'walking';
  readonly credit: CopyCredit;
}
