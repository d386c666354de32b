/**
 * Redis' RDB format: `DUMP` payloads and snapshot files. It does no I/O of its own.
 *
 * No input makes a reader hang, or allocate more than the input could expand to.
 *
 * Reading order:
 * - Values: `rdb-reader.ts` (lengths and strings), `collection-forms.ts` with `packed-lists.ts`
 *   and `parts.ts`, `stream-format.ts` with `stream-groups.ts`, and `foreign-values.ts` (what is only skipped).
 * - `dump-format.ts`: a value with its checksum (`crc64.ts`). `function-dump.ts`: the same for function libraries.
 * - Files: `rdb-entry.ts` (one key), `file-reader.ts` and `file-writer.ts`.
 */
export { type CollectionName, PARTS_OF_ELEMENTS, piecesOf } from './collection-forms.ts';
export { crc64 } from './crc64.ts';
export {
  appendDump,
  collectionIn,
  dumpString,
  DumpWriter,
  FOOTER_BYTES,
  readDump,
  type Restored,
} from './dump-format.ts';
export { isRdbFile, RdbError, RdbFileReader } from './file-reader.ts';
export { RdbFileWriter, type RdbFormat } from './file-writer.ts';
export { dumpLibraries, readLibraries } from './function-dump.ts';
export { ListpackWriter } from './packed-lists.ts';
export { Parts } from './parts.ts';
export { RdbEntry } from './rdb-entry.ts';
export { type ByteSource, RdbReader, Span } from './rdb-reader.ts';
export {
  type DumpedGroup,
  type DumpedStream,
  HAS_FIRST_FIELDS,
  idText,
  NUMBER_AT,
  readStreamState,
  skipStreamNodes,
  streamNodesOf,
} from './stream-format.ts';
export { dumpGroups } from './stream-groups.ts';
