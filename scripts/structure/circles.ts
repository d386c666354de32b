/** Import cycles: groups of files in which each file reaches all the others. */

/** What each file imports. */
export type Imports = ReadonlyMap<string, readonly string[]>;

export interface Arrow {
  readonly from: string;
  readonly to: string;
}

/** All cycles, largest first (Tarjan's strongly connected components). */
export function cyclesOf(imports: Imports): ReadonlyArray<readonly string[]> {
  const order = new Map<string, number>();
  const path: string[] = [];
  const circles: string[][] = [];

  /** @returns the low link: the lowest `order` of a file on the path that this one reaches */
  function visit(file: string): number {
    const place = order.size;
    order.set(file, place);
    path.push(file);
    let first = place;
    for (const next of imports.get(file) ?? []) {
      const seen = order.get(next);
      if (seen === undefined) first = Math.min(first, visit(next));
      else if (path.includes(next)) first = Math.min(first, seen);
    }
    if (first === place) {
      const circle = path.splice(path.indexOf(file));
      if (circle.length > 1) circles.push(circle.toSorted());
    }
    return first;
  }

  for (const file of imports.keys()) if (!order.has(file)) visit(file);
  return circles.toSorted((a, b) => b.length - a.length);
}

/**
 * Imports whose removal leaves no cycle of more than `filesMax` files. The choice is greedy, which
 * works well when one or two are enough.
 */
export function arrowsToRemove(
  imports: Imports,
  circle: readonly string[],
  filesMax: number,
): readonly Arrow[] {
  const inCircle = new Set(circle);
  const left = new Map(
    circle.map((file) => [file, (imports.get(file) ?? []).filter((next) => inCircle.has(next))]),
  );
  const removed: Arrow[] = [];
  while ((cyclesOf(left)[0]?.length ?? 0) > filesMax) {
    let best: { readonly arrow: Arrow; readonly pairs: number } | undefined;
    for (const [from, nexts] of left) {
      for (const to of nexts) {
        const without = new Map(left).set(
          from,
          nexts.filter((next) => next !== to),
        );
        // The number of mutually reachable pairs, which falls as files leave a cycle.
        const pairs = cyclesOf(without).reduce((sum, { length }) => sum + length ** 2, 0);
        if (best === undefined || pairs < best.pairs) best = { arrow: { from, to }, pairs };
      }
    }
    if (best === undefined) break;
    const { from, to } = best.arrow;
    left.set(
      from,
      (left.get(from) ?? []).filter((next) => next !== to),
    );
    removed.push(best.arrow);
  }
  return removed;
}
