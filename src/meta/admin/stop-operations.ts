/** A row of the table in `schemas.ts`: stopping all nodes for a warm restart. */
import { z } from 'zod';
import { NODE_WAIT_MS } from '../../model/warm-restart.ts';
import { operation, writeFields, writtenFields } from './operation.ts';

export const STOP_OPERATIONS = [
  operation(
    'cluster.stop',
    'POST /v1/cluster/stop',
    'Stop all cache nodes, which save their data for a warm restart. Each reports the result as an event.',
    {
      waitMs: z.int().min(0).default(NODE_WAIT_MS).meta({
        description: 'How long shards wait for their node, from when the first node is back.',
      }),
      keepsRunning: z.boolean().default(false).meta({
        description: 'The processes stop serving and save, but exit only at a signal.',
      }),
      force: z.boolean().default(false).meta({
        description: 'Stop even if some shards cannot be saved.',
      }),
      ...writeFields,
    },
    z.strictObject({
      nodes: z.array(z.strictObject({ name: z.string(), savesData: z.boolean() })),
      /** The number of this stop's event: the results follow it. */
      event: z.int().min(0),
      ...writtenFields,
    }),
    ['ERR_CACHECTL_CONFLICT'],
  ),
] as const;
