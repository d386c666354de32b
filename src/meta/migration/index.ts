/**
 * Migrates the metadata of a running cluster: from the peers' own directories to an external store,
 * between external stores, and back.
 *
 * A single commit in the old store marks the cutover and blocks all later commits there. Each peer
 * then copies the same state to the destination, idempotently, and reopens on it.
 *
 * Start with `migration.ts`, then `targets.ts`.
 */
export { currentDirectory } from './directories.ts';
export { movedTo, nameOfDestination, type Destination } from './destination.ts';
export { Migration } from './migration.ts';
