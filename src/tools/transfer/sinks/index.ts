/**
 * What is done with the keys of a source.
 *
 * Reading order: `server-writer.ts` with `large-values.ts` and `staging-key.ts`, `file-sink.ts`, and
 * `comparer.ts` with `value-digest.ts`.
 */
export { Comparer, type Difference } from './comparer.ts';
export { FileSink } from './file-sink.ts';
export { LARGE_BYTES, ServerWriter } from './server-writer.ts';
export { digestOf } from './value-digest.ts';
