/**
 * The whole cluster in the simulator: real meta peers, real cache nodes with replication, moves and
 * failover, clients over the SDK's router, and an administrator.
 *
 * Reading order:
 * - What is promised: `key-history.ts` (to clients), `shard-judge.ts` (when a write may be lost) with
 *   `copies.ts` and `streams.ts`, `only-primaries.ts` with `misled.ts`, and `quota-judge.ts`. `ledger.ts`
 *   and `chronicle.ts` tell the judges what really happened; `judged-node.ts` is what they see of a node.
 * - What operators are told: `health-checker.ts`.
 * - Who uses it: `client.ts` with `key-commands.ts`, `job-client.ts` with `queue.ts` and `job-stream.ts`, `tracked-keys.ts`, `replies/conversation.ts` with `replies/questions.ts` and
 *   `replies/line.ts`, `probes.ts`, `administrator.ts` and `tenants.ts`.
 * - `workloads/`: quotas behind proxies, full memory, large collections and ACL changes.
 * - `scenario.ts` with `outages.ts` (what may happen), `points.ts` (what must) with `node-situations.ts`,
 *   `oracles.ts`, `parts.ts`, `convergence.ts`, `without-peer.ts` and `world.ts` (how it is put together).
 * - `mutants.ts`: mistakes that it must notice.
 */
export { CLUSTER_MUTANTS } from './mutants.ts';
export { clusterWorld, clusterWorldWith } from './world.ts';
