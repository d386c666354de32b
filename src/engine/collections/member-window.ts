/**
 * Tests the members of one set, during its iteration, for membership in another, without hashing.
 *
 * All sets of an engine use the same hash function, so a leaf's members can only be in the few
 * leaves of the other set that cover the same hash range. The window indexes those by tag.
 */
import { haveSameBytes } from '../../base/runtime/index.ts';
import type { FieldTable } from './field-table.ts';

const TAGS = 256;
/** If the window would hold more members, normal lookups are used. */
const LISTED_MAX = 1024;
/** Adding a member to the window costs about a sixth of a lookup. */
const LISTED_FOR_ONE_SOUGHT = 4;

export class MemberWindow {
  readonly #set: FieldTable;
  /** The iterated leaf that was last checked, and the `pass` in which the window was filled. */
  #leaf = 0;
  #pass = -1;
  /** The window covers hashes from the iterated leaf's up to this one; 0 if it is unused. */
  #end = 0;
  #count = 0;
  /** By member. */
  readonly #octets: Uint8Array[] = [];
  readonly #starts: number[] = [];
  readonly #lengths: number[] = [];
  readonly #tags: number[] = [];
  /** Chains by tag. A link is a member's index plus one, or 0 at the end. */
  readonly #earlierOfTag: number[] = [];
  readonly #lastOfTag = new Int32Array(TAGS);

  constructor(set: FieldTable) {
    this.#set = set;
  }

  /** Whether the set has `walked`'s current member. */
  has(walked: FieldTable): boolean {
    if (walked.tree.leaf !== this.#leaf || walked.pass !== this.#pass) this.#move(walked);
    const { octets, nameStart, nameLength } = walked;
    if (this.#end === 0) return this.#set.find(octets, nameStart, nameLength);
    for (let next = this.#lastOfTag[walked.tag]; next !== 0; next = this.#earlierOfTag[next - 1]) {
      const member = next - 1;
      if (this.#lengths[member] !== nameLength) continue;
      if (haveSameBytes(octets, nameStart, this.#octets[member], this.#starts[member], nameLength))
        return true;
    }
    return false;
  }

  #move({ tree, pass }: FieldTable): void {
    const set = this.#set;
    const { keyEnd } = tree;
    this.#leaf = tree.leaf;
    if (pass === this.#pass && keyEnd <= this.#end) return;
    this.#pass = pass;
    this.#end = 0;
    while (this.#count > 0) this.#lastOfTag[this.#tags[--this.#count]] = 0;
    if (set.tree.count === 0 || set.tree.count > tree.count * LISTED_FOR_ONE_SOUGHT) return;
    set.tree.seekKey(tree.keyFirst);
    for (; this.#count + set.tree.leafCount <= LISTED_MAX; set.tree.step(1)) {
      for (set.beginLeaf(); set.nextInLeaf();) this.#add(set);
      const end = set.tree.keyEnd;
      if (end < keyEnd) continue;
      this.#end = end;
      return;
    }
  }

  #add({ octets, nameStart, nameLength, tag }: FieldTable): void {
    const member = this.#count++;
    this.#octets[member] = octets;
    this.#starts[member] = nameStart;
    this.#lengths[member] = nameLength;
    this.#tags[member] = tag;
    this.#earlierOfTag[member] = this.#lastOfTag[tag];
    this.#lastOfTag[tag] = member + 1;
  }
}
