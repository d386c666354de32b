/**
 * `ZADD` and `GEOADD` with very many members, in steps: the arguments are merged with the old sorted
 * set into a new one, which then replaces it.
 */
import { TYPE, type SortedSet } from '../../../engine/index.ts';
import { writeInteger } from '../../../base/resp/index.ts';
import { compareBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { HashIndex, INDEXED_BYTES } from '../../exec/hash-index.ts';
import type { Maker } from '../../exec/maker.ts';
import { Arguments, type RequestArguments } from '../../exec/request.ts';
import type { Work } from '../../exec/work-in-steps.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import type { NodeParts } from '../../node-parts.ts';
import { bytesFrom, isOfType, openToWrite } from './access.ts';
import { MEMBER_BYTES, putScored, ScoredMembers } from './scored-members.ts';
import type { ScoreSource } from './scores.ts';
import { eachOf } from './walks.ts';
import { storeWhole } from './whole.ts';

/** Fewer members are added in place, which takes up to some 20 ms. */
const MEMBERS_MIN = 10_000;
/** A set that is this many times larger than the addition is not worth copying. */
const COPIED_FACTOR_MAX = 8;
/** Free memory for the new set, as a multiple of the old one and the arguments. */
const MEMORY_FACTOR = 2;
/** Members read between two yields. */
const TOGETHER = 128;

export interface Addition {
  /** The first argument of the first member, and the number of arguments of each. Its name is last. */
  readonly first: number;
  readonly step: number;
  /** Whether the reply also counts changed scores. */
  readonly countsChanges: boolean;
  /** The score of the member whose arguments begin here; NaN after an error reply. */
  scoreAt(request: ScoreSource, at: number): number;
  /** @param before the current score, if the member exists */
  isAllowed(isThere: boolean, before: number, score: number): boolean;
}

/** Whether a request has so many members that `addInSteps` may take it. */
export const isBulk = (call: Call, first: number, step: number): boolean =>
  call.count - first >= MEMBERS_MIN * step;

/** Adds the members and replies. Returns false if the caller must add them in place. */
export function addInSteps(call: Call, node: NodeParts, addition: Addition): boolean {
  const { engine, domain, session } = call;
  const { sortedSet: set } = engine.collections;
  const { stores, memory } = node.longCommands;
  const ref = call.find(1);
  if (node.atomic.isRunning || (ref !== 0 && !isOfType(call, 1, set))) return false;
  const count = (call.count - addition.first) / addition.step;
  const ownBytes = bytesFrom(call, addition.first);
  const workingBytes = ownBytes + count * (MEMBER_BYTES + INDEXED_BYTES);
  if (!stores.isStoring(session)) {
    const oldBytes = ref === 0 ? 0 : engine.arena.recordBytes(ref);
    const hasRoom = engine.hasMemoryFor(domain, (oldBytes + ownBytes) * MEMORY_FACTOR);
    if (!hasRoom || workingBytes > memory.bytesMax) return false;
    if (openToWrite(call, 1, set) && set.count > count * COPIED_FACTOR_MAX) return false;
  }
  const old = openToWrite(call, 1, set) ? set : undefined;
  let kept: RequestArguments | undefined;
  const request = (): RequestArguments => (kept ??= call.keep());
  storeWhole(call, node, {
    key: 1,
    type: TYPE.sortedSet,
    reads: old === undefined ? [] : [old],
    event: 'zadd',
    deadlineMs: old === undefined ? 0 : engine.arena.deadline(old.ref),
    workingBytes,
    request,
    make: (maker, space) => merge(maker, space, old, request(), addition),
  });
  return true;
}

function* merge(
  maker: Maker,
  space: Workspace,
  old: SortedSet | undefined,
  kept: RequestArguments,
  addition: Addition,
): Work {
  const { reply } = maker;
  const fail = (text: string): void => void (reply.failure = text);
  const request = Object.assign(new Arguments().load(kept), { fail });
  const { bytes, starts, count } = request;
  const members = new ScoredMembers(space);
  const places = new HashIndex(space, count);
  let [start, length, added, updated] = [0, 0, 0, 0];
  const isGiven = (place: number): boolean =>
    compareBytes(
      members.pageAt(place),
      members.startAt(place),
      members.lengthAt(place),
      bytes,
      start,
      length,
    ) === 0;
  for (let at = addition.first, done = 1; at < count; at += addition.step, done++) {
    if (done % TOGETHER === 0) yield;
    const score = addition.scoreAt(request, at) + 0;
    if (Number.isNaN(score)) return;
    start = starts[at + addition.step - 1];
    length = request.length(at + addition.step - 1);
    const hash = space.memory.hash.of(bytes, start, length);
    const place = places.find(hash, isGiven);
    let before = NaN;
    if (place !== undefined) before = members.scoreAt(place);
    else if (old?.find(bytes, start, length) === true) before = old.score;
    const isThere = !Number.isNaN(before);
    if (before === score || !addition.isAllowed(isThere, before, score)) continue;
    if (isThere) updated++;
    else added++;
    if (place === undefined) {
      places.add(hash, members.count);
      members.addName(bytes, start, length, score);
    } else {
      members.setScoreAt(place, score);
    }
  }
  writeInteger(reply.out, addition.countsChanges ? added + updated : added);
  maker.keepsOld = members.count === 0;
  if (maker.keepsOld) return;
  if (old !== undefined) {
    const isReplacement = (place: number): boolean => members.isNamedLike(place, old);
    yield* eachOf(old, () => {
      if (places.find(places.hashOf(old), isReplacement) !== undefined) return;
      putScored(maker, old.octets, old.nameStart, old.nameLength, old.score);
    });
  }
  yield* members.giveTo(maker);
}
