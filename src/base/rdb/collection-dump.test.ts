import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  dumpWith,
  listpackOf,
  packedListDump,
  writeCompressed,
} from '../../../test/harness/dumps.ts';
import { CollectionDump } from './collection-dump.ts';
import { putCrc64 } from './crc64.ts';
import { readDump } from './dump-format.ts';
import { Parts } from './parts.ts';

const LENGTH_MAX = 1024 * 1024;
const textsOf = (parts: Parts): string[] => parts.toBuffers().map((it) => it.toString('latin1'));

function finish<Result>(steps: Generator<undefined, Result>): Result {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** The parts of each piece; undefined if the payload is refused. */
function piecesIn(payload: Buffer): string[][] | undefined {
  const dump = new CollectionDump(payload, LENGTH_MAX);
  const parts = new Parts();
  const pieces: string[][] = [];
  const visit = (): boolean => pieces.push(textsOf(parts)) > 0;
  const problem = finish(dump.measure()) ?? finish(dump.decode(parts, visit));
  return problem === undefined && pieces.flat().length > 0 ? pieces : undefined;
}

const entry = fc.oneof(
  { weight: 40, arbitrary: fc.integer({ min: -200, max: 200 }) },
  { weight: 40, arbitrary: fc.stringMatching(/^[a-z]{0,12}$/) },
  { weight: 1, arbitrary: fc.nat(50_000).map((length) => 'x'.repeat(length)) },
);
const entries = fc.array(entry, { minLength: 1, maxLength: 600, size: 'max' });
const payloads = fc.oneof(
  fc.tuple(entries, fc.integer({ min: 1, max: 3 })).map((it) => packedListDump(...it)),
  // Listpacks of a hash, a sorted set, a set, and a hash with expiry times.
  fc
    .tuple(fc.constantFrom(16, 17, 20, 23), entries)
    .map(([code, all]) => dumpWith(code, (writer) => writeCompressed(writer, listpackOf(all)))),
  // A plain list and hash.
  fc.tuple(fc.constantFrom(1, 4), entries).map(([code, all]) =>
    dumpWith(code, (writer) => {
      writer.length(code === 1 ? all.length : all.length >> 1);
      for (const it of all) writeCompressed(writer, Buffer.from(`${it}`));
    }),
  ),
  fc.nat(2000).map((count) =>
    dumpWith(11, (writer) => {
      const intset = Buffer.from(Int32Array.of(4, count, ...Array(count).keys()).buffer);
      writer.string(intset, 0, intset.length);
    }),
  ),
);

test('decoding in pieces agrees with decoding at once, also for altered payloads', () => {
  const change = fc.option(fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 })));
  fc.assert(
    fc.property(payloads, change, fc.boolean(), (payload, altered, isAltered) => {
      if (altered !== null && isAltered) {
        payload[1 + (altered[0] % (payload.length - 11))] ^= altered[1];
        putCrc64(payload, 0, payload.length - 8);
      }
      const whole = readDump(payload, LENGTH_MAX);
      const expected = whole.kind === 'collection' ? textsOf(whole.parts) : undefined;
      expect(piecesIn(payload)?.flat().join()).toBe(expected?.join());
    }),
    { numRuns: 120 },
  );
});

test('one long listpack is decoded in many pieces', () => {
  const pieces =
    piecesIn(
      packedListDump(
        Array.from({ length: 50_000 }, () => 0),
        1,
      ),
    ) ?? [];
  expect(pieces.flat()).toHaveLength(50_000);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(300);
});

test('a wrong checksum is found before anything is decoded', () => {
  const payload = packedListDump(['a'], 50_000);
  payload[payload.length >> 1] ^= 1;
  expect(finish(new CollectionDump(payload, LENGTH_MAX).measure())).toEqual({ kind: 'damaged' });
});
