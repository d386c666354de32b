/**
 * The sinks of a transfer: a server (`server-writer.ts`), an RDB file (`file-sink.ts`), and a
 * comparison with a server (`comparer.ts`). Each must tolerate receiving a key more than once.
 */
export { Comparer, type Difference } from './comparer.ts';
export { FileSink } from './file-sink.ts';
export { LARGE_BYTES, ServerWriter } from './server-writer.ts';
export { digestOf } from './value-digest.ts';
