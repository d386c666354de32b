/**
 * Answers Sentinel clients: each proxy is a Sentinel, and names a usable proxy as the primary. The
 * failover of nodes stays hidden behind the proxies.
 *
 * The Sentinel port (`sentinel-port.ts`) behaves like Redis Sentinel. The port for data answers
 * Sentinel clients too, as far as it can. Unless `sentinel-auth` is set, a client there may
 * do the following before it logs in: shake hands, send `SENTINEL`, and subscribe to Sentinel events.
 * It learns the addresses of proxies and the configured primary names, and nothing about tenants.
 */
import { formatAddress, isLoopback } from '../model/index.ts';
import type { Call, Command, NodeParts, SentinelHook, Session } from '../node/index.ts';
import { writeBulkText } from '../base/resp/index.ts';
import type { Address, Connection } from '../base/runtime/index.ts';
import type { FurtherPorts, PortPurpose } from './further-ports.ts';
import { holdMsOf } from './held-shard.ts';
import {
  choose,
  clientOf,
  offersFor,
  withoutMapping,
  type Offer,
  type ProxyReport,
  type SentinelClient,
} from './sentinel-choice.ts';
import { SentinelEvents, writePong } from './sentinel-events.ts';
import { groupFor, type Group } from './sentinel-group.ts';
import { SentinelPeers, type SentinelPeersHost } from './sentinel-peers.ts';
import { SentinelPort } from './sentinel-port.ts';
import { answerSentinel } from './sentinel-replies.ts';

/** The name in Redis' sample configuration. */
const NAMES_DEFAULT = ['mymaster'];
/**
 * Clients close their connections at an event of the Sentinel port. A proxy that stops needs this
 * long to deliver the elements that it has popped for them.
 */
const EVENT_DELAY_MS = 200;

export interface SentinelHost extends Pick<
  SentinelPeersHost,
  'inFlight' | 'others' | 'destinationOf'
> {
  readonly node: NodeParts;
  readonly ports: FurtherPorts;
  /** Whether the proxy has the shard map, and is not stopping. */
  isOpen(): boolean;
  unservedShards(): number;
}

export class Sentinel implements SentinelHook {
  readonly port: SentinelPort;
  readonly #host: SentinelHost;
  readonly #peers: SentinelPeers;
  readonly #events: SentinelEvents;
  /** Clients that have sent `SENTINEL`. */
  readonly #askers = new WeakSet<Session>();
  /** The connections on which other proxies ask for this one's report. */
  readonly #observers = new Set<Session>();
  /** Clients whose first question waits for the other proxies' reports. */
  readonly #waiting = new Set<Session>();
  /** Whether it has a Sentinel port, and has known which proxies there are. */
  #hasGroup = false;

  constructor(host: SentinelHost) {
    this.#host = host;
    this.#events = new SentinelEvents({
      primaryFor: (session) => this.#primaryFor(session),
      isUsable: ({ id }) => this.#peers.usable.some((proxy) => proxy.id === id),
      namesFor: (session) => this.#namesFor(session),
    });
    this.#peers = new SentinelPeers({
      ...host,
      runtime: host.node.runtime,
      ownReport: () => this.#ownReport(),
      silentMsMax: () => this.#silentMsMax(),
      onChanged: () => this.#onChanged(),
    });
    this.port = new SentinelPort({
      node: host.node,
      names: this.#names,
      downAfterMs: () => this.#silentMsMax(),
      isKnown: () => this.#hasGroup && this.#peers.isKnown,
      groupFor: (client, connection) => this.#groupFor(client, connection),
    });
  }

  get #names(): readonly string[] {
    return this.#host.node.cluster?.options.sentinel?.names ?? NAMES_DEFAULT;
  }

  masterOf({ connection }: Session): Address {
    return this.#groupFor(clientOf(connection), connection).primary;
  }

  #groupFor(client: SentinelClient, { local }: Connection): Group {
    const own = this.#ownReport();
    const primary = asReached(own, { ...local, port: this.#host.node.address.port });
    return groupFor(client, own, this.#peers.usable) ?? { primary, replicas: [], sentinels: [] };
  }

  get isOpenBeforeLogin(): boolean {
    return this.#host.node.cluster?.options.sentinel?.needsLogin !== true;
  }

  answer(call: Call): void {
    const { session } = call;
    this.#askers.add(session);
    const primary = this.#primaryFor(session);
    if (primary === undefined) {
      this.#waiting.add(session);
      session.block({ reason: 'feed', request: call.keep() });
      return;
    }
    const client = clientOf(session.connection);
    const own = this.#ownReport();
    const ownName = offersFor(client, own.host, [own]).at(0)?.name;
    const offers = offersFor(client, own.host, this.#peers.usable);
    answerSentinel(call, {
      ownId: own.id,
      primary,
      sentinels: offers.filter(({ name }) => name !== ownName),
      replicas: offers.filter(({ name }) => name !== primary.name),
      names: this.#namesFor(session),
      downAfterMs: this.#silentMsMax(),
    });
  }

  answersBeforeLogin(call: Call, command: Command): boolean {
    const { session } = call;
    // A client that was logged out may still be in a transaction, or have subscriptions.
    const hasState = session.transaction !== undefined || session.subscriptions !== undefined;
    if (!this.isOpenBeforeLogin || hasState) return false;
    switch (command.fullName) {
      case 'sentinel':
      case 'client|setinfo':
      case 'client|setname':
        return execute(call, command);
      case 'subscribe':
        return this.#events.subscribe(call, 'channel', false);
      case 'psubscribe':
        return this.#events.subscribe(call, 'pattern', this.#askers.has(session));
      case 'unsubscribe':
        return this.#events.unsubscribe(call, 'channel');
      case 'punsubscribe':
        return this.#events.unsubscribe(call, 'pattern');
      case 'ping':
        return this.#answersPing(call, command);
      case 'reset':
        this.#events.forget(session);
        return false;
      default:
        return false;
    }
  }

  /** Other clients get `NOAUTH`, by which health checks tell that a password is missing. */
  #answersPing(call: Call, command: Command): boolean {
    const { session } = call;
    const isSubscribed = this.#events.isSubscribed(session);
    if (!isSubscribed || session.version === 3) {
      return (isSubscribed || this.#askers.has(session)) && execute(call, command);
    }
    writePong(call);
    return true;
  }

  report({ session, out }: Call): void {
    this.#observers.add(session);
    writeBulkText(out, JSON.stringify(this.#ownReport()));
  }

  /** To be called when a client that has logged in subscribes. */
  noticeSubscription(call: Call): void {
    this.#events.notice(call);
  }

  /** To be called every 250 ms. */
  tick(): void {
    this.#peers.tick();
    this.port.tick();
  }

  /** To be called with each map. */
  mapChanged(): void {
    const { plain, tls } = this.#host.node.cluster?.options.proxyPorts?.sentinel ?? {};
    if (this.#hasGroup || (plain ?? tls) === undefined || !this.#host.isOpen()) return;
    this.#hasGroup = true;
    this.#peers.start();
  }

  /** Sends this proxy's clients elsewhere, and makes the other proxies do so at once. */
  beginDraining(): void {
    for (const session of this.#observers) session.close();
    this.#peers.review();
  }

  forget(session: Session): void {
    this.#events.forget(session);
    this.#observers.delete(session);
    this.#waiting.delete(session);
  }

  close(): void {
    this.port.close();
    this.#peers.close();
  }

  #onChanged(): void {
    if (!this.#peers.isKnown) return;
    // Not at once: it may be called from within a client's request.
    const { timers } = this.#host.node.runtime;
    if (this.#hasGroup) timers.after(EVENT_DELAY_MS, () => this.port.publishChanges());
    timers.defer(() => {
      this.port.tick();
      this.#events.review();
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      for (const session of waiting) session.resume('feed');
    });
  }

  #primaryFor(session: Session): Offer | undefined {
    this.#peers.start();
    if (!this.#peers.isKnown) return undefined;
    const client = clientOf(session.connection);
    const own = this.#ownReport();
    const offers = offersFor(client, own.host, this.#peers.usable);
    return (
      choose(client, offers) ??
      offersFor(client, own.host, [own]).at(0) ??
      asReached(own, session.connection.local)
    );
  }

  /** A client that has logged in can also use the name of its tenant. */
  #namesFor({ login, authenticated, namespace }: Session): string[] {
    const names = this.#names;
    const tenant =
      authenticated && login.hasGivenSecret ? namespace?.tenant.record.name : undefined;
    return [...new Set(tenant === undefined ? names : [...names, tenant])];
  }

  /** Two leases. */
  #silentMsMax(): number {
    return Math.round((holdMsOf(this.#host.node) * 2) / 3);
  }

  #ownReport(): ProxyReport {
    const { cluster, nodeId, address, tlsAddress, options, startedAtWallMs } = this.#host.node;
    const {
      announceHost = address.host,
      announcePort,
      announceTlsPort,
      entry,
      sentinel,
    } = cluster?.options ?? {};
    // A sidecar may have one port on a loopback address, and announce the host of the other.
    const hostOf = ({ host }: Address): string =>
      isLoopback(host) && !isLoopback(announceHost) ? host : announceHost;
    const plain = { host: hostOf(address), port: announcePort ?? address.port };
    const portsFor = (purpose: PortPurpose): ProxyReport[PortPurpose] => {
      const [open, secure] = (['plain', 'tls'] as const).map((kind) => {
        const bound = this.#host.ports.addressOf(purpose, kind);
        return bound && { host: hostOf(bound), port: bound.port };
      });
      return { plain: open, tls: secure };
    };
    return {
      id: nodeId,
      host: announceHost,
      plain: options.isTlsOnly === true ? undefined : plain,
      tls: tlsAddress && { host: hostOf(tlsAddress), port: announceTlsPort ?? tlsAddress.port },
      entry: `${entry?.tenant ?? 'default'}/${entry?.name ?? 'default'}`,
      isOpen: this.#host.isOpen(),
      unservedShards: this.#host.unservedShards(),
      addresses: [...(sentinel?.addresses ?? [])],
      startedAtMs: startedAtWallMs,
      sentinel: portsFor('sentinel'),
      reader: portsFor('reader'),
    };
  }
}

function execute(call: Call, command: Command): true {
  call.command = command;
  command.run?.(call);
  return true;
}

/** For a client that cannot reach the announced address. */
function asReached({ id }: ProxyReport, local: Address): Offer {
  const address = withoutMapping(local);
  return { ...address, id, name: formatAddress(address), isLocal: false };
}
