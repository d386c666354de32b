/**
 * What a node does before it ends in order. Each shard that it is the primary of goes to a replica, by
 * a planned switch, which loses nothing. Where it has the last copy of anything, or a tenant's writes wait
 * for replicas and would have too few without it, others copy what it holds first. Then it stays for a
 * moment and redirects, so that clients have gone when it does. Who sends nothing but pipelines is sent away
 * at last.
 *
 * Where all nodes end together there is soon nobody to take a shard over, so it waits for a short
 * time after each that has left, and only for those shards that it had at first.
 */
import type { ShardId } from '../../cluster/index.ts';
import type { Timer, Timers } from '../../runtime/index.ts';
import type { LastClients } from '../client-compat/last-clients.ts';
import type { MetaLink } from './meta-link.ts';
import type { Routing } from './routing.ts';

/** How long to wait for the next shard to leave. All take less, but on a busy machine. */
const HAND_OVER_MS = 3000;
/** Copies take as long as their data: with the rest, less than service managers wait for a process. */
const COPY_MS = 20_000;
/** Clients that send anything learn in it where to go. */
const STAY_MS = 500;
/** The rest learn it in this, at most. */
const SEND_AWAY_MS = 4000;
const LOOK_MS = 100;
/** It has looked so often in vain whether others have what it holds. */
const COPY_LOOKS = COPY_MS / LOOK_MS;

export interface PartingHost {
  readonly timers: Timers;
  readonly routing: Pick<Routing, 'self' | 'map'>;
  readonly link: Pick<MetaLink, 'switchAway'>;
  readonly clients: Pick<LastClients, 'redirect' | 'sendAway' | 'haveLeft'>;
  /** Whether it acts as a primary: else others may have its shards already. */
  readonly isOpen: boolean;
  /** Whether others are to have what it holds first, and can. */
  isMissed(): boolean;
  /** Has the leader move all copies away from this node. */
  giveCopiesAway(): void;
}

export class Parting {
  readonly #host: PartingHost;
  readonly #shards = new Set<ShardId>();
  readonly #waiting: Array<() => void> = [];
  #phase: 'switching' | 'copying' | 'staying' | 'over' = 'switching';
  #timer: Timer | undefined;

  /** Begins. */
  constructor(host: PartingHost) {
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

  /** Calls once the node may end. */
  whenOver(callback: () => void): void {
    if (this.#phase === 'over') callback();
    else this.#waiting.push(callback);
  }

  /** The whole cluster stops, so nobody will take anything over. */
  cutShort(): void {
    this.#timer?.cancel();
    this.#part();
  }

  /** To be called with each map. */
  mapChanged(): void {
    const { map, self } = this.#host.routing;
    for (const { id, primary } of map.shards) if (primary !== self) this.#left(id);
  }

  #left(shard: ShardId): void {
    if (!this.#shards.delete(shard)) return;
    if (this.#shards.size === 0) this.#switched(STAY_MS);
    else if (this.#phase === 'switching') this.#timer = this.#awaitNext();
  }

  /** A new time limit for the next shard to leave. */
  #awaitNext(): Timer {
    this.#timer?.cancel();
    return this.#host.timers.after(HAND_OVER_MS, () => {
      if (this.#host.isMissed()) this.#switched(0);
      else this.#part();
    });
  }

  /** @param stayMs for clients that it has served until now */
  #switched(stayMs: number): void {
    if (this.#phase !== 'switching') return;
    this.#host.clients.redirect();
    if (!this.#host.isMissed()) {
      this.#stay(stayMs);
      return;
    }
    this.#phase = 'copying';
    this.#host.giveCopiesAway();
    this.#stayOnceCopied(COPY_LOOKS);
  }

  #stayOnceCopied(looks: number): void {
    this.#timer?.cancel();
    if (!this.#host.isMissed()) this.#stay(STAY_MS);
    else if (looks === 0) this.#part();
    else this.#timer = this.#host.timers.after(LOOK_MS, () => this.#stayOnceCopied(looks - 1));
  }

  #stay(forMs: number): void {
    this.#phase = 'staying';
    this.#timer?.cancel();
    this.#timer = this.#host.timers.after(forMs, () => {
      this.#host.clients.sendAway();
      this.#partOnceLeft(SEND_AWAY_MS / LOOK_MS);
    });
  }

  #partOnceLeft(looks: number): void {
    const { timers, clients } = this.#host;
    if (looks === 0 || clients.haveLeft()) this.#part();
    else this.#timer = timers.after(LOOK_MS, () => this.#partOnceLeft(looks - 1));
  }

  #part(): void {
    this.#shards.clear();
    this.#phase = 'over';
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
