/**
 * Moves an instance's timers to virtual time.
 *
 * Every timer of Node.js is a `Timeout`: those of `setTimeout`, `timers/promises`,
 * `AbortSignal.timeout` and sockets, also if a library has saved the function before the run. So
 * the functions stay as they are, and each new `Timeout` is adopted instead: its real delay is set
 * to the maximum, and a simulated timer fires it. Clearing and `unref` need no replacement.
 *
 * A timer that fires may be the timeout of a command, unless it paces a loop. A timeout has nothing
 * left to do once the reply has come. So a timer that fires after the reply and is then set again
 * is an interval in another form, and so are its successors, also when replies stop.
 */
import { AsyncResource } from 'node:async_hooks';
import { clearTimeout } from 'node:timers';
import type { Clock, Timer, Timers } from '../../../../base/runtime/index.ts';
import { fieldOf, invoke } from './context.ts';
import { callSite, isInLibrary, isSameSite, type CallSite } from './problem.ts';

/** The fields that Node.js gives a timer. */
export interface NodeTimeout extends NodeJS.Timeout {
  _idleTimeout: number;
  /** Null until it is first scheduled. */
  _idleStart: number | null;
  _timerArgs: unknown[] | undefined;
  _repeat: number | null;
}

export const isTimeout = (resource: object): resource is NodeTimeout =>
  '_idleTimeout' in resource && '_onTimeout' in resource;

const TIMEOUT_MS_MAX = 2 ** 31 - 1;
/** The names that versions of Node.js give the callback of a socket's idle timeout. */
const OF_SOCKET = new Set<unknown>(['bound _onTimeout', 'onStreamTimeout']);

export interface PendingTimer {
  /** Such as "an interval of 100 ms". */
  readonly description: string;
  readonly site: CallSite;
}

interface Adopted {
  readonly delayMs: number;
  readonly site: CallSite;
  readonly callback: unknown;
  timer?: Timer;
  /** Absent: always. */
  hasEffect?: () => boolean;
}

interface TimersHost {
  readonly runtime: { readonly timers: Timers; readonly clock: Clock };
  timerFired(setAtUs: number): void;
  isAnsweredSince(sinceUs: number): boolean;
  admit(): boolean;
  guard(callback: () => unknown): void;
}

/** Undefined once the timer is cleared. */
const callbackOf = (timeout: NodeTimeout): unknown =>
  Reflect.get(timeout, '_onTimeout') ?? undefined;

const kindOf = ({ delayMs, callback }: Adopted): string => `${delayMs} ${String(callback)}`;

export class VirtualTimers {
  readonly #host: TimersHost;
  readonly #pending = new Map<NodeTimeout, Adopted>();
  /** The kinds of timers that have been cleared, as a client's timeouts are. They pace no loop. */
  readonly #cleared = new Set<string>();
  /** The timer that has fired last, if setting it again would continue a loop. */
  #beat: { readonly atUs: number; readonly of: Adopted } | undefined;
  #latest: Adopted | undefined;

  constructor(host: TimersHost) {
    this.#host = host;
  }

  /**
   * Called from the constructor of `timeout`, before Node.js schedules it. A socket also reuses a
   * timer that has fired or was cleared, which Node.js announces after it has scheduled it.
   */
  adopt(timeout: NodeTimeout): void {
    const delayMs = Math.trunc(timeout._idleTimeout);
    const args = timeout._timerArgs ?? [];
    const scope = new AsyncResource('VirtualTimeout');
    const pending: Adopted = {
      delayMs,
      site: timeout.hasRef() ? callSite() : {},
      callback: callbackOf(timeout),
    };
    this.#latest = pending;
    let setAtUs = 0;
    let isPacing = false;
    const arm = (): void => {
      setAtUs = this.#host.runtime.clock.monotonicUs();
      isPacing = this.#continuesLoop(pending, setAtUs);
      this.#pending.get(timeout)?.timer?.cancel();
      this.#pending.set(timeout, pending);
      // A cleared timer keeps its event: the garbage collector clears some, at any time.
      if (this.#host.admit()) pending.timer = this.#host.runtime.timers.after(delayMs, fire);
    };
    const fire = (): void => {
      const callback = callbackOf(timeout);
      if (callback !== undefined && timeout._repeat !== null) {
        arm();
      } else {
        this.#pending.delete(timeout);
        clearTimeout(timeout);
        // A timer that has fired can be refreshed.
        Reflect.set(timeout, '_onTimeout', callback);
        if (callback === undefined) this.#cleared.add(kindOf(pending));
        else if (!OF_SOCKET.has(fieldOf(callback, 'name'))) this.#fired(pending, setAtUs, isPacing);
      }
      scope.runInAsyncScope(() => this.#host.guard(() => invoke(callback, args, timeout)));
    };
    timeout._idleTimeout = TIMEOUT_MS_MAX;
    if (timeout._idleStart !== null)
      invoke(fieldOf(Object.getPrototypeOf(timeout), 'refresh'), [], timeout);
    timeout.refresh = () => {
      if (callbackOf(timeout) !== undefined) arm();
      return timeout;
    };
    arm();
  }

  /** The timer that was just set is no timeout of a command if it fires without an effect. */
  latestHasEffectWhile(hasEffect: () => boolean): void {
    if (this.#latest !== undefined) this.#latest.hasEffect = hasEffect;
  }

  #fired(timer: Adopted, setAtUs: number, isPacing: boolean): void {
    if (timer.hasEffect?.() === false) return;
    const host = this.#host;
    const isBeat = isPacing || (host.isAnsweredSince(setAtUs) && !this.#cleared.has(kindOf(timer)));
    this.#beat = isBeat ? { atUs: host.runtime.clock.monotonicUs(), of: timer } : undefined;
    if (!isPacing) host.timerFired(setAtUs);
  }

  #continuesLoop({ callback, site }: Adopted, nowUs: number): boolean {
    const beat = this.#beat;
    if (beat?.atUs !== nowUs) return false;
    return beat.of.callback === callback || isSameSite(beat.of.site, site);
  }

  /** The oldest timer that would keep a real process alive. */
  get keepingAlive(): PendingTimer | undefined {
    return this.#oldest(() => true);
  }

  /**
   * The same without a library's timeouts: some are left to run out after a correct shutdown, such
   * as BullMQ's check for stalled jobs.
   */
  get leaked(): PendingTimer | undefined {
    return this.#oldest((timeout, site) => timeout._repeat !== null || !isInLibrary(site));
  }

  #oldest(counts: (timeout: NodeTimeout, site: CallSite) => boolean): PendingTimer | undefined {
    for (const [timeout, { delayMs, site }] of this.#pending) {
      if (callbackOf(timeout) === undefined || !timeout.hasRef()) continue;
      if (!counts(timeout, site)) continue;
      const kind = timeout._repeat === null ? 'a timeout' : 'an interval';
      return { description: `${kind} of ${delayMs} ms`, site };
    }
    return undefined;
  }

  /** Removes the real timers. */
  clear(): void {
    for (const timeout of this.#pending.keys()) clearTimeout(timeout);
    this.#pending.clear();
  }
}
