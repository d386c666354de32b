/**
 * One incarnation of an instance: the simulated clock, timers, randomness and network that its
 * code reaches through the replaced parts of Node.js.
 *
 * After a kill, none of its callbacks runs again, so its pending promises never settle.
 */
import type { EventEmitter } from 'node:events';
import type {
  Address,
  ConnectAttempt,
  Connection,
  ConnectHandler,
  ListenHandler,
  Runtime,
} from '../../../../base/runtime/index.ts';
import type { Endpoint } from '../../../kernel/connection.ts';
import { Stream, type Draws } from '../../../kernel/keyed-random.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import { context } from './context.ts';
import type { EventLoop } from './event-loop.ts';
import { ownProcess } from './globals.ts';
import { Problem, textOfError } from './problem.ts';
import { VirtualTimers } from './timers.ts';

export interface Host {
  readonly process: SimProcess;
  readonly ip: string;
}

export interface HostConnection extends Connection, Pick<Endpoint, 'probe' | 'fail'> {
  readonly isRetransmitting: boolean;
  /** Whether probes will soon notice a lost peer. */
  hasKeepAlive: boolean;
  /** Whether its client is known to give up on every command. */
  hasTimeouts: boolean;
  onClosed: (() => void) | undefined;
}

type Connecting<Handler, Name extends keyof Handler> = Omit<Handler, Name> &
  Record<Name, (connection: HostConnection) => void>;
export type HostConnectHandler = Connecting<ConnectHandler, 'onConnect'>;
export type HostListenHandler = Connecting<ListenHandler, 'onConnection'>;

/** The simulated network, as an instance sees it. */
export interface Hosts {
  /** The process that a host name or an IP address refers to. */
  find(host: string): Host | undefined;
  connect(from: Sandbox, address: Address, handler: HostConnectHandler): ConnectAttempt;
  listen(at: Sandbox, port: number, handler: HostListenHandler): void;
  /** A timer that was set at `setAtUs` has fired. It may be the timeout of a command. */
  timerFired(of: Sandbox, setAtUs: number): void;
  /** Whether it has sent commands since then, and all of them have been answered. */
  isAnsweredSince(of: Sandbox, sinceUs: number): boolean;
  /** Tells a service that used another address where it can connect. */
  readonly hint: string;
}

/** A socket or a server, which keeps a real process alive while it is referenced. */
export interface Hold {
  readonly description: string;
  isReferenced: boolean;
  release(): void;
  /** Frees what would outlive the run. */
  readonly dispose: (() => void) | undefined;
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
  readonly holds = new Set<Hold>();
  /** The ports that it listens on. */
  readonly ports = new Set<number>();
  /** What its code sees as `process`. */
  readonly ownProcess: EventEmitter = ownProcess();
  readonly globals = new Map<PropertyKey, unknown>([['process', this.ownProcess]]);
  /** The last uncaught error that a handler of its own has taken. */
  handledError: unknown;
  /** Whether it has used the SDK, which connects only when it has a call to make. */
  usesSdk = false;
  /** The SDK's pending timers. */
  sdkTimers = 0;
  /** Added to the message of a failure. */
  note = '';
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
      this.uncaught('uncaughtException', error);
    }
  }

  /** As in Node.js, an uncaught error is fatal unless the instance has a handler for it. */
  uncaught(
    kind: 'uncaughtException' | 'unhandledRejection',
    error: unknown,
    promise?: unknown,
  ): void {
    const own = this.ownProcess;
    const event = [kind, 'uncaughtException'].find((name) => own.listenerCount(name) > 0);
    const how = `has an ${kind === 'uncaughtException' ? 'uncaught exception' : 'unhandled rejection'}`;
    if (event === undefined || error instanceof Problem || !this.isAlive) {
      this.threw(how, error);
      return;
    }
    this.handledError = error;
    this.loop.warn(
      'handled',
      `${this.name} ${how}, which its own handler took: ${textOfError(error)}`,
    );
    try {
      own.emit(event, error, event === 'unhandledRejection' ? promise : kind);
    } catch (next) {
      if (event === 'uncaughtException') this.threw(how, next);
      else this.uncaught('uncaughtException', next);
    }
  }

  hold(description: string, dispose?: () => void): Hold {
    const release = (): void => void this.holds.delete(hold);
    const hold: Hold = { description, isReferenced: true, release, dispose };
    this.holds.add(hold);
    return hold;
  }

  timerFired(setAtUs: number): void {
    this.hosts.timerFired(this, setAtUs);
  }

  isAnsweredSince(sinceUs: number): boolean {
    return this.hosts.isAnsweredSince(this, sinceUs);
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
    if (!this.isAlive) return;
    problem.message += this.note;
    this.loop.report(problem);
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
