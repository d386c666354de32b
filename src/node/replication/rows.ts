/**
 * The tables in `DATA` and `ACK` frames, with one big-endian row for each shard:
 *
 *     shard u32 | last u1 | number u31 | epoch u64 | offset u64
 *
 * In `DATA`, a row describes the next `number` bytes of the frame's effects, which begin at
 * `offset`. `last` means that they reach the current end of the stream. In `ACK`, the stream is
 * applied up to `offset`, and `number` identifies the full sync that it started from. Without
 * pipelining there is a row for nearly every effect.
 */
import { asShardId, SLOT_COUNT, type ShardId } from '../../model/index.ts';
import { viewOf, type OutputBuffer } from '../../base/runtime/index.ts';
import { putUint64, uint64 } from './integers.ts';

export const ROW_BYTES = 24;

const LAST = 0x8000_0000;
const NUMBER_MASK = 0x7fff_ffff;

export function writeRow(
  table: OutputBuffer,
  shard: ShardId,
  epoch: number,
  offset: number,
  number: number,
  isLast = false,
): void {
  table.reserve(ROW_BYTES);
  const { length: at } = table;
  const view = viewOf(table.bytes);
  view.setUint32(at, shard);
  view.setUint32(at + 4, isLast ? number + LAST : number);
  putUint64(view, at + 8, epoch);
  putUint64(view, at + 16, offset);
  table.length += ROW_BYTES;
}

/** Parses a table without allocating. */
export class RowReader {
  /** Undefined if the row has an invalid shard id. */
  shard: ShardId | undefined;
  number = 0;
  isLast = false;
  epoch = 0;
  offset = 0;
  #table: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** @returns false if the length is not a whole number of rows */
  begin(table: Uint8Array): boolean {
    this.#table = table;
    this.#at = 0;
    return table.length % ROW_BYTES === 0;
  }

  /** @returns false after the last */
  next(): boolean {
    const at = this.#at;
    if (at >= this.#table.length) return false;
    const view = viewOf(this.#table);
    const shard = view.getUint32(at);
    this.shard = shard < SLOT_COUNT ? asShardId(shard) : undefined;
    const number = view.getInt32(at + 4);
    this.isLast = number < 0;
    this.number = number & NUMBER_MASK;
    this.epoch = uint64(view, at + 8);
    this.offset = uint64(view, at + 16);
    this.#at = at + ROW_BYTES;
    return true;
  }
}
