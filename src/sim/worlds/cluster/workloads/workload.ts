/** The interface between the cluster's world and a workload. */
import type { Runtime } from '../../../../base/runtime/index.ts';
import type { Draws } from '../../../kernel/keyed-random.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import type { Simulation } from '../../../kernel/simulation.ts';
import type { ObservedNode } from '../observed-node.ts';
import { isNode, isProxy, type ClusterScenario } from '../scenario.ts';
import type { ShardChecker } from '../shard-checker.ts';
import type { Account } from '../tenants.ts';

export interface WorkloadHost {
  readonly simulation: Simulation;
  readonly scenario: ClusterScenario;
  readonly account: Account;
  /** Whether the fault phase has begun. */
  readonly hasBegun: () => boolean;
  /** Whether it has ended. */
  readonly isOver: () => boolean;
  readonly checkerOf: (key: string) => ShardChecker;
}

export interface Workload {
  /** Runs in a client's process, again after each restart. */
  run(runtime: Runtime): void;
  /** Called after each step of a node. */
  stepped?(process: SimProcess, node: ObservedNode): void;
  /** What it still has to do after the faults. */
  readonly pending?: string | undefined;
  /** The acknowledged write that is missing at the end and must not be. */
  lostWrite?(): string | undefined;
}

export interface WorkloadKind {
  /** Its tenant, which is named after the workload. */
  settings(scenario: ClusterScenario): Account['settings'];
  /** Added to each node's memory, so that the other tenants are not crowded out. */
  readonly memoryBytes: number;
  /** The scenario as the workload needs it; undefined if this run does not have the workload. */
  draw(scenario: ClusterScenario, draws: Draws): ClusterScenario | undefined;
  create(host: WorkloadHost): Workload;
}

const namesOf = ({ peers }: ClusterScenario): string[] => peers.map(({ name }) => name);

export const nodesOf = (scenario: ClusterScenario): string[] => namesOf(scenario).filter(isNode);

export const proxiesOf = (scenario: ClusterScenario): string[] => namesOf(scenario).filter(isProxy);

/** Calls `tick` at this interval during the fault phase. */
export function duringFaults(
  host: WorkloadHost,
  runtime: Runtime,
  everyMs: number,
  tick: () => void,
): void {
  runtime.timers.after(everyMs, () => {
    if (host.isOver()) return;
    if (host.hasBegun()) tick();
    duringFaults(host, runtime, everyMs, tick);
  });
}
