/** Searches for the members in an area. A large search runs in steps. */
import { TYPE, type SortedSet } from '../../../engine/index.ts';
import { writeArrayHeader, writeInteger, type RespVersion } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import { placesInOrder } from '../../exec/sort-in-steps.ts';
import { WorkInSteps, type Work } from '../../exec/work-in-steps.ts';
import type { NodeParts } from '../../node-parts.ts';
import { open } from '../collections/access.ts';
import type { Ranks } from '../collections/ranks.ts';
import { writeName } from '../collections/replies.ts';
import { putScored } from '../collections/scored-members.ts';
import { eachFrom } from '../collections/walks.ts';
import { storeWhole } from '../collections/whole.ts';
import { metersWithin, scoreRangesOf } from './areas.ts';
import { positionOf } from './geohash.ts';
import { writeDistance, writePosition } from './notation.ts';
import { readQuery, sourceOf, type Query, type QueryForm } from './queries.ts';

/** Results between two pauses, by their size; each counts for some bytes more than its name. */
const PIECE_BYTES = 32 * 1024;
const RESULT_BYTES = 512;

/** The members of the cells that cover the area. */
function candidatesOf(set: SortedSet, { center, shape }: Query): Ranks[] {
  if (center === undefined || shape === undefined) return [];
  return scoreRangesOf(center, shape).map(([least, beyond]) => ({
    first: set.rankOfScore(least, false),
    end: set.rankOfScore(beyond, false),
  }));
}

/**
 * Finds the results, in order.
 *
 * @param begin receives their number
 * @param visit called with the set positioned on each, and its distance in the query's unit
 */
function* search(
  set: SortedSet,
  candidates: readonly Ranks[],
  { center, shape, flags, count, order }: Query,
  begin: (results: number) => void,
  visit: (distance: number) => void,
): Work {
  if (center === undefined || shape === undefined) {
    begin(0);
    return;
  }
  const ranks: number[] = [];
  const distances: number[] = [];
  const wanted = flags.has('any') ? count : Infinity;
  for (const { first, end } of candidates) {
    if (first === end) continue;
    let rank = first;
    const walk = eachFrom(set, first, end - first, 1, () => {
      const meters = metersWithin(center, shape, positionOf(set.score));
      if (!Number.isNaN(meters) && ranks.length < wanted) {
        ranks.push(rank);
        distances.push(meters);
      }
      rank++;
    });
    while (ranks.length < wanted && walk.next().done !== true) yield;
  }
  const compare = (one: number, other: number): number =>
    order * (distances[one] - distances[other]);
  const places = order === 0 ? undefined : yield* placesInOrder(ranks.length, compare, count);
  const results = Math.min(count, ranks.length);
  begin(results);
  for (let result = 0, bytes = 0; result < results; result++) {
    const place = places?.[result] ?? result;
    set.seek(ranks[place]);
    bytes += set.nameLength + RESULT_BYTES;
    visit(distances[place] / shape.unitMeters);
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

export function runSearch(call: Call, node: NodeParts, form: QueryForm): void {
  const { sortedSet: set } = call.engine.collections;
  const isThere = open(call, sourceOf(form), set);
  const query = readQuery(call, form, isThere ? set : undefined);
  if (query === undefined) return;
  const candidates = isThere ? candidatesOf(set, query) : [];
  const reads = isThere ? [set] : [];
  const { version } = call;
  if (query.destination === 0) {
    const work = new WorkInSteps(node, reads, (reply) =>
      search(
        set,
        candidates,
        query,
        (results) => writeArrayHeader(reply.head, results),
        (distance) => writeResult(reply.out, set, query, distance, version),
      ),
    );
    node.longCommands.start(call, work);
    return;
  }
  storeWhole(call, node, {
    key: query.destination,
    type: TYPE.sortedSet,
    reads,
    event: form.center === 'option' ? 'geosearchstore' : 'georadiusstore',
    make: (maker) =>
      search(
        set,
        candidates,
        query,
        (results) => writeInteger(maker.reply.out, results),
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
  if (query === undefined) return 0;
  return candidatesOf(set, query).reduce((sum, { first, end }) => sum + end - first, 0);
}
