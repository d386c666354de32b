/**
 * Finds the proxies to which Sentinel clients can be sent, by asking each of them several times a
 * second. It starts with the Sentinel port or the first such client, so other clusters pay nothing for it.
 *
 * A proxy is usable only on its own recent word. A closed connection counts at once, so a client
 * that has lost its proxy is not sent back to it.
 */
import type { MapNode } from '../model/index.ts';
import { CARRY_SENTINEL } from '../node/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { contentOf, isError } from './joined-reply.ts';
import { UpstreamLink, type Destination, type LinkOwner } from './link.ts';
import type { ProxyRuntime } from './request-errors.ts';
import { DISCARD_REPLY, NO_SHARD, READS, whenWhole } from './request.ts';
import type { InFlight } from './sent-requests.ts';
import { proxyReportSchema, type ProxyReport } from './sentinel-choice.ts';

/** Time is counted in ticks of about 250 ms, so that a stall of this proxy accuses no other. */
const TICKS_PER_SECOND = 4;
/** The first client waits at most this long for the others' reports. */
const FIRST_ROUND_TICKS = 2;
/** How long a proxy may fail to reach shards that another reaches. Probes differ by a second. */
const BEHIND_TICKS = 2 * TICKS_PER_SECOND;
/** Limits the traffic among a large fleet of sidecars. */
const PEERS_MAX = 32;

export interface SentinelPeersHost {
  readonly runtime: ProxyRuntime;
  readonly inFlight: InFlight;
  /** The other proxies that the cluster does not consider dead. */
  others(): readonly MapNode[];
  destinationOf(proxy: MapNode): Destination;
  ownReport(): ProxyReport;
  /** How long a proxy may be silent. */
  silentMsMax(): number;
  /** `usable` or `isKnown` has changed. */
  onChanged(): void;
}

class Peer implements LinkOwner {
  readonly inFlight: InFlight;
  /** Undefined: it does not answer, or runs a release without Sentinel support. */
  report: ProxyReport | undefined;
  /** Whether the first request has had an outcome. */
  isKnown = false;
  readonly #host: SentinelPeersHost;
  readonly #onNews: () => void;
  #link: UpstreamLink | undefined;
  #silentTicks = 0;

  constructor(host: SentinelPeersHost, onNews: () => void) {
    this.#host = host;
    this.#onNews = onNews;
    this.inFlight = host.inFlight;
  }

  tick(proxy: MapNode): void {
    const { runtime } = this.#host;
    const link = (this.#link ??= new UpstreamLink(runtime, this.#host.destinationOf(proxy), this));
    if (!link.isIdle) {
      const silentMs = (++this.#silentTicks * 1000) / TICKS_PER_SECOND;
      if (silentMs > this.#host.silentMsMax()) link.lose('stopped responding');
      return;
    }
    this.#silentTicks = 0;
    const receiver = whenWhole(DISCARD_REPLY, (reply) => this.#learn(reportIn(reply)));
    encodeRequest(link.out, [CARRY_SENTINEL]);
    link.add(receiver, 0, NO_SHARD, READS, 1, runtime.clock.monotonicUs());
    link.flush();
  }

  #learn(report: ProxyReport | undefined): void {
    const isNews = !this.isKnown || this.report?.isOpen !== report?.isOpen;
    this.report = report;
    this.isKnown = true;
    if (isNews) this.#onNews();
  }

  close(): void {
    this.#link?.lose('is no longer probed');
  }

  onWritten(): void {}

  onSentBack(): void {
    this.#learn(undefined);
  }

  onLost(): void {
    this.#link = undefined;
    this.#learn(undefined);
  }
}

function reportIn(reply: Uint8Array): ProxyReport | undefined {
  if (isError(reply)) return undefined;
  return proxyReportSchema.safeParse(JSON.parse(Buffer.from(contentOf(reply)).toString())).data;
}

export class SentinelPeers {
  /** The proxies that serve the same keys as this one and take clients, including this one. */
  usable: readonly ProxyReport[] = [];
  /** Whether the first round of requests is over. */
  isKnown = false;
  readonly #host: SentinelPeersHost;
  /** By boot id. */
  #peers = new Map<string, Peer>();
  /** By proxy id: for how long it has had unserved shards while another proxy has had none. */
  #behindTicks = new Map<string, number>();
  #ticks = 0;
  #state: 'unused' | 'running' | 'closed' = 'unused';

  constructor(host: SentinelPeersHost) {
    this.#host = host;
  }

  start(): void {
    if (this.#state !== 'unused') return;
    this.#state = 'running';
    this.tick();
  }

  /** To be called every 250 ms. */
  tick(): void {
    if (this.#state !== 'running') return;
    const others = this.#host
      .others()
      .toSorted((one, other) => (one.id < other.id ? -1 : 1))
      .slice(0, PEERS_MAX);
    const before = this.#peers;
    const newPeer = (): Peer => new Peer(this.#host, () => this.review());
    this.#peers = new Map(others.map(({ bootId }) => [bootId, before.get(bootId) ?? newPeer()]));
    for (const [bootId, peer] of before) if (!this.#peers.has(bootId)) peer.close();
    for (const proxy of others) this.#peers.get(proxy.bootId)?.tick(proxy);
    this.#ticks++;
    const open = this.#open();
    const behind = open.filter(({ unservedShards }) => unservedShards > 0);
    const counts = behind.map(({ id }) => [id, (this.#behindTicks.get(id) ?? 0) + 1] as const);
    this.#behindTicks = new Map(behind.length < open.length ? counts : []);
    this.review();
  }

  /** Recomputes `usable`. To be called when this proxy's own report changes. */
  review(): void {
    if (this.#state !== 'running') return;
    const open = this.#open();
    const current = open.filter(({ id }) => (this.#behindTicks.get(id) ?? 0) <= BEHIND_TICKS);
    const usable = current.length > 0 ? current : open;
    const isKnown =
      this.isKnown ||
      this.#ticks > FIRST_ROUND_TICKS ||
      [...this.#peers.values()].every((peer) => peer.isKnown);
    const isSame = idsOf(usable) === idsOf(this.usable) && isKnown === this.isKnown;
    this.usable = usable;
    this.isKnown = isKnown;
    if (!isSame) this.#host.onChanged();
  }

  #open(): ProxyReport[] {
    const own = this.#host.ownReport();
    const reports = [...this.#peers.values()].flatMap(({ report }) => report ?? []);
    return [own, ...reports].filter(({ isOpen, entry }) => isOpen && entry === own.entry);
  }

  close(): void {
    this.#state = 'closed';
    for (const peer of this.#peers.values()) peer.close();
  }
}

const idsOf = (reports: readonly ProxyReport[]): string => reports.map(({ id }) => id).join();
