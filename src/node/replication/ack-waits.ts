/** Callbacks that wait for replicas to acknowledge a write, by term. */
import type { PrimaryTerm } from './primary-term.ts';

interface Wait {
  readonly offset: number;
  readonly count: number;
  /** @param isAcked false if this node can no longer confirm the write */
  readonly done: (isAcked: boolean) => void;
}

export class AckWaits {
  readonly #waits = new Map<PrimaryTerm, Wait[]>();

  /** Waits until `count` replicas have applied the stream up to `offset`, or until `end`. */
  add(term: PrimaryTerm, offset: number, count: number, done: (isAcked: boolean) => void): void {
    if (term.parts.length > 0) {
      this.#addToParts(term.parts, { offset, count, done });
      return;
    }
    const waits = this.#waits.get(term);
    if (waits === undefined) this.#waits.set(term, [{ offset, count, done }]);
    else waits.push({ offset, count, done });
  }

  /** Passes the waits of a shard that has just been split on to its parts. */
  split(whole: PrimaryTerm): void {
    const waits = this.#waits.get(whole) ?? [];
    this.#waits.delete(whole);
    for (const wait of waits) this.#addToParts(whole.parts, wait);
  }

  #addToParts(parts: readonly PrimaryTerm[], { offset, count, done }: Wait): void {
    const behind = parts.filter((part) => !part.isAckedBy(count, offset));
    // A wait that is satisfied already ends with the next call of `acked`.
    const awaited = behind.length > 0 ? behind : parts;
    let left = awaited.length;
    const onPart = (isAcked: boolean): void => {
      if (left <= 0) return;
      left = isAcked ? left - 1 : 0;
      if (left === 0) done(isAcked);
    };
    for (const part of awaited) this.add(part, offset, count, onPart);
  }

  /** Completes the waits that a follower's new offset satisfies. */
  acked(term: PrimaryTerm): void {
    const waits = this.#waits.get(term);
    if (waits === undefined) return;
    const due: Wait[] = [];
    const rest: Wait[] = [];
    for (const wait of waits) (term.isAckedBy(wait.count, wait.offset) ? due : rest).push(wait);
    if (rest.length === 0) this.#waits.delete(term);
    else if (due.length > 0) this.#waits.set(term, rest);
    for (const { done } of due) done(true);
  }

  /**
   * Removes all waits of a term that has ended.
   *
   * @param isHandedOver whether another node took over with every write
   * @returns a function that reports to each waiter whether enough nodes have its write
   */
  end(term: PrimaryTerm, isHandedOver: boolean): (() => void) | undefined {
    const waits = this.#waits.get(term);
    if (waits === undefined) return undefined;
    this.#waits.delete(term);
    return () => {
      for (const { count, offset, done } of waits)
        done(isHandedOver && term.isAckedBy(count, offset));
    };
  }
}
