/**
 * Finds the shards that a proxy cannot serve, by probing their primaries regularly. Client traffic
 * cannot show that, because a load balancer sends none to a proxy that is not ready.
 */
import { HEALTH_COMMAND, parseHealth, type MapNode, type NodeId } from '../model/index.ts';
import type { Routing } from '../node/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { UpstreamLink, type Destination, type LinkOwner } from './link.ts';
import type { ProxyRuntime } from './request-errors.ts';
import { NO_SHARD, DISCARD_REPLY, READS, whenWhole } from './request.ts';
import type { InFlight } from './sent-requests.ts';

export interface NodeProbesHost {
  readonly runtime: ProxyRuntime;
  readonly inFlight: InFlight;
  readonly routing: Pick<Routing, 'map' | 'nodes'>;
  destinationOf(node: MapNode): Destination;
  holdMs(): number;
}

const EVERY_US = 1_000_000;
/** In a large cluster each primary is asked less often, unless it has failed. */
const PROBES_PER_SECOND = 100;

/** A node that has not answered a probe for this long is reported to the leader. */
const SILENT_US = 1_000_000;
/**
 * A silence longer than this is still reported for as long after it ends: the connections that carry
 * requests may need another retransmission or connection attempt.
 */
const RECOVERY_US = 2_000_000;

class Probe implements LinkOwner {
  readonly inFlight: InFlight;
  /** Infinity: all shards of the node. */
  #unserved = 0;
  /** When the outage began. A node that has never served gets no grace period. */
  #troubleSinceUs: number | undefined = -Infinity;
  #askedAtUs = -Infinity;
  /** When the oldest probe since the last answer was sent. */
  #unansweredSinceUs: number | undefined;
  #lastOutage = { forUs: 0, endedAtUs: -Infinity };
  #link: UpstreamLink | undefined;
  readonly #host: NodeProbesHost;

  constructor(host: NodeProbesHost) {
    this.#host = host;
    this.inFlight = host.inFlight;
  }

  unservedAt(nowUs: number): number {
    // Until then requests are queued rather than refused, as in any failover.
    const toleratedUs = this.#host.holdMs() * 1000 - EVERY_US;
    return nowUs - (this.#troubleSinceUs ?? nowUs) >= toleratedUs ? this.#unserved : 0;
  }

  /** The time for which the node is blocked does not count. */
  silentUs(node: MapNode, nowUs: number): number {
    if (node.state === 'down') return 0;
    const { forUs, endedAtUs } = this.#lastOutage;
    return nowUs < endedAtUs + RECOVERY_US ? forUs : this.#unansweredUs(node, nowUs);
  }

  #unansweredUs(node: MapNode, nowUs: number): number {
    if (this.#unansweredSinceUs === undefined) return 0;
    return Math.min(
      nowUs - this.#unansweredSinceUs,
      this.#host.destinationOf(node).sinceBusyUs(false),
    );
  }

  tick(node: MapNode, nowUs: number, everyUs: number): void {
    this.#link?.tick(nowUs);
    const isDue = nowUs >= this.#askedAtUs + (this.#unserved > 0 ? EVERY_US : everyUs);
    if (node.state === 'down') this.#found(Infinity, nowUs);
    else if (isDue && this.#link?.isIdle !== false) this.#ask(node, nowUs);
  }

  #ask(node: MapNode, nowUs: number): void {
    this.#askedAtUs = nowUs;
    this.#unansweredSinceUs ??= nowUs;
    const link = (this.#link ??= new UpstreamLink(
      this.#host.runtime,
      this.#host.destinationOf(node),
      this,
    ));
    // A node of an earlier release answers with an error: it is reachable, and no more is known.
    const receiver = whenWhole(DISCARD_REPLY, (reply) => {
      const endedAtUs = this.#host.runtime.clock.monotonicUs();
      const forUs = this.#unansweredUs(node, endedAtUs);
      if (forUs > RECOVERY_US) this.#lastOutage = { forUs, endedAtUs };
      this.#unansweredSinceUs = undefined;
      this.#found(parseHealth(Buffer.from(reply).toString())?.shardsUnserved ?? 0, nowUs);
    });
    encodeRequest(link.out, [HEALTH_COMMAND]);
    link.add(receiver, 0, NO_SHARD, READS, 1, nowUs);
    link.flush();
  }

  #found(unserved: number, atUs: number): void {
    this.#unserved = unserved;
    this.#troubleSinceUs = unserved === 0 ? undefined : (this.#troubleSinceUs ?? atUs);
  }

  close(): void {
    this.#link?.lose('is no longer probed');
  }

  onWritten(): void {}

  onSentBack(): void {
    this.#found(Infinity, this.#askedAtUs);
  }

  onLost(): void {
    this.#link = undefined;
    this.#found(Infinity, this.#askedAtUs);
  }
}

export class NodeProbes {
  readonly #host: NodeProbesHost;
  /** By boot id. */
  #probes = new Map<string, Probe>();

  constructor(host: NodeProbesHost) {
    this.#host = host;
  }

  unservedShards(nowUs: number): number {
    let unserved = 0;
    for (const [node, shards] of this.#primaries()) {
      const found = node === undefined ? shards : this.#probes.get(node.bootId)?.unservedAt(nowUs);
      unserved += Math.min(shards, found ?? 0);
    }
    return unserved;
  }

  silentNodes(nowUs: number): Array<{ node: NodeId; forMs: number }> {
    return [...this.#host.routing.nodes.values()].flatMap((node) => {
      const silentUs = this.#probes.get(node.bootId)?.silentUs(node, nowUs) ?? 0;
      return silentUs > SILENT_US ? [{ node: node.id, forMs: Math.floor(silentUs / 1000) }] : [];
    });
  }

  /** To be called several times a second. */
  tick(nowUs: number): void {
    const primaries = this.#primaries();
    const everyUs = EVERY_US * Math.max(1, primaries.length / PROBES_PER_SECOND);
    const probes = new Map<string, Probe>();
    for (const [node] of primaries) {
      if (node === undefined) continue;
      const probe = this.#probes.get(node.bootId) ?? new Probe(this.#host);
      this.#probes.delete(node.bootId);
      probes.set(node.bootId, probe);
      probe.tick(node, nowUs, everyUs);
    }
    this.close();
    this.#probes = probes;
  }

  close(): void {
    for (const probe of this.#probes.values()) probe.close();
  }

  /** Each primary with its shard count. Undefined stands for shards without a primary. */
  #primaries(): Array<readonly [MapNode | undefined, number]> {
    const { map, nodes } = this.#host.routing;
    const counts = new Map<NodeId | null, number>();
    for (const { primary } of map.shards) counts.set(primary, (counts.get(primary) ?? 0) + 1);
    return Array.from(counts, ([id, shards]) => [id === null ? undefined : nodes.get(id), shards]);
  }
}
