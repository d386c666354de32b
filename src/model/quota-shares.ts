/**
 * Divides a cluster-wide limit among the nodes by demand. For memory, see `memory-shares.ts`.
 *
 * Guarantee: the shares in force never exceed the limit in total, although nodes learn of them at
 * different times. A reduction is sent immediately, but the freed amount is reassigned only after
 * `handoverMs`. By then the node has received it, or has lost its lease and admits nothing. A
 * caller may skip this wait while part of the limit is unused: see `skipsHandover`.
 *
 * Each node keeps a small reserve so that new demand is admitted. The rest follows demand with
 * max-min fairness, so one node can have all but `RESERVED` of the limit. Up to half of any surplus
 * is headroom in proportion to demand, and the remainder is divided by weight. While there is
 * background work, most of that remainder follows it instead.
 *
 * The share that a node loses with its shards is free immediately, since their requests go
 * elsewhere. So are the earlier shares of a node that leads no shard.
 */

/** The fraction of the limit that is divided equally, regardless of demand. */
const RESERVED = 0.04;
/** The fraction of what is spare that may follow the demand, as headroom. */
const HEADROOM_PART = 0.5;
/** The fraction of the remainder that follows background work. The rest is for new demand. */
const BACKGROUND_PART = 0.85;
/** A rate is reported as the mean of a second, so one heartbeat shows only a quarter of a step. */
const STEP_FACTOR = 4;
/** A client whose requests are less far apart than this counts as active between them. */
const RECENT_MS = 10_000;

/** Whether demand is so close to the share that the node will soon need more. */
export const isOutgrown = (share: number, demand: number): boolean => demand > 0.6 * share;

/** The demand at a live node. */
export interface Demand<Id> {
  readonly node: Id;
  /** A rate per second or a concurrent count, including what was refused. */
  readonly demand: number;
  /** Usage that a lower share does not release immediately, such as open connections. */
  readonly held: number;
  /** Its expected part of the load, such as the number of shards that it leads. */
  readonly weight: number;
  /** The rate at which background work uses its spare share. Default: 0. */
  readonly background?: number;
}

interface Grant {
  share: number;
  /** Earlier, higher shares that the node may still be using, and until when. */
  before: Array<{ readonly share: number; readonly untilMs: number }>;
  /** The demand of the last round. It decays gradually, to keep shares stable. */
  demand: number;
  /** When it last had any. */
  demandedAtMs: number;
  weight: number;
  /** Until then, reductions skip the handover wait, because its weight has fallen. */
  lighterUntilMs: number;
}

interface DivideOptions<Id> {
  /** The share in force at a node that is new to this division. Default: an equal part. */
  readonly known?: (node: Id) => number | undefined;
  /**
   * What is taken from one node is given to another at once. The shares in force can then exceed
   * the limit until both have heard, which costs nothing while the first does not use its share.
   */
  readonly skipsHandover?: boolean;
}

/** Divides one limit. Times are monotonic. */
export class QuotaDivision<Id> {
  readonly #handoverMs: number;
  readonly #headroom: number;
  readonly #grants = new Map<Id, Grant>();

  /** @param headroom the most surplus that a node gets as headroom, as a multiple of its demand */
  constructor(handoverMs: number, headroom = 0) {
    this.#headroom = headroom;
    this.#handoverMs = handoverMs;
  }

  /**
   * Returns an integer share for each of these nodes, to be sent now. A node that is not listed
   * must hold no lease.
   */
  divide(
    limit: number,
    demands: ReadonlyArray<Demand<Id>>,
    nowMs: number,
    { known, skipsHandover = false }: DivideOptions<Id> = {},
  ): ReadonlyMap<Id, number> {
    const nodes = new Set(demands.map(({ node }) => node));
    for (const node of this.#grants.keys()) if (!nodes.has(node)) this.#grants.delete(node);
    const equal = Math.floor(limit / Math.max(1, demands.length));
    for (const { node, demand, weight } of demands) {
      const grant = this.#grants.get(node) ?? {
        share: 0,
        before: [],
        demand: 0,
        demandedAtMs: -Infinity,
        weight,
        lighterUntilMs: -Infinity,
      };
      if (!this.#grants.has(node)) {
        grant.before.push({ share: known?.(node) ?? equal, untilMs: nowMs + this.#handoverMs });
        this.#grants.set(node, grant);
      }
      grant.before = grant.before.filter(({ untilMs }) => untilMs > nowMs);
      if (weight < grant.weight) grant.lighterUntilMs = nowMs + 3 * this.#handoverMs;
      grant.weight = weight;
      if (demand > 0) grant.demandedAtMs = nowMs;
      grant.demand = Math.max(Math.min(demand, limit), Math.floor(grant.demand / 4));
    }
    const targets = this.#targets(limit, demands, nowMs);
    this.#lower(demands, targets, nowMs);
    if (skipsHandover) for (const grant of this.#grants.values()) grant.before = [];
    this.#raise(limit, demands, targets);
    return new Map(demands.map(({ node }) => [node, this.#grant(node).share]));
  }

  /** The ideal shares, ignoring the handover wait. */
  #targets(limit: number, demands: ReadonlyArray<Demand<Id>>, nowMs: number): Map<Id, number> {
    const reserved = Math.floor((limit * RESERVED) / Math.max(1, demands.length));
    const targets = new Map<Id, number>();
    let left = limit;
    for (const { node, held } of demands) {
      const first = Math.min(left, Math.max(reserved, Math.ceil(held)));
      targets.set(node, first);
      left -= first;
    }
    const rankOf = ({ node, background = 0 }: Demand<Id>): number =>
      nowMs - this.#grant(node).demandedAtMs < RECENT_MS ? 2 : Math.sign(background);
    const wants = demands
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .map(({ node }) => ({ node, want: Math.ceil(this.#grant(node).demand) }))
      .sort((a, b) => a.want - b.want);
    // In ascending order of demand, each gets its demand or an equal part of the remainder.
    for (const [index, { node, want }] of wants.entries()) {
      const has = targets.get(node) ?? 0;
      const more = Math.max(0, Math.min(want - has, Math.floor(left / (wants.length - index))));
      targets.set(node, has + more);
      left -= more;
    }
    const claims = demands.map(({ node, demand }) => {
      const isGrowing = isOutgrown(this.#grant(node).share, demand);
      return { node, claim: isGrowing ? demand * STEP_FACTOR : demand };
    });
    const claimed = claims.reduce((sum, { claim }) => sum + claim, 0);
    const times = Math.min(this.#headroom, (left * HEADROOM_PART) / Math.max(1, claimed));
    for (const { node, claim } of claims) {
      const more = Math.floor(claim * times);
      targets.set(node, (targets.get(node) ?? 0) + more);
      left -= more;
    }
    const used = demands.reduce((sum, { background = 0 }) => sum + background, 0);
    const lent = used === 0 ? 0 : (left * BACKGROUND_PART) / used;
    for (const { node, background = 0 } of demands) {
      const more = Math.floor(background * lent);
      targets.set(node, (targets.get(node) ?? 0) + more);
      left -= more;
    }
    const total = demands.reduce((sum, { weight }) => sum + weight, 0);
    const spare = left;
    for (const { node, weight } of demands) {
      const part = total === 0 ? 1 / demands.length : weight / total;
      const more = Math.min(left, Math.floor(spare * part));
      targets.set(node, (targets.get(node) ?? 0) + more);
      left -= more;
    }
    // Rounding can leave all of a small limit. It goes to the most demand, or else to recent demand,
    // or else to background work.
    const last = wants.at(-1);
    if (last !== undefined) targets.set(last.node, (targets.get(last.node) ?? 0) + left);
    return targets;
  }

  #lower(
    demands: ReadonlyArray<Demand<Id>>,
    targets: ReadonlyMap<Id, number>,
    nowMs: number,
  ): void {
    for (const { node } of demands) {
      const grant = this.#grant(node);
      const target = targets.get(node) ?? 0;
      if (target >= grant.share) continue;
      if (nowMs >= grant.lighterUntilMs) {
        grant.before.push({ share: grant.share, untilMs: nowMs + this.#handoverMs });
      }
      grant.share = target;
    }
  }

  /** Raises shares from what is certainly free, proportionally if that is not enough. */
  #raise(
    limit: number,
    demands: ReadonlyArray<Demand<Id>>,
    targets: ReadonlyMap<Id, number>,
  ): void {
    let used = 0;
    let wanted = 0;
    for (const demand of demands) {
      const bound = this.#boundOf(demand);
      used += bound;
      wanted += Math.max(0, (targets.get(demand.node) ?? 0) - bound);
    }
    const free = Math.max(0, limit - used);
    const ratio = wanted === 0 ? 0 : Math.min(1, free / wanted);
    for (const demand of demands) {
      const grant = this.#grant(demand.node);
      const target = targets.get(demand.node) ?? 0;
      const bound = this.#boundOf(demand);
      // Up to what it may be using already, a share may be raised freely.
      const raised = Math.min(target, bound + Math.floor(Math.max(0, target - bound) * ratio));
      grant.share = Math.max(grant.share, raised);
    }
  }

  /** The most that the node may be using. */
  #boundOf({ node, held, weight }: Demand<Id>): number {
    const { share, before } = this.#grant(node);
    if (weight === 0) return Math.max(share, Math.ceil(held));
    return Math.max(share, Math.ceil(held), ...before.map((earlier) => earlier.share));
  }

  #grant(node: Id): Grant {
    const grant = this.#grants.get(node);
    if (grant === undefined) throw new RangeError('the node has no grant');
    return grant;
  }
}

/** A client that gives this as its `LIB-NAME` uses only the rate quota that the others leave. */
export const BACKGROUND_LIBRARY = 'cachectl-transfer';
