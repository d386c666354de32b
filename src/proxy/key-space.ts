/**
 * Routes the requests of one database and protocol version, over one shared connection to each
 * node. The connection itself is bound to the database, so a mix-up of replies cannot leak data
 * between tenants.
 *
 * - Requests for a shard reach its primary in arrival order, even across retries and splits.
 * - An unserved shard blocks only its own requests: see `held-shard.ts`.
 * - After a lost connection, a request that may have executed is retried only if it is a read. A
 *   repeated write could overwrite newer writes of other clients, so its client is disconnected.
 * - A key space for replica reads has no writes, so it may send a shard's requests to any copy.
 * - A slow command delays only its own client: see `stalls.ts`.
 */
import { splitsBetween, type MapNode, type NodeId, type Shard } from '../model/index.ts';
import { CARRY_AGAIN, movedSlotOf, type Routing } from '../node/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { FormerShards } from './former-shards.ts';
import { backoffMs, HeldShard, type HoldCounts } from './held-shard.ts';
import { UpstreamLink, type Destination, type LinkOwner, type LostRequests } from './link.ts';
import { livingAmong } from './node-links.ts';
import type { ReplicaChoice } from './replica-choice.ts';
import type { ProxyRuntime } from './request-errors.ts';
import { giveUp, isAbandoned, NO_SHARD, DISCARD_REPLY, READS, type Request } from './request.ts';
import type { InFlight } from './sent-requests.ts';
import { Stalls } from './stalls.ts';

/** The first retry delay after a primary has refused a request, and the one after its connection was lost. */
const REFUSED_AGAIN_MS = 5;
const LOST_AGAIN_US = 50_000;

export interface KeySpaceHost {
  readonly runtime: ProxyRuntime;
  readonly routing: Pick<Routing, 'map' | 'nodes' | 'shardBySlot'>;
  readonly busyNodes: { sinceBusyUs(node: NodeId | null | undefined): number };
  readonly counts: HoldCounts;
  readonly inFlight: InFlight;
  /** Undefined: all requests go to primaries. */
  readonly replicas: ReplicaChoice | undefined;
  /** See `longHoldMsOf`. */
  longHoldMs(): number;
  /** Whether nodes understand a `CARRY.AGAIN` that names slots. */
  namesSlots(): boolean;
  /** For connections in this database. */
  destinationOf(node: MapNode): Destination;
  /** The link has output, and must be flushed at the end of this turn of the event loop. */
  onWritten(link: UpstreamLink): void;
  /** Requests are held: `tick` is to be called until none are. */
  onHeld(): void;
  /** A request has failed because its node did not serve it. */
  onFailed(waitedUs?: number): void;
  /** A connection was lost, so pushes may have been missed. */
  onDeaf?(): void;
}

export class KeySpace implements LinkOwner {
  /** Unique within the proxy. */
  readonly id: number;
  /** Requests so far. */
  requests = 0;
  readonly #host: KeySpaceHost;
  readonly #links = new Map<string, UpstreamLink>();
  /** Cached routes by shard. Undefined: not looked up yet, or the shard is held. */
  #routes: Array<UpstreamLink | undefined> = [];
  readonly #held = new Map<number, HeldShard>();
  readonly #stalls = new Stalls({
    newLink: (bootId) => {
      const node = [...this.#host.routing.nodes.values()].find((it) => it.bootId === bootId);
      return node && new UpstreamLink(this.#host.runtime, this.#host.destinationOf(node), this);
    },
    replace: (bootId, successor) => {
      this.#links.set(bootId, successor);
      this.#routes = [];
      this.#host.onDeaf?.();
    },
    resend: (request) => this.#resend(request),
    takeReturned: (link, matches) =>
      [...this.#held.values()].flatMap((held) => (held.from === link ? held.takeOut(matches) : [])),
  });
  #tickedUs = 0;
  /** A new map restarts the backoff, because its nodes are about to serve. */
  #mapChangedUs = 0;
  /** When each shard's held requests were last sent. */
  readonly #resentUs = new Map<number, number>();
  /** The arrival of the newest request that was counted as late. */
  #countedUs = -Infinity;
  /** The shards of the last map. */
  #shards: readonly Shard[];
  readonly #formers = new FormerShards();

  constructor(host: KeySpaceHost, id: number) {
    this.#host = host;
    this.id = id;
    this.#shards = host.routing.map.shards;
  }

  get inFlight(): InFlight {
    return this.#host.inFlight;
  }

  /** The time of the last request. */
  get usedUs(): number {
    return Math.max(0, ...[...this.#links.values()].map((link) => link.usedUs));
  }

  /** The link for a shard's requests, or undefined if they must be held. */
  routeTo(shard: number): UpstreamLink | undefined {
    return this.#routes[shard] ?? this.#findRoute(shard);
  }

  #findRoute(shard: number): UpstreamLink | undefined {
    if (this.#held.has(shard)) return undefined;
    const link = this.#linkToShard(shard);
    this.#routes[shard] = link;
    return link;
  }

  /** The slots of a shard or a former shard. */
  #shardOf(shard: number): Shard | undefined {
    return this.#formers.get(shard) ?? this.#host.routing.map.shards.at(shard);
  }

  /** The shard whose nodes get a queue's requests. */
  #targetOf(shard: number): Shard | undefined {
    const { map, shardBySlot } = this.#host.routing;
    const slot = this.#formers.slotOf(shard);
    return map.shards.at(slot === undefined ? shard : shardBySlot[slot]);
  }

  #formersBefore(shard: number): number[] {
    const slots = this.#shardOf(shard);
    return slots === undefined ? [] : this.#formers.before(shard, slots);
  }

  #isInUse(shard: number): boolean {
    return this.#held.has(shard) || [...this.#links.values()].some((link) => link.has(shard));
  }

  /** Gives the requests for a shard that has been split a queue of their own. */
  #retire(whole: Shard): void {
    if (!this.#isInUse(whole.id) && !this.#stalls.has(whole.id)) return;
    const former = this.#formers.add(whole);
    for (const link of this.#links.values()) link.reassign(whole.id, former);
    this.#stalls.reassign(whole.id, former);
    const held = this.#held.get(whole.id);
    this.#held.delete(whole.id);
    if (held !== undefined) this.#held.set(former, held);
  }

  /** Whether a request for the shard would be held, or join too many in flight. */
  isCongested(shard: number): boolean {
    return this.routeTo(shard)?.isFull !== false;
  }

  /** Sends a request, or holds it. */
  submit(request: Request): void {
    const link = this.routeTo(request.shard);
    if (link === undefined) this.#heldShard(request.shard).add(request, false);
    else link.submit(request);
  }

  /** Resubmits a request that a node left unread, ahead of those held since. */
  #resend(request: Request): void {
    if (isDropped(request)) return;
    const again = { ...request, sinceUs: this.#host.runtime.clock.monotonicUs() };
    const link = this.routeTo(request.shard);
    if (link === undefined) this.#heldShard(request.shard).add(again, true);
    else link.submit(again);
  }

  /** Pings all primaries, connecting where necessary. */
  touch(nowUs: number): void {
    const primaries = new Set(this.#host.routing.map.shards.map(({ primary }) => primary));
    for (const id of primaries) {
      const node = id === null ? undefined : this.#host.routing.nodes.get(id);
      if (node === undefined || node.state === 'down') continue;
      const link = this.#linkTo(node);
      encodeRequest(link.out, ['PING']);
      link.add(DISCARD_REPLY, 0, NO_SHARD, READS, 1, nowUs);
    }
  }

  /** The size of its unanswered and held requests. */
  get bytes(): number {
    const queues = [...this.#links.values(), ...this.#held.values()];
    return queues.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** Whether any request awaits its reply. */
  get isBusy(): boolean {
    return this.#stalls.isWaiting || [...this.#links.values()].some((link) => !link.isIdle);
  }

  /** To be called several times a second, and more often while it holds requests. */
  tick(nowUs: number): void {
    const tickedUs = this.#tickedUs;
    this.#tickedUs = nowUs;
    if (this.#host.replicas?.tick(nowUs) === true) this.#routes = [];
    for (const link of this.#links.values()) link.tick(nowUs);
    this.#stalls.tick(this.#links, nowUs);
    for (const former of this.#formers.open) {
      if (!this.#isInUse(former)) this.#formers.close(former);
    }
    const countedUs = this.#countedUs;
    const onLate = ({ sinceUs }: Request): void => {
      if (sinceUs > countedUs) this.#host.onFailed(this.#host.counts.holdMs() * 1000);
      this.#countedUs = Math.max(this.#countedUs, sinceUs);
    };
    for (const [shard, held] of this.#held) {
      // Expire by the previous tick's time, so that a stalled proxy retries once more.
      held.expire(tickedUs, this.#host.longHoldMs(), onLate);
      if (nowUs >= held.againAtUs) this.#tryAgain(shard, held);
      else if (nowUs >= held.readsAgainAtUs) this.#tryReads(shard, held);
    }
  }

  /** Resets the routes and closes the links to nodes that are gone. */
  mapChanged(): void {
    this.#mapChangedUs = this.#host.runtime.clock.monotonicUs();
    this.#routes = [];
    const { shards } = this.#host.routing.map;
    for (const whole of splitsBetween(this.#shards, shards).keys()) this.#retire(whole);
    this.#shards = shards;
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
    for (const held of this.#held.values()) held.take().forEach(giveUp);
    this.#held.clear();
  }

  onWritten(link: UpstreamLink): void {
    this.#host.onWritten(link);
  }

  onSentBack(link: UpstreamLink, returned: Request, refusal: string): void {
    if (this.#stalls.keeps(link, returned)) return;
    const nowUs = this.#host.runtime.clock.monotonicUs();
    const sentUs = Math.max(returned.sinceUs, this.#resentUs.get(returned.shard) ?? 0);
    // Time behind long work at the node does not count: a handover may have waited for the same work.
    const wasBlocked = nowUs - sentUs > (this.#host.counts.holdMs() * 1000) / 3;
    const request = wasBlocked ? { ...returned, sinceUs: nowUs } : returned;
    const [held, target] = [this.#heldShard(request.shard), this.#targetOf(request.shard)];
    const isFirst = held.from === undefined;
    if (isFirst) {
      const sinceUs = Math.max(request.sinceUs, this.#mapChangedUs);
      const waitedUs = request.effect === READS ? 0 : nowUs - sinceUs;
      held.againAtUs = nowUs + backoffMs(REFUSED_AGAIN_MS, waitedUs) * 1000;
    }
    held.readsAgainAtUs = nowUs + REFUSED_AGAIN_MS * 1000;
    held.from = link;
    this.#leaveOut(link, target?.id);
    if (isFirst && this.#spansPrimaries(request, movedSlotOf(refusal))) {
      this.#host.onFailed();
      giveUp(request);
    } else held.add(request, true);
  }

  /** Notes a `MOVED`. A request from before a split may have keys at two primaries, and none can serve it. */
  #spansPrimaries(request: Request, movedSlot: number | undefined): boolean {
    if (movedSlot === undefined) return false;
    const { map, shardBySlot } = this.#host.routing;
    const slots = [movedSlot, this.#formers.moved(request, movedSlot) ?? movedSlot];
    const [one, other] = slots.map((slot) => map.shards.at(shardBySlot[slot])?.primary);
    return one !== other;
  }

  onLost(link: UpstreamLink, { sent, unsent }: LostRequests): void {
    this.#host.onDeaf?.();
    this.#leaveOut(link);
    this.#routes = this.#routes.map((route) => (route === link ? undefined : route));
    const { counts, runtime } = this.#host;
    for (const write of sent.filter(({ effect }) => effect !== READS)) {
      counts.unanswered++;
      this.#host.onFailed();
      giveUp(write);
    }
    const againAtUs = runtime.clock.monotonicUs() + LOST_AGAIN_US;
    for (const request of [...sent.filter(({ effect }) => effect === READS), ...unsent]) {
      if (isDropped(request)) continue;
      const held = this.#heldShard(request.shard);
      held.againAtUs = againAtUs;
      held.readsAgainAtUs = Infinity;
      // Time behind another client's write that has waited for replicas does not count.
      held.add({ ...request, sinceUs: Math.max(request.sinceUs, link.waitedAtUs) }, true);
    }
    for (const request of this.#stalls.ended(link)) this.#resend(request);
  }

  #leaveOut(link: UpstreamLink, shard?: number): void {
    const { replicas } = this.#host;
    if (replicas === undefined) return;
    for (const [bootId, it] of this.#links) if (it === link) replicas.leaveOut(bootId, shard);
  }

  #heldShard(shard: number): HeldShard {
    let held = this.#held.get(shard);
    if (held === undefined) {
      const { counts, busyNodes, routing, runtime } = this.#host;
      // The last busy notice of another node that still had earlier requests for the shard's keys.
      let busyAtUs = -Infinity;
      held = new HeldShard(counts, () => {
        const nowUs = runtime.clock.monotonicUs();
        const earlier = this.#formersBefore(shard);
        const awaited = [...this.#links.values()].filter((it) =>
          earlier.some((former) => it.has(former)),
        );
        if (held?.from?.has(shard) === true) awaited.push(held.from);
        for (const link of awaited) busyAtUs = Math.max(busyAtUs, nowUs - link.sinceBusyUs(true));
        const primary = routing.map.shards.at(shard)?.primary;
        return Math.min(nowUs - busyAtUs, busyNodes.sinceBusyUs(primary));
      });
      this.#held.set(shard, held);
      this.#routes[shard] = undefined;
      // Its `CARRY.AGAIN` covers its parts too, so they must have nothing in flight behind it.
      if (this.#formers.reopen(shard)) this.#routes = [];
      this.#host.onHeld();
    }
    return held;
  }

  /** Sends the held requests once there is a primary and all earlier ones have been returned. */
  #tryAgain(shard: number, held: HeldShard): void {
    const { from } = held;
    if (from?.has(shard) === true) return;
    const link = this.#linkToShard(shard);
    if (link === undefined) return;
    this.#held.delete(shard);
    this.#routes[shard] = link;
    if (link === from) this.#reopen(link, shard);
    const nowUs = this.#host.runtime.clock.monotonicUs();
    this.#resentUs.set(shard, nowUs);
    // If one is returned, its time behind long work still does not count.
    const busyAtUs = nowUs - held.sinceBusyUs();
    for (const request of held.take())
      link.submit({ ...request, shard, sinceUs: Math.max(request.sinceUs, busyAtUs) });
  }

  /** Sends the reads that need not wait for the backoff of the writes. */
  #tryReads(shard: number, held: HeldShard): void {
    const link = held.from;
    if (link === undefined || link.has(shard)) return;
    const reads = link === this.#linkToShard(shard) ? held.takeReads() : [];
    if (reads.length === 0) return;
    this.#reopen(link, shard);
    this.#resentUs.set(shard, this.#host.runtime.clock.monotonicUs());
    for (const request of reads) link.submit({ ...request, shard });
  }

  /** Tells a node that has returned requests for the shard to serve the next ones. */
  #reopen(link: UpstreamLink, shard: number): void {
    const { id = shard, slotFirst = 0, slotLast = 0 } = this.#shardOf(shard) ?? {};
    const words = this.#host.namesSlots() ? [id, slotFirst, slotLast] : [id];
    encodeRequest(link.out, [CARRY_AGAIN, ...words.map(String)]);
    link.add(DISCARD_REPLY, 0, shard, READS, 1, this.#host.runtime.clock.monotonicUs());
  }

  #linkToShard(shard: number): UpstreamLink | undefined {
    const { nodes } = this.#host.routing;
    if (this.#formersBefore(shard).length > 0) return undefined;
    const current = this.#targetOf(shard);
    const replica = current && this.#host.replicas?.of(current);
    if (replica !== undefined) return this.#linkTo(replica);
    const primary = current?.primary;
    const node = primary === null || primary === undefined ? undefined : nodes.get(primary);
    return node === undefined || node.state === 'down' ? undefined : this.#linkTo(node);
  }

  #linkTo(node: MapNode): UpstreamLink {
    const { bootId } = node;
    let link = this.#links.get(bootId);
    if (link === undefined) {
      link = new UpstreamLink(this.#host.runtime, this.#host.destinationOf(node), this);
      this.#links.set(bootId, link);
    }
    return link;
  }
}

/** Gives up a request that is not to be sent again, and returns whether it is one. */
function isDropped(request: Request): boolean {
  if (request.shard !== NO_SHARD && !isAbandoned(request)) return false;
  giveUp(request);
  return true;
}
