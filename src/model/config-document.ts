/** Versioned configuration documents, which keep their history and are rolled out in waves. */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';

/** Settings of nodes by the names of their flags, such as `max-value: 1mb`. */
export const configValuesSchema = z.record(
  z.string().regex(/^[a-z][a-z0-9-]{0,62}$/, 'a setting must have the name of its flag'),
  z.union([z.string().max(1000), z.number(), z.boolean()]),
);

export const configDocumentSchema = z.strictObject({
  name: nameSchema,
  version: z.int().min(1),
  values: configValuesSchema,
  author: z.string().max(255),
  message: z.string().max(1000),
  createdAtMs: z.int().min(0),
});

/** The waves are `canary` (one node), `quarter` (of the nodes) and `all`. */
export const rolloutSchema = z.strictObject({
  document: nameSchema,
  version: z.int().min(1),
  /** The version of the nodes outside the wave; 0: none. */
  versionBefore: z.int().min(0),
  phase: z.enum(['canary', 'quarter', 'all', 'done', 'rolled-back']),
  isPaused: z.boolean(),
  /** The nodes that have the new version. */
  nodes: z.array(nodeIdSchema),
  /** When the wave began. The next one begins after it has stayed healthy for the bake time. */
  waveSinceMs: z.int().min(0),
  error: z.string().max(500).optional(),
});

export type ConfigValues = Readonly<z.infer<typeof configValuesSchema>>;
export type ConfigDocument = Readonly<z.infer<typeof configDocumentSchema>>;
export type Rollout = Readonly<z.infer<typeof rolloutSchema>>;
