/**
 * Clients of proxies that must notice no planned work except by reconnecting: blocked and polling
 * workers, deep pipelines, subscribers and client-side caches. They use a `Runtime`, so the same
 * load runs in the simulator and on real processes.
 *
 * Like most libraries, they resend what was unanswered when a connection closed. So a reply that a
 * proxy drops shows as a doubled element or a lost job.
 */
import {
  ClientConnection,
  encodeRequest,
  isList,
  ReplyError,
  ReplyParser,
  replyText,
  type Reply,
} from '../../src/base/resp/index.ts';
import type { Address, ClientRuntime } from '../../src/base/runtime/index.ts';

export interface LoadOptions {
  /** TLS ports. A client moves to the next one when it is disconnected. */
  readonly proxies: readonly Address[];
  readonly login: { readonly username: string; readonly password: string };
}

type Requests = ReadonlyArray<readonly string[]>;

/** More than a proxy sends to a node at once: of blocked clients, and of one client's requests. */
const BLOCKED_WORKERS = 24;
const DEEP = 600;
const CACHED_KEYS = 8;
const RECONNECT_MS = 100;
export const QUEUE = 'queue';

const textOf = (reply: Reply): string =>
  isList(reply) ? reply.map(textOf).join() : (replyText(reply) ?? JSON.stringify(reply));
const range = (length: number, from = 0): string[] =>
  Array.from({ length }, (_, index) => String(from + index));

interface Role {
  readonly setup?: Requests;
  /** The next pipeline; empty: none for now. */
  next(): Requests;
  /** Gets the replies that came before the connection closed. */
  take(replies: readonly Reply[], requests: Requests): void;
  onPush?(push: readonly Reply[]): void;
  onClose?(): void;
}

export class PlannedLoad {
  /** Whether new jobs, messages and values are produced. */
  isOn = true;
  /** The pause between two pipelines of a client. */
  pauseMs = 30;
  /** How many the workers have received. */
  jobs = 0;
  /** How many connections were closed. */
  disconnects = 0;
  /** Broken promises. */
  readonly faults: string[] = [];
  readonly #runtime: ClientRuntime;
  readonly #options: LoadOptions;
  readonly #connections = new Set<ClientConnection<Reply>>();
  /** Each returns what is still outstanding. */
  readonly #checks: Array<() => string | false> = [];
  #clients = 0;
  #isClosed = false;

  constructor(runtime: ClientRuntime, options: LoadOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#queue();
    for (const name of ['list:a', 'list:b']) this.#list(name);
    this.#channel();
    this.#caches();
  }

  /** What has yet to arrive. With `isOn` off, it must become empty. */
  get outstanding(): string[] {
    return this.#checks.flatMap((check) => check() || []);
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  #queue(): void {
    let pushed = 0;
    const received = new Set<string>();
    this.#start({
      next: () => range(this.isOn ? 30 : 0, pushed).map((job) => ['RPUSH', QUEUE, job]),
      take: (replies) => (pushed += replies.length),
    });
    const receive = (reply: Reply): void => {
      const job = replyText(isList(reply) ? reply[1] : reply);
      if (job === undefined) return;
      if (received.has(job)) this.faults.push(`job ${job} was delivered twice`);
      this.jobs = received.add(job).size;
    };
    const work = (requests: Requests): void =>
      this.#start({ next: () => requests, take: (replies) => replies.forEach(receive) });
    for (let worker = 0; worker < BLOCKED_WORKERS; worker++) {
      work([['BLPOP', QUEUE, worker % 6 === 0 ? '1' : '0']]);
    }
    work(range(10).map(() => ['LPOP', QUEUE]));
    this.#checks.push(() => {
      const missing = range(pushed).filter((job) => !received.has(job));
      if (pushed === 0) return 'no job was pushed';
      return missing.length > 0 && `jobs ${missing.slice(0, 9).join()} reached no worker`;
    });
  }

  /** `RPUSH` replies with the length, which shows a gap or a doubled element at once. */
  #list(name: string): void {
    let length = 0;
    this.#start({
      next: () => range(this.isOn ? DEEP : 0).map(() => ['RPUSH', name, 'x']),
      take: (replies) => {
        for (const reply of replies) {
          if (reply === ++length || typeof reply !== 'number') continue;
          this.faults.push(`${name} has ${reply} elements after ${length} acknowledged ones`);
          length = reply;
        }
      },
    });
    this.#checks.push(() => length === 0 && `${name} is empty`);
  }

  /** Messages arrive at most once and in order, and the subscribers hear the latest in the end. */
  #channel(): void {
    let published = 0;
    let first = 0;
    this.#start({
      next: () => {
        if (this.isOn) first = published + 1;
        return [['PUBLISH', 'news', String(++published)]];
      },
      take() {},
    });
    for (const _ of this.#options.proxies) {
      const heard = new Set<string>();
      let last = 0;
      this.#start({
        setup: [['SUBSCRIBE', 'news']],
        next: () => [],
        take() {},
        onPush: ([, , message]) => {
          if (heard.has(textOf(message))) this.faults.push(`${textOf(message)} was heard twice`);
          heard.add(textOf(message));
          last = Number(textOf(message));
        },
      });
      this.#checks.push(() => last <= first && 'a subscriber hears nothing');
    }
  }

  /** Each key is written once, so a later invalidation cannot make up for a missed one. */
  #caches(): void {
    const setup = [['SELECT', '2']];
    let written = 0;
    this.#start({
      setup,
      next: () => (this.isOn ? [['SET', `cached:${written}`, 'new']] : []),
      take: (replies) => (written += replies.length),
    });
    for (const mode of [[], ['BCAST', 'PREFIX', 'cached:']]) {
      for (const _ of this.#options.proxies) {
        /** The keys that it has cached as absent. */
        const absent = new Set<string>();
        /** Invalidations since the last reads were sent; undefined: of all keys. */
        let changed: Set<string> | undefined;
        const onClose = (): void => {
          absent.clear();
          changed = undefined;
        };
        this.#start({
          setup: [['CLIENT', 'TRACKING', 'ON', ...mode], ...setup],
          next: () => {
            changed = new Set();
            const keys = range(CACHED_KEYS, written).map((number) => `cached:${number}`);
            return keys.filter((key) => !absent.has(key)).map((key) => ['GET', key]);
          },
          take: (replies, requests) => {
            for (const [at, reply] of replies.entries()) {
              const [, key] = requests[at];
              if (reply === null && changed?.has(key) === false) absent.add(key);
            }
          },
          onPush: ([, keys]) => {
            if (!isList(keys)) onClose();
            for (const key of isList(keys) ? keys.map(textOf) : []) {
              absent.delete(key);
              changed?.add(key);
            }
          },
          onClose,
        });
        this.#checks.push(() => {
          const stale = [...absent].filter((key) => Number(key.split(':')[1]) < written);
          return stale.length > 0 && `${stale.join()} is stale with tracking ${mode.join(' ')}`;
        });
      }
    }
  }

  #start(role: Role, turn = this.#clients++): void {
    if (this.#isClosed) return;
    const { network, timers } = this.#runtime;
    const { proxies, login } = this.#options;
    const connection = new ClientConnection<Reply>(network, {
      address: proxies[turn % proxies.length],
      security: 'clients',
      decoder: new ReplyParser(),
      greeting: {
        request: ['HELLO', '3', 'AUTH', login.username, login.password],
        accepts: (reply) => !(reply instanceof ReplyError),
      },
      onData: () => timers.defer(() => connection.flush()),
      takeMessage: (reply, isPush) => {
        if (!isPush || !isList(reply) || textOf(reply[0]) === 'subscribe') return false;
        role.onPush?.(reply);
        return true;
      },
      onClose: () => {
        this.#connections.delete(connection);
        this.disconnects++;
        role.onClose?.();
        timers.after(RECONNECT_MS, () => this.#start(role, turn + 1));
      },
    });
    this.#connections.add(connection);
    const send = (requests: Requests, take: (replies: readonly Reply[]) => void): void => {
      for (const request of requests) encodeRequest(connection.out, request);
      connection.expect(requests.length, (replies) => {
        const error = replies.find((reply) => reply instanceof ReplyError);
        if (error !== undefined) this.faults.push(`${requests[0].join(' ')}: ${error.text}`);
        take(replies);
        timers.after(this.pauseMs, proceed);
      });
      connection.flush();
    };
    const proceed = (): void => {
      if (!this.#connections.has(connection)) return;
      const requests = role.next();
      if (requests.length === 0) timers.after(this.pauseMs, proceed);
      else send(requests, (replies) => role.take(replies, requests));
    };
    send(role.setup ?? [['PING']], () => {});
  }
}
