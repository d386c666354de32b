/**
 * Chooses what precedes the end of a process. A proxy drains, and a node hands its shards over
 * (`parting.ts`), unless the whole cluster stops.
 */
import type { Push } from '../../model/index.ts';
import type { Parting } from './parting.ts';
import type { Routing } from './routing.ts';

/**
 * Whether this node is back from `cluster stop` and others are not. No replicas are made until they
 * are, so a node that stops again saves its shards without waiting for any.
 */
export function isResuming({ map, nodes, self }: Pick<Routing, 'map' | 'nodes' | 'self'>): boolean {
  const alone = map.shards.filter(
    ({ replicas, learners }) => replicas.length + learners.length === 0,
  );
  return (
    alone.some(({ primary, epoch, resumed }) => primary === self && resumed?.at === epoch) &&
    alone.some(({ primary }) => primary !== null && nodes.get(primary)?.state === 'down')
  );
}

export interface StoppingHost {
  readonly front: { drain(done: () => void): void } | undefined;
  readonly warmRestart: { whenLoaded(callback: () => void): void } | undefined;
}

export class Stopping {
  /** Whether the node stops with the whole cluster, and so keeps its shards. */
  isOrdered = false;
  readonly #node: StoppingHost;
  readonly #beginParting: () => Parting | undefined;
  #parting: Parting | undefined;

  /** @param beginParting gives undefined if the node has not started */
  constructor(node: StoppingHost, beginParting: () => Parting | undefined) {
    this.#node = node;
    this.#beginParting = beginParting;
  }

  /** Calls `end` once the process may leave the cluster. */
  stop(end: () => void): void {
    const { front, warmRestart } = this.#node;
    if (front !== undefined) front.drain(end);
    else if (warmRestart === undefined) this.#part(end);
    else warmRestart.whenLoaded(() => this.#part(end));
  }

  #part(end: () => void): void {
    if (!this.isOrdered) this.#parting ??= this.#beginParting();
    if (this.#parting === undefined) end();
    else this.#parting.whenOver(end);
  }

  /** @returns whether the order takes effect now */
  order({ mapEpoch }: Push<'stop'>, ownMapEpoch: number): boolean {
    if (this.isOrdered || ownMapEpoch < mapEpoch) return false;
    this.isOrdered = true;
    this.#parting?.cutShort();
    return true;
  }

  mapChanged(): void {
    this.#parting?.mapChanged();
  }
}
