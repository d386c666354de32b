/** A stable merge sort that yields regularly, so that other clients can be served. */

export type Compare = (one: number, other: number) => number;

/** The length of the runs that are insertion-sorted before merging. */
const RUN = 16;
/** The approximate number of comparisons between yields. */
const COMPARED_TOGETHER = 256;
/** The average number of comparisons to sort a run. */
const COMPARED_A_RUN = 64;

/**
 * Returns the indexes from 0 to `count - 1`, sorted by `compare`.
 *
 * @param wanted only the first this many are merged and returned
 * @param allocate returns an array of `count` indexes; called at most twice
 */
export function* placesInOrder(
  count: number,
  compare: Compare,
  wanted = count,
  allocate = (): Int32Array => new Int32Array(count),
): Generator<undefined, Int32Array> {
  let places = allocate();
  let compared = 0;
  let isInOrder = true;
  for (let at = 0; at < count; at += RUN) {
    if ((compared += COMPARED_A_RUN) % COMPARED_TOGETHER === 0) yield;
    sortRun(places, at, Math.min(at + RUN, count), compare);
    isInOrder &&= at === 0 || compare(places[at - 1], places[at]) <= 0;
  }
  if (isInOrder) return wanted < count ? places.subarray(0, wanted) : places;
  let merged = allocate();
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

/** Fills `places[start, end)` with the indexes of that range, sorted. */
function sortRun(places: Int32Array, start: number, end: number, compare: Compare): void {
  for (let place = start; place < end; place++) {
    let at = place;
    for (; at > start && compare(places[at - 1], place) > 0; at--) places[at] = places[at - 1];
    places[at] = place;
  }
}
