import { deepStrictEqual, ok } from 'node:assert';
import fc from 'fast-check';
import { test } from 'vitest';
import { REQUEST } from './request-parser.ts';
import { RequestReader } from './request-reader.ts';
import { multibulk } from './test-support.ts';

const CHUNK_BYTES = 64 * 1024;
const lengths = fc.array(fc.constantFrom(1, 300, 20_000, 70_000, 131_072, 131_073, 300_000), {
  maxLength: 8,
});
/** The most bytes that successive direct reads return. */
const arrivals = fc.array(fc.constantFrom(0, 1, 5000, 100_000, Infinity, Infinity), {
  minLength: 1,
});

test('direct reads of long requests in a row give the same requests, and release their memory', () => {
  fc.assert(
    fc.property(lengths, arrivals, (valueLengths, limits) => {
      const sent = valueLengths.map((length, at) => [
        'SET',
        `${at}`,
        `${at}ab`.repeat(length).slice(0, length),
      ]);
      const stream = Buffer.from(sent.map((words) => multibulk(...words)).join(''), 'latin1');
      const reader = new RequestReader();
      const received: string[][] = [];
      let [position, reads] = [0, 0];
      const readMore = (bytes: Uint8Array, start: number, end: number): number => {
        const wanted = Math.min(end - start, limits[reads++ % limits.length]);
        const count = stream.copy(bytes, start, position, position + wanted);
        position += count;
        return count;
      };
      const parse = (): void => {
        while (reader.next() === REQUEST) {
          const { argumentBytes, starts, ends } = reader.request;
          const wordAt = (at: number) => Buffer.from(argumentBytes.subarray(starts[at], ends[at]));
          received.push([0, 1, 2].map((at) => wordAt(at).toString()));
        }
        reader.finish();
      };
      while (position < stream.length) {
        const start = position;
        position = Math.min(stream.length, start + CHUNK_BYTES);
        reader.push(stream, start, position);
        do parse();
        while (reader.readMore({ readMore }) > 0);
        if (reader.endReading()) reader.finish();
        ok(reader.bytesAllocated <= Math.max(4096, 4 * reader.bytesCarried));
      }
      deepStrictEqual(received, sent);
    }),
    { numRuns: 40 },
  );
});
