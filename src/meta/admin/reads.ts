/**
 * Which operations only read: they can be sent again, and need nobody's name. A table of its own,
 * since the command line starts without the schemas. A test compares it with them.
 */
import type { OperationName } from './schemas.ts';

const READS: ReadonlySet<string> = new Set([
  'cluster.status',
  'cluster.settings',
  'cluster.usage',
  'cluster.history',
  'tenant.list',
  'tenant.show',
  'token.list',
  'user.list',
  'user.show',
  'secret.list',
  'namespace.list',
  'namespace.show',
  'node.list',
  'node.show',
  'node.plan-drain',
  'shard.list',
  'shard.show',
  'move.list',
  'rebalance.plan',
  'receipt.list',
  'config.list',
  'config.get',
  'config.history',
  'config.diff',
  'rollout.status',
  'event.list',
  'tenant.curve',
  'tenant.advice',
  'tenant.usage',
  'guardrail.list',
  'meta.peers',
  'meta.snapshot',
  'objective.list',
  'hotkey.list',
  'slowlog.list',
  'workload.list',
] satisfies OperationName[]);

export const isRead = (name: string): boolean => READS.has(name);
