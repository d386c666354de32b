/** Batches new effects of several streams into as few `DATA` frames as possible. */
import type { ShardId } from '../../model/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { Backlog } from './backlog.ts';
import { writeFrame } from './frames.ts';
import { ROW_BYTES, writeRow } from './rows.ts';

const TABLE_BYTES = 128 * ROW_BYTES;
/** The approximate limit of a frame, unless a single effect is larger. */
const EFFECTS_BYTES = 48 * 1024;
/** From this length on effects get their own frame: batching would copy them twice. */
const ALONE_BYTES = 16 * 1024;

export class DataFrames {
  readonly #out: OutputBuffer;
  readonly #table = new OutputBuffer(TABLE_BYTES);
  readonly #effects = new OutputBuffer(EFFECTS_BYTES);

  constructor(out: OutputBuffer) {
    this.#out = out;
  }

  /**
   * Adds a stream's effects from `offset` on, up to about one frame.
   *
   * @returns the offset after them; unchanged if the backlog has nothing there
   */
  add(shard: ShardId, epoch: number, offset: number, backlog: Backlog): number {
    const isAlone = backlog.end - offset >= ALONE_BYTES;
    if (isAlone) this.write();
    const pieces: Uint8Array[] = [];
    let end = offset;
    while (end - offset < EFFECTS_BYTES && backlog.read(end)) {
      const { readBytes, readStart, readEnd } = backlog;
      if (isAlone) pieces.push(readBytes.subarray(readStart, readEnd));
      else this.#effects.append(readBytes, readStart, readEnd);
      end += readEnd - readStart;
    }
    if (end === offset) return offset;
    writeRow(this.#table, shard, epoch, offset, end - offset, end === backlog.end);
    if (isAlone) this.#write(pieces);
    else if (this.#effects.length >= EFFECTS_BYTES) this.write();
    return end;
  }

  /** Writes the pending effects as a frame. */
  write(): void {
    if (this.#table.length > 0) this.#write([this.#effects.view()]);
  }

  #write(effects: readonly Uint8Array[]): void {
    writeFrame(this.#out, ['DATA', this.#table.view(), effects]);
    this.#table.clear();
    this.#effects.clear();
  }
}
