/**
 * The two invariants that every service gets: no call waits without end, and calls succeed again
 * after the cluster has healed. A call is a command, or an HTTP request that an instance serves.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { IncomingMessage, ServerResponse } from 'node:http';
import type { Simulation } from '../../kernel/simulation.ts';
import { COMMANDS, type Calls, type Doubt, type Trouble } from './calls.ts';
import type { RecordedConnection, Sent } from './connections.ts';
import { context, fieldOf } from './sandbox/context.ts';
import type { EventLoop } from './sandbox/event-loop.ts';
import { Problem } from './sandbox/problem.ts';
import type { Sandbox } from './sandbox/sandbox.ts';
import type { Liveness, Severity } from './types.ts';

export type LivenessSettings = { readonly [Name in keyof Liveness]-?: NonNullable<Liveness[Name]> };

const CHECK_US = 100_000;
/** A call that has waited this long is no longer just in flight. */
const STALLED_US = 1_000_000;
/** Calls that have not failed for this long are no longer being tried. */
const QUIET_US = 3_000_000;
const REQUEST_START = 'http.server.request.start';
const RESPONSE_FINISH = 'http.server.response.finish';

interface Waiting {
  readonly sandbox: Sandbox;
  /** Such as "the reply to GET k from x1". */
  readonly what: string;
  readonly keys: readonly string[];
  readonly sinceUs: number;
  /** Without the pauses of its instance, and the time for which a command may block. */
  readonly waitedUs: number;
}

interface Request {
  readonly sandbox: Sandbox;
  readonly route: string;
  readonly sinceUs: number;
  readonly pausedUs: number;
}

export class LivenessChecker {
  readonly #simulation: Simulation;
  readonly #calls: Calls;
  readonly #loop: EventLoop;
  readonly #settings: LivenessSettings;
  readonly #requests = new Map<ServerResponse, Request>();
  /** When a command that may block for ever was first seen on a dead connection. */
  readonly #deadSinceUs = new WeakMap<Sent, number>();
  #doubts: ReadonlyArray<{ sandbox: Sandbox; kind: string; doubt: Doubt }> = [];
  #checkedUs = 0;
  #hasServed = false;
  #lastAnswer: string | undefined;

  constructor(simulation: Simulation, calls: Calls, loop: EventLoop, settings: LivenessSettings) {
    this.#simulation = simulation;
    this.#calls = calls;
    this.#loop = loop;
    this.#settings = settings;
  }

  /** Follows HTTP requests until the result is called. */
  watchRequests(): () => void {
    const listener = (message: unknown, channel: unknown): void => {
      const [request, response] = ['request', 'response'].map((name) => fieldOf(message, name));
      const sandbox = context.getStore();
      if (!(request instanceof IncomingMessage && isResponse(response))) return;
      if (channel === RESPONSE_FINISH) this.#responded(response);
      else if (sandbox?.loop === this.#loop) {
        const route = `${request.method} ${(request.url ?? '').replace(/\?.*/, '')}`;
        const times = { sinceUs: this.#nowUs, pausedUs: sandbox.process.heldUpUs };
        this.#requests.set(response, { sandbox, route, ...times });
      }
    };
    for (const channel of [REQUEST_START, RESPONSE_FINISH]) subscribe(channel, listener);
    return () => {
      for (const channel of [REQUEST_START, RESPONSE_FINISH]) unsubscribe(channel, listener);
    };
  }

  /** To be called after each event. */
  checkWaits(): void {
    if (this.#nowUs < this.#checkedUs + CHECK_US) return;
    this.#checkedUs = this.#nowUs;
    const hung = this.#waiting().find(({ waitedUs }) => waitedUs >= this.#withinUs);
    if (hung !== undefined) this.#hangs(hung, '');
  }

  /** Whether a lost machine must stay down, to see if a call that began before `endUs` ever ends. */
  prolongsFaults(endUs: number): boolean {
    if (this.#settings.hangs !== 'fail' || !this.#isMachineLost) return false;
    return this.#waiting().some(({ sinceUs }) => sinceUs <= endUs);
  }

  /** To be called before a lost machine returns, which ends the calls that wait for it. */
  checkRescued(): void {
    if (this.#settings.hangs !== 'warn' || !this.#isMachineLost) return;
    const hung = this.#waiting().find(({ waitedUs }) => waitedUs >= STALLED_US);
    if (hung !== undefined)
      this.#hangs(hung, ', when the scenario ends and the lost machine returns');
  }

  /**
   * Whether the instances may be stopped. Only an invariant that can fail the run delays that.
   *
   * @param healedUs when the last fault ended
   */
  isSettled(healedUs: number): boolean {
    const { hangs, recovery } = this.#settings;
    const sinceUs = this.#nowUs - healedUs;
    const failing = this.#failing(QUIET_US);
    const isStalled = [...this.#calls.connections].some((own) => own.isRetransmitting);
    if (hangs === 'fail' && this.#waiting().some(({ waitedUs }) => waitedUs >= STALLED_US))
      return false;
    if (recovery === 'fail' && sinceUs < this.#withinUs && (failing.length > 0 || isStalled))
      return false;
    if (sinceUs < QUIET_US) return true;
    for (const { sandbox, kind, trouble } of failing) {
      const isGone = trouble.lastUs < healedUs || this.#nowUs - trouble.lastUs > QUIET_US;
      const what = kind === COMMANDS ? 'no command has succeeded' : `${kind} has not succeeded`;
      const cause = isGone ? 'It has no connection to the cluster' : `Last: ${trouble.cause}`;
      const message = `${sandbox.name} does not recover: ${what} for ${secondsOf(this.#nowUs - trouble.sinceUs)}, although the last fault ended ${secondsOf(sinceUs)} ago. ${cause}`;
      this.#violated(recovery, new Problem('no-recovery', sandbox.name, message));
    }
    return true;
  }

  /** To be called as the running instances are stopped. What fails later is part of their shutdown. */
  stopping(sandboxes: readonly Sandbox[]): void {
    this.#doubts = sandboxes.flatMap((sandbox) =>
      [...(this.#calls.doubts.get(sandbox) ?? [])].map(([kind, doubt]) => ({
        sandbox,
        kind,
        doubt,
      })),
    );
  }

  /** A stalled client is as silent as an idle one, so silence can only be a warning. */
  checkSilence(): void {
    if (this.#settings.recovery === 'off') return;
    for (const { sandbox, kind, doubt } of this.#doubts) {
      if (this.#calls.doubts.get(sandbox)?.get(kind) !== doubt) continue;
      const what =
        kind === COMMANDS
          ? `no command has succeeded since a failure (${doubt.cause})`
          : `it has not sent ${kind} again since that failed (${doubt.cause})`;
      this.#loop.warn(
        'no-recovery',
        `it is unknown whether ${sandbox.name} recovers: ${what}. It is idle or has stalled; give it work after the last fault, and check the result`,
      );
    }
  }

  /** What has never worked is not checked for recovery, and a test may ignore error responses. */
  checkServed(): void {
    if (this.#hasServed || this.#lastAnswer === undefined) return;
    this.#loop.warn('unserved', `no request to an instance succeeded. Last: ${this.#lastAnswer}`);
  }

  /** A command that the service has not awaited. */
  unfinished(): Waiting | undefined {
    return this.#waiting().at(0);
  }

  get #nowUs(): number {
    return this.#simulation.queue.nowUs;
  }

  get #withinUs(): number {
    return this.#settings.withinMs * 1000;
  }

  get #isMachineLost(): boolean {
    return this.#simulation.processes.some(({ hasPower }) => !hasPower);
  }

  /** Calls that have failed lately, and clients that have stopped reconnecting. */
  #failing(lateUs: number): Array<{ sandbox: Sandbox; kind: string; trouble: Trouble }> {
    return [...this.#calls.troubles].flatMap(([sandbox, own]) => {
      const hasGivenUp = !sandbox.usesSdk && this.#calls.connectionsOf(sandbox).length === 0;
      return [...own]
        .filter(
          ([kind, { lastUs }]) =>
            this.#nowUs - lastUs <= lateUs || (kind === COMMANDS && hasGivenUp),
        )
        .map(([kind, trouble]) => ({ sandbox, kind, trouble }));
    });
  }

  #responded(response: ServerResponse): void {
    const request = this.#requests.get(response);
    if (request === undefined) return;
    this.#requests.delete(response);
    const { sandbox, route } = request;
    const kind = route.replaceAll(/\/[^/]*\d[^/]*/g, '/:id');
    this.#hasServed ||= response.statusCode < 400;
    this.#lastAnswer = `${route} with status ${response.statusCode}`;
    if (response.statusCode < 500) {
      this.#calls.worked(sandbox, kind);
      return;
    }
    this.#calls.history.note(sandbox.name, `answers ${kind} with ${response.statusCode}`);
    this.#calls.troubled(sandbox, kind, `status ${response.statusCode}`);
  }

  /** Commands come first, since they explain the requests that wait for them. */
  #waiting(): Waiting[] {
    const commands = [...this.#calls.connections].flatMap((own) => this.#waitingOn(own) ?? []);
    const requests = [...this.#requests].flatMap(
      ([response, { sandbox, route, sinceUs, pausedUs }]) => {
        // A handler need not answer a client that has left.
        const isAnswered = response.headersSent || response.writableEnded;
        const isLeft = response.req.socket.destroyed;
        if (!sandbox.isAlive || (isLeft && (isAnswered || !this.#isMachineLost))) {
          this.#requests.delete(response);
          return [];
        }
        if (isAnswered) return [];
        const waitedUs = this.#nowUs - sinceUs - (sandbox.process.heldUpUs - pausedUs);
        return { sandbox, what: `its own answer to ${route}`, keys: [], sinceUs, waitedUs };
      },
    );
    return [...commands, ...requests].filter(({ sandbox }) => sandbox.process.status === 'running');
  }

  #waitingOn(connection: RecordedConnection): Waiting | undefined {
    const { sandbox, remote } = connection;
    const command = connection.unanswered.find(({ isWork, isExcused }) => isWork && !isExcused);
    if (command === undefined || connection.hasTimeouts) return undefined;
    const { text, keys, exchange, blocksMs, pausedUs } = command;
    let sinceUs = exchange.atUs;
    if (blocksMs > 0) {
      const isNoticed = connection.hasKeepAlive && !connection.isRetransmitting;
      if (isNoticed || connection.probe() === 'answered') {
        this.#deadSinceUs.delete(command);
        return undefined;
      }
      sinceUs = this.#deadSinceUs.get(command) ?? this.#nowUs;
      this.#deadSinceUs.set(command, sinceUs);
    }
    const spareUs =
      (Number.isFinite(blocksMs) ? blocksMs * 1000 : 0) + sandbox.process.heldUpUs - pausedUs;
    const what = `the reply to ${text.slice(0, 80)} from ${remote.host}`;
    return {
      sandbox,
      what,
      keys: keys.slice(0, 1),
      sinceUs,
      waitedUs: this.#nowUs - sinceUs - spareUs,
    };
  }

  #hangs({ sandbox: { name }, what, keys, sinceUs }: Waiting, when: string): void {
    const message = `a call hangs: ${name} has waited ${secondsOf(this.#nowUs - sinceUs)} for ${what}${when}. Give the call a timeout`;
    const problem = new Problem('hung-call', name, message);
    problem.keys = keys;
    problem.event = { atUs: sinceUs, text: `${name} begins to wait for ${what}` };
    this.#violated(this.#settings.hangs, problem);
  }

  #violated(severity: Severity, problem: Problem): void {
    problem.site = {};
    if (severity === 'fail') this.#loop.report(problem);
    else if (severity === 'warn') this.#loop.warn(problem.oracle, problem.message);
  }
}

const isResponse = (value: unknown): value is ServerResponse => value instanceof ServerResponse;

const secondsOf = (us: number): string => `${(us / 1_000_000).toFixed(1)} s`;
