/** What to run: a world with generated scenarios, or a scenario file. Plain, serializable data. */
import type { ServiceFile } from './service/index.ts';
import {
  runScenario,
  runScenarioAsync,
  type AsyncRunOptions,
  type RunResult,
} from '../runner/run.ts';
import type { Scenario } from '../runner/scenario.ts';
import { parseScenarioFile } from './scenario-file.ts';
import { ScenarioFileError } from './scenario-source.ts';
import type { World } from '../runner/world.ts';

export type Target =
  | { readonly kind: 'world'; readonly name: string }
  | {
      readonly kind: 'file';
      readonly name: string;
      readonly text: string;
      /** The name of the protection to disable. */
      readonly without?: string;
    };

/** A target that can be run. */
export interface Runnable {
  readonly world: World;
  /** The name of the world, or the title of the file. */
  readonly title: string;
  /** The service scenario, if the target is one. */
  readonly service?: ServiceFile;
  /** The seed that the file specifies, if any. */
  readonly seed: number | undefined;
  scenario(seed: number): Scenario;
  /** Runs a world without promises. */
  run(seed: number): RunResult;
  runAsync(seed: number, options?: AsyncRunOptions): Promise<RunResult>;
}

/** @throws {ScenarioFileError} for an invalid file, or an unknown world */
export function openTarget(target: Target, worlds: readonly World[]): Runnable {
  if (target.kind === 'file') {
    const { name, text, without } = target;
    const file = parseScenarioFile(text, name, worlds, without);
    const { title = name, service } = file;
    const shown = without === undefined ? title : `${title}, without ${without}`;
    return { ...runnable(file.world, shown, file.seed, file.resolve), ...(service && { service }) };
  }
  const world = worlds.find(({ name }) => name === target.name);
  if (world === undefined) {
    const known = worlds.map(({ name }) => name).join(', ');
    throw new ScenarioFileError(
      target.name,
      undefined,
      '',
      `no such world; expected one of ${known}`,
    );
  }
  return runnable(world, world.name, undefined, (seed) => world.draw(seed));
}

function runnable(
  world: World,
  title: string,
  seed: number | undefined,
  scenario: (seed: number) => Scenario,
): Runnable {
  return {
    world,
    title,
    seed,
    scenario,
    run: (of) => runScenario(world, scenario(of)),
    runAsync: (of, options) => runScenarioAsync(world, scenario(of), options),
  };
}
