/**
 * A node's graceful shutdown. It hands each of its primary shards to a replica, which loses no
 * writes. If it still leads a shard, or a tenant's writes would have too few replicas without it,
 * it waits until other nodes have copied its data. It then keeps redirecting briefly so that
 * clients move away, and finally sends away those that use only pipelines.
 *
 * Nodes do not know which others are stopping, so it may be handed a shard meanwhile, and then waits
 * for copies too. If it leaves before it learns of that shard, the node that handed it over is still
 * there to get it back.
 *
 * If all nodes stop together, soon none can take a shard over. So it waits only briefly after each
 * handover. Time in which a long request or its replication holds a shard up does not count, or
 * acknowledged writes would be lost.
 */
import type { ShardId } from '../../model/index.ts';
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
  /** Whether other nodes must, and can, copy its data first. */
  mustStay(): boolean;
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
  #copyTicksLeft = COPY_TICKS;
  readonly #waiting: Array<() => void> = [];
  #phase: 'switching' | 'copying' | 'staying' | 'over' = 'switching';
  #timer: Timer | undefined;
  #ticksSinceHeldUp = 0;

  /** Starts the handovers. */
  constructor(host: ShutdownHost) {
    this.#host = host;
    const { routing, link, isOpen } = host;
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
    for (const { id, primary } of map.shards) if (primary !== self) this.#left(id);
    if (this.#phase === 'staying' && this.#host.mustStay()) this.#copy();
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
      else if (this.#host.mustStay()) this.#switched(0);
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
    if (this.#host.mustStay()) this.#copy();
    else this.#stay(stayMs);
  }

  #copy(): void {
    this.#phase = 'copying';
    this.#host.giveCopiesAway();
    this.#stayOnceCopied();
  }

  #stayOnceCopied(): void {
    this.#timer?.cancel();
    if (!this.#host.mustStay()) this.#stay(STAY_MS);
    else if (this.#copyTicksLeft-- <= 0) this.#partUncopied();
    else this.#timer = this.#host.timers.after(TICK_MS, () => this.#stayOnceCopied());
  }

  #partUncopied(): void {
    this.#host.log.write(
      'warn',
      `shutdown: other nodes have not taken over this node's shards within ${COPY_MS / 1000} s, so keys may be lost or writes refused. Drain a node before you stop it.`,
    );
    this.#part();
  }

  #stay(forMs: number): void {
    this.#phase = 'staying';
    this.#timer?.cancel();
    this.#timer = this.#host.timers.after(forMs, () => {
      this.#host.clients.sendAway();
      this.#partOnceLeft(SEND_AWAY_MS / TICK_MS);
    });
  }

  #partOnceLeft(checks: number): void {
    const { timers, clients, routing } = this.#host;
    const isReady = checks <= 0 || (clients.haveLeft() && !awaitsFailover(routing));
    if (isReady && !this.#isHeldUp()) this.#part();
    else this.#timer = timers.after(TICK_MS, () => this.#partOnceLeft(checks - 1));
  }

  #part(): void {
    this.#shards.clear();
    this.#phase = 'over';
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
