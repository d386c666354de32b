/**
 * Routes each call to the node that serves its key's slot. It keeps a link to every node in use,
 * and follows redirects. `map-refresh.ts` keeps the slot map current.
 */
import { CachectlError } from '../../model/errors.ts';
import { slotOfKey } from '../../model/slots.ts';
import { type Reply, ReplyError } from '../../base/resp/index.ts';
import type { Address, ClientRuntime } from '../../base/runtime/index.ts';
import type { RouterSettings } from '../options.ts';
import { type Argument, Call } from './call.ts';
import type { Purpose } from './dialer.ts';
import { HotReads } from './hot-reads.ts';
import { keyBytes } from './key-bytes.ts';
import { NodeLink } from './link.ts';
import { MapRefresh, speaksOfNoCluster } from './map-refresh.ts';
import { errorOf, nameOf } from './node-errors.ts';
import { Topology, readMoved } from './topology.ts';

/** More redirects than this indicate a loop. */
const REDIRECTIONS_MAX = 5;
/** A node that has been lost for longer has no successor, or its whole cluster is down. */
const TAKEOVER_US = 3_000_000;

/**
 * Whether a retry can help. `untouched`: the command was not executed, and may succeed soon.
 * `unknown`: it may have been executed. `none`: a retry is useless. `takeover`: it was not sent,
 * because its node was just lost and a failover is likely; waiting adds no load.
 */
export type Chance = 'untouched' | 'takeover' | 'unknown' | 'none';

/** Events for the other parts of the client. */
export interface RouterListener {
  onLost(node: string): void;
  onRegained(node: string): void;
  /** Some slot has a new owner. */
  onMapChanged(): void;
  /** Called with a push message. */
  onPush(push: Reply): void;
  /** Called with the reply to a call that has already timed out. */
  onLate(args: readonly Argument[], reply: Reply): void;
}

export interface NodeStatus {
  /** `host:port` */
  readonly node: string;
  /** `idle`: not connected, because no recent call has needed it. */
  readonly state: 'connected' | 'idle' | 'lost';
}

/** Transient errors: the command was not executed, and may succeed shortly. */
const PASSING_CODES = new Set(['CLUSTERDOWN', 'LOADING', 'MASTERDOWN', 'TRYAGAIN']);

const ignore = (): void => {};
const NO_LISTENER: RouterListener = {
  onLost: ignore,
  onRegained: ignore,
  onMapChanged: ignore,
  onPush: ignore,
  onLate: ignore,
};

export class Router {
  readonly #runtime: ClientRuntime;
  readonly #settings: RouterSettings;
  readonly #topology = new Topology();
  readonly #map: MapRefresh;
  readonly #links = new Map<string, NodeLink>();
  readonly #listener: RouterListener;
  /** Nodes that are needed but unreachable. */
  readonly #lost = new Map<string, { readonly sinceUs: number }>();
  #isClosed = false;
  /** Links with pending calls after `close`. */
  #busyLinks = 0;
  readonly #onClosed: Array<() => void> = [];
  /** Number of redirects followed. */
  redirections = 0;
  /** Undefined if hot keys are read like any others. */
  readonly hot: HotReads | undefined;
  /** Whether each replica has accepted the lag limit for hot keys. */
  readonly #bounded = new WeakMap<NodeLink, 'asked' | 'agreed' | 'unable'>();
  /** Connections that can receive push messages. */
  readonly #hearing = new WeakSet<NodeLink>();

  constructor(runtime: ClientRuntime, settings: RouterSettings, listener = NO_LISTENER) {
    this.#listener = listener;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#map = new MapRefresh(runtime, settings, this.#topology, {
      ask: (node, args, onReply, onError) =>
        this.#askForItself(this.#linkTo(node), args, onReply, onError),
      onMap: (hasChanged) => {
        if (hasChanged) listener.onMapChanged();
        this.#closeUnusedLinks();
      },
    });
    const { hotLagMs } = settings;
    if (hotLagMs !== undefined) this.hot = new HotReads(runtime.clock, hotLagMs);
  }

  /**
   * Loads the slot map.
   *
   * @param done if every seed fails, receives their combined error: `ERR_CACHECTL_CONNECT`,
   *   `ERR_CACHECTL_TIMEOUT`, `ERR_CACHECTL_AUTH` or `ERR_CACHECTL_SERVER`
   */
  open(done: (error: CachectlError | undefined) => void): void {
    this.#map.open((error) => {
      if (error !== undefined) this.#closeLinks();
      done(error);
    });
  }

  /** Calls exactly one callback. An error reply goes to `reject`. */
  call(
    key: Argument,
    args: readonly Argument[],
    timeoutMs: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError, chance: Chance) => void,
  ): void {
    const deadlineUs = this.#runtime.clock.monotonicUs() + timeoutMs * 1000;
    const node = this.#nodeOf(key);
    if (this.#isClosed) {
      reject(new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed'), 'none');
    } else if (node === undefined) {
      this.#map.soonAfterTrouble();
      const message = 'no node serves the slot of this key';
      reject(new CachectlError('ERR_CACHECTL_CONNECT', message), 'untouched');
    } else {
      this.#submit(node, args, deadlineUs, REDIRECTIONS_MAX, resolve, reject);
    }
  }

  /**
   * Sends a read to a replica. Returns false if none is eligible.
   *
   * @param role `bounded`: the key is hot, and the replica must enforce the lag limit
   */
  callReplica(
    role: 'replica' | 'bounded',
    key: Argument,
    args: readonly Argument[],
    timeoutMs: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError) => void,
  ): boolean {
    if (this.#isClosed) return false;
    const node = role === 'replica' ? this.#replicaOf(key) : this.#boundedReplicaOf(key);
    if (node === undefined) return false;
    const onReply = (reply: Reply): void => {
      if (reply instanceof ReplyError) reject(errorOf(reply, node));
      else resolve(reply);
    };
    const deadlineUs = this.#runtime.clock.monotonicUs() + timeoutMs * 1000;
    this.#linkTo(node, role).submit(new Call(args, deadlineUs, onReply, reject));
    return true;
  }

  /** The nodes that serve a slot. */
  get primaries(): readonly Address[] {
    return [...this.#topology.nodes];
  }

  refreshMapSoon(): void {
    this.#map.soonAfterTrouble();
  }

  /** Reads the slot map as one node sees it, which may be empty. The router's map is unchanged. */
  async mapOf(node: Address, timeoutMs: number): Promise<Topology> {
    const reply = await new Promise<Reply>((resolve, reject) => {
      this.#sendTo(node, ['CLUSTER', 'SLOTS'], timeoutMs, resolve, reject);
    });
    const map = new Topology();
    if (!(reply instanceof ReplyError)) map.setSlots(reply, node);
    else if (speaksOfNoCluster(reply)) map.setAlone(node);
    else throw errorOf(reply, node);
    return map;
  }

  /** Sends a command to one node, without routing or redirects. */
  callNode(
    node: Address,
    args: readonly Argument[],
    timeoutMs: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const onReply = (reply: Reply): void => {
      if (reply instanceof ReplyError) reject(errorOf(reply, node));
      else resolve(reply);
    };
    this.#sendTo(node, args, timeoutMs, onReply, reject);
  }

  #sendTo(
    node: Address,
    args: readonly Argument[],
    timeoutMs: number,
    onReply: (reply: Reply) => void,
    onError: (error: CachectlError) => void,
  ): void {
    if (this.#isClosed) {
      onError(new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed'));
      return;
    }
    const deadlineUs = this.#runtime.clock.monotonicUs() + timeoutMs * 1000;
    this.#linkTo(node).submit(new Call(args, deadlineUs, onReply, onError));
  }

  /** Picks a replica with any lag, preferably in the client's zone. */
  #replicaOf(key: Argument): Address | undefined {
    const replicas = this.#topology.replicasOf(slotOf(key), this.#settings.zone);
    // The map may have been read before there were any.
    if (replicas.length === 0) this.#map.soon();
    else return replicas[this.#runtime.random.uint32() % replicas.length];
    return undefined;
  }

  /** Picks any copy of a hot key. Undefined if that is the primary, or may lag too much. */
  #boundedReplicaOf(key: Argument): Address | undefined {
    const { hot } = this;
    if (hot?.maySpread(key) !== true) return undefined;
    const replicas = this.#topology.replicasOf(slotOf(key), this.#settings.zone);
    const place = this.#runtime.random.uint32() % (replicas.length + 1);
    if (place === replicas.length) return undefined;
    const node = replicas[place];
    return this.#isBounded(node, hot.partMs) ? node : undefined;
  }

  /** Nodes of earlier releases cannot enforce a client's lag limit, so they get no hot reads. */
  #isBounded(node: Address, lagMsMax: number): boolean {
    const link = this.#linkTo(node, 'bounded');
    const state = this.#bounded.get(link);
    if (state !== undefined) return state === 'agreed';
    this.#bounded.set(link, 'asked');
    const args = ['READONLY.WITHIN', String(Math.floor(lagMsMax))];
    const onReply = (reply: Reply): void => {
      this.#bounded.set(link, reply === 'OK' ? 'agreed' : 'unable');
    };
    this.#askForItself(link, args, onReply, () => this.#bounded.delete(link));
    return false;
  }

  /** Enables pushes from the key's node when another client's load ends, to avoid polling. */
  hearOfLoads(key: Argument): void {
    const node = this.#nodeOf(key);
    if (node === undefined || this.#isClosed) return;
    const link = this.#linkTo(node);
    if (this.#hearing.has(link)) return;
    this.#hearing.add(link);
    // An old server refuses.
    this.#askForItself(link, ['HELLO', '3'], ignore, ignore);
  }

  /** The key's node, according to the current map. */
  ownerOf(key: Argument): string | undefined {
    const node = this.#nodeOf(key);
    return node === undefined ? undefined : nameOf(node);
  }

  /** The state of each node that serves a slot or is lost. */
  status(): NodeStatus[] {
    const names = new Set([...this.#topology.nodes.map(nameOf), ...this.#lost.keys()]);
    return Array.from(names, (node) => {
      const isConnected = this.#links.get(node)?.isConnected === true;
      return { node, state: this.#lost.has(node) ? 'lost' : isConnected ? 'connected' : 'idle' };
    });
  }

  /** Rejects new calls, waits for those in flight, and closes all connections. */
  close(done: () => void): void {
    this.#onClosed.push(done);
    this.#isClosed = true;
    this.#map.close();
    this.#busyLinks = this.#links.size;
    for (const link of [...this.#links.values()]) {
      link.whenIdle(() => {
        this.#busyLinks--;
        this.#checkClosed();
      });
    }
    this.#checkClosed();
  }

  #checkClosed(): void {
    if (this.#busyLinks > 0) return;
    this.#closeLinks();
    for (const done of this.#onClosed.splice(0)) done();
  }

  #submit(
    node: Address,
    args: readonly Argument[],
    deadlineUs: number,
    redirectionsLeft: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError, chance: Chance) => void,
  ): void {
    const onReply = (reply: Reply): void => {
      if (!(reply instanceof ReplyError)) {
        resolve(reply);
        return;
      }
      const moved = readMoved(reply, node);
      if (moved === undefined || redirectionsLeft === 0) {
        if (reply.code === 'CLUSTERDOWN') this.#map.doubt(node);
        reject(errorOf(reply, node), PASSING_CODES.has(reply.code) ? 'untouched' : 'none');
        return;
      }
      this.redirections++;
      this.#topology.move(moved.slot, moved.node);
      this.#listener.onMapChanged();
      this.#map.soon();
      this.#submit(moved.node, args, deadlineUs, redirectionsLeft - 1, resolve, reject);
    };
    const onError = (error: CachectlError): void => {
      const isTakeover = error.code === 'ERR_CACHECTL_CONNECT' && this.#isBeingReplaced(node);
      // The link's own attempts back off, and would find the successor late.
      if (isTakeover || error.code === 'ERR_CACHECTL_TIMEOUT') this.#map.doubt(node);
      if (error.code !== 'ERR_CACHECTL_CONNECT') reject(error, 'none');
      else if (call.wasSent) reject(error, 'unknown');
      else reject(error, isTakeover ? 'takeover' : 'untouched');
    };
    const call = new Call(args, deadlineUs, onReply, onError);
    this.#linkTo(node).submit(call);
  }

  #isBeingReplaced(node: Address): boolean {
    const lost = this.#lost.get(nameOf(node));
    if (lost === undefined || this.#topology.nodes.length === 1) return false;
    return this.#runtime.clock.monotonicUs() - lost.sinceUs < TAKEOVER_US;
  }

  #nodeOf(key: Argument): Address | undefined {
    const { nodes } = this.#topology;
    return nodes.length === 1 ? nodes[0] : this.#topology.ownerOf(slotOf(key));
  }

  #linkTo(node: Address, role: Purpose['role'] = 'primary'): NodeLink {
    const name = nameOf(node);
    const key = role === 'primary' ? name : `${role} ${name}`;
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    const { credentials, connectTimeoutMs, callsPerNodeMax: callsMax, tracks } = this.#settings;
    const isPrimary = role === 'primary';
    const purpose = {
      role,
      tracks: tracks === true && isPrimary,
      hearsPushes: this.hot !== undefined && isPrimary,
    };
    const settings = { credentials, connectTimeoutMs, callsMax, purpose };
    const link = new NodeLink(this.#runtime, node, settings, {
      onLost: () => {
        if (isPrimary) this.hot?.forget(name);
        this.#bounded.delete(link);
        if (!this.#lost.has(name)) {
          this.#lost.set(name, { sinceUs: this.#runtime.clock.monotonicUs() });
          this.#listener.onLost(name);
        }
        this.#map.doubt(node);
      },
      onConnected: () => {
        if (this.#lost.delete(name)) this.#listener.onRegained(name);
        if (purpose.tracks || purpose.hearsPushes) this.#hearing.add(link);
        else this.#hearing.delete(link);
        // A node without this command reports no hot keys.
        if (purpose.hearsPushes) this.#askForItself(link, ['HOTKEYS', 'FOLLOW'], ignore, ignore);
      },
      onSilent: () => {
        this.#map.doubt(node);
        return isPrimary && this.#topology.nodes.some((other) => nameOf(other) === name);
      },
      onPush: (push) => {
        this.hot?.onPush(name, push);
        this.#listener.onPush(push);
      },
      onLate: (args, reply) => this.#listener.onLate(args, reply),
    });
    this.#links.set(key, link);
    return link;
  }

  /** Sends an internal request, which no caller waits for. */
  #askForItself(
    link: NodeLink,
    args: readonly string[],
    onReply: (reply: Reply) => void,
    onError: (error: CachectlError) => void,
  ): void {
    const deadlineUs = this.#runtime.clock.monotonicUs() + this.#settings.connectTimeoutMs * 1000;
    const call = new Call(args, deadlineUs, onReply, onError);
    call.isAwaited = false;
    link.submit(call);
  }

  #closeUnusedLinks(): void {
    const inUse = new Set(this.#topology.nodes.map(nameOf));
    for (const node of this.#topology.replicas) {
      for (const role of ['replica', 'bounded']) inUse.add(`${role} ${nameOf(node)}`);
    }
    for (const [name, link] of this.#links) {
      if (inUse.has(name) || link.callsInFlight > 0) continue;
      link.close();
      this.#links.delete(name);
      this.#lost.delete(name);
    }
  }

  #closeLinks(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }
}

function slotOf(key: Argument): number {
  keyBytes.read(key);
  return slotOfKey(keyBytes.octets, 0, keyBytes.length);
}
