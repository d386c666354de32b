/** Batches new effects of several streams into as few `DATA` frames as possible. */
import type { ShardId } from '../../model/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { Backlog } from './backlog.ts';
import { writeFrame } from './frames.ts';
import { ROW_BYTES, writeRow } from './rows.ts';
import type { SourceOutput } from './source-output.ts';

const TABLE_BYTES = 128 * ROW_BYTES;
/** The approximate limit of a frame, unless a single effect is larger. */
const EFFECTS_BYTES = 48 * 1024;

export class DataFrames {
  readonly #output: SourceOutput;
  readonly #table = new OutputBuffer(TABLE_BYTES);
  /** Views of the backlogs, and their total length. */
  #pieces: Uint8Array[] = [];
  #bytes = 0;

  constructor(output: SourceOutput) {
    this.#output = output;
  }

  /**
   * Adds a stream's effects from `offset` on, up to about one frame. The output must not be in a
   * long frame, and may be afterwards.
   *
   * @returns the offset after them; unchanged if the backlog has nothing there
   */
  add(shard: ShardId, epoch: number, offset: number, backlog: Backlog): number {
    let end = offset;
    while (end - offset < EFFECTS_BYTES && backlog.read(end)) {
      const { readBytes, readStart, readEnd, readBlock } = backlog;
      if (readBlock !== undefined) {
        if (end > offset) break;
        end += readEnd - readStart;
        this.write();
        writeRow(this.#table, shard, epoch, offset, end - offset, end === backlog.end);
        this.#output.beginLong(this.#table.view(), readBlock, readStart);
        this.#table.clear();
        return end;
      }
      this.#pieces.push(readBytes.subarray(readStart, readEnd));
      end += readEnd - readStart;
    }
    if (end === offset) return offset;
    writeRow(this.#table, shard, epoch, offset, end - offset, end === backlog.end);
    this.#bytes += end - offset;
    if (this.#bytes >= EFFECTS_BYTES) this.write();
    return end;
  }

  /** Writes the pending effects as a frame. Call it before any backlog changes. */
  write(): void {
    if (this.#table.length === 0) return;
    writeFrame(this.#output.out, ['DATA', this.#table.view(), this.#pieces]);
    this.#table.clear();
    this.#pieces = [];
    this.#bytes = 0;
  }
}
