/**
 * The way to the keys of one database, in one version of the protocol: by one connection to each node,
 * which all clients in it share. The connection itself is in the database, so that no mix-up could show
 * one tenant what another has.
 *
 * - Requests for a shard go to its primary in the order in which they came, whatever happens on the way.
 * - Where nobody serves a shard, its requests wait, and no others: see `held-shard.ts`.
 * - What may have been carried out when its connection was lost is sent again only if it changes nothing.
 *   A write that came late could replace what others have written since.
 * - A slow command delays its own client only: see `stalls.ts`.
 */
import type { MapNode, NodeId } from '../cluster/index.ts';
import { CARRY_AGAIN, type Routing } from '../node/index.ts';
import { encodeRequest } from '../resp/index.ts';
import { HeldShard, HOLD_MS, type HoldBudget } from './held-shard.ts';
import { Link, type Destination, type LinkOwner, type LostRequests } from './link.ts';
import { livingAmong } from './node-links.ts';
import type { ProxyRuntime } from './outlive.ts';
import { giveError, isAbandoned, NO_SHARD, NOBODY, READS, type Request } from './request.ts';
import type { UnderWay } from './sent-requests.ts';
import { Stalls } from './stalls.ts';

/** How soon a shard is tried again whose primary has refused, and one whose primary was lost. */
const REFUSED_AGAIN_US = 5000;
const LOST_AGAIN_US = 50_000;

const NO_PRIMARY = 'it has no primary';
/** A shard that is held again so soon was not served in between. */
const SAME_TROUBLE_US = 1_000_000;

export interface KeySpaceHost {
  readonly runtime: ProxyRuntime;
  readonly routing: Pick<Routing, 'map' | 'nodes'>;
  readonly busyNodes: { sinceBusyUs(node: NodeId | null | undefined): number };
  readonly budget: HoldBudget;
  readonly underWay: UnderWay;
  /** For connections in this database. */
  destinationOf(node: MapNode): Destination;
  /** There is something to be sent by `flush` of the link, at the end of this turn of the event loop. */
  onWritten(link: Link): void;
  /** Requests wait: `look` is to be called until none does. */
  onHeld(): void;
  /** A request has failed because its node did not serve it. */
  onFailed(waitedUs?: number): void;
  /** A connection was lost: what its node would have told unasked is not known. */
  onDeaf?(): void;
}

export class KeySpace implements LinkOwner {
  /** Differs from that of all others. */
  readonly id: number;
  /** So far. */
  requests = 0;
  readonly #host: KeySpaceHost;
  readonly #links = new Map<string, Link>();
  /** By shard: where its requests go. Undefined: that is not known, or they wait. */
  #routes: Array<Link | undefined> = [];
  readonly #held = new Map<number, HeldShard>();
  /** By shard: since when it was held, and until when. */
  readonly #troubles = new Map<number, { readonly sinceUs: number; readonly untilUs: number }>();
  readonly #stalls = new Stalls({
    newLink: (bootId) => {
      const node = [...this.#host.routing.nodes.values()].find((it) => it.bootId === bootId);
      return node && new Link(this.#host.runtime, this.#host.destinationOf(node), this);
    },
    replace: (bootId, successor) => {
      this.#links.set(bootId, successor);
      this.#routes = [];
      this.#host.onDeaf?.();
    },
    resend: (request) => this.#resend(request),
  });
  #lookedUs = 0;

  constructor(host: KeySpaceHost, id: number) {
    this.#host = host;
    this.id = id;
  }

  get underWay(): UnderWay {
    return this.#host.underWay;
  }

  /** When something was last asked. */
  get usedUs(): number {
    return Math.max(0, ...[...this.#links.values()].map((link) => link.usedUs));
  }

  /** Where a request for the shard can be written; undefined: it is to be held. */
  routeTo(shard: number): Link | undefined {
    return this.#routes[shard] ?? this.#findRoute(shard);
  }

  #findRoute(shard: number): Link | undefined {
    if (this.#held.has(shard)) return undefined;
    const link = this.#linkToPrimary(shard);
    this.#routes[shard] = link;
    return link;
  }

  /** Why a request for the shard would be in vain; to be asked before `submit`. */
  refusalOf(shard: number, nowUs: number): string | undefined {
    const link = this.routeTo(shard);
    if (link?.isFull === false) return undefined;
    const refusal =
      link === undefined
        ? this.#heldShard(shard, NO_PRIMARY).refusal(nowUs)
        : `ERR ${link.name}: too many requests are in flight`;
    if (refusal !== undefined) this.#host.onFailed();
    return refusal;
  }

  /** Sends a request, or keeps it for now. */
  submit(request: Request): void {
    const link = this.routeTo(request.shard);
    if (link === undefined) this.#heldShard(request.shard, NO_PRIMARY).add(request, false);
    else link.submit(request);
  }

  /** The same for one that a node has left unread: it goes before those that were held since. */
  #resend(request: Request): void {
    if (request.shard === NO_SHARD || isAbandoned(request)) return;
    const again = { ...request, sinceUs: this.#host.runtime.clock.monotonicUs() };
    const link = this.routeTo(request.shard);
    if (link === undefined) this.#heldShard(request.shard, NO_PRIMARY).add(again, true);
    else link.submit(again);
  }

  /** Connects to all primaries, and hears from those that it is connected to. */
  touch(nowUs: number): void {
    const primaries = new Set(this.#host.routing.map.shards.map(({ primary }) => primary));
    for (const id of primaries) {
      const node = id === null ? undefined : this.#host.routing.nodes.get(id);
      if (node === undefined || node.state === 'down') continue;
      const link = this.#linkTo(node);
      encodeRequest(link.out, ['PING']);
      link.add(NOBODY, 0, NO_SHARD, READS, 1, nowUs);
    }
  }

  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** Whether any request awaits its reply. */
  get isBusy(): boolean {
    return this.#stalls.isWaiting || [...this.#links.values()].some((link) => !link.isIdle);
  }

  /** To be called some times a second, and more often while it holds requests. */
  look(nowUs: number): void {
    const lookedUs = this.#lookedUs;
    this.#lookedUs = nowUs;
    for (const link of this.#links.values()) link.look(nowUs);
    this.#stalls.look(this.#links, nowUs);
    for (const [shard, held] of this.#held) {
      // A proxy that has stood still since then tries once more.
      held.expire(lookedUs, () => this.#host.onFailed(HOLD_MS * 1000));
      if (nowUs >= held.againAtUs) this.#tryAgain(shard, held);
    }
  }

  /** There is a new map: shards may be elsewhere, and nodes gone. */
  mapChanged(): void {
    this.#routes = [];
    const living = livingAmong(this.#host.routing.nodes);
    this.#stalls.keepNodes(living, 'has left the cluster');
    for (const [bootId, link] of [...this.#links]) {
      if (living.has(bootId)) continue;
      this.#links.delete(bootId);
      link.lose('has left the cluster');
    }
    for (const [shard, held] of this.#held) this.#tryAgain(shard, held);
  }

  close(): void {
    this.#stalls.keepNodes(new Set(), 'was disconnected: this proxy is stopping');
    for (const link of this.#links.values()) link.lose('was disconnected: this proxy is stopping');
    for (const held of this.#held.values()) held.refuseAll();
    this.#held.clear();
  }

  onWritten(link: Link): void {
    this.#host.onWritten(link);
  }

  onSentBack(link: Link, request: Request, refusal: string): void {
    const held = this.#heldShard(request.shard, `${link.name}: ${refusal}`);
    held.from = link;
    held.againAtUs = this.#host.runtime.clock.monotonicUs() + REFUSED_AGAIN_US;
    held.add(request, true);
  }

  onLost(link: Link, { sent, unsent }: LostRequests, reason: string): void {
    const words = `${link.name}: ${reason}`;
    this.#host.onDeaf?.();
    this.#routes = this.#routes.map((route) => (route === link ? undefined : route));
    const againAtUs = this.#host.runtime.clock.monotonicUs() + LOST_AGAIN_US;
    const keep = (request: Request): void => {
      if (request.shard === NO_SHARD || isAbandoned(request)) return;
      const held = this.#heldShard(request.shard, words);
      held.againAtUs = againAtUs;
      held.add(request, true);
    };
    for (const request of sent) {
      if (request.effect === READS) keep(request);
      else {
        this.#host.budget.failed++;
        this.#host.onFailed();
        giveError(request, `ERR ${words}: outcome unknown, the command may have been executed`);
      }
    }
    for (const request of unsent) keep(request);
    for (const request of this.#stalls.ended(link)) this.#resend(request);
  }

  #heldShard(shard: number, reason: string): HeldShard {
    let held = this.#held.get(shard);
    if (held === undefined) {
      const { budget, runtime, busyNodes, routing } = this.#host;
      const nowUs = runtime.clock.monotonicUs();
      const { sinceUs = nowUs, untilUs = 0 } = this.#troubles.get(shard) ?? {};
      held = new HeldShard(budget, nowUs - untilUs < SAME_TROUBLE_US ? sinceUs : nowUs, () =>
        busyNodes.sinceBusyUs(routing.map.shards.at(shard)?.primary),
      );
      this.#held.set(shard, held);
      this.#routes[shard] = undefined;
      this.#host.onHeld();
    }
    held.reason = reason;
    return held;
  }

  /** Sends what was held, if it is known to whom, and all that was sent before has come back. */
  #tryAgain(shard: number, held: HeldShard): void {
    const { from } = held;
    if (from?.has(shard) === true) return;
    const link = this.#linkToPrimary(shard);
    if (link === undefined) return;
    this.#held.delete(shard);
    const nowUs = this.#host.runtime.clock.monotonicUs();
    this.#troubles.set(shard, { sinceUs: held.sinceUs, untilUs: nowUs });
    this.#routes[shard] = link;
    if (link === from) {
      encodeRequest(link.out, [CARRY_AGAIN, String(shard)]);
      link.add(NOBODY, 0, shard, READS, 1, nowUs);
    }
    for (const request of held.take()) link.submit(request);
  }

  #linkToPrimary(shard: number): Link | undefined {
    const { map, nodes } = this.#host.routing;
    const primary: NodeId | null | undefined = map.shards.at(shard)?.primary;
    const node = primary === null || primary === undefined ? undefined : nodes.get(primary);
    return node === undefined || node.state === 'down' ? undefined : this.#linkTo(node);
  }

  #linkTo(node: MapNode): Link {
    const { bootId } = node;
    let link = this.#links.get(bootId);
    const destination = this.#host.destinationOf(node);
    if (link === undefined || link.isReplacedBy(destination)) {
      this.#routes = this.#routes.map((route) => (route === link ? undefined : route));
      link = new Link(this.#host.runtime, destination, this);
      this.#links.set(bootId, link);
    }
    return link;
  }
}
