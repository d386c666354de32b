/** Searches for the members in an area. A large search runs in steps. */
import { TYPE, type SortedSet } from '../../../engine/index.ts';
import { writeArrayHeader, type RespVersion } from '../../../base/resp/index.ts';
import { viewOf, withView, type OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { limitOf } from '../../exec/growth.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import type { NodeParts } from '../../node-parts.ts';
import { open } from '../collections/access.ts';
import { FirstMembers, type MemberOrder } from '../collections/first-members.ts';
import type { Ranks } from '../collections/ranks.ts';
import { writeName } from '../collections/replies.ts';
import { putScored } from '../collections/scored-members.ts';
import { eachFrom, PIECE_BYTES } from '../collections/walks.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { storeWhole } from '../collections/storing.ts';
import { metersWithin, scoreRangesOf } from './areas.ts';
import { positionOf } from './geohash.ts';
import { writeDistance, writePosition } from './notation.ts';
import { readQuery, sourceOf, type Query, type QueryForm } from './queries.ts';

/** The work for a result, in bytes, besides its name. */
const RESULT_BYTES = 512;
/** A match is kept as its distance, with its rank in place of a name. */
const RANK = withView(new Uint8Array(4));

/** The members of the cells that cover the area. */
function candidatesOf(set: SortedSet, { center, shape }: Query): Ranks[] {
  if (center === undefined || shape === undefined) return [];
  return scoreRangesOf(center, shape).map(([least, beyond]) => ({
    first: set.rankOfScore(least, false),
    end: set.rankOfScore(beyond, false),
  }));
}

const sizeOf = (candidates: readonly Ranks[]): number =>
  candidates.reduce((sum, { first, end }) => sum + end - first, 0);

/** The most matches that a search looks at. */
const offeredBy = (candidates: readonly Ranks[], { flags, count }: Query): number =>
  Math.min(sizeOf(candidates), flags.has('any') ? count : Infinity);

/**
 * Finds the results, in order. Only an ordered search keeps any, and no more than its count needs.
 *
 * @param conclude receives their number
 * @param visit called with the set positioned on each, and its distance in the query's unit
 */
function* search(
  space: Workspace,
  set: SortedSet,
  candidates: readonly Ranks[],
  query: Query,
  conclude: (results: number) => void,
  visit: (distance: number) => void,
): Work {
  const { center, shape, count, order } = query;
  if (center === undefined || shape === undefined) {
    conclude(0);
    return;
  }
  const offered = offeredBy(candidates, query);
  const byDistance: MemberOrder = (members, one, other) =>
    order * (members.scoreAt(one) - members.scoreAt(other));
  const nearest = new FirstMembers(space, byDistance, count, offered);
  let matches = 0;
  for (const { first, end } of candidates) {
    if (first === end) continue;
    let rank = first - 1;
    const walk = eachFrom(set, first, end - first, 1, () => {
      rank++;
      const meters = metersWithin(center, shape, positionOf(set.score));
      if (Number.isNaN(meters) || matches === offered) return;
      matches++;
      if (order === 0) {
        visit(meters / shape.unitMeters);
        return;
      }
      viewOf(RANK).setUint32(0, rank);
      nearest.members.addName(RANK, 0, RANK.length, meters);
      nearest.added();
    });
    while (matches < offered && walk.next().done !== true) {
      if (nearest.needsTrim) yield* nearest.trim();
      yield;
    }
  }
  conclude(Math.min(count, matches));
  if (order === 0) return;
  const places = yield* nearest.inOrder();
  const { members } = nearest;
  for (let at = 0, bytes = 0; at < places.length; at++) {
    const place = places[at];
    set.seek(viewOf(members.pageAt(place)).getUint32(members.startAt(place)));
    bytes += set.nameLength + RESULT_BYTES;
    visit(members.scoreAt(place) / shape.unitMeters);
    if (bytes < PIECE_BYTES) continue;
    bytes = 0;
    yield;
  }
}

function writeResult(
  out: OutputBuffer,
  set: SortedSet,
  { flags }: Query,
  distance: number,
  version: RespVersion,
): void {
  const details = flags.size - Number(flags.has('any'));
  if (details > 0) writeArrayHeader(out, 1 + details);
  writeName(out, set);
  if (flags.has('withdist')) writeDistance(out, distance);
  // A position on the eastern edge has a score above 2^53.
  if (flags.has('withhash')) out.append(Buffer.from(`:${BigInt(Math.trunc(set.score))}\r\n`));
  if (flags.has('withcoord')) writePosition(out, positionOf(set.score), version);
}

export function runSearch(call: Call, node: NodeParts, form: QueryForm): Rest {
  const { sortedSet: set } = call.engine.collections;
  const isThere = open(call, sourceOf(form), set);
  const query = readQuery(call, form, isThere ? set : undefined);
  if (query === undefined) return;
  const candidates = isThere ? candidatesOf(set, query) : [];

  const { version } = call;
  const offered = offeredBy(candidates, query);
  const workingBytes =
    query.order === 0 ? 0 : FirstMembers.bytesFor(query.count, offered, RANK.length);
  if (query.destination === 0) {
    return replyInSteps(call, node, {
      collections: isThere ? [set] : [],
      workingBytes,
      write: (reply, space) =>
        search(
          space,
          set,
          candidates,
          query,
          (results) => writeArrayHeader(reply.head, results),
          (distance) => writeResult(reply.out, set, query, distance, version),
        ),
    });
  }
  return storeWhole(call, node, {
    key: query.destination,
    type: TYPE.sortedSet,
    event: form.center === 'option' ? 'geosearchstore' : 'georadiusstore',
    workingBytes,
    make: (maker, space) =>
      search(
        space,
        set,
        candidates,
        query,
        () => {},
        (distance) => {
          const score = query.storesDistances ? distance : set.score;
          putScored(maker, set.octets, set.nameStart, set.nameLength, score);
        },
      ),
  });
}

/** For `max-scan`: how many members the search may have to check. */
export function sizeOfSearch(call: Call, form: QueryForm): number {
  const { sortedSet: set } = call.engine.collections;
  const query = openToMeasure(call, sourceOf(form), set) ? readQuery(call, form, set) : undefined;
  return query === undefined ? 0 : sizeOf(candidatesOf(set, query));
}

export const storedMax = (call: Call, form: QueryForm): number | undefined =>
  limitOf(call, sourceOf(form) + 3, 'count', 1);
