/** The sections of a scenario that `sim capture` writes and `sim drill` reads. */
import { z } from 'zod';
import { nameSchema } from '../../../model/id-schemas.ts';
import { about } from './fields.ts';
import { duration, rate, share, size } from './kinds.ts';

export const DRILL_NAMES = [
  ...(['steady-state', 'node-dies', 'zone-lost', 'control-plane-down', 'rolling-restart'] as const),
  ...(['node-added', 'hot-key-expires', 'tenant-floods', 'cold-start', 'proxy-dies'] as const),
  ...(['leader-machine-lost', 'machine-lost', 'two-nodes-die', 'node-and-meta-down'] as const),
  ...(['node-cut-off', 'zone-cut-off'] as const),
] as const;
export type DrillName = (typeof DRILL_NAMES)[number];

const factor = z.number().min(1).max(1e12);

/** A quota, guardrail or memory size that affected a tenant's calls during the capture. */
const limitHit = z.strictObject({
  /** Fraction of the calls that it rejected. Absent: it rejected connections, or evicted keys. */
  rejected: share.optional(),
  evicts: z.boolean().default(false),
  /** The least real value of the limit that can be enough: bytes, or a count. */
  needs: z.number().min(0).optional(),
  /** The value of a guardrail. */
  value: z.string().optional(),
  /** The namespace, if the guardrail is one of its own. */
  namespace: nameSchema.optional(),
});
export type LimitHit = z.output<typeof limitHit>;

export const captured = z.strictObject({
  scale: about(
    z.strictObject({
      nodes: factor.default(1),
      calls: factor.default(1),
      keys: factor.default(1),
      memory: factor.default(1),
    }),
    'How many times more `nodes`, `calls`, `keys` and `memory` the real cluster has.',
  ).prefault({}),
  tenants: about(
    z.record(
      nameSchema,
      z.strictObject({
        replicas: z.int().min(0).optional(),
        used: size.optional(),
        calls: factor.optional(),
        memory: z.number().positive().optional(),
        keysPerCommand: factor.optional(),
        idle: z.boolean().optional(),
        hitRate: share.optional(),
        misses: rate.optional(),
        limitsHit: z.record(z.string(), limitHit).optional(),
      }),
    ),
    'What was measured for each tenant: its `replicas` setting, the memory that it `used`, its own ' +
      'scales of `calls` and of its `memory` quota, `keysPerCommand`, whether it was `idle`, its ' +
      '`hitRate` and `misses`, and the limits that rejected its calls or evicted its keys (`limitsHit`).',
  ).default({}),
  unspread: about(
    z.strictObject({ zone: share.optional(), machine: share.optional() }),
    'Fraction of the shards with all copies in one `zone` or on one `machine`, which a rebalance would spread.',
  ).default({}),
  unlocated: about(z.array(z.string()), 'Meta peers and proxies whose zone is assumed.').default(
    [],
  ),
  externalStore: about(z.boolean(), 'Whether the meta peers use an external store.').default(false),
  assumptions: about(z.array(z.string()), 'What was assumed instead of measured.').default([]),
});

export const drill = z.strictObject({
  downtime: about(duration, 'Longest acceptable outage, up to 1m.')
    .refine((ms) => ms <= 60_000, 'must be at most 1m')
    .prefault('3s'),
  rejectedCalls: about(
    share,
    'Acceptable fraction of calls rejected by quotas, guardrails or full memory.',
  ).prefault('1%'),
  lostWrites: about(
    z.int().min(0),
    'Acceptable lost probe writes, and lost jobs. Default: 0, but with `ack: primary` 1, and not judged in a partition.',
  ).optional(),
  loadsPerKey: about(z.int().min(1), 'Acceptable loads of a hot key that expires.').default(10),
  originLoad: about(
    rate,
    "Acceptable peak of each tenant's origin loads, at real scale. Default: all tenants share `origin.capacity` / `origin.latency` if the file states them; otherwise not judged.",
  ).optional(),
  hitRate: about(
    share,
    'Lowest acceptable hit rate in the steady state, for a tenant whose keys are being evicted.',
  ).prefault('50%'),
  faults: about(
    z.union([z.literal(1), z.literal(2)], { error: 'is 1 or 2' }),
    'Simultaneous faults that the cluster must tolerate. With 1, double faults are shown but do not fail.',
  ).default(1),
  skip: about(
    z.array(z.enum(DRILL_NAMES)),
    'Failures to leave out. `node-dies` also leaves out `node-cut-off`, the machine losses and double faults, and `zone-lost` also `zone-cut-off`.',
  ).default([]),
});

export const manifest = about(
  z.string().min(1),
  'A manifest file or directory, relative to this file, to apply to the tenants first.',
);
