/** Rows of the table in `schemas.ts`: config documents, and their rollouts. */
import { z } from 'zod';
import { configValuesSchema, nameSchema, revisionSchema } from '../../model/index.ts';
import { limit, message, rolloutFields, version } from './fields.ts';
import { guardedFields, operation, GONE, STALE, written } from './operation.ts';
import { configChangeSchema, configViewSchema, rolloutViewSchema } from './views.ts';

const configWritten = written({
  config: configViewSchema,
  changes: z.array(configChangeSchema),
  isChanged: z.boolean(),
});
const rolloutWritten = written({ rollout: rolloutViewSchema });
const steered = {
  document: nameSchema,
  isTenant: z.boolean().optional().meta({
    description: 'Selects the settings of the tenant with this name instead of a config document.',
  }),
  ...guardedFields,
};

export const CONFIG_OPERATIONS = [
  operation(
    'config.list',
    'GET /v1/configs',
    'List the config documents in their current versions.',
    {},
    z.strictObject({ configs: z.array(configViewSchema), revision: revisionSchema }),
  ),
  operation(
    'config.get',
    'GET /v1/configs/{name}',
    'Get a config document, in the current or the given version.',
    { name: nameSchema, version: version.optional() },
    z.strictObject({ config: configViewSchema }),
    GONE,
  ),
  operation(
    'config.set',
    'PATCH /v1/configs/{name}',
    'Update or create a config document. Starts a rollout.',
    {
      name: nameSchema,
      set: configValuesSchema.default({}),
      unset: z.array(z.string().max(63)).max(1000).default([]),
      message,
      ...rolloutFields,
      ...guardedFields,
    },
    configWritten,
    ['ERR_CACHECTL_CONFLICT'],
  ),
  operation(
    'config.apply',
    'PUT /v1/configs/{name}',
    'Replace or create a config document. Starts a rollout.',
    { name: nameSchema, values: configValuesSchema, message, ...rolloutFields, ...guardedFields },
    configWritten,
    ['ERR_CACHECTL_CONFLICT'],
  ),
  operation(
    'config.delete',
    'DELETE /v1/configs/{name}',
    'Delete a config document. All nodes immediately revert to their local settings.',
    { name: nameSchema, ...guardedFields },
    written({ name: nameSchema }),
    STALE,
  ),
  operation(
    'config.history',
    'GET /v1/configs/{name}/history',
    'List the versions of a config document, newest first.',
    { name: nameSchema, limit },
    z.strictObject({ versions: z.array(configViewSchema) }),
    GONE,
  ),
  operation(
    'config.diff',
    'GET /v1/configs/{name}/diff',
    'Compare two versions. Default: the latest change.',
    { name: nameSchema, from: z.int().min(0).optional(), to: version.optional() },
    z.strictObject({
      name: nameSchema,
      from: z.int().min(0),
      to: version,
      changes: z.array(configChangeSchema),
    }),
    GONE,
  ),

  operation(
    'rollout.status',
    'GET /v1/rollouts',
    'Get the progress of the latest rollout of each document.',
    { document: nameSchema.optional() },
    z.strictObject({ rollouts: z.array(rolloutViewSchema), revision: revisionSchema }),
    GONE,
  ),
  operation(
    'rollout.pause',
    'POST /v1/rollouts/{document}/pause',
    'Pause a rollout after the current wave.',
    steered,
    rolloutWritten,
    STALE,
  ),
  operation(
    'rollout.resume',
    'POST /v1/rollouts/{document}/resume',
    'Resume a paused rollout.',
    steered,
    rolloutWritten,
    STALE,
  ),
  operation(
    'rollout.rollback',
    'POST /v1/rollouts/{document}/rollback',
    'Roll back to the previous version on all nodes at once.',
    steered,
    rolloutWritten,
    STALE,
  ),
] as const;
