/**
 * The transport between peers, over the `Runtime`'s network.
 *
 * Each peer opens one connection to every other peer for sending, and receives on the connections
 * that others opened. A message arrives unaltered and at most once, and in order within one
 * connection. Messages that cannot be sent are dropped and reported.
 *
 * `transport-frames.ts` has the protocol, and `transport-codec.ts` the message encoding.
 */
import { invariant } from '../base/runtime/index.ts';
import type { Address, Connection, Done, Listener, Runtime } from '../base/runtime/index.ts';
import type { Transport, TransportHandler } from './stores.ts';
import { encodeMessage } from './transport-codec.ts';
import { type Hello, isProven, proofOf, VERSION_MAX, VERSION_MIN } from './transport-frames.ts';
import { Inbound, type InboundLimits } from './transport-inbound.ts';
import { Outbound, type OutboundLimits } from './transport-outbound.ts';
import type { ClusterId, Message, PeerId } from './types.ts';

export interface TransportLimits extends InboundLimits, OutboundLimits {
  /** Limit on inbound connections, including those before their handshake. */
  readonly inboundMax: number;
}

export const TRANSPORT_LIMITS: TransportLimits = Object.freeze({
  messageBytesMax: 16 * 1024 * 1024,
  greetingTimeoutMs: 2000,
  idleMaxMs: 10_000,
  queueBytesMax: 64 * 1024 * 1024,
  connectTimeoutMs: 2000,
  pingIntervalMs: 1000,
  silenceMaxMs: 3000,
  retryMinMs: 50,
  retryMaxMs: 2000,
  inboundMax: 256,
});

export interface TransportOptions {
  readonly cluster: ClusterId;
  readonly peer: PeerId;
  /** The id of this peer's disk; see `OpenedLog.store`. */
  readonly store: Uint8Array;
  /** Where other peers reach this one. */
  readonly address: Address;
  /** Shared by the peers. Each handshake proves possession of it. */
  readonly secret?: string | undefined;
  /** Also accepted from others, during a rotation. */
  readonly altSecret?: string | undefined;
  /** Whether others must prove it too. Peers of earlier releases cannot. */
  readonly requiresProof?: () => boolean;
  readonly limits?: Partial<TransportLimits>;
}

type TransportRuntime = Pick<Runtime, 'clock' | 'log' | 'network' | 'random' | 'timers'>;

export class PeerTransport implements Transport {
  readonly #runtime: TransportRuntime;
  readonly #options: TransportOptions;
  readonly #limits: TransportLimits;
  readonly #store: string;
  readonly #outbound = new Map<PeerId, Outbound>();
  readonly #inbound = new Set<Inbound>();
  #peers: ReadonlyMap<PeerId, Address> = new Map();
  /** Discovered addresses that override those of the configuration. */
  readonly #found = new Map<PeerId, Address>();
  #handler: TransportHandler | undefined;
  #listener: Listener | undefined;
  #isStopped = false;

  constructor(runtime: TransportRuntime, options: TransportOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#limits = { ...TRANSPORT_LIMITS, ...options.limits };
    this.#store = Buffer.from(options.store).toString('hex');
  }

  start(handler: TransportHandler): void {
    this.#handler = handler;
  }

  /** Listens on a dedicated port. For a shared port, use `adopt` instead. */
  listen(address: Address, done: Done<Address>): void {
    let isListening = false;
    this.#runtime.network.listen(address, {
      onListening: (listener) => {
        isListening = true;
        this.#listener = listener;
        if (this.#isStopped) listener.close(() => undefined);
        done(undefined, listener.address);
      },
      onConnection: (connection) => this.adopt(connection),
      onError: (error) => {
        if (!isListening) done(error, address);
        else this.#runtime.log.write('error', 'peers cannot connect', { reason: error.message });
      },
    });
  }

  /**
   * Takes over a connection from a peer.
   *
   * @param received the bytes already read from it.
   */
  adopt(connection: Connection, received = new Uint8Array(0)): void {
    if (this.#isStopped || this.#inbound.size >= this.#limits.inboundMax) {
      connection.destroy();
      return;
    }
    const inbound: Inbound = new Inbound(
      this.#runtime,
      this.#limits,
      this.#store,
      {
        checkHello: (hello) => this.#checkHello(hello),
        onMessage: (message) => this.#handler?.onMessage(message),
        onClose: () => this.#onInboundClosed(inbound),
      },
      connection,
    );
    this.#inbound.add(inbound);
    inbound.take(received, 0, received.length);
  }

  send(message: Message): void {
    const { cluster, peer } = this.#options;
    invariant(
      message.cluster === cluster && message.from === peer,
      'the message has another sender',
    );
    invariant(message.to !== peer, 'the message is addressed to its sender');
    if (this.#isStopped) return;
    const outbound = this.#outboundTo(message.to);
    if (outbound !== undefined) outbound.send(encodeMessage(message));
    else this.#runtime.timers.defer(() => this.#handler?.onUnreachable(message.to));
  }

  setPeers(peers: ReadonlyMap<PeerId, Address>): void {
    for (const peer of this.#found.keys()) {
      const [before, now] = [this.#peers.get(peer), peers.get(peer)];
      if (before === undefined || now === undefined || !isSame(before, now)) {
        this.#found.delete(peer);
      }
    }
    this.#peers = peers;
    if (this.#isStopped) return;
    for (const [peer, outbound] of this.#outbound) {
      const address = this.#addressOf(peer);
      if (address !== undefined && isSame(address, outbound.address)) continue;
      this.#outbound.delete(peer);
      outbound.end();
    }
    for (const peer of peers.keys()) this.#outboundTo(peer);
  }

  /** Overrides a peer's address until the configuration gives it a different one. */
  foundAt(peer: PeerId, address: Address): void {
    this.#found.set(peer, address);
    this.setPeers(this.#peers);
  }

  /** The address that a connected peer announced in its handshake. */
  announcedBy(peer: PeerId): Address | undefined {
    return this.#inboundFrom(peer).at(-1)?.hello?.address;
  }

  stop(done: () => void): void {
    this.#isStopped = true;
    for (const outbound of this.#outbound.values()) outbound.end();
    this.#outbound.clear();
    for (const inbound of this.#inbound) inbound.end();
    const listener = this.#listener;
    this.#listener = undefined;
    if (listener === undefined) this.#runtime.timers.defer(done);
    else listener.close(done);
  }

  #outboundTo(peer: PeerId): Outbound | undefined {
    const existing = this.#outbound.get(peer);
    if (existing !== undefined) return existing;
    const address = this.#addressOf(peer);
    if (address === undefined || peer === this.#options.peer) return undefined;
    const { cluster, peer: from, secret } = this.#options;
    const route = { cluster, from, to: peer };
    const hello: Hello = {
      versionMin: VERSION_MIN,
      versionMax: VERSION_MAX,
      ...route,
      store: this.#store,
      address: this.#options.address,
      proof: secret === undefined ? undefined : proofOf(secret, route),
    };
    const outbound = new Outbound(this.#runtime, this.#limits, hello, address, () => {
      if (!this.#isStopped) this.#handler?.onUnreachable(peer);
    });
    this.#outbound.set(peer, outbound);
    return outbound;
  }

  /**
   * Falls back to the announced address of a peer that is not in the configuration: a joining peer
   * knows no members yet, but must still answer the leader.
   */
  #addressOf(peer: PeerId): Address | undefined {
    return this.#found.get(peer) ?? this.#peers.get(peer) ?? this.announcedBy(peer);
  }

  #inboundFrom(peer: PeerId): Inbound[] {
    return [...this.#inbound].filter(({ hello }) => hello?.from === peer);
  }

  #checkHello(greeting: Hello): string | undefined {
    const { cluster, from, to, store } = greeting;
    const own = this.#options;
    if (cluster !== own.cluster) {
      return `this is a peer of cluster ${own.cluster}, and not of ${cluster}: correct the address of ${to}, or the name of the cluster`;
    }
    if (to !== own.peer) {
      return `this is peer ${own.peer}, and not ${to}: correct the address of ${to}`;
    }
    const isPeer = [own.secret, own.altSecret].some(
      (it) => it !== undefined && isProven(it, greeting),
    );
    if (own.secret !== undefined && own.requiresProof?.() && !isPeer) {
      return `${from} has not proved that it is a peer: give all peers the same admin token, and upgrade them`;
    }
    const other = this.#inboundFrom(from).find(({ hello }) => hello?.store !== store);
    if (other === undefined) return undefined;
    return `another peer named ${from} is connected, with other data: stop one of the two, and give it a name of its own`;
  }

  #onInboundClosed(inbound: Inbound): void {
    this.#inbound.delete(inbound);
    const peer = inbound.hello?.from;
    if (peer === undefined || this.#addressOf(peer) !== undefined) return;
    this.#outbound.get(peer)?.end();
    this.#outbound.delete(peer);
  }
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}
