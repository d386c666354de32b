/** The proxies of a scenario: the production code, each in a process of its own. */
import type { NodeParts } from '../../../node/index.ts';
import { cacheNodeOptions } from '../../worlds/cluster/parts.ts';
import type { ClusterScenario } from '../../worlds/cluster/scenario.ts';
import { startProxy } from '../../worlds/cluster/world.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks } from '../../runner/world.ts';

interface RunningProxy extends Pick<NodeParts, 'cluster' | 'proxyHook'> {
  stop(done: () => void): void;
}

export class Proxies {
  readonly running = new Map<SimProcess, RunningProxy>();
  readonly #simulation: Simulation;
  readonly #processes: readonly SimProcess[];

  constructor(
    simulation: Simulation,
    names: readonly string[],
    scenario: ClusterScenario,
    { addPeer }: BuildHooks,
  ) {
    this.#simulation = simulation;
    this.#processes = names.map((name) => {
      const process = addPeer(name, (runtime) => {
        this.running.set(process, startProxy(runtime, cacheNodeOptions(process, scenario, {})));
      });
      return process;
    });
  }

  get areReady(): boolean {
    return this.#processes.every((process) => this.isServing(process));
  }

  isServing(process: SimProcess): boolean {
    const proxyHook = this.running.get(process)?.proxyHook;
    return proxyHook?.isReady === true && !proxyHook.isDraining;
  }

  /** Shuts a proxy down as `SIGTERM` does, and starts it again. */
  stop(name: string, restartMs: number): void {
    const process = this.#simulation.processNamed(name);
    const proxy = process && this.running.get(process);
    if (process?.status !== 'running' || proxy === undefined) return;
    this.#simulation.note(process, 'shuts down gracefully');
    process.enter(process.life, 'stop', () =>
      proxy.stop(() => {
        process.kill();
        this.#simulation.schedule(restartMs * 1000, 'restart', () => {
          if (process.status === 'down') process.start();
        });
      }),
    );
  }
}
