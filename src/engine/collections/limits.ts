/**
 * Redis' settings for compact encodings and stream nodes. A collection within these limits keeps
 * the element order that Redis has, and `OBJECT ENCODING` reports it as compact.
 */
export interface CollectionLimits {
  hashEntriesMax: number;
  hashValueBytesMax: number;
  setIntegersMax: number;
  setEntriesMax: number;
  setValueBytesMax: number;
  sortedSetEntriesMax: number;
  sortedSetValueBytesMax: number;
  /** Positive: an element count. -1 to -5: 4 to 64 KiB. */
  listSizeMax: number;
  /** Limits on a stream block's entries and bytes; 0 for no limit. */
  blockEntriesMax: number;
  blockBytesMax: number;
}

export const COLLECTION_LIMITS: Readonly<CollectionLimits> = Object.freeze({
  hashEntriesMax: 512,
  hashValueBytesMax: 64,
  setIntegersMax: 512,
  setEntriesMax: 128,
  setValueBytesMax: 64,
  sortedSetEntriesMax: 128,
  sortedSetValueBytesMax: 64,
  listSizeMax: -2,
  blockEntriesMax: 100,
  blockBytesMax: 4096,
});
