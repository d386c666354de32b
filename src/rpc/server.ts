/** Serves calls on connections that the caller accepts, so the port can be shared. */
import { LoginAttempts, type AdminToken } from '../model/index.ts';
import { writeError } from '../base/resp/index.ts';
import { OutputBuffer, type Connection, type Runtime, type Timer } from '../base/runtime/index.ts';
import { RPC_SERVER_LIMITS, type RpcServerLimits } from './limits.ts';
import type { RpcOutcome } from './messages.ts';
import { type RpcSession, ServerSession } from './server-session.ts';
import { isSameToken } from './token.ts';

export interface RpcHandler {
  /**
   * @param body parsed JSON, which the handler must validate
   * @param answer to be called once, now or later; does nothing after the session has ended
   */
  onCall(
    session: RpcSession,
    method: string,
    body: unknown,
    answer: (outcome: RpcOutcome) => void,
  ): void;
  /** The session has ended, and further pushes are dropped. */
  onClose?(session: RpcSession): void;
}

export interface RpcServerOptions {
  /** The token that clients must send with `AUTH`. Undefined: no authentication. */
  readonly token?: string | undefined;
  /** Decides on tokens instead. `isMember`: the client has presented a member certificate. */
  readonly tokens?: {
    isUnrestricted(token: string, isMember: boolean): boolean;
    /** Looks up a token with a role. Undefined: it is not valid. */
    holderOf(token: string, isMember: boolean): AdminToken | undefined;
  };
  readonly limits?: Partial<RpcServerLimits>;
}

/** Limits the delay for a wrong token, so that the error arrives within the connect timeout. */
const REFUSAL_MS_MAX = 400;

type ServerRuntime = Pick<Runtime, 'clock' | 'log' | 'timers'>;

export class RpcServer {
  readonly limits: RpcServerLimits;
  readonly #runtime: ServerRuntime;
  readonly #handler: RpcHandler;
  readonly #token: string | undefined;
  readonly #tokens: RpcServerOptions['tokens'];
  readonly #sessions = new Set<ServerSession>();
  readonly #guesses: LoginAttempts;
  #lastId = 0;
  #idleTimer: Timer | undefined;
  #isClosed = false;

  constructor(runtime: ServerRuntime, handler: RpcHandler, options: RpcServerOptions = {}) {
    this.limits = { ...RPC_SERVER_LIMITS, ...options.limits };
    this.#runtime = runtime;
    this.#guesses = new LoginAttempts(runtime, REFUSAL_MS_MAX);
    this.#handler = handler;
    this.#tokens = options.tokens;
    this.#token = options.token;
    this.#watchIdle();
  }

  get sessions(): ReadonlySet<RpcSession> {
    return this.#sessions;
  }

  /** @param received the bytes already read from the connection */
  accept(connection: Connection, received = new Uint8Array(0)): void {
    if (this.#isClosed) {
      connection.destroy();
      return;
    }
    if (this.#sessions.size >= this.limits.sessionsMax) {
      const output = new OutputBuffer(256);
      writeError(output, `ERR ${this.#sessions.size} connections are open, the most allowed`);
      connection.send(output);
      connection.close();
      return;
    }
    this.#lastId++;
    const isOpenToAll = this.#token === undefined;
    const isMember = connection.secured?.isMember === true;
    const owner = {
      limits: this.limits,
      isToken: (text: string) => this.#isToken(text, isMember),
      holderOf: (text: string) => this.#tokens?.holderOf(text, isMember),
      // Valid tokens are never delayed by guesses from their address: leases depend on them.
      refuse: (host: string, answer: () => void) => this.#guesses.tried(host, '', false, answer),
      onCall: this.#handler.onCall.bind(this.#handler),
      onClose: (ended: RpcSession) => {
        this.#sessions.delete(session);
        this.#handler.onClose?.(ended);
      },
    };
    const session = new ServerSession(this.#runtime, owner, this.#lastId, connection, isOpenToAll);
    this.#sessions.add(session);
    connection.start(session);
    session.onData(received, 0, received.length);
  }

  /** Closes all sessions after sending their buffered replies. */
  close(): void {
    this.#isClosed = true;
    this.#idleTimer?.cancel();
    for (const session of this.#sessions) session.close();
  }

  /** Compares hashes, so that the time does not depend on the token or its length. */
  #isToken(text: string, isMember: boolean): boolean {
    if (this.#token === undefined) return true;
    return this.#tokens?.isUnrestricted(text, isMember) ?? isSameToken(text, this.#token);
  }

  #watchIdle(): void {
    this.#idleTimer = this.#runtime.timers.after(this.limits.idleTimeoutMs / 4, () => {
      const nowUs = this.#runtime.clock.monotonicUs();
      for (const session of this.#sessions) {
        if (session.idleMs(nowUs) >= this.limits.idleTimeoutMs) session.close();
      }
      this.#watchIdle();
    });
  }
}
