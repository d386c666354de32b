/**
 * The path of every call: it is served by the near cache, or else sent to its key's node, with
 * retries within its timeout. It is counted and traced here once, whatever its outcome.
 */
import { CachectlError } from '../model/errors.ts';
import type { Reply } from '../base/resp/index.ts';
import type { ClientRuntime } from '../base/runtime/index.ts';
import { type CallSettings, type Key, NO_SETTINGS } from './call-options.ts';
import { CHANNELS, traceCall } from './channels.ts';
import { type ClientEvent, Events } from './events.ts';
import {
  type Argument,
  Attempts,
  changesValue,
  Gates,
  READS,
  Router,
  wireKey,
} from './nodes/index.ts';
import type { Settings } from './options.ts';
import { PORTION_MAX } from './portions.ts';
import { isLoadedElsewhere, NearCache } from './reads/index.ts';
import { untilAborted } from './signals.ts';
import { checkBytes } from './values.ts';

/** Events for read-through caching. */
export interface CallsListener {
  /** A lost node is reachable again. */
  onRegained(node: string): void;
  /** Called with a push message. */
  onPush(push: Reply): void;
  /** Called with the reply to a call that has already timed out. */
  onLate(args: readonly Argument[], reply: Reply): void;
}

/** A node that does not reply within this time may not be sending invalidations either. */
const NEAR_CHECK_MS = 1_000;

const deletionTimedOut = (): CachectlError =>
  new CachectlError('ERR_CACHECTL_TIMEOUT', 'an earlier deletion of the key has not ended in time');

export class Calls {
  readonly router: Router;
  readonly near: NearCache | undefined;
  readonly events = new Events();
  count = 0;
  failures = 0;
  readonly #runtime: ClientRuntime;
  readonly #timeoutMs: number;
  readonly #attempts: Attempts;
  /** Limits the concurrent calls of `ask`. */
  readonly #gates: Gates;

  constructor(runtime: ClientRuntime, settings: Settings, listener: CallsListener) {
    this.#runtime = runtime;
    this.#timeoutMs = settings.timeoutMs;
    this.router = new Router(runtime, settings, {
      onLost: (node) => {
        this.near?.clear();
        this.#notify('lost', node);
      },
      onRegained: (node) => {
        listener.onRegained(node);
        this.#notify('regained', node);
      },
      onMapChanged: () => this.near?.clear(),
      onPush: (push) => {
        this.near?.onPush(push);
        listener.onPush(push);
      },
      onLate: (args, reply) => listener.onLate(args, reply),
    });
    if (settings.near !== undefined) {
      this.near = new NearCache(runtime, settings.near, {
        ownerOf: (key) => this.router.ownerOf(key),
        check: (key, done) => {
          const onReply = (): void => done(true);
          this.router.call(key, ['EXISTS', key], NEAR_CHECK_MS, onReply, () => done(false));
        },
      });
    }
    this.#attempts = new Attempts(runtime, this.router, settings.hedge);
    const { callsPerNodeMax, timeoutMs, connectTimeoutMs } = settings;
    // Leave half of the limit for other calls.
    const callsMax = Math.min(PORTION_MAX, Math.ceil(callsPerNodeMax / 2));
    this.#gates = new Gates(runtime.clock, callsMax, Math.max(timeoutMs, connectTimeoutMs));
  }

  /** Counts of retries, retries that waited for a failover, and hedged reads. */
  get attempts(): Pick<Attempts, 'retries' | 'takeovers' | 'hedges'> {
    return this.#attempts;
  }

  /** Sends a command for a read-through or a store. Bursts are queued instead of rejected. */
  ask(key: Key, args: readonly Argument[]): Promise<Reply> {
    const sent = wireKey(key);
    if (sent !== key) return this.ask(sent, args.with(1, sent));
    const known = this.near?.answer(args);
    if (known !== undefined) {
      this.count++;
      return Promise.resolve(known);
    }
    const isUrgent = args[0] !== 'LEASE.GET';
    return this.#gates.pass(this.router.ownerOf(key) ?? '', isUrgent, (resolve, reject) => {
      const onReply = (reply: Reply): void => {
        if (isLoadedElsewhere(args, reply)) this.router.hearOfLoads(key);
        resolve(reply);
      };
      this.call(key, args, NO_SETTINGS, (reply) => reply, onReply, reject);
    });
  }

  /**
   * @param read converts the reply into the result, or into an error if it has the wrong type
   * @throws the reason of an aborted signal
   */
  call<T>(
    key: Key,
    args: readonly Argument[],
    settings: CallSettings,
    read: (reply: Reply) => T | CachectlError,
    resolve: (value: T) => void,
    reject: (error: CachectlError) => void,
  ): void {
    checkBytes('key', key);
    const sent = wireKey(key);
    if (sent !== key) {
      this.call(sent, args.with(1, sent), settings, read, resolve, reject);
      return;
    }
    const { signal, timeoutMs = this.#timeoutMs } = settings;
    if (signal?.aborted === true) throw signal.reason;
    const caller =
      signal === undefined ? { resolve, reject } : untilAborted(signal, { resolve, reject });
    const { start, asyncEnd } = CHANNELS.call;
    const notified =
      start.hasSubscribers || asyncEnd.hasSubscribers
        ? traceCall(
            { command: String(args[0]), key, node: this.router.ownerOf(key) },
            this.#runtime.clock,
          )
        : undefined;
    const onError = (error: CachectlError): void => {
      this.failures++;
      notified?.end(error);
      caller.reject(error);
    };
    const { near } = this;
    const isRead = READS.has(args[0]);
    const onReply = (reply: Reply, isCopy: boolean): void => {
      if (near !== undefined) {
        if (changesValue(args)) near.forget(key);
        else if (!isCopy) near.learn(args, reply);
      }
      const value = read(reply);
      if (value instanceof CachectlError) {
        onError(value);
        return;
      }
      notified?.end(undefined);
      caller.resolve(value);
    };
    this.count++;
    const traced =
      notified?.traceParent === undefined
        ? args
        : Object.assign([...args], { traceParent: notified.traceParent });
    this.#attempts.call({ key, args: traced, timeoutMs, isRead }, onReply, onError);
  }

  /** Like `call`, once `first` has succeeded. The timeout and the signal cover the wait for it. */
  callAfter<T>(
    first: Promise<void> | undefined,
    key: Key,
    args: readonly Argument[],
    settings: CallSettings,
    read: (reply: Reply) => T | CachectlError,
    resolve: (value: T) => void,
    reject: (error: CachectlError) => void,
  ): void {
    if (first === undefined) {
      this.call(key, args, settings, read, resolve, reject);
      return;
    }
    const { clock, timers } = this.#runtime;
    const { signal, timeoutMs = this.#timeoutMs } = settings;
    const deadlineUs = clock.monotonicUs() + timeoutMs * 1000;
    let isWaiting = true;
    const end = (then: () => void): void => {
      timer.cancel();
      if (isWaiting) then();
      isWaiting = false;
    };
    const own = {
      resolve: () =>
        end(() => {
          const leftMs = Math.max(0, deadlineUs - clock.monotonicUs()) / 1000;
          this.call(key, args, { signal, timeoutMs: leftMs }, read, resolve, reject);
        }),
      reject: (error: CachectlError) => end(() => reject(error)),
    };
    const caller = signal === undefined ? own : untilAborted<void, CachectlError>(signal, own);
    const timer = timers.after(timeoutMs, () => caller.reject(deletionTimedOut()));
    // A single step, so that calls keep their order with those that wait without a time limit.
    first.then(caller.resolve, caller.reject).catch(reject);
    if (signal?.aborted === true) throw signal.reason;
  }

  /** Rejects new calls, and waits for those in flight. */
  async close(): Promise<void> {
    this.#attempts.close();
    await new Promise<void>((resolve) => {
      this.router.close(resolve);
    });
    this.near?.close();
    this.events.clear();
  }

  #notify(state: ClientEvent, node: string): void {
    if (CHANNELS.node.hasSubscribers) CHANNELS.node.publish({ node, state });
    this.events.emit(state, node);
  }
}
