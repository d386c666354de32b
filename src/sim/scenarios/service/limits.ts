/** Limits that keep a run short. The schema, the checks and the docs all read them here. */
import { z } from 'zod';

const MIB = 1024 * 1024;

export const LIMITS = Object.freeze({
  nodes: 12,
  proxies: 8,
  shards: 64,
  zones: 6,
  replicas: 4,
  /** Meta peers, nodes, proxies, the operator, one probe client per tenant, and all clients. */
  processes: 63,
  /** Processes of one traffic group, and producers or workers of one queue. */
  groupProcesses: 32,
  /** Calls of all groups, queues and bursts together, with all possible retries. */
  calls: 300_000,
  /** Origin requests if every call missed and were retried, for groups with a fan-out. */
  fanOutRequests: 1_000_000,
  burstCalls: 20_000,
  /** Keys of one traffic group. */
  keys: 100_000,
  steps: 500,
  /** The run time of one job. */
  workMs: 60_000,
  /** How long traffic waits for the cluster to form and for warm groups to store their keys. */
  warmUpMs: 20_000,
  memoryBytesMin: MIB,
  memoryBytesMax: 64 * MIB,
  lastsMsMin: 1000,
  lastsMsMax: 600_000,
});

/** What a session call and a job count towards `LIMITS.calls`: each takes several commands. */
export const CALL_WEIGHTS = Object.freeze({ strings: 1, sessions: 2, jobs: 4 });

/** The message for a value past a limit. */
export const pastLimit = (limit: number, what: string): string =>
  `exceeds the limit of a scenario: at most ${limit} ${what}`;

/** An integer from `min` to a limit. */
export const upTo = (min: number, limit: number, what: string) =>
  z.int().min(min).max(limit, pastLimit(limit, what));
