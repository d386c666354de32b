/**
 * Optimistic transactions on the metadata store.
 *
 * A decision is built as a `Change`: its writes, and the revisions of the keys that it depends on.
 * It commits atomically if none of those has changed, and is otherwise decided again. So a decision
 * on stale state is never applied. Controller loops declare their dependencies; the `Draft` of an
 * admin call records them as it reads.
 *
 * Start with `change.ts`, then `loop.ts`.
 */
export { Change, type NewEvent, oldPrimaryOf, THIS_COMMIT } from './change.ts';
export { Commits, type Committed } from './commits.ts';
export { Draft, settled, type Stored } from './draft.ts';
export {
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
  type NodePush,
} from './loop.ts';
