/**
 * A node's graceful shutdown. Its primary shards are handed to replicas, which loses no writes. If
 * it has the last copy of a shard, or a tenant's writes would have too few replicas without it, it
 * waits until other nodes have copied its data. It then keeps redirecting briefly so that clients
 * move away, and finally sends away those that use only pipelines.
 *
 * Until its exit it keeps asking the leader what to wait for, because other nodes may stop meanwhile
 * (`meta/controller/moves/shutdowns.ts`). Below feature version 4 it decides alone, and requests the
 * handovers itself.
 *
 * The leader may be stopping too, so it waits only briefly after each handover. Time in which a long
 * request or its replication holds a shard up does not count, or acknowledged writes would be lost.
 */
import type { ShardId, ShardMap, ShutdownAnswer } from '../../model/index.ts';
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
/** How long it waits for a new leader after a failed call. It may still have to save its data. */
const LEADERLESS_MS = 4000;
/** How often it goes back to waiting for handovers, as after a failover to it. */
const ROUNDS_MAX = 3;
const TICK_MS = 100;
/** The number of polls before it stops waiting for copies. */
const COPY_TICKS = COPY_MS / TICK_MS;
/** The same for long requests and their replication, from when they first hold it up. */
const HELD_UP_TICKS = 30_000 / TICK_MS;

type Phase = 'switching' | 'copying' | 'staying' | 'over';

export interface ShutdownHost {
  readonly timers: Timers;
  readonly log: Log;
  readonly routing: Pick<Routing, 'self' | 'map'>;
  readonly link: Pick<MetaLink, 'switchAway' | 'announceShutdown'>;
  readonly clients: Pick<LastClients, 'redirect' | 'sendAway' | 'haveLeft'>;
  /** Whether it can hand shards over. If not, other nodes may have them already. */
  readonly isOpen: boolean;
  /** Whether the leader plans the handovers and copies. */
  readonly isAnnounced: boolean;
  /** Whether it saves the shards that it leads at its exit. */
  readonly savesData: boolean;
  /** Whether other nodes must, and can, copy its data first, as far as the node itself can tell. */
  mustStay(): boolean;
  isHeldUp(phase: Phase): boolean;
  awaitsFailover(): boolean;
  /** Asks the leader to move all copies off this node. */
  giveCopiesAway(): void;
}

/**
 * Whether suspended work uses a shard that a replica could take over, or that replica is far behind.
 * Shards without a replica count while they are copied. Once no handover is expected, only writes count.
 */
export function isHeldUp(
  replication: Pick<Replication, 'shards' | 'sources'>,
  suspensions: Record<'uses' | 'mayChange', (shard: ShardId) => boolean>,
  phase: Phase,
): boolean {
  return [...replication.shards].some(
    (held) =>
      held.role === 'primary' &&
      (phase === 'copying' || held.goodReplicas > 0) &&
      (suspensions[phase === 'staying' ? 'mayChange' : 'uses'](held.id) ||
        replication.sources.isReplicaCatchingUp(held)),
  );
}

/** Whether a failover has sealed one of its copies. If it left now, it might be promoted unawares. */
export function awaitsFailover({ shards }: Pick<Replication, 'shards'>, map: ShardMap): boolean {
  return [...shards].some(({ id, epochMin }) => epochMin > map.shards[id].epoch);
}

export class GracefulShutdown {
  readonly #host: ShutdownHost;
  /** The shards that it led at the start, and has not handed over yet. */
  readonly #shards = new Set<ShardId>();
  readonly #waiting: Array<() => void> = [];
  #phase: Phase = 'switching';
  #timer: Timer | undefined;
  #roundsLeft = ROUNDS_MAX;
  #copyTicksLeft = COPY_TICKS;
  #ticksSinceHeldUp = 0;
  #givesCopiesAway = false;
  #answer: ShutdownAnswer | undefined;
  /** Set while its calls fail. */
  #leaderlessTimer: Timer | undefined;
  #isLeaderLost = false;
  /** Undefined while a call is in flight. */
  #askTimer: Timer | undefined;
  /** The epoch of its map when it made the last call that has ended. */
  #askedAtEpoch = -1;

  /** Starts the handovers. */
  constructor(host: ShutdownHost) {
    this.#host = host;
    const { routing, link, isOpen, isAnnounced } = host;
    this.#timer = this.#awaitNext();
    const own = routing.map.shards.filter(
      ({ primary, replicas }) => isOpen && primary === routing.self && replicas.length > 0,
    );
    for (const { id } of own) this.#shards.add(id);
    if (own.length === 0) this.#switched(0);
    if (isAnnounced) {
      this.#ask();
      return;
    }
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
    this.#end();
  }

  /** To be called with each map. */
  mapChanged(): void {
    const { map, self } = this.#host.routing;
    for (const { id, primary } of map.shards) if (primary !== self) this.#left(id);
    if (this.#askTimer !== undefined) this.#ask();
  }

  #ask(): void {
    const { link, routing, timers, savesData } = this.#host;
    const { epoch } = routing.map;
    this.#askTimer?.cancel();
    this.#askTimer = undefined;
    link.announceShutdown(savesData, (answer) => {
      if (this.#phase === 'over') return;
      this.#askedAtEpoch = epoch;
      this.#askTimer = timers.after(routing.map.epoch === epoch ? TICK_MS : 0, () => this.#ask());
      if (answer !== undefined) this.#take(answer);
      else this.#leaderlessTimer ??= timers.after(LEADERLESS_MS, () => (this.#isLeaderLost = true));
    });
  }

  #take(answer: ShutdownAnswer): void {
    this.#answer = answer;
    this.#leaderlessTimer?.cancel();
    this.#leaderlessTimer = undefined;
    this.#isLeaderLost = false;
    if (answer.handovers === 0) {
      this.#switched(STAY_MS);
    } else if (this.#phase === 'staying' && this.#roundsLeft-- > 0) {
      this.#phase = 'switching';
      this.#timer = this.#awaitNext();
    }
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
      else if (this.#mustStay()) this.#switched(0);
      else this.#part();
    });
  }

  #isHeldUp(): boolean {
    const isNow = this.#host.isHeldUp(this.#phase);
    if (isNow || this.#ticksSinceHeldUp > 0) this.#ticksSinceHeldUp++;
    return isNow && this.#ticksSinceHeldUp <= HELD_UP_TICKS;
  }

  #mustStay(): boolean {
    return !this.#isLeaderLost && this.#isNeeded();
  }

  #isNeeded(): boolean {
    if (this.#answer === undefined) return this.#host.mustStay();
    const { hasLastCopy, mayHaveLastCopy, isNeededForWrites } = this.#answer;
    return (
      isNeededForWrites || (this.#leaderlessTimer === undefined ? mayHaveLastCopy : hasLastCopy)
    );
  }

  /** @param stayMs how long to keep redirecting clients */
  #switched(stayMs: number): void {
    if (this.#phase !== 'switching') return;
    this.#host.clients.redirect();
    if (this.#mustStay()) this.#stayOnceCopied();
    else this.#stay(stayMs);
  }

  #stayOnceCopied(): void {
    const host = this.#host;
    this.#phase = 'copying';
    this.#timer?.cancel();
    // Full nodes evict keys for every copy. The leader moves the last ones by itself.
    const mustEmpty = host.isAnnounced ? this.#answer?.isNeededForWrites : host.mustStay();
    if (mustEmpty === true && !this.#givesCopiesAway) {
      this.#givesCopiesAway = true;
      host.giveCopiesAway();
    }
    if (!this.#mustStay()) this.#stay(STAY_MS);
    else if (!this.#isHeldUp() && this.#copyTicksLeft-- <= 0) this.#part();
    else this.#timer = host.timers.after(TICK_MS, () => this.#stayOnceCopied());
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
    const { timers, clients, routing, isAnnounced, isOpen } = this.#host;
    const isUpToDate = !isAnnounced || !isOpen || this.#askedAtEpoch === routing.map.epoch;
    const isReady =
      checks <= 0 || (clients.haveLeft() && isUpToDate && !this.#host.awaitsFailover());
    // It may have become a replica since the last check, or others may have stopped.
    if (this.#answer !== undefined && this.#mustStay()) this.#stayOnceCopied();
    else if (isReady && !this.#isHeldUp()) this.#part();
    else this.#timer = timers.after(TICK_MS, () => this.#partOnceLeft(checks - 1));
  }

  #part(): void {
    if (this.#isNeeded()) {
      this.#host.log.write(
        'warn',
        "shutdown: other nodes have not taken over this node's shards, so keys may be lost or writes refused",
      );
    }
    this.#end();
  }

  #end(): void {
    this.#timer?.cancel();
    this.#leaderlessTimer?.cancel();
    this.#askTimer?.cancel();
    this.#askTimer = undefined;
    this.#shards.clear();
    this.#phase = 'over';
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
