/** Cursors for the many source keys of one command. */
import type { Collection } from '../../../engine/index.ts';

/** With up to this many sources, members are looked up in each instead of tracked in a set. */
export const SETS_SEARCHED = 4;

/**
 * The first few mentions of a key get a cursor each, so they can be read side by side. Later
 * mentions share the last one: a request may name one key a million times.
 */
export class Sources<Of extends Collection> {
  readonly #byRef = new Map<number, Of[]>();
  #count = 0;

  /** @param make returns a distinct cursor for each `place` */
  open(ref: number, make: (place: number) => Of): Of {
    const cursors = this.#byRef.get(ref) ?? [];
    if (cursors.length > SETS_SEARCHED) return cursors[SETS_SEARCHED];
    const cursor = make(this.#count++);
    cursor.open(ref);
    this.#byRef.set(ref, [...cursors, cursor]);
    return cursor;
  }
}
