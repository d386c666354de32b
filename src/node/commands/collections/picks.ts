/** Random elements: `HRANDFIELD`, `SRANDMEMBER`, `ZRANDMEMBER` and `SPOP`. */
import type { Collection, FieldTable } from '../../../engine/index.ts';
import { writeArrayHeader, writeDouble, writeSetHeader } from '../../../base/resp/index.ts';
import type { OutputBuffer, Random } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { STEP_BYTES, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { removedTogether, removeInPlace } from './removals.ts';
import { INT64_MAX, parseInt64 } from '../../request/numbers.ts';
import { ERRORS } from '../../exec/errors.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { editExisting, open, removeWhole } from './access.ts';
import { ofHash } from './hashes.ts';
import { replaceHeader, writeName, writeValue } from './replies.ts';
import { ofSet } from './sets.ts';
import { ofSortedSet } from './sorted-sets.ts';
import { eachOf, ELEMENT_BYTES, PIECE_BYTES } from './walks.ts';
import {
  earlierBytes,
  fitsPopped,
  fitsReply,
  FRAMING_BYTES_MAX,
  popIfFits,
} from './reply-sizes.ts';

/** To pick one element in three or more, a full walk is faster than seeking each. */
const WALK_SHARE = 3;
/** The limit in a transaction or script, where the reply cannot be streamed. */
const PICKS_IN_TRANSACTION_MAX = 1_000_000;
/** Halved, because each pair is two reply elements. */
const PAIRS_MAX = INT64_MAX / 2n;
const NOT_POSITIVE = 'ERR value is out of range, must be positive';

/** A uniform integer in `[0, below)`. */
function randomBelow(random: Random, below: number): number {
  return Math.floor((random.uint32() / 2 ** 32) * below);
}

/** How many hidden (expired) elements to draw before falling back to a linear walk. */
const DRAWS_MAX = 64;

/** Moves the cursor to a uniformly random element. False if it has found only hidden ones. */
function draw(random: Random, collection: Collection): boolean {
  for (let draws = 0; draws < DRAWS_MAX; draws++) {
    collection.seek(randomBelow(random, collection.tree.count));
    if (!collection.isHidden) return true;
  }
  return false;
}

/** Visits `count` distinct random elements. */
function* pickDistinct(
  random: Random,
  collection: Collection,
  count: number,
  visit: () => void,
): Work {
  const { count: all } = collection;
  if (count * WALK_SHARE >= all || all < collection.tree.count) {
    let [wanted, unseen] = [count, all];
    if (wanted === 0) return;
    return yield* eachOf(collection, () => {
      if (randomBelow(random, unseen--) >= wanted) return true;
      visit();
      return --wanted > 0;
    });
  }
  let left = PIECE_BYTES;
  // Floyd's sampling algorithm: every subset of `count` ranks is equally likely.
  const ranks = count * BITS_A_RANK < all ? new Set<number>() : new RankBits(all);
  for (let last = all - count; last < all; last++) {
    const drawn = randomBelow(random, last + 1);
    const rank = ranks.has(drawn) ? last : drawn;
    ranks.add(rank);
    collection.seek(rank);
    visit();
    left -= collection.elementBytes + ELEMENT_BYTES;
    if (left > 0) continue;
    left = PIECE_BYTES;
    yield;
  }
}

/** About the memory of an entry in a `Set`. */
const BITS_A_RANK = 256;

class RankBits {
  readonly #bits: Uint8Array;

  constructor(count: number) {
    this.#bits = new Uint8Array((count >>> 3) + 1);
  }

  has(rank: number): boolean {
    return (this.#bits[rank >>> 3] & (1 << (rank & 7))) !== 0;
  }

  add(rank: number): void {
    this.#bits[rank >>> 3] |= 1 << (rank & 7);
  }
}

export interface Picking<Of extends Collection> {
  readonly collection: Of;
  /** Writes one element as `parts` reply items. */
  readonly write: (out: OutputBuffer, collection: Of) => void;
  readonly parts: number;
  /** Whether the collection's size says nothing about the reply's. */
  readonly omitsValues?: boolean;
}

/** Replies with `count` distinct elements, or if it is negative, with `-count` that may repeat. */
function replyPicks<Of extends Collection>(
  call: Call,
  node: NodeParts,
  count: number,
  picking: Picking<Of>,
): Rest {
  const { collection, parts } = picking;
  const { atomic, runtime } = node;
  const picked = count >= 0 ? Math.min(count, collection.count) : -count;
  if (count < 0 && atomic.isRunning && picked > PICKS_IN_TRANSACTION_MAX) {
    atomic.exceeded = `ERR a reply in a transaction is limited to ${PICKS_IN_TRANSACTION_MAX} elements`;
    return call.fail(atomic.exceeded);
  }
  // Many repeated picks are streamed to the client, so their total size does not matter.
  const isStreamed = count < 0 && !atomic.isRunning && picked > STEP_ITEMS;
  const expectedBytes = (picked * collection.bytes) / collection.tree.count;
  const isJudged = count < 0 && !isStreamed && picking.omitsValues !== true;
  if (isJudged && !fitsReply(call, node, expectedBytes)) return;
  return replyInSteps(call, node, {
    collections: [collection],
    isStreamed,
    write({ head, out }) {
      writeArrayHeader(head, picked * parts);
      const pick = count >= 0 ? pickDistinct : pickRepeated;
      return pick(runtime.random, collection, picked, () => picking.write(out, collection));
    },
  });
}

/** Visits `count` random elements, which may repeat. */
function* pickRepeated(
  random: Random,
  collection: Collection,
  count: number,
  visit: () => void,
): Work {
  let bytes = 0;
  for (let done = 1; done <= count; done++) {
    if (draw(random, collection)) visit();
    else {
      let left = randomBelow(random, collection.count);
      yield* eachOf(collection, () => left-- > 0);
      visit();
      bytes += STEP_BYTES;
    }
    bytes += collection.elementBytes;
    if (done % STEP_ITEMS !== 0 && bytes < STEP_BYTES) continue;
    bytes = 0;
    yield;
  }
}

/** Parses argument 2. A negative count allows repeats. Returns NaN after an error reply. */
function parsePickCount(call: Call, hasMore: boolean): number {
  const count = parseInt64(call.bytes, call.starts[2], call.ends[2]);
  if (count === undefined) call.fail(ERRORS.notInteger);
  else if (count < -INT64_MAX) call.fail(ERRORS.leastInteger);
  else if (hasMore && (count > PAIRS_MAX || count < -PAIRS_MAX)) {
    call.fail('ERR value is out of range');
  } else return Number(count);
  return NaN;
}

/** A negative count repeats elements, so the collection's size does not bound it. */
function sizeOfPick(call: Call, collection: Collection): number {
  if (call.count < 3 || !openToMeasure(call, 1, collection)) return 0;
  const count = parsePickCount(call, false);
  return count < 0 ? -count : Math.min(count, collection.count);
}

function hrandfield(call: Call, node: NodeParts): Rest {
  const { hash } = call.engine.collections;
  if (call.count === 2) {
    const { random } = node.runtime;
    if (!open(call, 1, hash)) return call.null();
    if (draw(random, hash)) return writeName(call.out, hash);
    return replyInSteps(call, node, {
      collections: [hash],
      write: ({ out }) => pickRepeated(random, hash, 1, () => writeName(out, hash)),
    });
  }
  const hasValues = call.count > 3;
  const count = parsePickCount(call, false);
  if (Number.isNaN(count)) return;
  if (call.count > 4 || (hasValues && !call.is(3, 'withvalues'))) {
    call.fail(ERRORS.syntax);
    return;
  }
  if (hasValues && Number.isNaN(parsePickCount(call, true))) return;
  if (!open(call, 1, hash)) {
    writeArrayHeader(call.out, 0);
    return;
  }
  const isNested = hasValues && call.version === 3;
  return replyPicks(call, node, count, {
    collection: hash,
    parts: hasValues && !isNested ? 2 : 1,
    omitsValues: !hasValues,
    write: (out) => {
      if (isNested) writeArrayHeader(out, 2);
      writeName(out, hash);
      if (hasValues) writeValue(out, hash);
    },
  });
}

function srandmember(call: Call, node: NodeParts): Rest {
  const { set } = call.engine.collections;
  if (call.count > 3) {
    call.fail(ERRORS.syntax);
    return;
  }
  const count = call.count === 2 ? 1 : parsePickCount(call, false);
  if (Number.isNaN(count)) return;
  const isThere = open(call, 1, set);
  if (call.count === 3) {
    if (isThere)
      return replyPicks(call, node, count, { collection: set, parts: 1, write: writeName });
    writeArrayHeader(call.out, 0);
  } else if (isThere) {
    set.seek(randomBelow(node.runtime.random, set.count));
    writeName(call.out, set);
  } else {
    call.null();
  }
}

function spop(call: Call, node: NodeParts): Rest {
  const { set } = call.engine.collections;
  if (call.count > 3) {
    call.fail(ERRORS.syntax);
    return;
  }
  const count = call.count === 3 ? call.integer(2, NOT_POSITIVE) : 1;
  if (Number.isNaN(count)) return;
  if (count < 0) {
    call.fail(NOT_POSITIVE);
    return;
  }
  if (!editExisting(call, 1, set)) {
    if (call.count === 3) writeSetHeader(call.out, 0, call.version);
    else call.null();
    return;
  }
  const popped = Math.min(count, set.count);
  const isAll = popped === set.count;
  if (!isAll && popped <= 1) return popDrawn(call, node, set, popped);
  // The first members stand for those that are drawn.
  return popIfFits(call, node, set, { key: 1, count, isAtStart: true }, () =>
    popDrawn(call, node, set, popped),
  );
}

function popDrawn(call: Call, node: NodeParts, set: FieldTable, popped: number): Rest {
  if (popped > (popped === set.count ? removedTogether(set) : 0))
    return popInPlace(call, node, set, popped);
  if (call.count === 3) writeSetHeader(call.out, popped, call.version);
  if (popped === 0) return void set.close();
  for (set.begin(); set.next();) writeName(call.out, set);
  removeWhole(call, 1, set, 'spop');
}

/** It stops before a member with which the reply would be too long: the client would get none. */
function popInPlace(call: Call, node: NodeParts, set: FieldTable, count: number): Rest {
  const { out, version } = call;
  const headerStart = out.length;
  const replyStart = headerStart - earlierBytes(call, node);
  let rank = randomBelow(node.runtime.random, set.count);
  const bytesWithDrawn = (): number => {
    set.seek(rank);
    return out.length - replyStart + set.nameLength + FRAMING_BYTES_MAX;
  };
  if (!fitsPopped(call, node, bytesWithDrawn())) return void set.close();
  if (call.count === 3) writeSetHeader(out, count, version);
  const headerEnd = out.length;
  const { replyBytesMax } = node.clientMemory;
  let [popped, isOver] = [0, false];
  const remove = (some: number): void => {
    for (const end = popped + some; popped < end; popped++) {
      if (popped > 0) rank = randomBelow(node.runtime.random, set.count);
      isOver = bytesWithDrawn() > replyBytesMax && popped > 0;
      if (isOver)
        return replaceHeader(out, headerStart, headerEnd, () =>
          writeSetHeader(out, popped, version),
        );
      writeName(out, set);
      set.cutFound();
    }
  };
  return removeInPlace(call, node, set, {
    key: 1,
    count,
    event: 'spop',
    remove,
    isOver: () => isOver,
    read: (some, done) => set.walk(done, some, 1, () => writeName(out, set)),
  });
}

function zrandmember(call: Call, node: NodeParts): Rest {
  const { sortedSet: set } = call.engine.collections;
  if (call.count === 2) {
    if (open(call, 1, set)) {
      set.seek(randomBelow(node.runtime.random, set.count));
      writeName(call.out, set);
    } else {
      call.null();
    }
    return;
  }
  const hasScores = call.count > 3;
  const count = parsePickCount(call, false);
  if (Number.isNaN(count)) return;
  if (call.count > 4 || (hasScores && !call.is(3, 'withscores'))) {
    call.fail(ERRORS.syntax);
    return;
  }
  if (hasScores && Number.isNaN(parsePickCount(call, true))) return;
  if (!open(call, 1, set)) {
    writeArrayHeader(call.out, 0);
    return;
  }
  const { version } = call;
  const isNested = hasScores && version === 3;
  return replyPicks(call, node, count, {
    collection: set,
    parts: hasScores && !isNested ? 2 : 1,
    write: (out) => {
      if (isNested) writeArrayHeader(out, 2);
      writeName(out, set);
      if (hasScores) writeDouble(out, set.score, version);
    },
  });
}

export const PICK_COMMANDS: readonly NodeCommand[] = [
  ofSortedSet({
    name: 'zrandmember',
    arity: -2,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns random members of a sorted set.',
    since: '6.2.0',
    complexity: 'O(N) with N members returned',
    syntax: 'key [count [WITHSCORES]]',
    mayBeSlow: true,
    scans: (call) => sizeOfPick(call, call.engine.collections.sortedSet),
    run: zrandmember,
  }),
  ofSet({
    name: 'srandmember',
    arity: -2,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns random members of a set.',
    since: '1.0.0',
    complexity: 'O(N) with N members returned',
    syntax: 'key [count]',
    mayBeSlow: true,
    scans: (call) => sizeOfPick(call, call.engine.collections.set),
    run: srandmember,
  }),
  ofSet({
    name: 'spop',
    arity: -2,
    flags: ['write', 'fast'],
    access: 'RW access delete',
    tips: ['nondeterministic_output'],
    summary: 'Removes random members of a set, and returns them.',
    since: '1.0.0',
    complexity: 'O(N) with N members returned',
    syntax: 'key [count]',
    run: spop,
  }),
  ofHash({
    name: 'hrandfield',
    arity: -2,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns random fields of a hash.',
    since: '6.2.0',
    complexity: 'O(N) with N fields returned',
    syntax: 'key [count [WITHVALUES]]',
    mayBeSlow: true,
    scans: (call) => sizeOfPick(call, call.engine.collections.hash),
    run: hrandfield,
  }),
];
