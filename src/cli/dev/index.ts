/**
 * `cachectl dev`: a local cluster with a live view, and keys that inject faults. Each meta peer,
 * node and proxy is a child process. The view polls the admin API, so it shows what the cluster
 * itself has detected.
 *
 * Start with `local-cluster.ts` and `session.ts`.
 */
