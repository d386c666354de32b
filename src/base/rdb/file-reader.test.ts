import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { piecesOf } from './collection-forms.ts';
import { DumpWriter, type DumpedType } from './dump-format.ts';
import { RdbError, RdbFileReader } from './file-reader.ts';
import { RdbFileWriter } from './file-writer.ts';
import { ListpackWriter } from './packed-lists.ts';
import { RdbEntry } from './rdb-entry.ts';
import { RdbReader, type ByteSource } from './rdb-reader.ts';
import { readStreamState, skipStreamState, streamNodesOf } from './stream-format.ts';

interface Key {
  readonly database: number;
  readonly key: string;
  readonly deadlineMs: number;
  readonly type: string;
  readonly parts: readonly string[];
}

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

function sourceOf(bytes: Buffer): ByteSource {
  return {
    size: bytes.length,
    read(position, length) {
      assert.ok(position + length <= bytes.length, 'no declared length is trusted');
      return Buffer.from(bytes.subarray(position, position + length));
    },
  };
}

/** Decodes everything, as an import and a verification together do. */
function readAll(bytes: Buffer): Key[] {
  const reader = new RdbFileReader(sourceOf(bytes));
  const keys: Key[] = [];
  while (reader.next()) {
    const entry = reader.entry.keep();
    const { database, deadlineMs, type, form } = entry;
    const value = entry.open();
    let parts: Array<Buffer | undefined> = [];
    if (type === 'string') parts = [value.string()];
    else if (form !== undefined) parts = [...piecesOf(value, form, 64)].flat();
    else if (type === 'stream') {
      parts = [...streamNodesOf(value)].flat().flatMap((it) => it?.content);
      readStreamState(value, entry.code);
    }
    const key = entry.keyBytes().toString('latin1');
    const texts = parts.map((part) => part?.toString('latin1') ?? 'damaged');
    keys.push({ database, key, deadlineMs, type, parts: texts });
  }
  reader.verifyChecksum();
  return keys;
}

function fileOf(keys: ReadonlyArray<Key & { readonly type: DumpedType }>): Buffer {
  const chunks: Buffer[] = [];
  const file = new RdbFileWriter('redis-7.0', (bytes) => chunks.push(Buffer.from(bytes)));
  for (const { database, key, deadlineMs, type, parts } of keys) {
    const dump = new DumpWriter(type);
    if (type !== 'string') dump.length(type === 'hash' ? parts.length / 2 : parts.length);
    for (const part of parts) dump.string(Buffer.from(part, 'latin1'), 0, part.length);
    const entry = Object.assign(new RdbEntry(), { database, deadlineMs });
    entry.key.set(Buffer.from(key, 'latin1'));
    const payload = dump.end();
    entry.measureDump(payload, 0, payload.length);
    assert.equal(file.put(entry), undefined);
  }
  file.finish();
  return Buffer.concat(chunks);
}

const text = fc.oneof(
  { weight: 20, arbitrary: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('latin1')) },
  { weight: 20, arbitrary: fc.integer().map(String) },
  // Can exceed the reader's window.
  { weight: 1, arbitrary: fc.nat(300_000).map((length) => 'x'.repeat(length)) },
);
const keys = fc.array(
  fc
    .record({
      database: fc.nat(20_000),
      key: text,
      deadlineMs: fc.oneof(fc.constant(0), fc.maxSafeNat()),
      type: fc.constantFrom('string', 'list', 'set', 'hash'),
      pairs: fc.array(fc.tuple(text, text), { minLength: 1 }),
    })
    .map(({ pairs, ...key }) => ({
      ...key,
      parts: key.type === 'string' ? [pairs[0][0]] : pairs.flat(),
    })),
);

test('a file round-trips, and is rejected if it is truncated or a byte changes', () => {
  fc.assert(
    fc.property(keys, fc.nat(), fc.integer({ min: 1, max: 255 }), (written, position, change) => {
      const file = fileOf(written);
      assert.deepEqual(readAll(file), written);
      assert.throws(() => readAll(file.subarray(0, position % file.length)), RdbError);
      // A lower version in the header can mean that there is no checksum.
      file[9 + (position % (file.length - 9))] ^= change;
      assert.throws(() => readAll(file), RdbError);
    }),
  );
});

function listpackOf(...items: Array<string | number>): Buffer {
  const writer = new ListpackWriter();
  writer.begin();
  for (const item of items) {
    if (typeof item === 'number') writer.integer(item);
    else writer.string(Buffer.from(item), 0, item.length);
  }
  const bytes = writer.end();
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

const ZIPLIST = hex('10 10000000 0d000000 0200 000161 03f2 ff');
const TIME = '00d8c32cbb030000';
const ID = '0000000000000001 0000000000000000';
const STREAM = Buffer.concat([hex(`01 10 ${ID}`), listpackOf(1, 0, 1, 'f', 0, 2, 0, 0, 'v', 4)]);
const GROUP = `01 0167 0100 01 01 ${ID} ${TIME} 01 01 0163 ${TIME} ${TIME} 01 ${ID}`;

/** One record of each encoding and opcode. The key is always `k`. */
const RECORDS: readonly Buffer[] = [
  ...['fa 0161 0162', 'fe 01', 'fb 01 00', `fc ${TIME}`, 'fd 00000070', 'f8 05', 'f9 05'].map(hex),
  ...['f5 0123', 'f4 01 01 00', 'f7 01 02 01 00', 'f3 01 00000000 02 07 00'].map(hex),
  hex('00 016b c3 05 0a 0061 e00000'),
  hex('00 016b c2 00000080'),
  hex('03 016b 02 0161 0131 0162 fe'),
  hex('05 016b 01 0161 000000000000f03f'),
  hex('07 016b 81 0102030405060708 0107 0300000000 050161 00'),
  hex('09 016b 07 01 0161 010062 ff'),
  hex('0b 016b 0c 02000000 02000000 0100 0200'),
  ...['0a 016b', '0c 016b', '0d 016b', '0e 016b 01'].map((it) => Buffer.concat([hex(it), ZIPLIST])),
  ...['10 016b', '11 016b', '12 016b 01 02', '14 016b'].map((it) =>
    Buffer.concat([hex(it), listpackOf('a', 70_000)]),
  ),
  hex(`18 016b ${TIME} 01 01 0161 0162`),
  Buffer.concat([hex(`19 016b ${TIME}`), listpackOf('a', 'b', 0)]),
  Buffer.concat([hex('15 016b'), STREAM, hex(`01 0100 0100 0000 01 ${GROUP}`)]),
  Buffer.concat([hex('1b 016b'), STREAM, hex(`01 0100 0100 0000 01 ${GROUP} 00 0101 00 0000`)]),
  hex('1c 016b 02 00 00 00 0161 05 01 0100000000000000'),
];
const END = hex('ff 0000000000000000');

test('the records that the fuzzer starts from are valid', () => {
  const read = readAll(Buffer.concat([Buffer.from('REDIS0014'), ...RECORDS, END]));
  expect(read).toHaveLength(RECORDS.filter(([code]) => code < 243).length);
  expect(read.flatMap(({ parts }) => parts)).not.toContain('damaged');
});

test('no mutated file makes the reader hang, crash or trust a length', () => {
  const huge = ['80ffffffff', '817fffffffffffffff', 'c3 01 80ffffffff', 'ffffffff', '7fff'].map(
    hex,
  );
  const edit = fc.record({
    position: fc.nat(),
    removed: fc.nat(2),
    added: fc.oneof(fc.uint8Array({ maxLength: 2 }), fc.constantFrom(...huge)),
  });
  const input = fc.tuple(
    fc.constantFrom('REDIS0014', 'REDIS0003', 'VALKEY080'),
    fc.array(fc.constantFrom(...RECORDS), { minLength: 1, maxLength: 3 }),
    fc.array(edit, { minLength: 1, maxLength: 3 }),
  );
  const outcomes = { read: 0, refused: 0 };
  fc.assert(
    fc.property(input, ([header, records, edits]) => {
      let body = Buffer.concat(records);
      for (const { position, removed, added } of edits) {
        const at = position % (body.length + 1);
        body = Buffer.concat([body.subarray(0, at), added, body.subarray(at + removed)]);
      }
      try {
        readAll(Buffer.concat([Buffer.from(header), body, END]));
        outcomes.read++;
      } catch (error) {
        if (!(error instanceof RdbError)) throw error;
        outcomes.refused++;
      }
    }),
    { numRuns: 5000 },
  );
  expect(Math.min(outcomes.read, outcomes.refused)).toBeGreaterThan(250);
});

test('skipping the state of a stream ends at the same offset as decoding it', () => {
  const oldGroup = (entriesRead: string) =>
    `01 0167 0100 ${entriesRead} 01 ${ID} ${TIME} 01 01 0163 ${TIME} 01 ${ID}`;
  const counts = '01 81000001a2bbf60fc4 00 0100 0000 01';
  const producers = '0101 01 0170 01 0169 0100 0000';
  const states = fc.constantFrom<[code: number, state: string]>(
    [15, `01 0100 ${oldGroup('')}`],
    [19, `${counts} ${oldGroup('81ffffffffffffffff')}`],
    [21, `${counts} ${GROUP}`],
    [26, `${counts} ${GROUP} ${producers}`],
    [27, `${counts} ${GROUP} 00 ${producers}`],
  );
  const change = fc.option(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 2, 0x40, 0x80, 0x81, 0xc0)));
  fc.assert(
    fc.property(states, change, ([code, state], changed) => {
      const bytes = hex(state);
      if (changed !== null) bytes[changed[0] % bytes.length] = changed[1];
      const [decoded, skipped] = [new RdbReader(bytes), new RdbReader(bytes)];
      const isValid = readStreamState(decoded, code) !== undefined;
      const isSkipped = skipStreamState(skipped, code);
      if (changed === null) expect([isValid, decoded.isAtEnd]).toEqual([true, true]);
      if (isValid) expect([isSkipped, skipped.position]).toEqual([true, decoded.position]);
    }),
    { numRuns: 3000 },
  );
});
