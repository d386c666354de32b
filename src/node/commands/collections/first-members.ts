/**
 * Keeps the first members of an order while all are offered, for `LIMIT` and `COUNT`. Its memory is
 * proportional to the number wanted: whenever twice as many are held, the worse half is dropped.
 */
import type { Workspace } from '../../exec/working-memory.ts';
import type { Work } from '../../exec/work.ts';
import { MEMBER_BYTES, ScoredMembers } from './scored-members.ts';

/** Fewer members, on fewer pages, are not worth trimming. */
const HELD_MIN = 512;
const PAGES_MIN = 3;
/** Trimming holds this many times the wanted members for a moment. */
const COPIES = 3;

export type MemberOrder = (members: ScoredMembers, one: number, other: number) => number;

export class FirstMembers {
  /** Add to these, then call `added`. `trim` replaces them. */
  members: ScoredMembers;
  readonly #space: Workspace;
  readonly #order: MemberOrder;
  readonly #wanted: number;
  /** Whether trimming saves memory. */
  readonly #isLimited: boolean;
  /** Whether the list begins with the best members so far, in order. */
  #isTrimmed = false;

  /** @param offered an upper bound on the number of members */
  constructor(space: Workspace, order: MemberOrder, wanted: number, offered: number) {
    this.members = new ScoredMembers(space);
    this.#space = space;
    this.#order = order;
    this.#wanted = wanted;
    this.#isLimited = COPIES * wanted < offered;
  }

  /** The most working memory, for names of this average length. */
  static bytesFor(wanted: number, offered: number, nameBytes: number): number {
    return Math.min(offered, COPIES * wanted) * (nameBytes + MEMBER_BYTES);
  }

  /** Drops the last member if it cannot be among the first. Of equal ones, the earlier wins. */
  added(): void {
    const { members } = this;
    const worst = this.#wanted - 1;
    const isWorse = this.#isTrimmed && this.#order(members, members.count - 1, worst) >= 0;
    if (worst < 0 || isWorse) members.dropLast();
  }

  get needsTrim(): boolean {
    const { count, pageCount } = this.members;
    const isDue = count >= HELD_MIN || pageCount >= PAGES_MIN;
    return isDue && this.#isLimited && count >= 2 * this.#wanted && count > 0;
  }

  *trim(): Work {
    const all = this.members;
    const best = new ScoredMembers(this.#space);
    yield* all.each(yield* this.inOrder(), (at) => {
      best.addName(all.pageAt(at), all.startAt(at), all.lengthAt(at), all.scoreAt(at));
    });
    all.end();
    this.members = best;
    this.#isTrimmed = true;
  }

  /** The indexes of the wanted members, in order. */
  inOrder(): Generator<undefined, Int32Array> {
    const { members } = this;
    const order = this.#order;
    return members.inOrder((one, other) => order(members, one, other), this.#wanted);
  }
}
