/**
 * All timeline steps, in the order of docs/scenarios.md. To add one, define it in `faults.ts` or
 * `operations.ts`, and list it here.
 */
import { z } from 'zod';
import {
  crash,
  isolate,
  partition,
  pause,
  sleep,
  fullDisk,
  slowDisk,
  slowNetwork,
  slowNode,
} from './faults.ts';
import {
  addNode,
  drain,
  failover,
  loseReply,
  transferLeader,
  rebalance,
  remove,
  split,
  stop,
  undrain,
  burst,
  config,
  expire,
  origin,
  tenant,
} from './operations.ts';
import type { AnyStep } from './step.ts';

const table = [
  ...[crash, stop, pause, sleep, isolate, partition, slowNetwork, slowNode, slowDisk, fullDisk],
  ...[addNode, drain, undrain, remove, rebalance, split, failover, transferLeader],
  ...[tenant, config, expire, burst, origin, loseReply],
] as const;
const [first, ...others] = table.map(({ schema }) => schema);
export const step = z.discriminatedUnion('do', [first, ...others]);

export const STEPS: ReadonlyMap<string, AnyStep> = new Map(table.map((row) => [row.do, row]));
