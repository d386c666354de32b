/**
 * Workarounds that keep stock cluster clients free of errors while shards move and nodes leave. The
 * Redis Cluster protocol requires none of them. The versions are those that the tests run.
 *
 * | Workaround | Files | Needed by |
 * | --- | --- | --- |
 * | Forward pipelined requests after a planned switch | `handovers.ts`, `forwarders.ts`, `forwarder.ts` | ioredis 6.0, node-redis 5.12 and 6.3: `MOVED` in a pipeline reaches the caller |
 * | Keep a departed node in `CLUSTER SLOTS` | `departed-nodes.ts` | ioredis 6.0, node-redis 5.12 and 6.3: they close its connection with requests in flight |
 * | Omit departed nodes | `glide.ts` | valkey-glide 2.5: it needs equal answers from most nodes |
 * | Never redirect a single slot | `ioredis.ts` | ioredis 6.0 with automatic pipelining |
 * | Give each primary a replica in `CLUSTER NODES` | `routing/masters.ts` | clients that read only that list |
 * | Forward reads at a replica port | `stack-exchange.ts` | StackExchange.Redis 2.8 |
 * | Refuse `CLUSTER SLOTS` on a standalone node | `rueidis.ts` | rueidis 1.0 |
 * | Wait for clients before shutdown | `last-clients.ts` | all |
 */
export { Forwarders } from './forwarders.ts';
export { DepartedNodes } from './departed-nodes.ts';
export { LastClients } from './last-clients.ts';
