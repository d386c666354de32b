/** Tables that grow with the records get their memory in fixed-size chunks from a pool. */
export const CHUNK_BYTES = 16 * 1024;
export const CHUNK_WORDS = CHUNK_BYTES / 4;

export interface ChunkSource {
  /** Allocates an uninitialized chunk and returns its number. Free it with `give`. */
  take(): number;
  words(chunk: number): Uint32Array;
  give(chunk: number): void;
}

/** For tables without a pool: allocates on demand and relies on garbage collection. */
export const UNPOOLED: ChunkSource = {
  take: () => 0,
  words: () => new Uint32Array(CHUNK_WORDS),
  give: () => {},
};
