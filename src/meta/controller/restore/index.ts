/**
 * Completes a restore from a snapshot: running nodes rejoin with their data, and no shard is served
 * while a node of the old cluster may still serve it. docs/one-primary.md has the argument.
 *
 * Start with `restore-loop.ts`, then `adoption.ts`.
 */
export { RestoreLoop } from './restore-loop.ts';
