/**
 * The control plane in the simulator: real meta peers (Raft, store, controller, one port), nodes
 * that are the real membership code without a cache, clients over real RPC, and watchers.
 *
 * Reading order:
 * - What all promise: `promises.ts`.
 * - What the store promises: `store-model.ts`, `tenant-model.ts`, `judge.ts`, `revisions.ts` and
 *   `watcher.ts`.
 * - Who uses it: `calls.ts` with `sequential-client.ts`, `client.ts`, `tenant-client.ts`, and `node.ts`.
 * - `scenario.ts` (what may happen) with `requests.ts`, `lost-disk.ts` and `external-keeping.ts`.
 * - `world.ts`: what leases promise, and how it is put together.
 */
export {
  controlPlaneWorld,
  controlPlaneWorldWith,
  externalStoreWorld,
  type ControlMistakes,
} from './world.ts';
