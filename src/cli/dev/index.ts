/**
 * `cachectl dev`: a local cluster with a live view, and keys that inject faults.
 *
 * Reading order: `local-cluster.ts`, `session.ts` (the terminal), `picture.ts` and `story.ts` (what it
 * shows) over `live-region.ts`, `admin-line.ts` (polls the admin API), `sample-traffic.ts`.
 */
