/** Stable sorting of many things, with pauses in which others may be served: a merge sort. */

type Compare = (one: number, other: number) => number;

/** Sorted by insertion, before they are merged. */
const RUN = 16;
/** Comparisons between two pauses, about. */
const COMPARED_TOGETHER = 256;
/** A run takes this many, on average. */
const COMPARED_A_RUN = 64;

/**
 * Gives the places from 0 to `count`, less one, in the order that `compare` says of two of them.
 *
 * @param wanted only this many of the first are returned, and no merge goes further
 */
export function* placesInOrder(
  count: number,
  compare: Compare,
  wanted = count,
): Generator<undefined, Int32Array> {
  let places = new Int32Array(count);
  let compared = 0;
  let isInOrder = true;
  for (let at = 0; at < count; at += RUN) {
    if ((compared += COMPARED_A_RUN) % COMPARED_TOGETHER === 0) yield;
    sortRun(places, at, Math.min(at + RUN, count), compare);
    isInOrder &&= at === 0 || compare(places[at - 1], places[at]) <= 0;
  }
  if (isInOrder) return wanted < count ? places.subarray(0, wanted) : places;
  let merged = new Int32Array(count);
  for (let width = RUN; width < count; width *= 2) {
    for (let at = 0; at < count; at += width * 2) {
      const middle = Math.min(at + width, count);
      const end = Math.min(at + width * 2, count);
      let left = at;
      let right = middle;
      for (let to = at; to < end && to - at < wanted; to++) {
        const isLeft =
          right === end || (left < middle && compare(places[left], places[right]) <= 0);
        merged[to] = isLeft ? places[left++] : places[right++];
        if (to % COMPARED_TOGETHER === 0) yield;
      }
    }
    [places, merged] = [merged, places];
  }
  return places.subarray(0, wanted);
}

/** Fills `places[start, end)` with those numbers, in order. */
function sortRun(places: Int32Array, start: number, end: number, compare: Compare): void {
  for (let place = start; place < end; place++) {
    let at = place;
    for (; at > start && compare(places[at - 1], place) > 0; at--) places[at] = places[at - 1];
    places[at] = place;
  }
}
