/**
 * The replication backlog: the tail of each shard's stream, from which a replica can resume.
 *
 * Offsets count bytes of effects since the shard was created. A backlog holds whole effects in
 * chunks. All backlogs of a node share one budget; above it, the node's oldest chunk is dropped. A
 * replica that still needed it gets a full sync, so a slow one costs no extra memory. Replicas that
 * keep up are sent the chunk first, or a burst of writes would resync all of them at once.
 */
import { copyBytes, giveBytes, invariant, takeBytes } from '../../base/runtime/index.ts';
import { LongBlock } from './long-block.ts';

const CHUNK_BYTES_MIN = 4 * 1024;
const CHUNK_BYTES_MAX = 64 * 1024;
/** A longer chunk is sent in pieces. */
const LONG_BYTES = 2 * 1024 * 1024;
const SPARE_MAX = 16;
const NO_BYTES = new Uint8Array(0);

interface Chunk {
  readonly backlog: Backlog;
  /** Empty if the effects are only in `block`. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Owns the memory of a long chunk. */
  readonly block: LongBlock | undefined;
  /** The stream offset of its first byte. */
  readonly offset: number;
  length: number;
  /** Its neighbors in the pool, in order of allocation. */
  older: Chunk | undefined;
  newer: Chunk | undefined;
}

/** The budget that backlogs share. */
export class BacklogPool {
  bytesMax: number;
  bytesUsed = 0;
  #oldest: Chunk | undefined;
  #newest: Chunk | undefined;
  /** Freed chunks of the maximum size, reused to reduce GC pressure. */
  readonly #spare: Array<Uint8Array<ArrayBuffer>> = [];
  readonly #onDrop: (backlog: Backlog, offset: number) => void;

  /** @param onDrop called before a backlog loses everything below `offset` */
  constructor(bytesMax: number, onDrop: (backlog: Backlog, offset: number) => void) {
    this.bytesMax = bytesMax;
    this.#onDrop = onDrop;
  }

  /** Allocates a chunk that starts at `offset`. Its memory is not zeroed. */
  begin(backlog: Backlog, offset: number, capacity: number): Chunk {
    const spare = capacity === CHUNK_BYTES_MAX ? this.#spare.pop() : undefined;
    const bytes = spare ?? takeBytes(capacity, capacity);
    const block = capacity > LONG_BYTES ? LongBlock.of(bytes) : undefined;
    return this.add(backlog, offset, bytes, block);
  }

  add(backlog: Backlog, offset: number, bytes: Chunk['bytes'], block: Chunk['block']): Chunk {
    const older = this.#newest;
    const chunk: Chunk = { backlog, bytes, block, offset, length: 0, older, newer: undefined };
    if (older === undefined) this.#oldest = chunk;
    else older.newer = chunk;
    this.#newest = chunk;
    this.bytesUsed += (block ?? bytes).length;
    return chunk;
  }

  /** Drops the oldest chunks while over the budget, but never the newest. */
  shrink(): void {
    let oldest = this.#oldest;
    while (oldest !== undefined && oldest !== this.#newest && this.bytesUsed > this.bytesMax) {
      this.#onDrop(oldest.backlog, oldest.offset + oldest.length);
      oldest.backlog.dropFirst();
      oldest = this.#oldest;
    }
  }

  /** Takes back a chunk that a backlog has dropped. */
  release({ bytes, block, older, newer }: Chunk): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    this.bytesUsed -= (block ?? bytes).length;
    if (block !== undefined) block.release();
    else if (bytes.length === CHUNK_BYTES_MAX && this.#spare.length < SPARE_MAX)
      this.#spare.push(bytes);
    else giveBytes(bytes);
  }
}

export class Backlog {
  /** The offset of the next effect. */
  end: number;
  /** After `append`: where the effect's bytes go. */
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  /** After `read`: the effects are in `readBytes[readStart, readEnd)`. */
  readBytes: Uint8Array = this.bytes;
  readStart = 0;
  readEnd = 0;
  /** If set, that range is in this block. `readBytes` lacks it if it came from `appendBlock`. */
  readBlock: LongBlock | undefined;
  readonly #pool: BacklogPool;
  #chunks: Chunk[] = [];
  /** The chunk being filled. */
  #last: Chunk | undefined;

  constructor(pool: BacklogPool, offset: number) {
    this.#pool = pool;
    this.end = offset;
  }

  /** The offset of the first effect that is still held. */
  get start(): number {
    return this.#chunks.length === 0 ? this.end : this.#chunks[0].offset;
  }

  /** Reserves `length` bytes for an effect, which the caller must write at `bytes[at]` now. */
  append(length: number): void {
    let last = this.#last;
    if (last === undefined || last.length + length > last.bytes.length) {
      const wanted =
        last === undefined ? CHUNK_BYTES_MIN : Math.max(last.bytes.length * 2, CHUNK_BYTES_MIN);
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

  /** Appends whole effects without a copy. The backlog releases the block. */
  appendBlock(block: LongBlock): void {
    const chunk = this.#pool.add(this, this.end, NO_BYTES, block);
    this.#add(chunk);
    chunk.length = block.length;
    this.end += block.length;
  }

  /** A copy of the effects from `offset` on, and of the others in their chunk. */
  copyFrom(offset: number): Backlog {
    const chunks = this.#chunks.filter((chunk) => chunk.offset + chunk.length > offset);
    const copy = new Backlog(this.#pool, chunks.at(0)?.offset ?? this.end);
    // Appending can make the pool drop and reuse the very chunks that are being read.
    const pieces = chunks.map(
      ({ bytes, block, length }) => block?.retain() ?? bytes.slice(0, length),
    );
    for (const piece of pieces) {
      if (piece instanceof LongBlock) copy.appendBlock(piece);
      else copy.appendFrom(piece, 0, piece.length);
    }
    return copy;
  }

  /** Advances the offset without storing the effect. Earlier effects become useless too. */
  skip(length: number): void {
    invariant(length >= 0, 'a stream was skipped backwards');
    if (this.#chunks.length > 0) this.clear(this.end);
    this.end += length;
  }

  /** Whether the backlog has the whole stream from this offset on. */
  holds(offset: number): boolean {
    return offset >= this.start && offset <= this.end;
  }

  /**
   * Finds whole effects from `offset` to the end of their chunk.
   *
   * @returns false if there are none, or `offset` is no longer held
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
    this.readBlock = chunk.block;
    this.readStart = (offset - chunk.offset) | 0;
    this.readEnd = chunk.length;
    return true;
  }

  /** Empties the backlog and restarts it at this offset. */
  clear(offset: number): void {
    while (this.#chunks.length > 0) this.dropFirst();
    this.end = offset;
  }

  /** Drops chunks below `offset`, so that their memory is reused while still in the CPU cache. */
  trim(offset: number): void {
    while (this.#chunks.length > 1 && this.#chunks[1].offset <= offset) this.dropFirst();
  }

  /** Drops the oldest chunk, if any. */
  dropFirst(): void {
    const first = this.#chunks.shift();
    if (first === undefined) return;
    if (first === this.#last) this.#last = undefined;
    this.#pool.release(first);
  }

  #begin(capacity: number): Chunk {
    invariant(this.end >= this.start, 'a backlog ends before its start');
    return this.#add(this.#pool.begin(this, this.end, capacity));
  }

  #add(chunk: Chunk): Chunk {
    this.#chunks.push(chunk);
    this.#last = chunk;
    this.#pool.shrink();
    return chunk;
  }
}
