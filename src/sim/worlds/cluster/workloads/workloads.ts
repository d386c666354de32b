/** The table of workloads, and those of one run. */
import type { Runtime } from '../../../../base/runtime/index.ts';
import { Stream } from '../../../kernel/keyed-random.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../../kernel/simulation.ts';
import type { ObservedNode } from '../observed-node.ts';
import { WORKLOAD_NAMES, type ClusterScenario, type WorkloadName } from '../scenario.ts';
import type { ShardChecker } from '../shard-checker.ts';
import type { Account } from '../tenants.ts';
import { aclChanges } from './acl-changes.ts';
import { fullMemory } from './full-memory.ts';
import { largeCollection } from './large-collection.ts';
import { proxiedLoad } from './proxied-load.ts';
import type { Workload, WorkloadKind } from './workload.ts';

const KINDS: Readonly<Record<WorkloadName, WorkloadKind>> = {
  'proxied-load': proxiedLoad,
  'full-memory': fullMemory,
  'large-collection': largeCollection,
  'acl-changes': aclChanges,
};

/** After the tenants of the clients. */
const FIRST_TENANT_NUMBER = 3;

const namesIn = ({ options }: ClusterScenario): WorkloadName[] =>
  WORKLOAD_NAMES.filter((name) => options.workloads?.includes(name));

/** Each workload is drawn independently. Runs that track keys have none: they are without faults. */
export function withWorkloads(scenario: ClusterScenario): ClusterScenario {
  if (scenario.options.tracking !== undefined) return scenario;
  return WORKLOAD_NAMES.reduce((before, name) => {
    const draws = new Stream(scenario.seed, `cluster: ${name}`).sequence(0);
    const drawn = KINDS[name].draw(before, draws);
    if (drawn === undefined) return before;
    return { ...drawn, options: { ...drawn.options, workloads: [...namesIn(before), name] } };
  }, scenario);
}

const accountOf = (name: WorkloadName, scenario: ClusterScenario): Account => ({
  name,
  number: FIRST_TENANT_NUMBER + WORKLOAD_NAMES.indexOf(name),
  promised: 'default',
  settings: KINDS[name].settings(scenario),
});

export const workloadAccounts = (scenario: ClusterScenario): Account[] =>
  namesIn(scenario).map((name) => accountOf(name, scenario));

/** The memory that each node needs for the workloads, in addition to `memoryBytes`. */
export const workloadBytes = (scenario: ClusterScenario): number =>
  namesIn(scenario).reduce((sum, name) => sum + KINDS[name].memoryBytes, 0);

export class Workloads {
  /** Whether the fault phase has begun. */
  hasBegun = false;
  readonly #all: readonly Workload[];

  constructor(
    simulation: Simulation,
    scenario: ClusterScenario,
    isOver: () => boolean,
    checkerOf: (key: string, account: Account) => ShardChecker,
  ) {
    const hasBegun = (): boolean => this.hasBegun;
    this.#all = namesIn(scenario).map((name) => {
      const account = accountOf(name, scenario);
      const host = { simulation, scenario, account, hasBegun, isOver };
      return KINDS[name].create({ ...host, checkerOf: (key) => checkerOf(key, account) });
    });
  }

  run(runtime: Runtime): void {
    for (const workload of this.#all) workload.run(runtime);
  }

  stepped(process: SimProcess, node: ObservedNode): void {
    for (const workload of this.#all) workload.stepped?.(process, node);
  }

  get pending(): string | undefined {
    return this.#all.find(({ pending }) => pending !== undefined)?.pending;
  }

  /** @throws {OracleViolation} */
  finalChecks(): void {
    for (const workload of this.#all) {
      const sentence = workload.lostWrite?.();
      if (sentence !== undefined) throw new OracleViolation('no-loss', sentence);
    }
  }
}
