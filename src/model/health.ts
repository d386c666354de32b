/** What a node or proxy says about its own health: the reply to `HEALTH`. */

export const HEALTH_COMMAND = 'health';

const STATES = ['serving', 'partial', 'not-serving'] as const;

export interface ServingHealth {
  /** `partial`: some of the shards that it is responsible for are not served. */
  readonly state: (typeof STATES)[number];
  /** Empty for a standalone node, and before the first registration. */
  readonly clusterId: string;
  /** Whether a meta leader answers it. */
  readonly hasLeader: boolean;
  /** Of the whole cluster. */
  readonly shardsTotal: number;
  /** A node is responsible for the shards that it is the primary of, and a proxy for all. */
  readonly shardsServed: number;
  readonly shardsUnserved: number;
  /** Empty if there is none. */
  readonly problem: string;
}

/** In the format of `INFO`. */
export function formatHealth(health: ServingHealth): string {
  return [
    `state:${health.state}`,
    `cluster_id:${health.clusterId}`,
    `has_leader:${Number(health.hasLeader)}`,
    `shards_total:${health.shardsTotal}`,
    `shards_served:${health.shardsServed}`,
    `shards_unserved:${health.shardsUnserved}`,
    `problem:${health.problem}\r\n`,
  ].join('\r\n');
}

/** Undefined for any other text, such as the error of a release that does not know the command. */
export function parseHealth(text: string): ServingHealth | undefined {
  const field = (name: string): string => new RegExp(`^${name}:(.*)$`, 'm').exec(text)?.[1] ?? '';
  const state = STATES.find((one) => one === field('state'));
  if (state === undefined) return undefined;
  return {
    state,
    clusterId: field('cluster_id'),
    hasLeader: field('has_leader') === '1',
    shardsTotal: Number(field('shards_total')),
    shardsServed: Number(field('shards_served')),
    shardsUnserved: Number(field('shards_unserved')),
    problem: field('problem'),
  };
}
