/** Timeline steps for admin operations, and for changes to the traffic and the origin. */
import { z } from 'zod';
import { cores } from '../cpu-limits.ts';
import { nameSchema } from '../../../../model/id-schemas.ts';
import { ackSchema, evictionPolicySchema } from '../../../../model/tenant.ts';
import { about, name, node, originState, whom } from '../fields.ts';
import { duration, share, size } from '../kinds.ts';
import { LIMITS, upTo } from '../limits.ts';
import { stepKind, type StepOperation } from './step.ts';

const ask = (method: string, body: Record<string, unknown>): StepOperation[] => [
  { kind: 'ask', method, body },
];

export const stop = stepKind({
  do: 'stop',
  about: 'A rolling restart: nodes or proxies shut down gracefully and restart, one at a time.',
  fields: {
    who: whom,
    restart: about(duration, 'How long until each is started again.').prefault('500ms'),
    every: about(duration, 'Time from one process to the next.').prefault('2s'),
  },
  operations: ({ who, restart: restartMs, every }, names) =>
    names(who).map((each, order) => ({
      kind: 'stop',
      node: each,
      restartMs,
      afterMs: order * every,
    })),
  draw: (drawing) => ({ who: drawing.node, restart: drawing.lasts }),
});

export const loseReply = stepKind({
  do: 'lose-reply',
  about:
    'The next write of each of these instances is executed, and its connection is reset before the reply arrives.',
  fields: {
    who: whom,
    skip: about(z.int().min(0), 'Writes that get their replies first.').default(0),
  },
  operations: ({ who, skip }, names) =>
    names(who).map((instance) => ({ kind: 'lose-reply', instance, skip })),
});

export const addNode = stepKind({
  do: 'add-node',
  about: 'A new node joins, with the next number.',
  fields: { node },
  operations: (step) => [{ kind: 'join', node: step.node }],
});

export const drain = stepKind({
  do: 'drain',
  about: "A node's shards move to other nodes.",
  fields: { node },
  operations: (step) => ask('node.drain', { node: step.node }),
  draw: ({ fc, names }) => ({ node: fc.constant(names[0]) }),
});

export const undrain = stepKind({
  do: 'undrain',
  about: 'A drained node can hold shards again.',
  fields: { node },
  operations: (step) => ask('node.undrain', { node: step.node }),
  draw: ({ fc, names }) => ({ node: fc.constant(names[0]) }),
});

export const remove = stepKind({
  do: 'remove',
  about: 'A node that is drained and stopped, or permanently lost, is removed.',
  fields: { node, force: z.boolean().default(false) },
  operations: (step) => ask('node.remove', { node: step.node, force: step.force }),
});

export const rebalance = stepKind({
  do: 'rebalance',
  about: 'Shards are spread evenly.',
  fields: {},
  operations: () => [{ kind: 'rebalance' }],
  draw: () => ({}),
});

export const failover = stepKind({
  do: 'failover',
  about: 'A planned failover of a shard to a replica.',
  fields: { shard: z.int().min(0) },
  operations: ({ shard }) => ask('shard.failover', { shard }),
  draw: ({ fc, shards }) => ({ shard: fc.integer({ min: 0, max: shards - 1 }) }),
});

export const split = stepKind({
  do: 'split',
  about: 'Shards are split into halves on their current nodes.',
  fields: { shard: about(z.int().min(0), 'Default: all shards.').optional() },
  operations: ({ shard }) => [{ kind: 'split', ...(shard === undefined ? {} : { shard }) }],
});

export const transferLeader = stepKind({
  do: 'transfer-leader',
  about: 'A meta peer becomes the leader, unless it already is.',
  fields: { to: z.string().regex(/^m[1-5]$/, "must be a meta peer such as 'm1'") },
  operations: ({ to }) => ask('meta.transfer-leader', { to }),
});

export const tenant = stepKind({
  do: 'tenant',
  about: "A tenant's limits change.",
  fields: {
    tenant: nameSchema,
    maxMemory: size.optional(),
    maxQps: z.int().min(1).optional(),
    maxBandwidth: size.optional(),
    maxCpu: cores.optional(),
    ack: ackSchema.optional(),
    policy: evictionPolicySchema.optional(),
  },
  operations: ({ tenant: whose, maxMemory, maxQps, maxBandwidth, maxCpu, ack, policy }) => {
    const limits = { maxMemoryBytes: maxMemory, maxQps, maxBandwidthBytes: maxBandwidth, maxCpu };
    return ask('tenant.update', { name: whose, ...limits, ack, policy });
  },
});

export const config = stepKind({
  do: 'config',
  about: 'A setting of the nodes is rolled out.',
  fields: { set: z.record(z.string(), z.union([z.string(), z.number().transform(String)])) },
  operations: ({ set }) => ask('config.set', { name: 'nodes', set }),
});

export const expire = stepKind({
  do: 'expire',
  about: "A group's keys expire at once.",
  fields: { traffic: name, keys: about(share, 'Fraction of its keys.').prefault('100%') },
  operations: ({ traffic, keys }) => [{ kind: 'expire', traffic, share: keys }],
});

export const burst = stepKind({
  do: 'burst',
  about: 'A group makes many calls at once.',
  fields: { traffic: name, calls: upTo(1, LIMITS.burstCalls, 'calls in one burst') },
  operations: ({ traffic, calls }) => [{ kind: 'burst', traffic, calls }],
});

export const origin = stepKind({
  do: 'origin',
  about: 'The origin is slow, limited or down for a while.',
  fields: {
    for: about(duration, 'How long it lasts.'),
    latency: originState.latency.optional(),
    capacity: originState.capacity.optional(),
    failures: originState.failures.optional(),
  },
  operations: ({ for: forMs, latency: latencyMs, capacity, failures }) => [
    { kind: 'origin', forMs, latencyMs, capacity, failures },
  ],
});
