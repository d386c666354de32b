/**
 * Extra workloads that some cluster runs have besides their clients. Each has its own tenant, and
 * checks a guarantee that ordinary traffic does not exercise: rate quotas behind proxies, atomicity
 * at full memory, full syncs of large collections, and ACL revocation.
 *
 * Start with `workload.ts` (the interface) and `workloads.ts` (the table), then `proxied-load.ts`
 * as the simplest example.
 */
export { withWorkloads, workloadAccounts, workloadBytes, Workloads } from './workloads.ts';
