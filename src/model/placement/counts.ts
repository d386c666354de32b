/**
 * Balances by count: changes an assignment as little as possible until each node holds its ideal,
 * rounded up or down.
 *
 * Nodes are the vertices of a graph, with an edge from `o` to `v` if a shard of `o` can move to
 * `v`. A path from an overfull node to one with spare capacity moves one shard along each edge, and
 * leaves the counts in between unchanged. Shortest paths come first, so most moves are direct. By
 * the augmenting path theorem, such a path exists while anything is unbalanced; `ideal.ts` explains
 * why an integral solution exists.
 */
/** The resource to balance: copies, or primary roles. */
export interface Balanced {
  readonly nodeCount: number;
  count(node: number): number;
  /** The shards for which the node holds the resource. */
  shardsOf(node: number): readonly number[];
  /** A superset of the nodes that can take it over. */
  candidates(shard: number): ArrayLike<number>;
  mayPass(shard: number, from: number, to: number): boolean;
  pass(shard: number, from: number, to: number): void;
  /** Whether this move is preferred over others. By default all are. */
  isPreferred?(shard: number, from: number, to: number): boolean;
  /** Tie-breaker among equally preferred moves; the lowest wins. */
  score(shard: number, node: number): number;
}

/** The ideal of each node, rounded down and up. */
export interface Bounds {
  readonly low: Int32Array;
  readonly high: Int32Array;
}

/** Tolerance for floating-point error when rounding. */
const EPSILON = 1e-6;

export function boundsOf(shares: Float64Array, shardCount: number): Bounds {
  return {
    low: Int32Array.from(shares, (share) => Math.floor(share * shardCount + EPSILON)),
    high: Int32Array.from(shares, (share) => Math.ceil(share * shardCount - EPSILON)),
  };
}

interface Hop {
  readonly shard: number;
  readonly from: number;
  readonly to: number;
}

export function balanceCounts(balanced: Balanced, { low, high }: Bounds): void {
  const nodes = Array.from({ length: balanced.nodeCount }, (_, node) => node);
  const over = (node: number): number => balanced.count(node) - high[node];
  const under = (node: number): number => low[node] - balanced.count(node);
  for (const node of nodes) {
    while (over(node) > 0) {
      const path =
        shortestPath(
          balanced,
          [node],
          nodes.filter((to) => under(to) > 0),
          1,
        ) ??
        shortestPath(
          balanced,
          [node],
          nodes.filter((to) => over(to) < 0),
        );
      if (path === undefined) break;
      follow(balanced, path);
    }
  }
  for (const node of nodes) {
    while (under(node) > 0) {
      const givers = nodes.filter((from) => under(from) < 0);
      const path = shortestPath(balanced, givers, [node]);
      if (path === undefined) break;
      follow(balanced, path);
    }
  }
}

/** Applies the hops in reverse, so that each node gives up a shard before it receives one. */
function follow(balanced: Balanced, path: readonly Hop[]): void {
  for (const { shard, from, to } of path.toReversed()) balanced.pass(shard, from, to);
}

/** Breadth-first search from `starts` to one of `ends`. The last hop breaks ties. */
function shortestPath(
  balanced: Balanced,
  starts: readonly number[],
  ends: readonly number[],
  hopsMax = Infinity,
): Hop[] | undefined {
  /** The hop that reached each node; undefined for the starts. */
  const hopTo = new Map<number, Hop | undefined>(starts.map((start) => [start, undefined]));
  let frontier = starts;
  for (let hops = 1; hops <= hopsMax && frontier.length > 0; hops++) {
    let best: Hop | undefined;
    let bestScore = Infinity;
    let isBestPreferred = false;
    for (const from of frontier) {
      for (const shard of balanced.shardsOf(from)) {
        for (const to of ends) {
          if (!balanced.mayPass(shard, from, to)) continue;
          const score = balanced.score(shard, to);
          const isPreferred = balanced.isPreferred?.(shard, from, to) ?? true;
          const isBetter = isPreferred === isBestPreferred ? score < bestScore : isPreferred;
          if (!isBetter || isOnPath(hopTo, from, shard)) continue;
          [best, bestScore, isBestPreferred] = [{ shard, from, to }, score, isPreferred];
        }
      }
    }
    if (best !== undefined) return trace(hopTo, best);
    if (hops < hopsMax) frontier = nextFrontier(balanced, frontier, hopTo);
  }
  return undefined;
}

/** The unvisited nodes that are one hop further. */
function nextFrontier(
  balanced: Balanced,
  frontier: readonly number[],
  hopTo: Map<number, Hop | undefined>,
): number[] {
  const next: number[] = [];
  for (const from of frontier) {
    for (const shard of balanced.shardsOf(from)) {
      if (isOnPath(hopTo, from, shard)) continue;
      const candidates = balanced.candidates(shard);
      for (let at = 0; at < candidates.length; at++) {
        const to = candidates[at];
        if (hopTo.has(to) || !balanced.mayPass(shard, from, to)) continue;
        hopTo.set(to, { shard, from, to });
        next.push(to);
      }
    }
  }
  return next;
}

/** Whether the path to `node` already moves the shard, which would invalidate a second move. */
function isOnPath(
  hopTo: ReadonlyMap<number, Hop | undefined>,
  node: number,
  shard: number,
): boolean {
  for (let hop = hopTo.get(node); hop !== undefined; hop = hopTo.get(hop.from)) {
    if (hop.shard === shard) return true;
  }
  return false;
}

function trace(hopTo: ReadonlyMap<number, Hop | undefined>, last: Hop): Hop[] {
  const path: Hop[] = [];
  for (let hop: Hop | undefined = last; hop !== undefined; hop = hopTo.get(hop.from)) {
    path.unshift(hop);
  }
  return path;
}
