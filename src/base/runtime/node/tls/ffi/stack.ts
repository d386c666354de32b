/** The handshakes of this stack, as a server and as a client. */
import type { Socket } from 'node:net';
import { getCACertificates, type SecureContextOptions } from 'node:tls';
import { OutputBuffer, SystemError, type ConnectAttempt, type Secured } from '../../../ports.ts';
import { handleOf } from '../../stream-binding.ts';
import { MEMBER_NAME } from '../certificate-files.ts';
import type { Credentials } from '../credentials.ts';
import { isHandshake } from '../first-bytes.ts';
import {
  HANDSHAKE_MS,
  LINE_END,
  type AcceptHandler,
  type Handshake,
  type HandshakeHandler,
  type TlsStack,
} from '../tls-stack.ts';
import { SslConnection } from './connection.ts';
import { createContext } from './context.ts';
import { c, lib } from './library.ts';
import { READABLE } from './poller.ts';
import { plaintext, SslSocket } from './ssl-socket.ts';

const VERIFY = { none: 0, peer: 1 } as const;
const SET_SERVER_NAME = 55;
const PROTOCOLS = Buffer.from([LINE_END.length, ...Buffer.from(LINE_END)]);

/**
 * Lets a handshake complete whatever OpenSSL finds, so that the peer can be told why it is rejected.
 * The finding stays in the session: see `Handshake.verifyError`.
 */
const CONTINUE_VERIFYING = lib.registerCallback(
  { return: 'i32', arguments: ['i32', 'u64'] },
  () => 1,
);

/** An `SSL_CTX` that follows reloads. OpenSSL keeps an old one until its last connection has closed. */
class CurrentContext {
  readonly #credentials: Credentials;
  readonly #defaults: () => SecureContextOptions;
  #built: { readonly from: SecureContextOptions; readonly context: bigint } | undefined;

  constructor(credentials: Credentials, defaults: () => SecureContextOptions = () => ({})) {
    this.#credentials = credentials;
    this.#defaults = defaults;
  }

  get(): bigint {
    const { options: from } = this.#credentials;
    if (this.#built?.from === from) return this.#built.context;
    const context = createContext({ ...this.#defaults(), ...from });
    if (this.#built !== undefined) c.SSL_CTX_free(this.#built.context);
    this.#built = { from, context };
    return context;
  }
}

/** @throws {Error} if OpenSSL rejects the credentials */
export function ffiStack(credentials: Credentials): TlsStack {
  const server = new CurrentContext(credentials);
  const client = credentials.hasCa
    ? server
    : new CurrentContext(credentials, () => ({ ca: getCACertificates() }));
  server.get();
  return {
    name: 'ffi',
    acceptor: (handler) => (tcp) => accept(tcp, server, handler),
    connect: (tcp, handler) => connect(tcp, client, handler),
  };
}

function accept(tcp: Socket, context: CurrentContext, handler: AcceptHandler): void {
  const shaking = new Shaking(tcp, handler, HANDSHAKE_MS);
  shaking.awaitFirstBytes((bytes) => {
    if (isHandshake(bytes)) {
      shaking.begin(context, bytes.length, (ssl) => {
        const mode = handler.requestsCertificate ? VERIFY.peer : VERIFY.none;
        c.SSL_set_verify(ssl, mode, CONTINUE_VERIFYING);
        c.SSL_set_accept_state(ssl);
      });
    } else {
      shaking.leave();
      handler.onPlain(tcp, bytes.slice());
    }
  });
}

function connect(tcp: Socket, context: CurrentContext, handler: HandshakeHandler): ConnectAttempt {
  const shaking = new Shaking(tcp, handler);
  shaking.begin(context, 0, (ssl) => {
    c.SSL_set_verify(ssl, VERIFY.none, CONTINUE_VERIFYING);
    c.SSL_ctrl(ssl, SET_SERVER_NAME, 0n, MEMBER_NAME);
    c.SSL_set_alpn_protos(ssl, PROTOCOLS, PROTOCOLS.length);
    c.SSL_set_connect_state(ssl);
  });
  return shaking;
}

/** One handshake in progress. */
class Shaking implements ConnectAttempt {
  readonly #socket: SslSocket;
  readonly #handler: HandshakeHandler;
  readonly #timer: NodeJS.Timeout | undefined;
  #onFirstBytes: ((bytes: Uint8Array) => void) | undefined;
  #state: 'running' | 'failing' | 'over' = 'running';

  /** @param timeoutMs for the first bytes, and again for the rest */
  constructor(tcp: Socket, handler: HandshakeHandler, timeoutMs?: number) {
    tcp.on('error', () => {});
    this.#socket = new SslSocket(tcp, handleOf(tcp)?.fd ?? -1);
    this.#socket.owner = this;
    this.#handler = handler;
    if (timeoutMs === undefined) return;
    this.#timer = setTimeout(
      () => this.#fail(new SystemError('ETIMEDOUT', 'it timed out')),
      timeoutMs,
    );
  }

  awaitFirstBytes(use: (bytes: Uint8Array) => void): void {
    this.#onFirstBytes = use;
    this.#socket.setReading(true);
  }

  /** @param count the bytes just received */
  begin(context: CurrentContext, count: number, prepare: (ssl: bigint) => void): void {
    this.#timer?.refresh();
    try {
      this.#socket.begin(context.get(), prepare);
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#socket.setReading(true);
    this.#step(count);
  }

  onReady(events: number): void {
    const count = events & READABLE ? this.#socket.receive() : 0;
    const use = this.#onFirstBytes;
    if (count === 0) {
      this.#check();
    } else if (use === undefined) {
      this.#step(count);
    } else {
      this.#onFirstBytes = undefined;
      use(this.#socket.received(count));
    }
  }

  #step(count: number): void {
    const socket = this.#socket;
    const length = socket.shakeHands(count);
    if (length < 0 || socket.error !== undefined) {
      this.#check();
      return;
    }
    let handshake: Handshake;
    try {
      handshake = handshakeOf(socket, plaintext.slice(0, length));
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#end();
    this.#handler.onSecure(handshake);
  }

  #check(): void {
    const { error, hasEnded } = this.#socket;
    if (error !== undefined) this.#fail(error);
    else if (hasEnded) this.#fail(new SystemError('ECONNRESET', 'the peer closed the connection'));
  }

  /** A client that has sent nothing, such as a health check, is not reported. */
  #fail(error: unknown): void {
    const from = this.#socket.tcp.remoteAddress;
    this.cancel();
    if (this.#onFirstBytes !== undefined) return;
    this.#state = 'failing';
    // Asynchronously, since `connect` may not have returned yet.
    process.nextTick(() => {
      if (this.#state !== 'failing') return;
      this.#handler.onFailed(error instanceof Error ? error : new Error(String(error)), from);
    });
  }

  /** Gives the socket back to Node.js. */
  leave(): void {
    this.#end();
    this.#socket.release();
  }

  cancel(): void {
    if (this.#state === 'running') this.#socket.destroy();
    this.#end();
  }

  #end(): void {
    this.#state = 'over';
    clearTimeout(this.#timer);
  }
}

/** @param early the input that followed the handshake */
function handshakeOf(socket: SslSocket, early: Uint8Array): Handshake {
  let connection: SslConnection | undefined;
  const open = (secured: Secured): SslConnection =>
    (connection = new SslConnection(socket, secured, early));
  return {
    socket: socket.tcp,
    ...socket.peer(),
    open,
    reject(message) {
      const output = new OutputBuffer(0);
      output.append(Buffer.from(message));
      const rejected = open({ isMember: false });
      rejected.send(output);
      rejected.close();
    },
    destroy: () => (connection ?? socket).destroy(),
  };
}
