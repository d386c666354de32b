/**
 * Minimizes a failing scenario: removes faults, background noise, operations and peers, and
 * shortens faults, until no further reduction fails.
 *
 * Only a failure of the same oracle counts, since a smaller scenario may fail for another reason.
 * Draws are keyed by ids, so the remaining parts behave as before. The fault phase is shortened
 * last, because a failure often needs idle time after the last fault.
 */
import { NEVER } from '../kernel/keyed-random.ts';
import { runScenario, runScenarioAsync, type RunResult } from './run.ts';
import type { Fault } from '../faults/index.ts';
import type { Scenario } from './scenario.ts';
import type { World } from './world.ts';

export interface Shrunk {
  readonly scenario: Scenario;
  readonly result: RunResult;
  /** Number of runs used. */
  readonly runs: number;
}

/** Thrown if the scenario to shrink does not fail with the expected oracle. */
class ShrinkError extends Error {
  override readonly name = 'ShrinkError';
}

export interface ShrinkOptions {
  /** Stops after this many runs, and returns the smallest scenario so far. */
  readonly runsMax?: number;
  readonly onProgress?: (runs: number, scenario: Scenario) => void;
}

const RUNS_MAX_DEFAULT = 3000;

/**
 * @param failing a scenario that fails
 * @throws {ShrinkError} when it does not fail by `oracle`
 */
export function shrinkScenario(
  world: World,
  failing: Scenario,
  oracle: string,
  options: ShrinkOptions = {},
): Shrunk {
  const result = runScenario(world, failing);
  const steps = new Shrinker(failing, result, { ...options, world, oracle }).shrink();
  let step = steps.next();
  while (step.done !== true) step = steps.next(runScenario(world, step.value));
  return step.value;
}

/** Like `shrinkScenario`, for any world, including those that use promises. */
export async function shrinkScenarioAsync(
  world: World,
  failing: Scenario,
  oracle: string,
  options: ShrinkOptions = {},
): Promise<Shrunk> {
  const result = await runScenarioAsync(world, failing);
  const steps = new Shrinker(failing, result, { ...options, world, oracle }).shrink();
  let step = steps.next();
  while (step.done !== true) step = steps.next(await runScenarioAsync(world, step.value));
  return step.value;
}

interface ShrinkSettings extends ShrinkOptions {
  readonly world: World;
  readonly oracle: string;
}

/** Yields the scenarios to run, and receives their results. */
type Trials<Result> = Generator<Scenario, Result, RunResult>;

class Shrinker {
  readonly #settings: ShrinkSettings;
  #best: Scenario;
  #result: RunResult;
  #runs = 0;

  /** @param result the result of running `failing` */
  constructor(failing: Scenario, result: RunResult, settings: ShrinkSettings) {
    const { oracle } = settings;
    const found = result.failure?.oracle;
    if (found !== oracle) {
      const instead = found === undefined ? 'it passes' : `it fails by ${found}`;
      throw new ShrinkError(`the scenario does not fail by ${oracle}: ${instead}`);
    }
    this.#settings = settings;
    this.#best = failing;
    this.#result = result;
  }

  *shrink(): Trials<Shrunk> {
    let before: Scenario | undefined;
    while (before !== this.#best && this.#hasBudget) {
      before = this.#best;
      yield* this.#dropSome(
        (scenario) => scenario.faults,
        (scenario, faults) => ({ ...scenario, faults }),
      );
      yield* this.#calm();
      yield* this.#dropSome(
        (scenario) => scenario.operations,
        (scenario, operations) => ({ ...scenario, operations }),
      );
      yield* this.#narrow();
      yield* this.#dropPeers();
      if (before === this.#best) yield* this.#shorten();
    }
    return { scenario: this.#best, result: this.#result, runs: this.#runs };
  }

  get #hasBudget(): boolean {
    return this.#runs < (this.#settings.runsMax ?? RUNS_MAX_DEFAULT);
  }

  /** Takes the candidate if it fails in the same way. */
  *#accepts(candidate: Scenario): Trials<boolean> {
    if (!this.#hasBudget) return false;
    this.#runs += 1;
    const result = yield candidate;
    if (result.failure?.oracle !== this.#settings.oracle) return false;
    this.#best = candidate;
    this.#result = result;
    this.#settings.onProgress?.(this.#runs, candidate);
    return true;
  }

  /** Removes ranges of items, halving the range size down to single items. */
  *#dropSome<T>(
    of: (scenario: Scenario) => readonly T[],
    withItems: (scenario: Scenario, items: readonly T[]) => Scenario,
  ): Trials<void> {
    for (let size = of(this.#best).length; size >= 1; size = Math.floor(size / 2)) {
      let at = 0;
      while (at < of(this.#best).length) {
        const items = of(this.#best);
        const rest = [...items.slice(0, at), ...items.slice(at + size)];
        if (!(yield* this.#accepts(withItems(this.#best, rest)))) at += size;
      }
    }
  }

  /** Disables each kind of background noise in turn: network errors, slow disks, clock errors. */
  *#calm(): Trials<void> {
    const { network, disk, peers } = this.#best;
    for (const trouble of ['loss', 'reset', 'split', 'bitFlip', 'replay'] as const) {
      if (network[trouble][0] === 0) continue;
      yield* this.#accepts({ ...this.#best, network: { ...this.#best.network, [trouble]: NEVER } });
    }
    if (disk.slow[0] > 0)
      yield* this.#accepts({ ...this.#best, disk: { ...this.#best.disk, slow: NEVER } });
    if (peers.some((peer) => peer.driftPpm !== 0 || peer.timerLatenessUsMax !== 0)) {
      const calm = peers.map((peer) =>
        Object.assign({}, peer, { driftPpm: 0, timerLatenessUsMax: 0 }),
      );
      yield* this.#accepts({ ...this.#best, peers: calm });
    }
  }

  /** Halves the duration or intensity of each fault for as long as the run still fails. */
  *#narrow(): Trials<void> {
    for (let i = 0; i < this.#best.faults.length; i += 1) {
      for (const field of ['forMs', 'restartMs', 'effects', 'times', 'extraUs'] as const) {
        while (this.#hasBudget && (yield* this.#halve(i, field))) continue;
      }
    }
  }

  *#halve(
    i: number,
    field: 'forMs' | 'restartMs' | 'effects' | 'times' | 'extraUs',
  ): Trials<boolean> {
    const fault = this.#best.faults[i];
    const value = numberIn(fault, field);
    const least = field === 'times' ? 1 : 0;
    if (value === undefined || value <= least) return false;
    const smaller: Fault = Object.assign({}, fault, { [field]: Math.max(least, value >> 1) });
    const faults = this.#best.faults.map((each, j) => (j === i ? smaller : each));
    return yield* this.#accepts({ ...this.#best, faults });
  }

  *#dropPeers(): Trials<void> {
    for (const { name } of this.#best.peers) {
      const without = this.#settings.world.withoutPeer(this.#best, name);
      if (without !== undefined)
        yield* this.#accepts({ ...without, faults: faultsWithout(without, name) });
    }
  }

  *#shorten(): Trials<void> {
    const { timing } = this.#best;
    const neededMs = Math.ceil((this.#result.failure?.timeUs ?? 0) / 1000);
    if (neededMs < timing.faultsMs) {
      yield* this.#accepts({ ...this.#best, timing: { ...timing, faultsMs: neededMs } });
    }
  }
}

function numberIn(fault: Fault, field: string): number | undefined {
  const value: unknown = Object.entries(fault).find(([name]) => name === field)?.[1];
  return typeof value === 'number' ? value : undefined;
}

/** The faults, with all references to a removed peer dropped. */
function faultsWithout(scenario: Scenario, name: string): Fault[] {
  return scenario.faults.flatMap((fault): Fault[] => {
    if ('links' in fault) {
      const links = fault.links.filter((link) => !link.split(/[>~]/).includes(name));
      return links.length === 0 ? [] : [{ ...fault, links }];
    }
    if ('peers' in fault) {
      const peers = fault.peers.filter((peer) => peer !== name);
      return peers.length === 0 ? [] : [{ ...fault, peers }];
    }
    return fault.peer === name ? [] : [fault];
  });
}
