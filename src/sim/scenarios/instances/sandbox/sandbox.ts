/**
 * One incarnation of an instance: the simulated clock, timers, randomness and network that its
 * code reaches through the replaced parts of Node.js.
 *
 * After a kill, none of its callbacks runs again, so its pending promises never settle.
 */
import type {
  Address,
  ConnectAttempt,
  ConnectHandler,
  Runtime,
} from '../../../../base/runtime/index.ts';
import { Stream, type Draws } from '../../../kernel/keyed-random.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import { context } from './context.ts';
import type { EventLoop } from './event-loop.ts';
import { Problem } from './problem.ts';
import { VirtualTimers } from './timers.ts';

/** The simulated network, as an instance sees it. */
export interface Hosts {
  /** The process that a host name or an IP address refers to. */
  find(host: string): { readonly process: SimProcess; readonly ip: string } | undefined;
  connect(from: Sandbox, address: Address, handler: ConnectHandler): ConnectAttempt;
  /** Tells a service that used another address where it can connect. */
  readonly hint: string;
}

/** Virtual time stands still within a callback, so a loop that waits for the clock never ends. */
const CLOCK_READS_MAX = 1_000_000;

export const SHARED_CLIENT = 'Create each client inside the service function';

export class Sandbox {
  readonly process: SimProcess;
  readonly runtime: Runtime;
  readonly loop: EventLoop;
  readonly hosts: Hosts;
  readonly timers: VirtualTimers = new VirtualTimers(this);
  /** The wall-clock time of its start. */
  readonly timeOriginMs: number;
  /** The depth of `require` calls that it is in. */
  loading = 0;
  readonly #life: number;
  readonly #draws: readonly [running: Draws, loading: Draws];
  readonly #startedUs: number;
  #lastReadUs = -1;
  #clockReads = 0;

  constructor(process: SimProcess, runtime: Runtime, loop: EventLoop, hosts: Hosts) {
    this.process = process;
    this.runtime = runtime;
    this.loop = loop;
    this.hosts = hosts;
    this.#life = process.life;
    this.#startedUs = runtime.clock.monotonicUs();
    this.timeOriginMs = runtime.clock.wallUs() / 1000;
    const stream = new Stream(runtime.random.uint32(), 'service');
    this.#draws = [stream.sequence(0), stream.sequence(1)];
    process.around = (callback) => this.run(callback);
    loop.sandboxes.add(this);
  }

  get name(): string {
    return this.process.name;
  }

  get isAlive(): boolean {
    return this.process.life === this.#life && this.process.status !== 'down' && !this.loop.isOver;
  }

  /** Runs code of the instance. An exception fails the run. */
  run(callback: () => unknown): void {
    context.run(this, () => this.guard(callback));
  }

  /** Like `run`, for a callback that is already in its context. */
  guard(callback: () => unknown): void {
    try {
      callback();
    } catch (error) {
      this.threw('has an uncaught exception', error);
    }
  }

  /** Fails the run, and returns the error for the code that caused it. */
  fail(oracle: Problem['oracle'], message: string): Problem {
    const problem = new Problem(oracle, this.name, message);
    this.report(problem);
    return problem;
  }

  threw(how: string, error: unknown): void {
    this.report(Problem.ofError(this.name, how, error));
  }

  report(problem: Problem): void {
    if (this.isAlive) this.loop.report(problem);
  }

  /** Fails the run because of real I/O. */
  escape(what: string, instead: string): Problem {
    return this.fail('real-io', `${this.name} used real I/O: ${what}. ${instead}`);
  }

  /** Whether its code may act on the simulation. Code that a real event has resumed may not. */
  admit(): boolean {
    if (!this.isAlive) return false;
    if (this.loop.isInTurn) return true;
    this.escape(
      'it waited for something outside the simulation, such as a real timer or connection',
      'Create clients, timers and promises inside the service function',
    );
    return false;
  }

  /** Whether the running code may use a connection of this instance. If not, the run fails. */
  ownsCaller(): boolean {
    const caller = context.getStore();
    if (caller === undefined || caller === this) return true;
    const owner = this.isAlive ? this.name : 'an instance that has ended';
    caller.fail('real-io', `${caller.name} used a connection of ${owner}. ${SHARED_CLIENT}`);
    return false;
  }

  /** A module loads in one run only, so its draws must not shift those of the service. */
  randomUint32(): number {
    return this.#draws[this.loading === 0 ? 0 : 1].uint32();
  }

  /** The time since its start. */
  uptimeUs(): number {
    return this.#readClock() - this.#startedUs;
  }

  wallMs(): number {
    this.#readClock();
    return Math.floor(this.runtime.clock.wallUs() / 1000);
  }

  #readClock(): number {
    this.admit();
    const nowUs = this.runtime.clock.monotonicUs();
    this.#clockReads = nowUs === this.#lastReadUs ? this.#clockReads + 1 : 0;
    this.#lastReadUs = nowUs;
    if (this.#clockReads < CLOCK_READS_MAX) return nowUs;
    throw this.fail(
      'spin',
      `${this.name} spins: it keeps reading the clock, which advances only while it awaits a timer or a reply`,
    );
  }
}
