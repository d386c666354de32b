/**
 * One client's connection to a server, with its calls and pushes.
 *
 * Its memory is bounded: one partial request, and limits on calls in flight and unsent output. A
 * client that does not read its output is disconnected.
 */
import type { AdminToken } from '../model/admin-token.ts';
import { CachectlError } from '../model/errors.ts';
import {
  INCOMPLETE,
  OVERSIZED,
  REPLIES,
  REQUEST,
  type RequestParser,
  RequestReader,
  writeEncoded,
  writeError,
} from '../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type ConnectionHandler,
  type Runtime,
  type SystemError,
} from '../base/runtime/index.ts';
import type { RpcServerLimits } from './limits.ts';
import {
  encodeOutcome,
  parseCallId,
  parseJson,
  type RpcOutcome,
  writePush,
  writeReply,
} from './messages.ts';

/** A client session as the server's handler sees it. */
export interface RpcSession {
  /** Unique within a server. */
  readonly id: number;
  readonly remote: Address;
  /** The client's admin token, or undefined if it used the cluster's shared token. */
  readonly holder?: AdminToken | undefined;
  /** Bytes not yet written to the network. */
  readonly unsentBytes: number;
  /** Sends a push. Does nothing after the session has ended. */
  push(topic: string, body: unknown): void;
  /** Like `push`, for a message from `encodePush`. */
  pushEncoded(message: Uint8Array): void;
  /** The client has announced a silence, which does not count toward the idle timeout. */
  expectSilence(forMs: number): void;
  /** Ends the session once what was written so far has been sent. */
  close(): void;
}

export interface SessionOwner {
  readonly limits: RpcServerLimits;
  isToken(text: string): boolean;
  holderOf(text: string): AdminToken | undefined;
  /** Records a wrong token from `host`, and calls `answer` after any throttling delay. */
  refuse(host: string, answer: () => void): void;
  onCall(
    session: RpcSession,
    method: string,
    body: unknown,
    answer: (outcome: RpcOutcome) => void,
  ): void;
  onClose(session: RpcSession): void;
}

const ARGUMENTS_MAX = 16;
const LINE_BYTES_MAX = 1024;
/** The size of a message excluding its JSON. */
const ENVELOPE_BYTES_MAX = 1024;
const METHOD = /^[a-z][a-zA-Z0-9.-]{0,63}$/;
const PURPOSE = 'this port is for CALL, AUTH and PING of cachectl, and for its meta peers';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export class ServerSession implements RpcSession, ConnectionHandler {
  readonly id: number;
  readonly #runtime: Pick<Runtime, 'clock' | 'log' | 'timers'>;
  readonly #owner: SessionOwner;
  readonly #connection: Connection;
  readonly #reader: RequestReader;
  readonly #output = new OutputBuffer(1024);
  #isAuthenticated: boolean;
  #holder: AdminToken | undefined;
  #heardAtUs: number;
  /** Calls without an answer. */
  readonly #inFlight = new Set<number>();
  #willFlush = false;
  /** Accepts no more requests, and closes once the calls in flight are answered. */
  #isEnding = false;
  #isClosed = false;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'log' | 'timers'>,
    owner: SessionOwner,
    id: number,
    connection: Connection,
    isAuthenticated: boolean,
  ) {
    this.id = id;
    this.#runtime = runtime;
    this.#owner = owner;
    this.#connection = connection;
    this.#isAuthenticated = isAuthenticated;
    this.#heardAtUs = runtime.clock.monotonicUs();
    const { messageBytesMax } = owner.limits;
    this.#reader = new RequestReader({
      argumentCountMax: ARGUMENTS_MAX,
      argumentBytesMax: messageBytesMax,
      requestBytesMax: messageBytesMax + ENVELOPE_BYTES_MAX,
      lineBytesMax: LINE_BYTES_MAX,
    });
    this.#reader.request.setAuthenticated(isAuthenticated);
  }

  get remote(): Address {
    return this.#connection.remote;
  }

  get holder(): AdminToken | undefined {
    return this.#holder;
  }

  get unsentBytes(): number {
    return this.#isClosed ? 0 : this.#output.length + this.#connection.bytesQueued;
  }

  /** The time since the last input. */
  idleMs(nowUs: number): number {
    return (nowUs - this.#heardAtUs) / 1000;
  }

  expectSilence(forMs: number): void {
    this.#heardAtUs = this.#runtime.clock.monotonicUs() + forMs * 1000;
  }

  push(topic: string, body: unknown): void {
    this.#write((out) => writePush(out, topic, body));
  }

  pushEncoded(message: Uint8Array): void {
    this.#write((out) => out.append(message, 0, message.length));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#flush();
    this.#end(undefined);
    this.#connection.close();
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isEnding || this.#isClosed) return;
    this.#heardAtUs = this.#runtime.clock.monotonicUs();
    this.#reader.push(bytes, start, end);
    for (;;) {
      const code = this.#reader.next();
      if (code === INCOMPLETE) break;
      if (code === REQUEST) this.#takeRequest(this.#reader.request);
      else this.#refuse(this.#reader.request.errorText, code === OVERSIZED);
      if (this.#isEnding || this.#isClosed) return;
    }
    this.#reader.finish();
  }

  onInputError(error: Error): void {
    const message = `connection closed after an internal error: ${error.stack ?? error.message}`;
    this.#runtime.log.write('error', message, { host: this.remote.host });
    this.#end(error.message);
  }

  onDrain(): void {}

  onEnd(): void {
    this.#isEnding = true;
    this.#closeWhenAnswered();
  }

  onClose(error: SystemError | undefined): void {
    this.#end(error?.message);
  }

  #takeRequest(request: RequestParser): void {
    const name = textOf(request, 0)?.toUpperCase();
    if (name === 'CALL' && request.argumentCount === 4) {
      this.#takeCall(request);
    } else if (name === 'AUTH' && request.argumentCount === 2) {
      this.#authenticate(textOf(request, 1));
    } else if (name === 'PING' && request.argumentCount === 1) {
      writeEncoded(this.#output, REPLIES.pong);
      this.#flushLater();
    } else {
      this.#refuse(PURPOSE, false);
    }
  }

  #authenticate(token: string | undefined): void {
    const isFirst = token !== undefined && this.#owner.isToken(token);
    this.#holder = token === undefined || isFirst ? undefined : this.#owner.holderOf(token);
    if (!isFirst && this.#holder === undefined) {
      // Allow only one guess per connection.
      this.#isEnding = true;
      this.#runtime.log.write('warn', 'token rejected', { host: this.remote.host });
      this.#owner.refuse(this.remote.host, () => {
        this.#write((out) => writeError(out, 'WRONGPASS the token is wrong'));
        this.close();
      });
      return;
    }
    this.#isAuthenticated = true;
    this.#reader.request.setAuthenticated(true);
    this.#write((out) => writeEncoded(out, REPLIES.ok));
  }

  #takeCall(request: RequestParser): void {
    const id = parseCallId(textOf(request, 1) ?? '');
    const method = textOf(request, 2) ?? '';
    if (id === undefined || !METHOD.test(method)) {
      this.#refuse('CALL takes a number, the name of a method, and JSON', false);
      return;
    }
    if (this.#inFlight.has(id)) {
      this.#refuse(`call ${id} is already in flight`, false);
      return;
    }
    const body = parseJson(textOf(request, 3));
    const fault = this.#faultOf(method, body);
    if (fault !== undefined) {
      this.#answer(id, { ok: false, error: fault });
      return;
    }
    this.#inFlight.add(id);
    this.#owner.onCall(this, method, body, (outcome) => {
      if (!this.#inFlight.delete(id) || this.#isClosed) return;
      this.#answer(id, outcome);
      if (this.#isEnding) this.#closeWhenAnswered();
    });
  }

  #faultOf(method: string, body: unknown): CachectlError | undefined {
    if (!this.#isAuthenticated) {
      const hint =
        'Set the token of the meta peers in CACHECTL_ADMIN_TOKEN, or in CACHECTL_META_TOKEN for a node.';
      return new CachectlError('ERR_CACHECTL_AUTH', 'this cluster requires a token', { hint });
    }
    if (body === undefined) {
      return new CachectlError('ERR_CACHECTL_VALUE', `the body of '${method}' is not JSON`);
    }
    const { callsMax } = this.#owner.limits;
    if (this.#inFlight.size < callsMax) return undefined;
    const message = `${callsMax} calls are in flight on this connection, the most allowed`;
    return new CachectlError('ERR_CACHECTL_OVERLOADED', message);
  }

  #answer(id: number, outcome: RpcOutcome): void {
    const { status, text } = encodeOutcome(outcome);
    const { messageBytesMax } = this.#owner.limits;
    if (text.length > messageBytesMax) {
      const message = `the response exceeds ${messageBytesMax} bytes`;
      const error = new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: 'Request less data.',
      });
      this.#answer(id, { ok: false, error });
      return;
    }
    this.#write((out) => writeReply(out, id, status, text));
  }

  #write(write: (out: OutputBuffer) => void): void {
    if (this.#isClosed) return;
    write(this.#output);
    this.#flushLater();
  }

  /** Batches the output of one turn of the event loop into one write. */
  #flushLater(): void {
    this.#checkOutput();
    if (this.#willFlush || this.#isClosed) return;
    this.#willFlush = true;
    this.#runtime.timers.defer(() => {
      this.#willFlush = false;
      if (!this.#isClosed) this.#flush();
    });
  }

  #flush(): void {
    if (this.#output.length > 0) this.#connection.send(this.#output);
  }

  #checkOutput(): void {
    const queuedBytes = this.#output.length + this.#connection.bytesQueued;
    if (this.#isClosed || queuedBytes <= this.#owner.limits.outputBytesMax) return;
    const { host, port } = this.remote;
    this.#runtime.log.write('warn', 'client disconnected: it reads too slowly', {
      host,
      port,
      queuedBytes,
    });
    this.#output.release();
    this.#connection.destroy();
    this.#end('too slow');
  }

  /** Sends an error and closes the session, unless `livesOn` (for an oversized request). */
  #refuse(message: string, livesOn: boolean): void {
    this.#write((out) => writeError(out, `ERR ${message}`));
    if (livesOn) return;
    const { host, port } = this.remote;
    this.#runtime.log.write('warn', 'connection rejected', { host, port, reason: message });
    this.close();
  }

  #closeWhenAnswered(): void {
    if (this.#inFlight.size === 0) this.close();
  }

  #end(message: string | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#inFlight.clear();
    if (message !== undefined) {
      this.#runtime.log.write('debug', 'session ended', { session: this.id, reason: message });
    }
    this.#owner.onClose(this);
  }
}

/** Undefined where it is not UTF-8. */
function textOf(request: RequestParser, index: number): string | undefined {
  const { argumentBytes, starts, ends } = request;
  try {
    return decoder.decode(argumentBytes.subarray(starts[index], ends[index]));
  } catch {
    return undefined;
  }
}
