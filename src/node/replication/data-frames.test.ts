import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asShardId } from '../../model/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { Backlog, BacklogPool } from './backlog.ts';
import { DataFrames } from './data-frames.ts';
import { FRAME_BYTES_MAX, FrameReader } from './frames.ts';
import { RowReader } from './rows.ts';

const SHARDS = 3;
const EPOCH = 7;

/** Decodes the frames into each shard's stream, in frame order. */
function streamsIn(written: Uint8Array): { streams: Buffer[]; frames: number } {
  const streams = Array.from({ length: SHARDS }, () => Buffer.alloc(0));
  const rows = new RowReader();
  let frames = 0;
  const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => {
    frames++;
    const effects = frame.bytes(2);
    let at = 0;
    expect(rows.begin(frame.bytes(1))).toBe(true);
    while (rows.next()) {
      const shard = Number(rows.shard);
      expect([rows.epoch, rows.offset]).toEqual([EPOCH, streams[shard].length]);
      streams[shard] = Buffer.concat([streams[shard], effects.subarray(at, at + rows.number)]);
      at += rows.number;
    }
    expect(at).toBe(effects.length);
    return undefined;
  });
  expect(reader.push(written, 0, written.length)).toBeUndefined();
  return { streams, frames };
}

test('data frames carry every appended byte exactly once, for any write size', () => {
  const length = fc.oneof(fc.integer({ min: 1, max: 200 }), fc.integer({ min: 1, max: 60_000 }));
  const appended = fc.array(fc.tuple(fc.nat(SHARDS - 1), length), { minLength: 1, maxLength: 30 });
  const property = fc.property(appended, (lengths) => {
    const pool = new BacklogPool(64 * 1024 ** 2, () => {});
    const backlogs = Array.from({ length: SHARDS }, () => new Backlog(pool, 0));
    const expected = backlogs.map(() => Buffer.alloc(0));
    for (const [index, [shard, count]] of lengths.entries()) {
      const bytes = Buffer.alloc(count, index + 1);
      backlogs[shard].appendFrom(bytes, 0, count);
      expected[shard] = Buffer.concat([expected[shard], bytes]);
    }
    const out = new OutputBuffer();
    const data = new DataFrames(out);
    for (const [shard, backlog] of backlogs.entries()) {
      let offset = 0;
      while (offset < backlog.end) offset = data.add(asShardId(shard), EPOCH, offset, backlog);
    }
    data.write();
    data.write();
    const { streams, frames } = streamsIn(out.view());
    expect(streams.map((stream, shard) => stream.equals(expected[shard]))).toEqual(
      expected.map(() => true),
    );
    expect(frames).toBeLessThanOrEqual(lengths.length);
  });
  fc.assert(property, { numRuns: 200 });
});
