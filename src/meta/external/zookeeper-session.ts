/**
 * A connection and session to one ZooKeeper server. Replies arrive in request order, so a timeout
 * closes the connection. No guarantee depends on the session.
 */
import { ByteReader } from '../../base/runtime/byte-codec.ts';
import {
  OutputBuffer,
  SystemError,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Done,
  type ClientRuntime,
  type Timer,
} from '../../base/runtime/index.ts';
import {
  decodeConnected,
  decodeReply,
  encodeAuth,
  encodeClose,
  encodeConnect,
  encodePing,
  type Reply,
} from './zookeeper-codec.ts';

interface Waiting {
  readonly xid: number;
  readonly done: Done<Reply>;
  readonly timer: Timer;
}

/** A size limit, because the server may not be ZooKeeper. */
const FRAME_BYTES_MAX = 4 * 1024 * 1024;
const SESSION_MS = 10_000;
const NO_REPLY: Reply = { xid: 0, fault: 0, body: new ByteReader(new Uint8Array(0)) };

export interface ZooKeeperUser {
  readonly name: string;
  readonly password: string;
}

export class ZooKeeperSession {
  readonly #runtime: Pick<ClientRuntime, 'network' | 'timers'>;
  readonly #user: ZooKeeperUser | undefined;
  readonly #onEnd: () => void;
  readonly #attempt: ConnectAttempt;
  #connection: Connection | undefined;
  #isOpen = false;
  #isEnded = false;
  #early: Uint8Array[] = [];
  #waiting: Waiting[] = [];
  #received: Uint8Array = new Uint8Array(0);
  #lastXid = 0;
  #pinger: Timer | undefined;

  /** @param onEnd called once, before the pending requests fail */
  constructor(
    runtime: Pick<ClientRuntime, 'network' | 'timers'>,
    address: Address,
    user: ZooKeeperUser | undefined,
    onEnd: () => void,
  ) {
    this.#runtime = runtime;
    this.#user = user;
    this.#onEnd = onEnd;
    this.#attempt = runtime.network.connect(address, {
      onConnect: (connection) => this.#greet(connection),
      onError: ({ code, message }) => this.end(code, message),
    });
  }

  /** @param encode encodes the request with the given ID */
  call(encode: (xid: number) => Uint8Array, timeoutMs: number, done: Done<Reply>): void {
    this.#lastXid++;
    const xid = this.#lastXid;
    const timer = this.#runtime.timers.after(timeoutMs, () =>
      this.end('ETIMEDOUT', `no answer within ${timeoutMs} ms`),
    );
    this.#waiting.push({ xid, done, timer });
    const bytes = encode(xid);
    if (this.#isOpen) this.#send(bytes);
    else this.#early.push(bytes);
  }

  /** Closes gracefully, so that the server drops the session at once. */
  close(): void {
    if (this.#isOpen) this.#send(encodeClose(this.#lastXid + 1));
    this.#connection?.close();
    this.end('ECANCELED', 'the client was closed');
  }

  end(code: string, message: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#attempt.cancel();
    this.#pinger?.cancel();
    if (code !== 'ECANCELED') this.#connection?.destroy();
    this.#onEnd();
    for (const { done, timer } of this.#waiting.splice(0)) {
      timer.cancel();
      done(new SystemError(code, message), NO_REPLY);
    }
  }

  #greet(connection: Connection): void {
    this.#connection = connection;
    const gone = (): void =>
      this.end('ECONNRESET', 'the server closed the connection, possibly because it has no quorum');
    connection.start({
      onData: (bytes, start, end) => this.#take(bytes.subarray(start, end)),
      onDrain: () => undefined,
      onEnd: gone,
      onClose: gone,
    });
    this.#send(encodeConnect(SESSION_MS));
  }

  #send(bytes: Uint8Array): void {
    const output = new OutputBuffer(bytes.length);
    output.append(bytes);
    this.#connection?.send(output);
  }

  #take(bytes: Uint8Array): void {
    this.#received = Buffer.concat([this.#received, bytes]);
    while (this.#received.length >= 4 && !this.#isEnded) {
      const length = new ByteReader(this.#received).uint32();
      if (length > FRAME_BYTES_MAX) {
        this.end('EPROTO', 'the server is not ZooKeeper');
        return;
      }
      if (this.#received.length < 4 + length) return;
      const frame = this.#received.subarray(4, 4 + length);
      this.#received = this.#received.subarray(4 + length);
      if (this.#isOpen) this.#takeReply(frame);
      else this.#begin(frame);
    }
  }

  #begin(frame: Uint8Array): void {
    const sessionMs = decodeConnected(frame);
    if (sessionMs === 0) {
      this.end('EPROTO', 'the server did not open a session');
      return;
    }
    this.#isOpen = true;
    if (this.#user !== undefined) this.#send(encodeAuth(this.#user.name, this.#user.password));
    for (const bytes of this.#early.splice(0)) this.#send(bytes);
    this.#ping(sessionMs / 3);
  }

  #ping(everyMs: number): void {
    this.#pinger = this.#runtime.timers.after(everyMs, () => {
      this.#send(encodePing());
      this.#ping(everyMs);
    });
  }

  #takeReply(frame: Uint8Array): void {
    const reply = decodeReply(frame);
    // Replies to pings and authentication.
    if (reply.xid < 0) {
      if (reply.fault !== 0) this.end('EACCES', 'the server rejected the user');
      return;
    }
    const first = this.#waiting.shift();
    first?.timer.cancel();
    if (first?.xid === reply.xid) first.done(undefined, reply);
    else this.end('EPROTO', 'the server is not ZooKeeper');
  }
}
