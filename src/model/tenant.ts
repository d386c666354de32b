/** Tenants and their namespaces. Limits are cluster-wide. */
import { z } from 'zod';
import {
  CPU_MAX,
  CPU_MIN,
  SCRIPT_HARD_TIMEOUT_MS_MAX,
  SCRIPT_TIMEOUT_MS_MAX,
} from './cpu-kinds.ts';
import { nameSchema } from './id-schemas.ts';
import { SLOT_COUNT } from './slots.ts';

export const evictionPolicySchema = z.enum([
  ...(['tinylfu', 'lru', 'lfu', 'noeviction', 'allkeys-lru', 'allkeys-lfu'] as const),
  ...(['allkeys-random', 'volatile-lru', 'volatile-lfu', 'volatile-random'] as const),
  'volatile-ttl',
]);

/** Which copies must have a write before it is acknowledged: primary, one replica, or majority. */
export const ackSchema = z.enum(['primary', 'replica', 'quorum']);

const bytes = z.int().min(0).max(Number.MAX_SAFE_INTEGER);

export const cpuUsPerSecondOf = (cores: number | undefined): number | undefined =>
  cores === undefined ? undefined : Math.round(cores * 1e6);

/** The settings that an operator chooses. An absent limit means unlimited. */
export const tenantSettingsSchema = z.strictObject({
  policy: evictionPolicySchema.default('tinylfu'),
  maxMemoryBytes: bytes.min(1024 * 1024).optional(),
  maxQps: z.int().min(1).max(1_000_000_000).optional(),
  maxConnections: z.int().min(1).max(10_000_000).optional(),
  /** Bytes per second, in and out combined. */
  maxBandwidthBytes: bytes.min(1024).optional(),
  /** CPU time, in cores: 0.25 is a quarter of a second per second. */
  maxCpu: z.number().min(CPU_MIN).max(CPU_MAX).optional(),
  /** These replace the nodes' `script-timeout` and `script-hard-timeout`. */
  scriptTimeoutMs: z.int().min(1).max(SCRIPT_TIMEOUT_MS_MAX).optional(),
  scriptHardTimeoutMs: z.int().min(1).max(SCRIPT_HARD_TIMEOUT_MS_MAX).optional(),
  /** Copies besides the primary. */
  replicas: z.int().min(0).max(8).default(1),
  ack: ackSchema.default('primary'),
  /** Beyond either, the primary acknowledges no more writes until replicas have caught up. */
  maxUnreplicated: z
    .strictObject({ ms: z.int().min(1).optional(), bytes: bytes.min(1).optional() })
    .default({}),
});

export const tenantSchema = tenantSettingsSchema.extend({
  name: nameSchema,
  /** Numbers the engine's domains. Never reused within a cluster. */
  number: z.int().min(0),
  /** `scrypt$N$r$p$salt$hash`, in base64. Absent: no secret is required. */
  secretHash: z.string().max(255).optional(),
  createdAtMs: z.int().min(0),
});

export const namespaceSchema = z.strictObject({
  tenant: nameSchema,
  name: nameSchema,
  number: z.int().min(0),
  /** A limit within the tenant's. Absent: only the tenant's applies. */
  maxMemoryBytes: bytes.min(1024 * 1024).optional(),
  /** If set, all its keys are permanently in this slot, and so in one shard. */
  slot: z
    .int()
    .min(0)
    .max(SLOT_COUNT - 1)
    .optional(),
  createdAtMs: z.int().min(0),
});

export type EvictionPolicyName = z.infer<typeof evictionPolicySchema>;
export type Ack = z.infer<typeof ackSchema>;
export type TenantSettings = Readonly<z.infer<typeof tenantSettingsSchema>>;
export type ScriptLimits = Pick<TenantSettings, 'scriptTimeoutMs' | 'scriptHardTimeoutMs'>;
export type Tenant = Readonly<z.infer<typeof tenantSchema>>;
export type Namespace = Readonly<z.infer<typeof namespaceSchema>>;

/** The tenant of unauthenticated clients. It always exists. */
export const DEFAULT_TENANT = 'default';
/** The namespace that each tenant always has. */
export const DEFAULT_NAMESPACE = 'default';
