/**
 * The admin API: everything that an operator can do to a cluster, as one table of operations.
 *
 * - The table is `schemas.ts`, from which come the checks, the HTTP routes, their document
 *   (`openapi.ts`) and docs/admin-api.md. `operation.ts` is what a row has, `fields.ts` and `views.ts`
 *   what rows share, `user-operations.ts`, `guardrail-operations.ts`, `curve-operations.ts`, `config-operations.ts`, `token-operations.ts`, `stop-operations.ts` and `work-operations.ts` parts of the table, and `reads.ts` one for the command line.
 * - `service.ts` makes one commit of a call, or a linearizable read. `handlers.ts` and `host.ts` are what
 *   it gives to those who carry calls out; `calls.ts` offers them to others.
 * - They are carried out in `cluster.ts`, `nodes.ts`, `moves.ts`, `rebalance.ts`, `tenants.ts` with
 *   `secrets.ts`, `dependents.ts`, `priorities.ts`, `guardrails.ts`, `curves.ts`, `users.ts`, `tokens.ts`, `configs.ts`, `rollout-plans.ts`, `tenant-rollouts.ts`, `objectives.ts`, `usage.ts` with `node-load.ts`, `bills.ts`, `hot-keys.ts`, `losses.ts`, `slow-log.ts`, `workloads.ts`, `upgrade.ts`, `lease-length.ts`, `stop.ts` and
 *   `peers.ts`.
 *   `shard-views.ts` says how shards and moves are; `words.ts`, `serving.ts` and `key-words.ts` say such things to
 *   people, and `redaction.ts` keeps secrets out of records.
 * `audit.ts` generates the event of a change, and `certificates.ts` the warnings about certificates.
 * - `data-path.ts`, with `data-path-views.ts` and `data-path-problems.ts`, adds broken links and refused
 *   requests to `status`, and `lost-proxies.ts` the proxies that fell silent.
 */
export { adminCalls, readStatus } from './calls.ts';
export { receiptView } from './receipts.ts';
export type { AdminHost } from './host.ts';
export { COMMON_ERRORS, type HttpMethod, type Operation } from './operation.ts';
export {
  OPERATIONS,
  type OperationInput,
  type OperationName,
  type OperationOutput,
} from './schemas.ts';
export { ADMIN_TIMEOUT_MS } from './service.ts';
export type {
  ClusterStatus,
  ConfigChange,
  ConfigView,
  CopyView,
  EventView,
  HotKeyView,
  MoveView,
  NamespaceView,
  LatencyView,
  LossView,
  NodeUsageView,
  NodeView,
  ObjectiveView,
  PeerView,
  ReceiptView,
  Plan,
  RolloutView,
  ShardView,
  SlowCommandView,
  TenantDayView,
  TenantLoadView,
  TenantUsageView,
  TenantView,
} from './views.ts';
export type { AdviceView, CurveView } from './curve-operations.ts';
export type { GuardrailView } from './guardrail-operations.ts';
export type { UserView } from './user-operations.ts';
export type { AdminTokenView } from './token-operations.ts';
