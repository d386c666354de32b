/** The sections of a scenario that `sim capture` writes and `sim drill` reads. */
import { z } from 'zod';
import { nameSchema } from '../../../model/id-schemas.ts';
import { about } from './fields.ts';
import { duration, rate, share, size } from './kinds.ts';

export const DRILL_NAMES = [
  ...(['node-dies', 'zone-lost', 'control-plane-down', 'rolling-restart'] as const),
  ...(['node-added', 'hot-key-expires', 'tenant-floods', 'cold-start'] as const),
] as const;
export type DrillName = (typeof DRILL_NAMES)[number];

const factor = z.number().min(1).max(1e12);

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
      }),
    ),
    "Each tenant's `replicas` setting, the memory that it `used`, and its own scale of `calls` if that differs.",
  ).default({}),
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
    'Acceptable lost probe writes, and lost jobs. Default: 1 with `ack: primary`, otherwise 0.',
  ).optional(),
  loadsPerKey: about(z.int().min(1), 'Acceptable loads of a hot key that expires.').default(10),
  originLoad: about(
    rate,
    "Acceptable peak of each tenant's origin loads, at real scale. Default: no limit.",
  ).optional(),
  skip: about(z.array(z.enum(DRILL_NAMES)), 'Failures to leave out.').default([]),
});

export const manifest = about(
  z.string().min(1),
  'A manifest file or directory, relative to this file, to apply to the tenants first.',
);
