/**
 * Support for commands that call the admin API.
 *
 * Reading order:
 * - Choosing a cluster: `cluster-target.ts`, `contexts.ts` with `context-report.ts`, `target-network.ts`.
 * - Calling it: `admin-command.ts`, `admin-client.ts`, `guard.ts` (`--if-revision`).
 * - Showing results: `admin-views.ts`, `token-report.ts`, `versions.ts`.
 * - Config: `config-input.ts`, `rollout-command.ts`.
 * - Moves: `wait-for-moves.ts`, `move-progress.ts`, `drain-command.ts` with `stateful-set.ts` (Kubernetes).
 * - Backups: `snapshot-files.ts`.
 * `settled-peers.ts` waits for a change of the meta peers to complete.
 */
