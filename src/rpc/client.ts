/**
 * An RPC client that finds and calls the leader among several servers.
 *
 * - It keeps one connection, and tries the other addresses when that is lost. It follows a
 *   non-leader's redirection.
 * - While others answer, a server that has just timed out is dialed only if they name it: each
 *   attempt to reach a lost machine takes a whole connect timeout.
 * - A late handshake continues while other servers are tried, and is resumed instead of dialing that
 *   server again. Its time limit doubles with each failure, so a slow server gets fewer of them.
 * - Servers announce their group's addresses, so it finds them even if all have been replaced.
 * - A call that was refused without effect, by a non-leader or for lack of a quorum, is retried
 *   until its deadline. After a broken connection, only idempotent calls are retried.
 * - Every call settles exactly once, by its deadline. Calls in flight are limited.
 */
import { CachectlError, type ErrorCode } from '../model/errors.ts';
import { formatAddress, parseAddress } from '../model/quantities.ts';
import { Lag, type Address, type Timer } from '../base/runtime/index.ts';
import { AddressBook } from './address-book.ts';
import { ClientLink, type ClientRuntime } from './client-link.ts';
import { RPC_CLIENT_LIMITS, type RpcClientLimits } from './limits.ts';
import { encodeBody, type RpcOutcome } from './messages.ts';
import { GROUP_TOPIC, parseGroup } from './server-group.ts';

/** Whether there is a connection. It may be to a server that does not lead. */
export type RpcClientState =
  | { readonly kind: 'connected'; readonly address: Address }
  | { readonly kind: 'disconnected'; readonly error: CachectlError | undefined };

export interface RpcClientOptions {
  /** At least one. Addresses that the servers announce are tried before these. */
  readonly addresses: readonly Address[];
  /** The last known address of a server, which is tried first. */
  readonly reached?: Address | undefined;
  readonly token?: string | undefined;
  /** Also limits how long a connected server may stay silent. */
  readonly connectTimeoutMs: number;
  readonly onPush?: (topic: string, body: unknown) => void;
  /** Whether the group with this id is the intended one. Default: any group is. */
  readonly isMeant?: (group: string) => boolean;
  /** Each `connected` starts a new server session, so registrations must be repeated. */
  readonly onState?: (state: RpcClientState) => void;
  /**
   * Called after each write over TLS. Until a callback that is deferred from here has run, the
   * connection queues further writes, so `flush` would not reach the socket.
   */
  readonly onTlsWrite?: (() => void) | undefined;
  readonly limits?: Partial<RpcClientLimits>;
}

export interface RpcCallOptions {
  /** The call is safe to execute twice, so it is resent if the connection breaks. */
  readonly isIdempotent?: boolean;
}

interface Call {
  readonly id: number;
  readonly method: string;
  readonly text: string;
  readonly isIdempotent: boolean;
  readonly sinceUs: number;
  readonly timeoutMs: number;
  readonly timer: Timer;
  readonly done: (outcome: RpcOutcome) => void;
  /** The link that it was sent on, or undefined while it waits to be sent. */
  link: ClientLink | undefined;
  /** It was sent at least once without a reply. */
  mayBeApplied: boolean;
}

/** The base of the random backoff between rounds, which doubles with each round. */
const RETRY_MS_MIN = 25;
/** The limit on consecutive redirections, in case servers name each other as the leader. */
const REDIRECTS_MAX = 3;
/** How long a server that timed out is avoided: longer than an election takes. */
const AVOIDED_US = 2_000_000;

/** The limits on the first late handshake with a server, and on any. */
const HANDSHAKE_MS = { first: 2000, max: 8000 } as const;

/** Whether the call was refused without effect, so that it can be retried. */
function isSentOn({ code, details }: CachectlError): boolean {
  if (code === 'ERR_CACHECTL_NOT_LEADER') return true;
  return code === 'ERR_CACHECTL_NO_QUORUM' && details?.['maybeApplied'] === false;
}

export class RpcClient {
  readonly #runtime: ClientRuntime;
  readonly #options: RpcClientOptions;
  readonly #limits: RpcClientLimits;
  readonly #calls = new Map<number, Call>();
  #lastId = 0;
  /** The link for new calls, once it is ready. */
  #link: ClientLink | undefined;
  /** Links to non-leaders, kept open for their outstanding replies. */
  readonly #retired = new Set<ClientLink>();
  /** By server: the links whose handshakes were late, until some server answers a call. */
  readonly #late = new Map<string, ClientLink>();
  /** By server: the time limit of its next handshake, if it has been raised. */
  readonly #handshakeMs = new Map<string, number>();
  #retryTimer: Timer | undefined;
  readonly #book: AddressBook;
  readonly #serverLag = new Lag();
  /** Failed rounds since a server last answered a call. */
  #rounds = 0;
  /** Whether the connected server has answered a call. */
  #isServed = false;
  /** Whether the previous server had answered a call. */
  #hasLeft = false;
  #redirects = 0;
  #lastError: CachectlError | undefined;
  /** When a server last said that it does not lead. */
  readonly #heardAtUs = new Map<string, number>();
  /** When a server last timed out. */
  readonly #silentAtUs = new Map<string, number>();
  /** A server's explanation of why there is no leader, with the remedy. */
  #problem: string | undefined;
  /** The leader according to the last server that refused a call. */
  #namedLeader: string | undefined;
  #isClosed = false;

  constructor(runtime: ClientRuntime, options: RpcClientOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#limits = { ...RPC_CLIENT_LIMITS, ...options.limits };
    this.#book = new AddressBook(runtime.random, options.addresses, (it) => this.#isAvoided(it));
    this.#dial(options.reached ?? this.#book.next());
  }

  /** The announced addresses, with the connected server first. Empty if none are known. */
  get learned(): readonly Address[] {
    const { learned } = this.#book;
    const reached = this.#link?.address;
    if (reached === undefined || learned.length === 0) return learned;
    return [reached, ...learned.filter((each) => formatAddress(each) !== formatAddress(reached))];
  }

  /** Updates the servers' addresses from another source. */
  learn(addresses: readonly Address[]): void {
    this.#book.learn(addresses);
  }

  /** Rejects the connected server and tries the next address. */
  skipUnknown(error: CachectlError): void {
    const link = this.#link;
    if (link === undefined) return;
    this.#isServed = false;
    link.close();
    this.#lost(link, error);
  }

  /** @param done called once, never before `call` has returned */
  call(
    method: string,
    body: unknown,
    timeoutMs: number,
    done: (outcome: RpcOutcome) => void,
    { isIdempotent = false }: RpcCallOptions = {},
  ): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) {
      this.#runtime.timers.defer(() => done({ ok: false, error: refusal }));
      return;
    }
    this.#lastId++;
    const id = this.#lastId;
    const call: Call = {
      id,
      method,
      text: encodeBody(body),
      isIdempotent,
      sinceUs: this.#runtime.clock.monotonicUs(),
      timeoutMs,
      timer: this.#runtime.timers.after(timeoutMs, () => this.#expire(call)),
      done,
      link: undefined,
      mayBeApplied: false,
    };
    this.#calls.set(id, call);
    if (this.#link?.isReady === true) this.#send(call, this.#link);
  }

  /** Sends the calls made so far now, for a caller that will not return to the event loop soon. */
  flush(): void {
    this.#link?.flush();
  }

  /** Closes the connections and fails the calls in flight. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#retryTimer?.cancel();
    this.#link?.close();
    for (const link of this.#retired) link.close();
    this.#dropLate();
    for (const call of this.#calls.values()) {
      this.#fail(call, 'ERR_CACHECTL_CLOSED', 'the client has been closed');
    }
  }

  #refusal(): CachectlError | undefined {
    if (this.#isClosed) {
      return new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed');
    }
    const { callsMax, outputBytesMax } = this.#limits;
    const isFull = this.#calls.size >= callsMax || (this.#link?.bytesQueued ?? 0) >= outputBytesMax;
    if (!isFull) return undefined;
    const message = `${this.#calls.size} calls are in flight, the most allowed`;
    return new CachectlError('ERR_CACHECTL_OVERLOADED', message);
  }

  #send(call: Call, link: ClientLink): void {
    call.link = link;
    link.send(call.id, call.method, call.text);
  }

  #dial(address: Address): void {
    const name = formatAddress(address);
    const late = this.#late.get(name);
    this.#late.delete(name);
    this.#link = late ?? this.#newLink(address, name);
    if (late?.isReady === true) this.#connected(late);
    else late?.awaitHandshake();
  }

  #connected(link: ClientLink): void {
    this.#options.onState?.({ kind: 'connected', address: link.address });
    for (const call of this.#calls.values()) {
      if (call.link === undefined) this.#send(call, link);
    }
  }

  #dropLate(): void {
    for (const link of this.#late.values()) link.close();
    this.#late.clear();
    this.#handshakeMs.clear();
  }

  #newLink(address: Address, name: string): ClientLink {
    const { token, connectTimeoutMs } = this.#options;
    const handshakeMsMax = this.#handshakeMs.get(name) ?? HANDSHAKE_MS.first;
    const isSole = this.#book.present.length === 1;
    const { messageBytesMax } = this.#limits;
    const waits = { connectTimeoutMs, silenceMs: connectTimeoutMs / 2, serverLag: this.#serverLag };
    const settings = { token, messageBytesMax, handshakeMsMax, isSole, ...waits };
    const link: ClientLink = new ClientLink(this.#runtime, address, settings, {
      onReady: () => {
        this.#silentAtUs.delete(link.name);
        if (link === this.#link) this.#connected(link);
      },
      onLate: (error) => {
        this.#late.set(name, link);
        this.#handshakeMs.set(name, Math.min(2 * handshakeMsMax, HANDSHAKE_MS.max));
        this.#silentAtUs.set(name, this.#runtime.clock.monotonicUs());
        this.#lost(link, error);
      },
      onReply: (id, outcome) => this.#replied(link, id, outcome),
      onPush: (topic, body) => {
        if (link !== this.#link) return;
        if (topic === GROUP_TOPIC) this.#introduced(link, body);
        else this.#options.onPush?.(topic, body);
      },
      onTlsWrite: () => this.#options.onTlsWrite?.(),
      onLost: (error, isSilent) => {
        if (this.#late.get(name) === link) this.#late.delete(name);
        if (isSilent) this.#silentAtUs.set(link.name, this.#runtime.clock.monotonicUs());
        this.#lost(link, error);
      },
    });
    return link;
  }

  #isAvoided(address: Address): boolean {
    const silentAtUs = this.#silentAtUs.get(formatAddress(address)) ?? -Infinity;
    if (this.#runtime.clock.monotonicUs() - silentAtUs >= AVOIDED_US) return false;
    return [...this.#heardAtUs.values()].some((atUs) => atUs >= silentAtUs);
  }

  #introduced({ name }: ClientLink, body: unknown): void {
    const group = parseGroup(body);
    if (group === undefined) return;
    if (this.#options.isMeant?.(group.id) === false) {
      const message = `${name}: the servers belong to another group, ${group.id}`;
      this.skipUnknown(new CachectlError('ERR_CACHECTL_CONNECT', message));
    } else {
      this.#book.learn(group.addresses);
    }
  }

  #replied(link: ClientLink, id: number, outcome: RpcOutcome): void {
    const call = this.#calls.get(id);
    // The call has expired, or was resent on another link.
    if (call?.link !== link) return;
    if (!outcome.ok && isSentOn(outcome.error)) {
      this.#refused(link, call, outcome.error);
      return;
    }
    if (link === this.#link) {
      if (!this.#isServed) this.#dropLate();
      this.#isServed = true;
      this.#redirects = 0;
    }
    this.#settle(call, outcome);
  }

  /** Retries a call that a server refused without effect, as a non-leader or without a quorum. */
  #refused(link: ClientLink, call: Call, error: CachectlError): void {
    call.link = undefined;
    this.#lastError = error;
    this.#heardAtUs.set(link.name, this.#runtime.clock.monotonicUs());
    const problem = error.details?.['problem'];
    this.#problem = typeof problem === 'string' ? problem : undefined;
    const named = error.details?.['leader'];
    this.#namedLeader = typeof named === 'string' ? named : undefined;
    if (link !== this.#link) {
      this.#dropIfIdle(link);
      if (this.#link?.isReady === true) this.#send(call, this.#link);
      return;
    }
    this.#link = undefined;
    this.#leave(link);
    this.#retired.add(link);
    this.#dropIfIdle(link);
    const leader = typeof named === 'string' ? parseAddress(named) : undefined;
    this.#redirects++;
    if (leader === undefined || this.#redirects > REDIRECTS_MAX) {
      this.#tryNext(error);
      return;
    }
    this.#options.onState?.({ kind: 'disconnected', error });
    if (!this.#isClosed) this.#dial(leader);
  }

  #lost(link: ClientLink, error: CachectlError): void {
    this.#lastError = error;
    const isCurrent = link === this.#link;
    if (isCurrent) this.#link = undefined;
    this.#retired.delete(link);
    for (const call of this.#calls.values()) {
      if (call.link === link) {
        call.link = undefined;
        call.mayBeApplied = true;
        const isFinal = !call.isIdempotent || error.code === 'ERR_CACHECTL_AUTH';
        if (isFinal) this.#fail(call, error.code, error.message);
        else if (this.#link?.isReady === true) this.#send(call, this.#link);
      } else if (call.link === undefined && isCurrent && error.code === 'ERR_CACHECTL_AUTH') {
        this.#fail(call, error.code, error.message);
      }
    }
    if (!isCurrent) return;
    this.#leave(link);
    this.#tryNext(error);
  }

  /** Restarts the search if the server had answered calls. */
  #leave({ address }: ClientLink): void {
    this.#hasLeft = this.#isServed;
    if (!this.#isServed) return;
    this.#isServed = false;
    this.#rounds = 0;
    this.#book.beginRound(address);
  }

  /** Tries the next address immediately, but backs off after a full round or a redirection loop. */
  #tryNext(error: CachectlError): void {
    const isRoundOver = this.#book.isRoundOver || this.#redirects > REDIRECTS_MAX;
    if (isRoundOver && !this.#hasLeft) {
      this.#rounds++;
      this.#redirects = 0;
    }
    const spanMs = Math.min(
      this.#limits.retryMsMax,
      RETRY_MS_MIN * 2 ** Math.min(this.#rounds, 16),
    );
    // Add jitter after losing a server too, so that its clients do not reconnect all at once.
    const isPaused = isRoundOver || this.#hasLeft;
    const delayMs = isPaused ? this.#runtime.random.uint32() % spanMs : 0;
    this.#retryTimer?.cancel();
    this.#retryTimer = this.#runtime.timers.after(delayMs, () => this.#dial(this.#book.next()));
    this.#options.onState?.({ kind: 'disconnected', error });
  }

  #expire(call: Call): void {
    const { link, method, timeoutMs } = call;
    const answered = [...this.#heardAtUs]
      .filter(([, atUs]) => atUs >= call.sinceUs)
      .map(([name]) => name);
    if (link !== undefined) {
      call.mayBeApplied = true;
      // A server without a leader holds calls briefly, in case one is elected.
      if (answered.includes(link.name)) {
        this.#failWithoutLeader(call, answered);
      } else {
        const message = `${link.name} has not answered '${method}' within ${timeoutMs} ms`;
        this.#fail(call, 'ERR_CACHECTL_TIMEOUT', message);
      }
      this.#dropIfIdle(link);
      return;
    }
    if (answered.length > 0) {
      this.#failWithoutLeader(call, answered);
    } else if (this.#lastError === undefined || call.mayBeApplied) {
      const message = `no server has answered '${method}' within ${timeoutMs} ms`;
      this.#fail(call, 'ERR_CACHECTL_TIMEOUT', message);
    } else {
      this.#fail(call, this.#lastError.code, this.#lastError.message);
    }
  }

  #failWithoutLeader(call: Call, answered: readonly string[]): void {
    const silent = this.#book.present.map(formatAddress).filter((name) => !answered.includes(name));
    const rest = silent.length === 0 ? '' : `; ${silent.join(', ')} did not`;
    const leader = this.#namedLeader;
    const cause =
      leader === undefined || answered.includes(leader)
        ? 'no meta peer leads'
        : `the meta leader at ${leader} is too slow or unreachable`;
    const message = `${cause}: ${answered.join(', ')} answered${rest}${this.#problem === undefined ? '' : `. ${this.#problem}`}`;
    this.#fail(call, 'ERR_CACHECTL_NO_QUORUM', message, { answered, silent });
  }

  #fail(
    call: Call,
    code: ErrorCode,
    message: string,
    more: Readonly<Record<string, unknown>> = {},
  ): void {
    const details = { ...more, maybeApplied: call.mayBeApplied };
    this.#settle(call, { ok: false, error: new CachectlError(code, message, { details }) });
  }

  #settle(call: Call, outcome: RpcOutcome): void {
    if (!this.#calls.delete(call.id)) return;
    call.timer.cancel();
    if (call.link !== undefined) this.#dropIfIdle(call.link);
    call.done(outcome);
  }

  /** Closes a retired link once it has no outstanding calls. */
  #dropIfIdle(link: ClientLink): void {
    if (!this.#retired.has(link)) return;
    for (const call of this.#calls.values()) if (call.link === link) return;
    this.#retired.delete(link);
    link.close();
  }
}
