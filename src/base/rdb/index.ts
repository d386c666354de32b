/**
 * Redis' RDB format: `DUMP` payloads and snapshot files. This module does no I/O.
 *
 * Both contain the same value encodings. Readers accept those of all Redis and Valkey versions, and
 * skip types that a node cannot store. Files are read key by key through a small window. No input
 * makes a reader hang, or allocate more than the input could expand to.
 *
 * Start with `rdb-reader.ts`, then `dump-format.ts` and `file-reader.ts`.
 */
export { type CollectionName, PARTS_OF_ELEMENTS, piecesOf } from './collection-forms.ts';
export { CollectionDump } from './collection-dump.ts';
export {
  appendDump,
  collectionIn,
  dumpString,
  DumpWriter,
  FOOTER_BYTES,
  readDump,
  readOther,
  type Restored,
} from './dump-format.ts';
export {
  hasChecksum,
  isStringDump,
  measureDump,
  measureInSteps,
  type DumpSize,
} from './dump-size.ts';
export { isRdbFile, RdbError, RdbFileReader } from './file-reader.ts';
export { RdbFileWriter } from './file-writer.ts';
export { dumpLibraries, readLibraries } from './function-dump.ts';
export { ListpackWriter } from './packed-lists.ts';
export { Parts } from './parts.ts';
export { RdbEntry } from './rdb-entry.ts';
export { type ByteSource, RdbReader, Span } from './rdb-reader.ts';
export {
  areAscending,
  type DumpedEntry,
  type DumpedGroup,
  type StreamState,
  HAS_FIRST_FIELDS,
  idText,
  NUMBER_AT,
  readStreamState,
  skipStreamNodes,
  streamNodesOf,
  streamStateOf,
} from './stream-format.ts';
export { dumpGroups } from './stream-groups.ts';
