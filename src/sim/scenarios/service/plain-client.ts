/**
 * A process that uses the cache as any Redis client does, with strings or with sessions. A call that
 * the cluster does not answer in time has failed, even if the origin then supplies the value.
 */
import type { CachectlError } from '../../../model/index.ts';
import type { Reply } from '../../../base/resp/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { ServiceCall } from '../../worlds/sdk/index.ts';
import { firstCalls, WARMING_AT_ONCE, type ClientOptions, type ServiceClient } from './client.ts';
import { withLoadLimits, type Load } from './loader.ts';
import { failureOf, hasFailed, type CallOutcome } from './recorder.ts';
import type { Sessions } from './sessions.ts';
import { keepOpening, RETRY_MS, transportOf, type Transport } from './transport.ts';

export interface PlainOptions extends ClientOptions {
  /** Loads a key from the origin; undefined: the group has no origin. */
  readonly load: Load<unknown> | undefined;
  /** Undefined: the group stores strings. */
  readonly sessions: Sessions | undefined;
}

type End = (outcome: CallOutcome) => void;
/** Sends a command about the key of a call. A failure goes to `fail`. */
export type Ask = (args: readonly string[], then: (reply: Reply) => void, fail: End) => void;

const ignore = (): void => {};

export class PlainClient implements ServiceClient {
  readonly #options: PlainOptions;
  #life: { readonly runtime: Runtime; readonly transport: Transport } | undefined;
  /** The loader of this life, with the group's limits. */
  #load: Load<unknown> | undefined;
  #isOpen = false;
  #hasBegun = false;
  /** Warm-up calls. They also open this process's connection to each node. */
  readonly #first: ServiceCall[];
  #firstUnderWay = 0;
  #calls = 0;

  constructor(options: PlainOptions) {
    this.#options = options;
    this.#first = firstCalls(options);
  }

  get isReady(): boolean {
    return this.#isOpen && this.#first.length === 0 && this.#firstUnderWay === 0;
  }

  run(runtime: Runtime): void {
    const transport = transportOf(runtime, this.#options.route);
    this.#life = { runtime, transport };
    const { group, load } = this.#options;
    this.#load = load && withLoadLimits(group, runtime.timers, load);
    // After a restart, traffic resumes with the first attempt to connect, whatever its outcome.
    let isToResume = this.#hasBegun;
    const resume = (): void => {
      if (isToResume) this.begin();
      isToResume = false;
    };
    const onOpen = (): void => {
      this.#isOpen = true;
      for (let i = 0; i < WARMING_AT_ONCE; i += 1) this.#warm(runtime, transport);
      resume();
    };
    keepOpening(runtime, transport, onOpen, resume);
  }

  begin(): void {
    this.#hasBegun = true;
    const next = this.#options.traffic.nextCall(this.#options.nowUs());
    if (next === undefined) return;
    this.#life?.runtime.timers.after(next.afterUs / 1000, () => {
      this.#make(next.call);
      this.begin();
    });
  }

  burst(calls: number): void {
    for (let i = 0; i < calls; i += 1) this.#make(this.#options.traffic.draw());
  }

  #warm(runtime: Runtime, transport: Transport): void {
    const call = this.#first.shift();
    if (call === undefined) return;
    this.#firstUnderWay += 1;
    const end: End = (outcome) => {
      this.#firstUnderWay -= 1;
      if (!hasFailed({ outcome })) {
        this.#warm(runtime, transport);
        return;
      }
      this.#first.push(call);
      runtime.timers.after(RETRY_MS, () => this.#warm(runtime, transport));
    };
    const ask = this.#asking(transport, call.key, ignore);
    if (call.kind === 'read') ask(['EXISTS', call.key], () => end('hit'), end);
    else this.#write(ask, call, end);
  }

  #make(call: ServiceCall): void {
    const { nowUs, onCall, retries } = this.#options;
    const atUs = nowUs();
    const attempt = (number: number): void =>
      this.#attempt(call, (outcome) => {
        const delayMs = retries.delayMs(number, hasFailed({ outcome }));
        if (delayMs === undefined) onCall(call, atUs, outcome);
        else this.#life?.runtime.timers.after(delayMs, () => attempt(number + 1));
      });
    attempt(0);
  }

  #attempt(call: ServiceCall, end: End): void {
    if (this.#life === undefined) return;
    const { nowUs, onCommand, group, route } = this.#options;
    const atUs = nowUs();
    if (group.reconnects !== true) {
      this.#perform(this.#asking(this.#life.transport, call.key, onCommand), call, end, ignore);
      return;
    }
    const own = transportOf(this.#life.runtime, route);
    const close = (): void => own.close(ignore);
    own.open((error) => {
      if (error === undefined) {
        this.#perform(this.#asking(own, call.key, onCommand), call, end, close);
        return;
      }
      onCommand(call.key, atUs, error);
      this.#perform((_args, _then, fail) => fail(failureOf(error)), call, end, close);
    });
  }

  #asking(transport: Transport, key: string, onCommand: PlainOptions['onCommand']): Ask {
    const { nowUs, group } = this.#options;
    return (args, then, fail) => {
      const atUs = nowUs();
      const onReply = (reply: Reply): void => {
        onCommand(key, atUs);
        then(reply);
      };
      const onError = (error: CachectlError): void => {
        onCommand(key, atUs, error);
        fail(failureOf(error));
      };
      transport.call(key, args, group.timeout, onReply, onError);
    };
  }

  /** @param done called after `end`, once the value that a read missed has been stored */
  #perform(ask: Ask, call: ServiceCall, end: End, done: () => void): void {
    const { group, sessions } = this.#options;
    const load = this.#load;
    const { scans = 0 } = group;
    const finish: End = (outcome) => {
      end(outcome);
      done();
    };
    const afterRead: End = (outcome) => {
      if (outcome === 'missed' && sessions !== undefined) {
        // The user logs in again.
        end(outcome);
        this.#write(ask, call, done);
      } else if (outcome === 'hit' || load === undefined) {
        finish(outcome);
      } else {
        if (outcome !== 'missed') end(outcome);
        const endLoad = outcome === 'missed' ? end : ignore;
        const store = (): void => {
          endLoad('loaded');
          this.#write(ask, call, done);
        };
        const giveUp = (): void => {
          endLoad('failed');
          if (group.deleteOnError) ask(['DEL', call.key], done, done);
          else done();
        };
        load(call.key).then(store, giveUp);
      }
    };
    this.#calls += 1;
    if (scans > 0 && this.#calls % Math.round(1 / scans) === 0) {
      ask(['KEYS', '*'], () => finish('hit'), finish);
    } else if (call.kind !== 'read') {
      this.#write(ask, call, finish);
    } else if (sessions === undefined) {
      ask(['GET', call.key], (reply) => afterRead(reply === null ? 'missed' : 'hit'), afterRead);
    } else {
      sessions.read(ask, call.key, afterRead);
    }
  }

  #write(ask: Ask, { key, bytes }: ServiceCall, end: End): void {
    const { group, sessions } = this.#options;
    const value = 'x'.repeat(bytes);
    if (sessions !== undefined) {
      sessions.write(ask, key, value, end);
      return;
    }
    const expiry = group.ttl === 0 ? [] : ['PX', String(group.ttl)];
    ask(['SET', key, value, ...expiry], () => end('written'), end);
  }
}
