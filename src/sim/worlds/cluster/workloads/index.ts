/**
 * Workloads that some runs of the cluster have beside their clients. Each has a tenant of its own, and
 * checks a promise that ordinary traffic does not put to the test.
 *
 * Reading order: `workload.ts` (what one is), `workloads.ts` (which a run has), `tenant-connection.ts`,
 * and then `proxied-load.ts`, `full-memory.ts`, `large-collection.ts` and `acl-changes.ts`.
 */
export { withWorkloads, workloadAccounts, workloadBytes, Workloads } from './workloads.ts';
