/**
 * Batches the handovers of shards that move to the same node or leave the same node. Each handover
 * blocks clients and makes them reload the map, whichever shards they use.
 */
import { TOGETHER_WITHIN_MS, type Move } from '../../../model/index.ts';

export class JointHandover {
  readonly #copiesMax: number;
  /** When each move's target caught up, as of the previous tick. */
  #readyAtUs: ReadonlyMap<number, number> = new Map();
  #readyNow = new Map<number, number>();

  /** @param copiesMax concurrent copies per node; pending moves beyond that are not waited for */
  constructor(copiesMax: number) {
    this.#copiesMax = copiesMax;
  }

  /** Must be called before each pass over the moves. */
  pollAgain(): void {
    this.#readyAtUs = this.#readyNow;
    this.#readyNow = new Map();
  }

  /** Whether the last pass found more ready moves, which may unblock copies or complete a batch. */
  get isAnyNew(): boolean {
    return this.#readyNow.size > this.#readyAtUs.size;
  }

  /** Whether the target of a copying move has caught up. */
  isReady({ id }: Move): boolean {
    return this.#readyAtUs.has(id);
  }

  /** Call for each move whose target has caught up. False while it must wait for its batch. */
  mayBegin(own: Move, moves: Iterable<Move>, nowUs: number): boolean {
    this.#readyNow.set(own.id, this.#readyAtUs.get(own.id) ?? nowUs);
    let ready = 0;
    let sinceUs = nowUs;
    let isAnyCopying = false;
    let isAnyPending = false;
    for (const move of moves) {
      if (!areTogether(move, own) || !move.toPrimary || move.isPaused) continue;
      if (move.phase === 'pending') isAnyPending = true;
      if (move.phase !== 'copying') continue;
      const readyAtUs = this.#readyAtUs.get(move.id);
      if (readyAtUs === undefined) {
        isAnyCopying = true;
      } else {
        ready++;
        sinceUs = Math.min(sinceUs, readyAtUs);
      }
    }
    const isMoreToCome = isAnyCopying || (isAnyPending && ready < this.#copiesMax);
    return !isMoreToCome || nowUs >= sinceUs + TOGETHER_WITHIN_MS * 1000;
  }
}

/** Whether two moves have the same target or the same source. */
export function areTogether(one: Move, other: Move): boolean {
  return one.to === other.to || (one.from !== null && one.from === other.from);
}
