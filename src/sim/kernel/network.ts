/**
 * A TCP-like network of byte streams between simulated processes, with realistic faults.
 *
 * - Each direction of a connection is a pipe: its bytes arrive complete and in order, or not at
 *   all. There is no ordering between connections.
 * - A link carries all traffic from one process to another, and may be slow or cut. If a cut lasts
 *   long enough, the sender fails with `ETIMEDOUT` and the receiver is not notified. Connecting
 *   needs both directions.
 * - A cut delays bytes instead of losing them, as TCP retransmission does.
 */
import { OutputBuffer, SystemError } from '../../base/runtime/index.ts';
import type {
  Address,
  ListenHandler,
  Network,
  Secured,
  Security,
} from '../../base/runtime/index.ts';
import { Endpoint, joinEndpoints, type Pipe } from './connection.ts';
import { Dial } from './dial.ts';
import { NEVER, type Ratio, type Stream } from './keyed-random.ts';
import { latencyUs, type Latency } from './latency.ts';
import type { SimProcess } from './process.ts';
import type { Simulation } from './simulation.ts';
import { SpareArrays } from './spare-arrays.ts';
import { RETRANSMIT_US } from './tcp.ts';

export interface NetworkSettings {
  readonly latency: Latency;
  /** Packet loss: the data arrives after a retransmission, 200 ms or more later. */
  readonly loss: Ratio;
  /** A connection is reset on both sides while data is sent. */
  readonly reset: Ratio;
  /** Bytes arrive in two pieces. */
  readonly split: Ratio;
  /** One bit of the data is flipped. */
  readonly bitFlip: Ratio;
  /** The first data of a connection is replayed later, as a new connection. */
  readonly replay: Ratio;
  /** How long data waits at a partition before the sender times out. */
  readonly giveUpUs: number;
}

/** A network without faults, with a latency of 0.1 ms. */
export const CALM_NETWORK = Object.freeze<NetworkSettings>({
  latency: { shape: 'uniform', minUs: 100, spreadUs: 0 },
  loss: NEVER,
  reset: NEVER,
  split: NEVER,
  bitFlip: NEVER,
  replay: NEVER,
  giveUpUs: 5_000_000,
});

const RETRANSMIT_DOUBLINGS_MAX = 4;
const EPHEMERAL_PORT_FIRST = 49_152;
/** How many bytes of a connection are recorded for replay. */
const REPLAY_BYTES_MAX = 16 * 1024;

/** The one-way path from one process to another, shared by their connections. */
export class Link {
  readonly from: SimProcess;
  readonly to: SimProcess;
  /** The number of faults that currently cut it. */
  cuts = 0;
  /** Bytes per millisecond; 0: unlimited. */
  bytesPerMs = 0;
  extraUs = 0;
  /** Latency that no fault causes or heals, such as that between zones. */
  distanceUs = 0;
  /** Whether data that a cut has held waits for its next retransmission, or arrives at once. */
  backsOff = false;
  freeAtUs = 0;
  /** Total bytes sent. */
  bytes = 0;
  connections = 0;
  readonly pipes = new Set<Pipe>();

  constructor(from: SimProcess, to: SimProcess) {
    this.from = from;
    this.to = to;
  }

  /** Keys the random draws of this link. With more than 64 processes, keys may collide. */
  get key(): number {
    return this.from.id * 64 + this.to.id;
  }
}

export interface Listening {
  readonly process: SimProcess;
  readonly life: number;
  readonly handler: ListenHandler;
  readonly security: Security;
}

export class SimNetwork {
  settings: NetworkSettings;
  readonly simulation: Simulation;
  readonly spares = new SpareArrays();
  readonly #stream: Stream;
  readonly #links = new Map<number, Link>();
  readonly #listening = new Map<string, Listening>();
  readonly #endpoints = new Map<SimProcess, Set<Endpoint>>();
  #ports = EPHEMERAL_PORT_FIRST;

  constructor(simulation: Simulation, settings: NetworkSettings) {
    this.simulation = simulation;
    this.settings = settings;
    this.#stream = simulation.stream('network');
  }

  link(from: SimProcess, to: SimProcess): Link {
    const key = from.id * 0x8000 + to.id;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new Link(from, to);
      this.#links.set(key, link);
    }
    return link;
  }

  cut(link: Link): void {
    link.cuts += 1;
  }

  /** Undoes one `cut`. Delivery resumes when no cut remains. */
  heal(link: Link): void {
    link.cuts -= 1;
    if (link.cuts === 0) this.#release(link);
  }

  /** Undoes all cuts of a link. */
  repair(link: Link): void {
    link.cuts = 0;
    this.#release(link);
  }

  /** Resets the connections between two processes, on both sides. */
  resetConnections(a: SimProcess, b: SimProcess): void {
    for (const endpoint of this.#between(a, b)) endpoint.fail('ECONNRESET');
  }

  /** The connections between two processes silently drop all data from now on. */
  loseConnections(a: SimProcess, b: SimProcess): void {
    for (const endpoint of this.#between(a, b)) endpoint.out.isLost = true;
  }

  /** A process has started, so data held for its machine is now delivered. */
  hostChanged(process: SimProcess): void {
    for (const link of this.#links.values()) if (link.to === process) this.#release(link);
  }

  processKilled(process: SimProcess): void {
    this.#stopListening(process);
    for (const endpoint of this.#take(process)) endpoint.abandon(true);
  }

  powerLost(process: SimProcess): void {
    this.#stopListening(process);
    for (const endpoint of this.#take(process)) endpoint.abandon(false);
  }

  /** The `Network` of one incarnation of a process. */
  portOf(process: SimProcess): Network {
    return {
      listen: (address, handler, security = 'plain') =>
        this.#listen(process, address, handler, security),
      connect: (address, handler, security = 'plain') => {
        const local = { host: process.name, port: (this.#ports += 1) };
        return new Dial(this, process, local, address, handler, security);
      },
    };
  }

  /**
   * For bytes sent now on `pipe`: their arrival time, the time of their last retransmission, and
   * whether they trigger a reset.
   */
  schedulePiece(pipe: Pipe, bytes: number): { dueUs: number; sentUs: number; isReset: boolean } {
    const { settings } = this;
    const { link, key, pieces } = pipe;
    link.bytes += bytes;
    const now = this.simulation.queue.nowUs + link.from.clock.aheadUs;
    let leaves = now;
    if (link.bytesPerMs > 0) {
      leaves = Math.max(now, link.freeAtUs) + Math.ceil((bytes * 1000) / link.bytesPerMs);
      link.freeAtUs = leaves;
    }
    const sentUs = settings.loss[0] > 0 ? leaves + this.#lossUs(key, pieces) : leaves;
    const dueUs =
      sentUs +
      link.distanceUs +
      link.extraUs +
      latencyUs(settings.latency, this.#stream.uint32(key, pieces));
    const isReset = settings.reset[0] > 0 && this.#stream.chance(settings.reset, key, pieces, 2);
    return { dueUs, sentUs, isReset };
  }

  /** The offset at which to split a delivery; 0 for no split. */
  splitAt(pipe: Pipe, bytes: number): number {
    const { split } = this.settings;
    if (split[0] === 0 || bytes < 2) return 0;
    if (!this.#stream.chance(split, pipe.key, pipe.arrivals, 3)) return 0;
    return 1 + this.#stream.below(Math.min(bytes - 1, 0x10_0000), pipe.key, pipe.arrivals, 4);
  }

  /** Flips one bit, with the configured probability. */
  corrupt(pipe: Pipe, bytes: Uint8Array, length: number): void {
    const { bitFlip } = this.settings;
    if (bitFlip[0] === 0 || !this.#stream.chance(bitFlip, pipe.key, pipe.arrivals, 5)) return;
    const bit = this.#stream.below(Math.min(length * 8, 0x20_0000), pipe.key, pipe.arrivals, 6);
    bytes[bit >> 3] ^= 1 << (bit & 7);
    this.simulation.reachable('network: a bit flipped');
  }

  /** Whether the peer of an aborted connection sees a reset instead of an orderly close. */
  endsWithReset(pipe: Pipe): boolean {
    return this.#stream.chance([1, 2], pipe.key, pipe.pieces, 7);
  }

  forget(endpoint: Endpoint): void {
    this.#endpoints.get(endpoint.process)?.delete(endpoint);
  }

  #listen(
    process: SimProcess,
    { host, port }: Address,
    handler: ListenHandler,
    security: Security,
  ): void {
    if (!process.admitEffect()) return;
    const address = { host, port: port === 0 ? (this.#ports += 1) : port };
    const name = `${process.name}:${address.port}`;
    if (this.#listening.has(name)) {
      const error = new SystemError('EADDRINUSE', `EADDRINUSE: ${name} is taken`);
      process.schedule(0, 'listen', () => handler.onError(error));
      return;
    }
    this.#listening.set(name, { process, life: process.life, handler, security });
    const listener = {
      address,
      close: (done: () => void) => {
        this.#listening.delete(name);
        process.schedule(0, 'listener closed', done);
      },
    };
    process.schedule(0, 'listen', () => handler.onListening(listener));
  }

  /** The latency of one handshake packet; `step` identifies it within the connection. */
  handshakeUs(link: Link, connection: number, step: number): number {
    const draw = this.#stream.uint32(link.key * 0x10000 + connection, step, 8);
    return link.distanceUs + link.extraUs + latencyUs(this.settings.latency, draw);
  }

  listeningAt(process: SimProcess, port: number): Listening | undefined {
    return this.#listening.get(`${process.name}:${port}`);
  }

  /** Creates both endpoints, passes the server's to the listener, and returns the client's. */
  join(
    listening: Listening,
    link: Link,
    connection: number,
    client: Address,
    server: Address,
    secured: Secured | undefined,
  ): Endpoint {
    const dialled = new Endpoint(this, link.from, client, server, secured);
    const accepted = new Endpoint(this, link.to, server, client, secured);
    joinEndpoints(this, this.#bothWays(link), dialled, accepted, connection);
    this.#keep(dialled);
    this.#accept(listening, accepted);
    this.#scheduleReplay(listening, dialled.out, connection);
    return dialled;
  }

  #accept({ process, life, handler }: Listening, accepted: Endpoint): void {
    this.#keep(accepted);
    process.enter(life, 'accept', () => handler.onConnection(accepted));
  }

  #scheduleReplay(listening: Listening, original: Pipe, connection: number): void {
    const {
      link,
      to: { local, remote },
    } = original;
    const key = link.key * 0x10000 + connection;
    if (!this.#stream.chance(this.settings.replay, key, 9)) return;
    const kept = new OutputBuffer(1024);
    original.tap = (bytes) => {
      kept.append(bytes, 0, Math.min(bytes.length, REPLAY_BYTES_MAX - kept.length));
    };
    const delayUs = this.#stream.between(20_000, 2_000_000, key, 10);
    this.simulation.queue.schedule(delayUs, () => {
      original.tap = undefined;
      const { process, life } = listening;
      if (process.life !== life || process.status === 'down' || kept.length === 0) return;
      const ghost = new Endpoint(this, link.from, remote, local);
      const accepted = new Endpoint(this, process, local, remote);
      joinEndpoints(this, this.#bothWays(link), ghost, accepted, (link.connections += 1));
      ghost.beGhost();
      this.#accept(listening, accepted);
      ghost.out.send(kept);
      ghost.out.end('end');
      this.simulation.reachable('network: bytes arrived twice');
    });
  }

  #lossUs(key: number, piece: number): number {
    let us = 0;
    for (let tries = 0; tries <= RETRANSMIT_DOUBLINGS_MAX; tries += 1) {
      if (!this.#stream.chance(this.settings.loss, key, piece, 16 + tries)) break;
      us += RETRANSMIT_US << tries;
    }
    return us;
  }

  #bothWays(link: Link): [Link, Link] {
    return [link, this.link(link.to, link.from)];
  }

  #release(link: Link): void {
    for (const pipe of link.pipes) pipe.release();
  }

  #stopListening(process: SimProcess): void {
    for (const [name, listening] of this.#listening) {
      if (listening.process === process) this.#listening.delete(name);
    }
  }

  #keep(endpoint: Endpoint): void {
    const kept = this.#endpoints.get(endpoint.process);
    if (kept === undefined) this.#endpoints.set(endpoint.process, new Set([endpoint]));
    else kept.add(endpoint);
  }

  #take(process: SimProcess): Set<Endpoint> {
    const taken = this.#endpoints.get(process) ?? new Set();
    this.#endpoints.set(process, new Set());
    return taken;
  }

  #between(a: SimProcess, b: SimProcess): Endpoint[] {
    const all = [...(this.#endpoints.get(a) ?? []), ...(this.#endpoints.get(b) ?? [])];
    return all.filter(
      ({ out }) =>
        (out.link.from === a && out.link.to === b) || (out.link.from === b && out.link.to === a),
    );
  }
}
