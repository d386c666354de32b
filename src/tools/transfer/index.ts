/**
 * Moves keys between cachectl, Redis servers and their files: `cachectl import` and `cachectl
 * export`. Every operation reads a source (a server, an RDB file or an AOF) into a sink (a server,
 * an RDB file or a comparison).
 *
 * Guarantees:
 * - It is an ordinary client of both sides, and never writes to the source.
 * - It copies the state of keys, never commands, so every write is idempotent.
 * - It limits what the source has to buffer, so that reading does not make it evict keys.
 * - A key that is not copied is reported, and a failover of either side loses none.
 * - It deletes a key of the target only with proof that it was deleted on the source.
 * - A copy from cachectl deletes a key that the target had before only if an import has recorded it.
 * - A copy from cachectl does not overwrite a value that cachectl could not have held.
 * - It succeeds only with proof that it has covered the whole source.
 *
 * Start with `contracts.ts`, then `copy.ts` (one-time copies) and `mirror.ts` (`--live`).
 */
export type { LocalRuntime } from '../../memory/local-node.ts';
export { requireAbilities } from './abilities.ts';
export type { CheckResult } from './check/index.ts';
export type { Source } from './contracts.ts';
export { copyToFile, copyToServer } from './copy.ts';
export { ImportRecord } from './import-record.ts';
export { Mirror } from './mirror.ts';
export { Selection } from './selection.ts';
export { type Endpoint, librariesOf, libraryName, Pace, Server } from './servers/index.ts';
export { type NamedFile, openFiles, ServerSource } from './sources/index.ts';
export { type Finding, Tally } from './tally.ts';
export { Target } from './target.ts';
export { verify } from './verify.ts';
