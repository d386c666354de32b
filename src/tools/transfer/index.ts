/**
 * Moves keys between cachectl, Redis servers and their files: `cachectl import` and `cachectl export`.
 *
 * What it guarantees:
 * - It is an ordinary client of both sides, and never writes to the source.
 * - It copies the state of keys, never commands, so every write can be repeated.
 * - It limits what the source has to buffer, so that reading does not make it evict keys.
 * - A key that is not copied is reported, and a failover of either side loses none.
 * - It deletes a key of the target only with proof that it was deleted on the source.
 * - A copy from cachectl does not overwrite a value that cachectl could not have held.
 * - It succeeds only with proof that it has covered the whole source.
 *
 * Reading order: `contracts.ts` (sources and sinks), `selection.ts` and `tally.ts` (results); then the operations:
 * `copy.ts` with `target.ts`, `abilities.ts`, `overwrites.ts` and `outdated.ts`;
 * `mirror.ts` (`--live`) with `deletions.ts`, `recent-loss.ts`
 * and `cutover.ts`; `verify.ts`; and `check/` (imported on demand). They are built from `sources/`, `sinks/`
 * and `servers/`, with `in-flight.ts` and `key-set.ts`.
 */
export type { LocalRuntime } from '../../memory/local-node.ts';
export { requireAbilities } from './abilities.ts';
export type { CheckResult } from './check/index.ts';
export type { Source } from './contracts.ts';
export { copyToFile, copyToServer } from './copy.ts';
export { Mirror } from './mirror.ts';
export { Selection } from './selection.ts';
export { type Endpoint, librariesOf, libraryName, Server } from './servers/index.ts';
export { type NamedFile, openFiles, ServerSource } from './sources/index.ts';
export { type Finding, Tally } from './tally.ts';
export { Target } from './target.ts';
export { verify } from './verify.ts';
