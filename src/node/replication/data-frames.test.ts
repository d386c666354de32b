import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asShardId } from '../../model/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { patternBytes } from '../../../test/harness/size-sweep.ts';
import { Backlog, BacklogPool } from './backlog.ts';
import { DataFrames } from './data-frames.ts';
import { FRAME_BYTES_MAX, FrameReader, writeFrame } from './frames.ts';
import { LongBlock, PIECE_BYTES } from './long-block.ts';
import { RowReader } from './rows.ts';
import { SourceOutput, TURN_BYTES } from './source-output.ts';

const SHARDS = 3;
const EPOCH = 7;

/** Decodes the frames into each shard's stream, in frame order. */
function streamsIn(written: Uint8Array): { streams: Buffer[]; ends: number[][]; frames: number } {
  const ends = Array.from({ length: SHARDS }, (): number[] => []);
  const streams = Array.from({ length: SHARDS }, () => Buffer.alloc(0));
  const rows = new RowReader();
  let frames = 0;
  const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => {
    if (frame.name === 'ASK') return undefined;
    frames++;
    const effects = frame.bytes(2);
    let at = 0;
    expect(rows.begin(frame.bytes(1))).toBe(true);
    while (rows.next()) {
      const shard = Number(rows.shard);
      expect([rows.epoch, rows.offset]).toEqual([EPOCH, streams[shard].length]);
      streams[shard] = Buffer.concat([streams[shard], effects.subarray(at, at + rows.number)]);
      at += rows.number;
      ends[shard].push(streams[shard].length);
    }
    expect(at).toBe(effects.length);
    return undefined;
  });
  expect(reader.push(written, 0, written.length)).toBeUndefined();
  return { streams, ends, frames };
}

/** Sends all streams, with other frames in between. Returns the bytes of each turn. */
function turnsOf(backlogs: readonly Backlog[]): Buffer[] {
  const sent: Buffer[] = [];
  const send = (out: OutputBuffer): void => {
    sent.push(Buffer.from(out.view()));
    out.clear();
  };
  const output = new SourceOutput({ send, bytesQueued: 0 }, () => {});
  const data = new DataFrames(output);
  const turns: Buffer[] = [];
  const endTurn = (): void => {
    writeFrame(output.out, ['ASK']);
    output.send();
    turns.push(Buffer.concat(sent.splice(0)));
  };
  for (const [shard, backlog] of backlogs.entries()) {
    for (let offset = 0; offset < backlog.end;) {
      offset = data.add(asShardId(shard), EPOCH, offset, backlog);
      // The frame in progress must outlive its chunk.
      if (output.isInLongFrame && offset === backlog.end) backlog.clear(offset);
      while (output.isInLongFrame) endTurn();
    }
  }
  data.write();
  data.write();
  endTurn();
  return turns;
}

function checkFrames(lengths: ReadonlyArray<readonly [number, number, boolean]>): Buffer[] {
  const pool = new BacklogPool(64 * 1024 ** 2, () => {});
  const backlogs = Array.from({ length: SHARDS }, () => new Backlog(pool, 0));
  const expected = backlogs.map(() => Buffer.alloc(0));
  const boundaries = backlogs.map((): number[] => []);
  for (const [index, [shard, count, isBlock]] of lengths.entries()) {
    const bytes = patternBytes(count + index).subarray(index);
    const block = new LongBlock();
    block.append(bytes, 0, isBlock ? count : 0);
    if (isBlock) backlogs[shard].appendBlock(block);
    else backlogs[shard].appendFrom(bytes, 0, count);
    expected[shard] = Buffer.concat([expected[shard], bytes]);
    boundaries[shard].push(expected[shard].length);
  }
  // As after a split.
  const copies = backlogs.map((backlog) => backlog.copyFrom(0));
  for (const backlog of backlogs) backlog.clear(0);
  const turns = turnsOf(copies);
  const { streams, ends, frames } = streamsIn(Buffer.concat(turns));
  for (const [shard, stream] of streams.entries()) {
    expect(stream.equals(expected[shard])).toBe(true);
    expect(ends[shard].filter((end) => !boundaries[shard].includes(end))).toEqual([]);
  }
  expect(frames).toBeLessThanOrEqual(lengths.length);
  return turns;
}

test('data frames carry every appended byte exactly once, for any write size', () => {
  const length = fc.oneof(fc.integer({ min: 1, max: 200 }), fc.integer({ min: 1, max: 60_000 }));
  const write = fc.tuple(
    fc.nat(SHARDS - 1),
    length,
    fc.nat(9).map((number) => number === 5),
  );
  const appended = fc.array(write, { minLength: 1, maxLength: 30 });
  fc.assert(
    fc.property(appended, (lengths) => void checkFrames(lengths)),
    { numRuns: 200 },
  );
});

test.each([true, false])(
  'a long write is one frame, sent over many turns (block: %s)',
  (isBlock) => {
    for (const length of [9 * PIECE_BYTES, 9 * PIECE_BYTES + 33]) {
      const turns = checkFrames([
        [0, 100, false],
        [1, 50, false],
        [1, length, isBlock],
        [1, 70, false],
      ]);
      expect(Math.max(...turns.map((turn) => turn.length))).toBeLessThan(TURN_BYTES + 1024);
    }
  },
);
