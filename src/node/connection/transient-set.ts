/**
 * An ordered set whose members come and go quickly, without lengthening garbage collections. Pure.
 *
 * V8 links each table of a `Set` to its replacement, and leaves the members in it. Once one table is
 * in the old generation, all later ones survive minor collections, and so does everything that was
 * ever a member. Copying the members to a new `Set` now and then ends that chain.
 */

/** The set is copied after this many deletions, or as many as it has members. */
const DELETIONS_MIN = 64;

export class TransientSet<Member> {
  #members = new Set<Member>();
  #deletions = 0;

  get size(): number {
    return this.#members.size;
  }

  /** The oldest member. */
  get first(): Member | undefined {
    return this.#members.values().next().value;
  }

  add(member: Member): void {
    this.#members.add(member);
  }

  delete(member: Member): void {
    if (!this.#members.delete(member)) return;
    if (++this.#deletions < Math.max(DELETIONS_MIN, this.size)) return;
    this.#deletions = 0;
    this.#members = new Set(this.#members);
  }

  /** Oldest first. */
  toArray(): Member[] {
    return [...this.#members];
  }
}
