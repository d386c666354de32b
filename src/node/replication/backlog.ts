/**
 * The recent past of each shard's stream, kept so that a replica that was away goes on where it was.
 *
 * Positions in a stream are counted in bytes of effects since the shard was made. A backlog holds
 * whole effects in chunks, from some offset to the end. All backlogs of a node share one budget:
 * what is over it goes, the oldest chunk of the whole node first. Whoever still needed it takes a
 * full copy, so a slow replica costs no memory beyond the budget. One that is not slow was told
 * before: else a burst of writes would have all replicas drop what they have at one time.
 */
import { copyBytes, giveBytes, invariant, takeBytes } from '../../runtime/index.ts';

const CHUNK_BYTES_MIN = 4 * 1024;
const CHUNK_BYTES_MAX = 64 * 1024;
const SPARE_MAX = 16;

interface Chunk {
  readonly backlog: Backlog;
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Where its first byte is in the stream. */
  readonly offset: number;
  length: number;
  /** Those of the pool that were begun before and after it. */
  older: Chunk | undefined;
  newer: Chunk | undefined;
}

/** The budget that backlogs share. */
export class BacklogPool {
  bytesMax: number;
  bytesUsed = 0;
  #oldest: Chunk | undefined;
  #newest: Chunk | undefined;
  /** Whole chunks that went, for those to come: else each would bring the collector nearer. */
  readonly #spare: Array<Uint8Array<ArrayBuffer>> = [];
  readonly #onDrop: (backlog: Backlog, offset: number) => void;

  /** @param onDrop told before a backlog's oldest chunk goes, and with it all before `offset` */
  constructor(bytesMax: number, onDrop: (backlog: Backlog, offset: number) => void) {
    this.bytesMax = bytesMax;
    this.#onDrop = onDrop;
  }

  /** A chunk for what comes at `offset`; what was in its memory before may still be there. */
  begin(backlog: Backlog, offset: number, capacity: number): Chunk {
    const spare = capacity === CHUNK_BYTES_MAX ? this.#spare.pop() : undefined;
    const bytes = spare ?? takeBytes(capacity, capacity);
    const older = this.#newest;
    const chunk: Chunk = { backlog, bytes, offset, length: 0, older, newer: undefined };
    if (older === undefined) this.#oldest = chunk;
    else older.newer = chunk;
    this.#newest = chunk;
    this.bytesUsed += capacity;
    return chunk;
  }

  /** Drops what is over the budget, but for the chunk that was begun last. */
  shrink(): void {
    let oldest = this.#oldest;
    while (oldest !== undefined && oldest !== this.#newest && this.bytesUsed > this.bytesMax) {
      this.#onDrop(oldest.backlog, oldest.offset + oldest.length);
      oldest.backlog.dropFirst();
      oldest = this.#oldest;
    }
  }

  /** A backlog has dropped a chunk. */
  release({ bytes, older, newer }: Chunk): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    this.bytesUsed -= bytes.length;
    if (bytes.length === CHUNK_BYTES_MAX && this.#spare.length < SPARE_MAX) this.#spare.push(bytes);
    else giveBytes(bytes);
  }
}

export class Backlog {
  /** The offset of the next effect. */
  end: number;
  /** After `append`: where the effect's bytes go. */
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  /** After `read`: what was found, in `readBytes[readStart, readEnd)`. */
  readBytes: Uint8Array = this.bytes;
  readStart = 0;
  readEnd = 0;
  readonly #pool: BacklogPool;
  #chunks: Chunk[] = [];
  /** The one that is being filled. */
  #last: Chunk | undefined;

  constructor(pool: BacklogPool, offset: number) {
    this.#pool = pool;
    this.end = offset;
  }

  /** The offset of the first effect that is still held. */
  get start(): number {
    return this.#chunks.length === 0 ? this.end : this.#chunks[0].offset;
  }

  /** Makes room for an effect of so many bytes, to be written at `bytes[at]` at once. */
  append(length: number): void {
    let last = this.#last;
    if (last === undefined || last.length + length > last.bytes.length) {
      const wanted = last === undefined ? CHUNK_BYTES_MIN : last.bytes.length * 2;
      last = this.#begin(Math.max(length, Math.min(wanted, CHUNK_BYTES_MAX)));
    }
    this.bytes = last.bytes;
    this.at = last.length;
    last.length += length;
    this.end += length;
  }

  /** Appends whole effects as they are. */
  appendFrom(source: Uint8Array, start: number, end: number): void {
    this.append(end - start);
    copyBytes(source, start, this.bytes, this.at, end - start);
  }

  /** Counts an effect that nobody will ask for. What came before it is then of no use, either. */
  skip(length: number): void {
    invariant(length >= 0, 'the offset of a stream only grows');
    if (this.#chunks.length > 0) this.clear(this.end);
    this.end += length;
  }

  /** Whether the stream from this offset on is all here. */
  holds(offset: number): boolean {
    return offset >= this.start && offset <= this.end;
  }

  /**
   * Finds effects from `offset` on: a whole number of them, at most a chunk.
   *
   * @returns false where there is none, or `offset` is not held
   */
  read(offset: number): boolean {
    if (offset >= this.end || offset < this.start) return false;
    const chunks = this.#chunks;
    let low = 0;
    let high = chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (chunks[middle].offset <= offset) low = middle;
      else high = middle - 1;
    }
    const chunk = chunks[low];
    this.readBytes = chunk.bytes;
    this.readStart = (offset - chunk.offset) | 0;
    this.readEnd = chunk.length;
    return true;
  }

  /** Begins anew, with nothing, at this offset. */
  clear(offset: number): void {
    while (this.#chunks.length > 0) this.dropFirst();
    this.end = offset;
  }

  /**
   * Nobody will ask for what comes before `offset`. Its memory is the next that is written to, while
   * it is still in the processor's cache.
   */
  trim(offset: number): void {
    while (this.#chunks.length > 1 && this.#chunks[1].offset <= offset) this.dropFirst();
  }

  /** Drops the oldest chunk, where there is one. */
  dropFirst(): void {
    const first = this.#chunks.shift();
    if (first === undefined) return;
    if (first === this.#last) this.#last = undefined;
    this.#pool.release(first);
  }

  #begin(capacity: number): Chunk {
    invariant(this.end >= this.start, 'the offsets of a backlog only grow');
    const chunk = this.#pool.begin(this, this.end, capacity);
    this.#chunks.push(chunk);
    this.#last = chunk;
    this.#pool.shrink();
    return chunk;
  }
}
