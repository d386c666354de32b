/** The operations per second of a node or proxy, by its last heartbeat. */
import type { HeartbeatCall } from '../../model/index.ts';

const total = (all: ReadonlyArray<{ readonly opsPerSecond: number }> = []): number =>
  all.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0);

/** Operations of its own clients. The sum over all nodes and proxies counts each one once. */
export function clientOpsOf(heartbeat: HeartbeatCall | undefined): number {
  return total(heartbeat?.tenants);
}

/** Including those that proxies send it, which a node counts by shard but not by tenant. */
export function opsOf(heartbeat: HeartbeatCall | undefined): number {
  return Math.max(clientOpsOf(heartbeat), total(heartbeat?.shards));
}
