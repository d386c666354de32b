/** What the trial needs of a running cluster, whether cachectl or Valkey. */
import type { Target } from './workload.ts';
import type { SlotRange } from './history.ts';
import type { Machine } from './machine.ts';
import type { Network } from './network.ts';

export interface Site {
  readonly network: Network;
  readonly directory: string;
  /** The path of `bin/cachectl.js`. */
  readonly program: string;
}

export interface Deployment extends AsyncDisposable {
  /** The machines that hold data. On each, the role `node` has primaries after `settle`. */
  readonly machines: readonly Machine[];
  /** The first one connects directly to the nodes. */
  readonly targets: readonly Target[];
  /** Waits until all replicas are in sync, and spreads the primaries over the machines. */
  settle(): Promise<void>;
  /** The slots whose primary is on this machine, after `settle`. */
  slotsOf(machine: number): Promise<readonly SlotRange[]>;
}
