/**
 * The kernel: one virtual world and its event loop.
 *
 * Everything that happens is determined by the seed and by what the caller schedules. The observer
 * sees each process after each of its callbacks, so an oracle misses no state.
 */
import { EventQueue } from './event-queue.ts';
import { Stream } from './keyed-random.ts';
import { SimNetwork, type NetworkSettings } from './network.ts';
import { Points } from './points.ts';
import { SimProcess, type ProcessSettings } from './process.ts';
import { Trace, type TraceOptions } from './trace.ts';

/** A violated invariant of the system under test. */
export class OracleViolation extends Error {
  override readonly name = 'OracleViolation';
  /** The name of the invariant. A recurrence of the same violation has the same name. */
  readonly oracle: string;

  /** @param sentence one sentence that says what was violated, with the values */
  constructor(oracle: string, sentence: string) {
    super(sentence);
    this.oracle = oracle;
  }
}

/** The oracle of code that throws. */
const EXCEPTION_ORACLE = 'no-exception';

export interface Observer {
  /** A callback of a running process has returned. */
  afterStep(process: SimProcess): void;
  /** A process was killed or lost power. */
  ended(process: SimProcess): void;
}

/** A state transition of a process, for failure reports. */
export interface Transition {
  readonly timeUs: number;
  /** `undefined` for a global event. */
  readonly process: string | undefined;
  readonly words: string;
}

let active: SimProcess | undefined;

/** The process whose code is running, including its promises, in any simulation. */
export function activeProcess(): SimProcess | undefined {
  return active;
}

export interface SimulationOptions {
  readonly seed: number;
  readonly network: NetworkSettings;
  readonly trace?: TraceOptions;
  /** Number of recent transitions to keep. */
  readonly transitionsMax?: number;
}

export class Simulation {
  readonly seed: number;
  readonly queue = new EventQueue();
  readonly trace: Trace;
  readonly points = new Points();
  readonly network: SimNetwork;
  readonly processes: SimProcess[] = [];
  observer: Observer | undefined;
  /** Receives the world's signals, such as the election of a leader. */
  onSignal: ((name: string, process: SimProcess) => void) | undefined;
  /** Events so far. */
  steps = 0;
  readonly #streams = new Map<string, Stream>();
  readonly #byName = new Map<string, SimProcess>();
  readonly #transitionsMax: number;
  #transitions: Transition[] = [];
  /** The processes with unsettled promises, and their incarnations. */
  readonly #unsettled = new Map<SimProcess, number>();
  /** Time that the observed process has spent in its current callback. */
  #aheadUs = 0;
  /** An error that the observer raised during a callback; thrown after it returns. */
  #violation: { readonly error: unknown } | undefined;
  #rejection: { readonly process: SimProcess; readonly error: unknown } | undefined;

  constructor({ seed, network, trace, transitionsMax = 200 }: SimulationOptions) {
    this.seed = seed;
    this.trace = new Trace(trace);
    this.#transitionsMax = transitionsMax;
    this.network = new SimNetwork(this, network);
  }

  /** A stream of random draws; the same name gives the same stream. */
  stream(name: string): Stream {
    let stream = this.#streams.get(name);
    if (stream === undefined) {
      stream = new Stream(this.seed, name, ({ name: of }, value) => this.trace.draw(value, of));
      this.#streams.set(name, stream);
    }
    return stream;
  }

  /** A new process, not yet started. Names are host names, too. */
  addProcess(settings: ProcessSettings): SimProcess {
    const process = new SimProcess(this, this.processes.length + 1, settings);
    this.processes.push(process);
    this.#byName.set(process.name, process);
    return process;
  }

  processNamed(name: string): SimProcess | undefined {
    return this.#byName.get(name);
  }

  /** Schedules a global event, such as a fault or an operation, after a delay. */
  schedule(delayUs: number, what: string, run: () => void): void {
    this.queue.schedule(delayUs, () => {
      this.steps += 1;
      this.trace.event(this.queue.nowUs, 0, what);
      run();
    });
  }

  /** Runs a callback of a process, and shows the process to the observer. */
  step(process: SimProcess, what: string, run: () => void): void {
    this.steps += 1;
    this.trace.event(this.queue.nowUs, process.id, what);
    const { life } = process;
    active = process;
    try {
      run();
    } catch (error) {
      throw asViolation(this.#violation?.error ?? error, process);
    }
    if (this.#violation !== undefined) throw this.#violation.error;
    const workedUs = process.endWork();
    if (process.usesPromises) this.#unsettled.set(process, life);
    else if (workedUs === 0) this.#show(process, life);
    else this.queue.schedule(workedUs, () => this.#show(process, life));
  }

  /** Shows a process to the observer during a callback. A violation is not thrown into its code. */
  tickWithin(process: SimProcess): void {
    this.#aheadUs = process.clock.aheadUs;
    try {
      this.#show(process, process.life);
    } catch (error) {
      this.#violation ??= { error };
    }
    this.#aheadUs = 0;
  }

  /** @deprecated Use `tickWithin`. */
  lookWithin(process: SimProcess): void {
    this.tickWithin(process);
  }

  /** The virtual time at which the process is in the observed state. */
  get shownAtUs(): number {
    return this.queue.nowUs + this.#aheadUs;
  }

  #show(process: SimProcess, life: number): void {
    if (process.life === life && process.status !== 'down') this.observer?.afterStep(process);
  }

  /** Processes whose promises must settle before the next event. */
  get isUnsettled(): boolean {
    return this.#unsettled.size > 0;
  }

  /** Called after their promises have settled. */
  settled(): void {
    const steps = [...this.#unsettled];
    this.#unsettled.clear();
    const rejection = this.#rejection;
    if (rejection !== undefined) throw asViolation(rejection.error, rejection.process);
    for (const [process, life] of steps) this.#show(process, life);
  }

  /** The program of a process has failed. */
  rejected(process: SimProcess, error: unknown): void {
    this.#rejection ??= { process, error };
  }

  ended(process: SimProcess): void {
    this.observer?.ended(process);
  }

  /** Emits a signal, which can trigger faults. */
  signal(name: string, process: SimProcess): void {
    this.onSignal?.(name, process);
  }

  /** Counts a coverage point: a situation that campaigns must reach. */
  reachable(point: string): void {
    this.points.add(point, 1, this.seed);
  }

  /** Counts a coverage point if `condition` holds. */
  sometimes(condition: boolean, point: string): void {
    if (condition) this.points.add(point, 1, this.seed);
  }

  /** @throws {OracleViolation} always: marks code that must be unreachable. */
  unreachable(point: string, sentence: string): never {
    throw new OracleViolation(point, sentence);
  }

  /** Records a transition for failure reports. */
  note(process: SimProcess | undefined, message: string): void {
    this.#transitions.push({ timeUs: this.queue.nowUs, process: process?.name, words: message });
    if (this.#transitions.length >= this.#transitionsMax * 2) {
      this.#transitions = this.#transitions.slice(-this.#transitionsMax);
    }
  }

  get transitions(): readonly Transition[] {
    return this.#transitions.slice(-this.#transitionsMax);
  }
}

function asViolation(error: unknown, process: SimProcess): unknown {
  if (error instanceof OracleViolation) return error;
  if (error instanceof Error && error.name === 'Divergence') return error;
  const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  const violation = new OracleViolation(EXCEPTION_ORACLE, `${process.name} threw ${message}`);
  if (error instanceof Error) violation.cause = error;
  return violation;
}
