/**
 * Memory for the tables that grow with the records: chunks cut from the same blocks that records
 * lie in. So a table grows without an allocation, and all together stays in the reserved space.
 *
 * Invariant: a block is held as long as one of its chunks is lent.
 */
import { invariant } from '../base/runtime/index.ts';
import { CHUNK_BYTES, CHUNK_WORDS, type ChunkSource } from './policy/index.ts';
import type { Slabs, Span } from './slabs.ts';

export class TableMemory implements ChunkSource {
  readonly #slabs: Slabs;
  readonly #chunksPerBlock: number;
  /** By number of the block: its memory, and its chunks that are not lent. */
  readonly #blocks = new Map<number, { readonly span: Span; readonly free: number[] }>();
  readonly #numbersFree: number[] = [];
  /** Blocks that have such chunks. */
  readonly #open: number[] = [];
  #chunksLent = 0;
  /** The part of the chunks lent that is in no domain's tables. */
  bytesOfOthers = 0;

  constructor(slabs: Slabs) {
    this.#slabs = slabs;
    this.#chunksPerBlock = slabs.blockBytes / CHUNK_BYTES;
    invariant(
      Number.isInteger(this.#chunksPerBlock),
      'the block size is not a multiple of a chunk',
    );
  }

  /** Memory held, lent or not. */
  get bytesHeld(): number {
    return this.#blocks.size * this.#slabs.blockBytes;
  }

  /** Memory held and not lent, in bytes. */
  get bytesSpare(): number {
    return this.bytesHeld - this.#chunksLent * CHUNK_BYTES;
  }

  take(): number {
    const block = this.#open.at(-1) ?? this.#addBlock();
    const { free } = this.#blockOf(block);
    const chunk = free.pop();
    invariant(chunk !== undefined, 'an open block has no free chunk');
    if (free.length === 0) this.#open.pop();
    this.#chunksLent++;
    return chunk;
  }

  words(chunk: number): Uint32Array {
    const block = Math.floor(chunk / this.#chunksPerBlock);
    const offset = (chunk % this.#chunksPerBlock) * CHUNK_BYTES;
    const { span } = this.#blockOf(block);
    return new Uint32Array(span.slab.buffer, span.offset + offset, CHUNK_WORDS);
  }

  give(chunk: number): void {
    const block = Math.floor(chunk / this.#chunksPerBlock);
    const { free, span } = this.#blockOf(block);
    free.push(chunk);
    this.#chunksLent--;
    if (free.length === 1) this.#open.push(block);
    if (free.length < this.#chunksPerBlock) return;
    this.#open.splice(this.#open.indexOf(block), 1);
    this.#blocks.delete(block);
    this.#numbersFree.push(block);
    this.#slabs.give(span);
  }

  #addBlock(): number {
    const block = this.#numbersFree.pop() ?? this.#blocks.size;
    const first = block * this.#chunksPerBlock;
    const free = Array.from({ length: this.#chunksPerBlock }, (_, at) => first + at);
    this.#blocks.set(block, { span: this.#slabs.take(), free });
    this.#open.push(block);
    return block;
  }

  #blockOf(number: number): { readonly span: Span; readonly free: number[] } {
    const block = this.#blocks.get(number);
    invariant(block !== undefined, 'the chunk belongs to no block');
    return block;
  }
}
