/** Runs a service scenario and returns its measurements, for plots and reports. */
import { runScenarioAsync, type AsyncRunOptions, type RunResult } from '../../runner/run.ts';
import type { Scenario } from '../../runner/scenario.ts';
import type { World } from '../../runner/world.ts';
import { Recorder } from './recorder.ts';
import { serviceWorldWith } from './world.ts';

export interface Recorded {
  readonly result: RunResult;
  readonly recorder: Recorder;
}

/** @param scenario a scenario of the `service` world */
export async function recordRun(scenario: Scenario, options?: AsyncRunOptions): Promise<Recorded> {
  let recorder = new Recorder();
  const world: World = serviceWorldWith((built) => (recorder = built));
  const result = await runScenarioAsync(world, scenario, options);
  return { result, recorder };
}
