/**
 * Chooses what precedes the end of a process. A proxy drains, and a node hands its shards over
 * (`graceful-shutdown.ts`), unless the whole cluster stops.
 */
import type { Push } from '../../model/index.ts';
import type { GracefulShutdown } from './graceful-shutdown.ts';
import type { Routing } from '../routing/routing.ts';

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
  readonly proxyHook: { drain(done: () => void): void } | undefined;
  readonly warmRestart: { whenLoaded(callback: () => void): void } | undefined;
}

export class Stopping {
  /** Whether the node stops with the whole cluster, and so keeps its shards. */
  isOrdered = false;
  readonly #node: StoppingHost;
  readonly #beginShutdown: () => GracefulShutdown | undefined;
  #gracefulShutdown: GracefulShutdown | undefined;

  /** @param beginShutdown gives undefined if the node has not started */
  constructor(node: StoppingHost, beginShutdown: () => GracefulShutdown | undefined) {
    this.#node = node;
    this.#beginShutdown = beginShutdown;
  }

  get isHandingOver(): boolean {
    return this.#gracefulShutdown !== undefined;
  }

  /** Calls `end` once the process may leave the cluster. */
  stop(end: () => void): void {
    const { proxyHook, warmRestart } = this.#node;
    if (proxyHook !== undefined) proxyHook.drain(end);
    else if (warmRestart === undefined) this.#part(end);
    else warmRestart.whenLoaded(() => this.#part(end));
  }

  #part(end: () => void): void {
    if (!this.isOrdered) this.#gracefulShutdown ??= this.#beginShutdown();
    if (this.#gracefulShutdown === undefined) end();
    else this.#gracefulShutdown.whenOver(end);
  }

  /** @returns whether the order takes effect now */
  order({ mapEpoch }: Push<'stop'>, ownMapEpoch: number): boolean {
    if (this.isOrdered || ownMapEpoch < mapEpoch) return false;
    this.isOrdered = true;
    this.#gracefulShutdown?.cutShort();
    return true;
  }

  mapChanged(): void {
    this.#gracefulShutdown?.mapChanged();
  }
}
