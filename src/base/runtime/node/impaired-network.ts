/**
 * A network whose traffic can be blocked or delayed by rules, per direction and per destination.
 * It injects network faults in user space, without root.
 *
 * Blocked traffic raises no error, and is delivered in order once the rule is removed, as TCP
 * retransmission would. Opening a connection needs both directions. A rule with ports applies only
 * to connections that this process opens, because an accepted one does not name its source.
 */
import { isRecoverable } from '../invariant.ts';
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type ConnectionHandler,
  type ListenHandler,
  type Network,
  type Secured,
  type Membership,
  type Security,
  type SystemError,
  type Timer,
  type TlsFacts,
} from '../ports.ts';
import { Queue } from '../queue.ts';
import { clock, timers } from './clock.ts';

export interface LinkRule {
  /** The destination ports that it applies to. Default: all connections, accepted ones too. */
  readonly ports?: readonly number[] | undefined;
  readonly direction: 'in' | 'out';
  /** The added latency. Default: the traffic is blocked. */
  readonly delayMs?: number | undefined;
}

/** Blocks all traffic. */
export const ISOLATED: readonly LinkRule[] = [{ direction: 'in' }, { direction: 'out' }];

/** One direction of a connection: runs actions in order, once the rules allow it. */
class Lane {
  isBlocked = false;
  /** Set while the receiver has paused. */
  isPaused = false;
  #delayUs = 0;
  #pending = new Queue<{ readonly dueUs: number; readonly action: () => void }>();
  #timer: Timer | undefined;

  /** Whether an action would run at once. */
  get isClear(): boolean {
    return !this.isBlocked && !this.isPaused && this.#delayUs === 0 && this.#pending.length === 0;
  }

  configure(rules: readonly LinkRule[]): void {
    this.isBlocked = rules.some(({ delayMs }) => delayMs === undefined);
    this.#delayUs = rules.reduce((sum, { delayMs = 0 }) => sum + delayMs * 1000, 0);
  }

  push(action: () => void): void {
    if (this.isClear) {
      action();
      return;
    }
    this.#pending.push({ dueUs: clock.monotonicUs() + this.#delayUs, action });
    if (this.#pending.length === 1) this.flushSoon();
  }

  /** Actions never run within the caller's stack, which may be in the middle of a callback. */
  flushSoon(): void {
    this.#timer?.cancel();
    const first = this.#pending.at(0);
    if (first === undefined || this.isBlocked || this.isPaused) return;
    const waitMs = Math.max(0, first.dueUs - clock.monotonicUs()) / 1000;
    this.#timer = timers.after(waitMs, () => this.#flush());
  }

  clear(): void {
    this.#pending = new Queue();
  }

  #flush(): void {
    const nowUs = clock.monotonicUs();
    while (!this.isPaused && (this.#pending.at(0)?.dueUs ?? Infinity) <= nowUs) {
      this.#pending.take()?.action();
    }
    this.flushSoon();
  }
}

interface Path {
  /** Undefined for an accepted connection. */
  readonly port: number | undefined;
  readonly in: Lane;
  readonly out: Lane;
  onChange?: () => void;
}

export class ImpairedNetwork implements Network {
  readonly #network: Network;
  readonly #paths = new Set<Path>();
  readonly #exemptPorts: readonly number[];
  #rules: readonly LinkRule[] = [];

  /** @param exemptPorts listeners to whose connections no rule applies */
  constructor(network: Network, exemptPorts: readonly number[] = []) {
    this.#network = network;
    this.#exemptPorts = exemptPorts;
  }

  get tls(): TlsFacts | undefined {
    return this.#network.tls;
  }

  get membership(): Membership | undefined {
    return this.#network.membership;
  }

  /** Replaces all rules, for existing connections too. */
  setRules(rules: readonly LinkRule[]): void {
    this.#rules = rules;
    for (const path of this.#paths) this.#configure(path);
  }

  listen(address: Address, handler: ListenHandler, security?: Security): void {
    const impaired: ListenHandler = {
      onListening: (listener) => handler.onListening(listener),
      onConnection: (connection) => {
        const path = this.#open(undefined);
        path.in.push(() => handler.onConnection(this.#wrap(connection, path)));
      },
      onError: (error) => handler.onError(error),
    };
    const isExempt = this.#exemptPorts.includes(address.port);
    this.#network.listen(address, isExempt ? handler : impaired, security);
  }

  connect(address: Address, handler: ConnectHandler, security?: Security): ConnectAttempt {
    const path = this.#open(address.port);
    let attempt: ConnectAttempt | undefined;
    let opened: Connection | undefined;
    let isSettled = false;
    const impaired: ConnectHandler = {
      onAccepted: () => path.in.push(() => handler.onAccepted?.()),
      onConnect: (connection) => {
        opened = connection;
        path.in.push(() => {
          isSettled = true;
          handler.onConnect(this.#wrap(connection, path));
        });
      },
      onError: (error) =>
        path.in.push(() => {
          this.#paths.delete(path);
          handler.onError(error);
        }),
    };
    path.out.push(() => (attempt = this.#network.connect(address, impaired, security)));
    const cancel = (): void => {
      if (isSettled) return;
      path.in.clear();
      path.out.clear();
      this.#paths.delete(path);
      attempt?.cancel();
      opened?.destroy();
    };
    return { cancel };
  }

  #open(port: number | undefined): Path {
    const path = { port, in: new Lane(), out: new Lane() };
    this.#paths.add(path);
    this.#configure(path);
    return path;
  }

  #configure(path: Path): void {
    const own = this.#rules.filter(
      ({ ports }) => ports === undefined || (path.port !== undefined && ports.includes(path.port)),
    );
    for (const direction of ['in', 'out'] as const) {
      path[direction].configure(own.filter((rule) => rule.direction === direction));
      path[direction].flushSoon();
    }
    path.onChange?.();
  }

  #wrap(connection: Connection, path: Path): Connection {
    return new ImpairedConnection(connection, path, () => this.#paths.delete(path));
  }
}

class ImpairedConnection implements Connection {
  readonly #connection: Connection;
  readonly #path: Path;
  readonly #onGone: () => void;
  #handler: ConnectionHandler | undefined;
  #isStarted = false;
  #isDestroyed = false;
  /** Bytes that were sent, and wait in the outgoing lane. */
  #bytesHeld = 0;

  constructor(connection: Connection, path: Path, onGone: () => void) {
    this.#connection = connection;
    this.#path = path;
    this.#onGone = onGone;
    path.onChange = () => this.#throttle();
  }

  get local(): Address {
    return this.#connection.local;
  }

  get remote(): Address {
    return this.#connection.remote;
  }

  get secured(): Secured | undefined {
    return this.#connection.secured;
  }

  get bytesQueued(): number {
    return this.#bytesHeld + this.#connection.bytesQueued;
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { in: input } = this.#path;
    this.#connection.start({
      onData: (bytes, start, end) => {
        if (input.isClear) {
          this.#deliver(bytes, start, end);
          return;
        }
        const copy = Buffer.from(bytes.subarray(start, end));
        input.push(() => this.#deliver(copy, 0, copy.length));
      },
      onDrain: () => {
        if (this.#bytesHeld === 0) this.#handler?.onDrain();
      },
      onEnd: () => input.push(() => this.#handler?.onEnd()),
      onClose: (error) => {
        // A paused owner may be waiting for a drain that can no longer come.
        if (input.isPaused) input.clear();
        input.isPaused = false;
        input.push(() => {
          this.#onGone();
          this.#reportClose(error);
        });
      },
    });
    this.#throttle();
  }

  send(output: OutputBuffer): void {
    const { out } = this.#path;
    if (out.isClear) {
      this.#connection.send(output);
      return;
    }
    const { length } = output;
    const copy = new OutputBuffer(length);
    copy.append(output.view());
    output.clear();
    this.#bytesHeld += length;
    out.push(() => {
      this.#bytesHeld -= length;
      this.#connection.send(copy);
      if (this.bytesQueued === 0) this.#handler?.onDrain();
    });
  }

  pause(): void {
    this.#path.in.isPaused = true;
    this.#throttle();
  }

  resume(): void {
    this.#path.in.isPaused = false;
    this.#path.in.flushSoon();
    this.#throttle();
  }

  close(): void {
    this.#path.out.push(() => this.#connection.close());
  }

  destroy(): void {
    this.#abort(() => this.#connection.destroy());
  }

  reset(): void {
    this.#abort(() => this.#connection.reset());
  }

  /** The owner sees the close at once, and the peer when the rules allow it. */
  #abort(action: () => void): void {
    if (this.#isDestroyed) return;
    this.#isDestroyed = true;
    const { in: input, out } = this.#path;
    if (out.isBlocked) out.clear();
    input.clear();
    out.push(() => {
      this.#onGone();
      action();
    });
    setImmediate(() => this.#reportClose(undefined));
  }

  #deliver(bytes: Uint8Array, start: number, end: number): void {
    const handler = this.#handler;
    if (handler === undefined || this.#isDestroyed) return;
    try {
      handler.onData(bytes, start, end);
    } catch (error) {
      if (handler.onInputError === undefined || !isRecoverable(error)) throw error;
      this.destroy();
      handler.onInputError(error);
    }
  }

  /** Leaves blocked input in the kernel, so that its sender feels back-pressure. */
  #throttle(): void {
    const { isBlocked, isPaused } = this.#path.in;
    if (!this.#isStarted || this.#isDestroyed) return;
    if (isBlocked || isPaused) this.#connection.pause();
    else this.#connection.resume();
  }

  #reportClose(error: SystemError | undefined): void {
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(error);
  }
}
