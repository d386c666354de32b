/** The cluster's load over time, as sampled by the leader. */
import { z } from 'zod';

const count = z.int().min(0);

/** More series cannot be told apart in a plot, and would inflate the metadata. */
export const SAMPLED_NODES_MAX = 32;

const nodeSampleSchema = z.strictObject({
  name: z.string(),
  opsPerSecond: count.meta({ description: 'Including the requests that proxies forward.' }),
  usedBytes: count,
  p99Us: count.nullable().meta({
    description: 'Latency of GET and SET in the last second; null if there were none.',
  }),
});

const loadSampleSchema = z.strictObject({
  atMs: count.meta({ description: 'Start of the interval, in Unix milliseconds.' }),
  opsPerSecond: count.meta({ description: 'Average over the interval.' }),
  hits: count,
  misses: count,
  evicted: count.meta({ description: 'Keys evicted.' }),
  usedBytes: count.meta({ description: 'Memory used by all nodes at the end of the interval.' }),
  lagMs: count.meta({ description: 'Highest replication lag of any replica.' }),
  p99Us: count.optional().meta({
    description: 'Highest `p99Us` of any node. Absent if unknown, and before feature version 4.',
  }),
  nodes: z
    .array(nodeSampleSchema)
    .optional()
    .meta({
      description: `The live nodes. Absent for the span day, above ${SAMPLED_NODES_MAX} nodes, and before feature version 4.`,
    }),
});

export type LoadSample = Readonly<z.infer<typeof loadSampleSchema>>;

/** Samples of the last day, the oldest first. */
export const loadHistorySchema = z.strictObject({ samples: z.array(loadSampleSchema) });

export type LoadHistory = Readonly<z.infer<typeof loadHistorySchema>>;

/** A few consecutive samples of the last hour. `atMs` is that of the last. */
export const recentLoadSchema = loadHistorySchema.extend({ atMs: count });

export type RecentLoadRecord = Readonly<z.infer<typeof recentLoadSchema>>;
