/**
 * A node's graceful shutdown. It hands each of its primary shards to a replica, which loses no
 * writes. If it has the last copy of a shard, or a tenant's writes would have too few replicas
 * without it, it waits until other nodes have copied its data. That is the last resort, because it
 * moves all of its copies, and full nodes evict keys for them. It then keeps redirecting briefly so
 * that clients move away, and finally sends away those that use only pipelines.
 *
 * Nodes are not told which others are stopping, so it may be handed a shard meanwhile, and hands
 * that on too. If two nodes return shards to each other, the one with the lower ID keeps them until
 * the other has left, and then has the last copy. A failback returns shards too, so that is no
 * reason to copy yet. If it leaves before it learns of a shard, the sender is still there.
 *
 * If all nodes stop together, soon none can take a shard over. So it waits only briefly after each
 * handover. Time in which a long request or its replication holds a shard up does not count, or
 * acknowledged writes would be lost.
 */
import type { NodeId, Shard, ShardId, ShardMap } from '../../model/index.ts';
import type { Log, Timer, Timers } from '../../base/runtime/index.ts';
import type { LastClients } from '../client-compat/last-clients.ts';
import type { MetaLink } from './meta-link.ts';
import type { Replication } from '../replication/index.ts';
import type { Routing } from '../routing/routing.ts';

/** How long to wait for the next handover. All of them take less, except on a busy machine. */
const HAND_OVER_MS = 3000;
/** Limits the copying, so that the whole shutdown fits in a service manager's stop timeout. */
const COPY_MS = 20_000;
/** Time for active clients to be redirected. */
const STAY_MS = 500;
/** The longest wait for the remaining clients to leave. */
const SEND_AWAY_MS = 4000;
/** Time for replicas to connect to a new primary. */
const RECONNECT_MS = 200;
/** How often it starts over. A rebalance may keep giving it shards. */
const ROUNDS_MAX = 4;
const TICK_MS = 100;
/** The number of polls before it stops waiting for copies. */
const COPY_TICKS = COPY_MS / TICK_MS;
/** The same for long requests and their replication, from when they first hold it up. */
const HELD_UP_TICKS = 30_000 / TICK_MS;

export interface ShutdownHost {
  readonly timers: Timers;
  readonly log: Log;
  readonly routing: Pick<Routing, 'self' | 'map' | 'nodes'>;
  readonly link: Pick<MetaLink, 'switchAway'>;
  readonly clients: Pick<LastClients, 'redirect' | 'sendAway' | 'haveLeft'>;
  /** Whether it can hand shards over. If not, other nodes may have them already. */
  readonly isOpen: boolean;
  /** Whether it saves the shards that it leads at its exit. */
  readonly savesShards: boolean;
  /** Whether other nodes must, and can, copy its data first. */
  mustStay(remains: (node: NodeId) => boolean): boolean;
  isHeldUp(): boolean;
  /** Asks the leader to move all copies off this node. */
  giveCopiesAway(): void;
}

/** Whether a shard that a replica could take over has a suspended write, or that replica is far behind. */
export function isHeldUp(
  replication: Pick<Replication, 'shards' | 'sources'>,
  suspensions: { mayChange(shard: ShardId): boolean },
): boolean {
  return [...replication.shards].some(
    (held) =>
      held.role === 'primary' &&
      held.goodReplicas > 0 &&
      (suspensions.mayChange(held.id) || replication.sources.isReplicaCatchingUp(held)),
  );
}

/** Whether it has a replica of a shard whose primary is down. That may be the last copy. */
function awaitsFailover({ map, nodes, self }: ShutdownHost['routing']): boolean {
  return map.shards.some(
    ({ primary, replicas }) =>
      replicas.includes(self) && (primary === null || nodes.get(primary)?.state === 'down'),
  );
}

export class GracefulShutdown {
  readonly #host: ShutdownHost;
  /** The shards whose handover is awaited. */
  readonly #shards = new Set<ShardId>();
  readonly #handedOver = new Set<ShardId>();
  readonly #mayBeStopping = new Set<NodeId>();
  #map: ShardMap;
  #roundsLeft = ROUNDS_MAX;
  #copyTicksLeft = COPY_TICKS;
  readonly #waiting: Array<() => void> = [];
  #phase: 'switching' | 'copying' | 'staying' | 'over' = 'switching';
  #timer: Timer | undefined;
  #ticksSinceHeldUp = 0;

  /** Starts the handovers. */
  constructor(host: ShutdownHost) {
    this.#host = host;
    const { routing, link, isOpen } = host;
    this.#map = routing.map;
    this.#timer = this.#awaitNext();
    const own = routing.map.shards.filter(
      ({ primary, replicas }) => isOpen && primary === routing.self && replicas.length > 0,
    );
    for (const { id } of own) this.#shards.add(id);
    if (own.length === 0) this.#switched(0);
    for (const { id } of own) {
      link.switchAway(id, (hasBegun) => {
        if (!hasBegun) this.#left(id);
      });
    }
  }

  /** Calls back when the node may exit. */
  whenOver(callback: () => void): void {
    if (this.#phase === 'over') callback();
    else this.#waiting.push(callback);
  }

  /** Ends the wait, because the whole cluster is stopping and no node will take over. */
  cutShort(): void {
    this.#timer?.cancel();
    this.#part();
  }

  /** To be called with each map. */
  mapChanged(): void {
    const { map, self } = this.#host.routing;
    const before = this.#map;
    this.#map = map;
    for (const { id, primary } of map.shards) {
      const former = before.shards.at(id)?.primary ?? null;
      if (former === null || former === primary) continue;
      if (former === self) this.#handedOver.add(id);
      else if (primary === self && this.#handedOver.has(id)) this.#returnedBy(former);
    }
    for (const { id, primary } of map.shards) if (primary !== self) this.#left(id);
    this.#handOn();
  }

  #returnedBy(node: NodeId): void {
    if (this.#host.savesShards || this.#mayBeStopping.has(node)) return;
    this.#mayBeStopping.add(node);
    // The other node's stay has just begun, and must end first.
    if (this.#phase === 'staying') this.#stay(STAY_MS);
  }

  /** Hands over the shards that it has received, or that were being moved before. */
  #handOn(): void {
    if (this.#phase === 'copying' || this.#phase === 'over') return;
    if (this.#host.savesShards || this.#roundsLeft <= 0) return;
    for (const shard of this.#led()) {
      const { id, learners } = shard;
      const to = this.#successorOf(shard);
      if (to === undefined || learners.length > 0 || this.#shards.has(id)) continue;
      this.#host.link.switchAway(id, (hasBegun) => hasBegun && this.#await(id), to);
    }
  }

  /** The shards that it leads and that have a remaining replica. */
  #led(): Shard[] {
    const { map, self } = this.#host.routing;
    return map.shards.filter((it) => it.primary === self && it.replicas.some(this.#remains));
  }

  /** False for a node that is known to leave. One that has its copies moved has no weight. */
  readonly #remains = (node: NodeId): boolean => {
    const { routing, savesShards } = this.#host;
    const { state, weight = 0 } = routing.nodes.get(node) ?? {};
    return state !== 'down' && (savesShards || weight > 0);
  };

  #mustStay(): boolean {
    return this.#host.mustStay(this.#remains);
  }

  /** Undefined if it keeps the shard for now. */
  #successorOf({ replicas }: Shard): NodeId | undefined {
    const live = replicas.filter(this.#remains);
    // A former primary is listed first.
    return (
      live.findLast((node) => !this.#mayBeStopping.has(node)) ??
      live.find((node) => node < this.#host.routing.self)
    );
  }

  #await(shard: ShardId): void {
    const { map, self } = this.#host.routing;
    if (this.#phase === 'copying' || this.#phase === 'over') return;
    if (map.shards[shard].primary !== self) return;
    if (this.#phase === 'staying') this.#roundsLeft--;
    this.#phase = 'switching';
    this.#shards.add(shard);
    this.#timer = this.#awaitNext();
  }

  #left(shard: ShardId): void {
    if (!this.#shards.delete(shard)) return;
    if (this.#shards.size === 0) this.#switched(STAY_MS);
    else if (this.#phase === 'switching') this.#timer = this.#awaitNext();
  }

  /** A new time limit for the next shard to leave. */
  #awaitNext(checks = HAND_OVER_MS / TICK_MS): Timer {
    this.#timer?.cancel();
    return this.#host.timers.after(TICK_MS, () => {
      if (this.#isHeldUp()) this.#timer = this.#awaitNext();
      else if (checks > 1) this.#timer = this.#awaitNext(checks - 1);
      else if (this.#mustStay()) this.#copy();
      else this.#part();
    });
  }

  #isHeldUp(): boolean {
    const isNow = this.#host.isHeldUp();
    if (isNow || this.#ticksSinceHeldUp > 0) this.#ticksSinceHeldUp++;
    return isNow && this.#ticksSinceHeldUp <= HELD_UP_TICKS;
  }

  /** @param stayMs how long to keep redirecting clients */
  #switched(stayMs: number): void {
    if (this.#phase !== 'switching') return;
    this.#host.clients.redirect();
    if (this.#mustStay()) this.#copyUnlessReconnected();
    else this.#stay(stayMs);
  }

  /** The replicas of a shard that it has just received are not connected yet. */
  #copyUnlessReconnected(): void {
    this.#phase = 'staying';
    this.#timer?.cancel();
    this.#timer = this.#host.timers.after(RECONNECT_MS, () => {
      if (this.#mustStay()) this.#copy();
      else if (this.#roundsLeft-- > 0) this.#stay(STAY_MS);
      else this.#part();
    });
  }

  #copy(): void {
    this.#phase = 'copying';
    this.#host.clients.redirect();
    this.#host.giveCopiesAway();
    this.#stayOnceCopied();
  }

  #stayOnceCopied(): void {
    this.#timer?.cancel();
    if (!this.#mustStay()) this.#stay(STAY_MS);
    else if (this.#copyTicksLeft-- <= 0) this.#partUncopied();
    else this.#timer = this.#host.timers.after(TICK_MS, () => this.#stayOnceCopied());
  }

  #partUncopied(): void {
    this.#host.log.write(
      'warn',
      `shutdown: other nodes have not taken over this node's shards within ${COPY_MS / 1000} s, so keys may be lost or writes refused`,
    );
    this.#part();
  }

  #stay(forMs: number): void {
    this.#phase = 'staying';
    this.#timer?.cancel();
    // A replica that stops at the same time must be seen to leave before this node counts on it.
    const leads = this.#led().length > 0;
    this.#timer = this.#host.timers.after(leads ? forMs + STAY_MS : forMs, () => {
      this.#host.clients.sendAway();
      this.#partOnceLeft(SEND_AWAY_MS / TICK_MS);
    });
  }

  #partOnceLeft(checks: number): void {
    const { timers, clients, routing, savesShards } = this.#host;
    const keeps = this.#led().some((shard) => this.#successorOf(shard) === undefined);
    const isReady = checks <= 0 || (clients.haveLeft() && !keeps && !awaitsFailover(routing));
    if (!savesShards && this.#mustStay()) this.#copyUnlessReconnected();
    else if (isReady && keeps && this.#roundsLeft > 1) this.#stopKeeping();
    else if (isReady && !this.#isHeldUp()) this.#part();
    else this.#timer = timers.after(TICK_MS, () => this.#partOnceLeft(checks - 1));
  }

  /** The nodes that returned shards are still there, so they were not stopping. */
  #stopKeeping(): void {
    this.#roundsLeft--;
    this.#mayBeStopping.clear();
    this.#stay(STAY_MS);
    this.#handOn();
  }

  #part(): void {
    this.#shards.clear();
    this.#phase = 'over';
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
