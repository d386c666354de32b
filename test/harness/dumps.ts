/** `DUMP` payloads that expand to much more than their size, as Redis writes them. */
import { DumpWriter, ListpackWriter, appendDump, Span } from '../../src/base/rdb/index.ts';
import { RdbWriter } from '../../src/base/rdb/dump-format.ts';
import { OutputBuffer } from '../../src/base/runtime/index.ts';

const COMPRESSED = 0xc3;
const QUICKLIST = 18;
const PACKED = 2;
const MATCH_MIN = 9;
const MATCH_MAX = 264;

/** Writes a string in LZF. Only repetitions of one or two bytes are compressed. */
export function writeCompressed(writer: RdbWriter, bytes: Uint8Array): void {
  const packed: number[] = [];
  for (let at = 0; at < bytes.length;) {
    let count = 0;
    const countMax = at < 2 ? 0 : Math.min(MATCH_MAX, bytes.length - at);
    while (count < countMax && bytes[at + count] === bytes[at + count - 2]) count++;
    if (count >= MATCH_MIN) packed.push(0xe0, count - MATCH_MIN, 1);
    else packed.push(0, bytes[at]);
    at += count >= MATCH_MIN ? count : 1;
  }
  writer.byte(COMPRESSED);
  writer.length(packed.length);
  writer.length(bytes.length);
  writer.raw(Uint8Array.from(packed));
}

/** A dump of the type with this code. */
export function dumpWith(code: number, write: (writer: RdbWriter) => void): Buffer {
  const [value, dump, span] = [new OutputBuffer(256), new OutputBuffer(256), new Span()];
  write(new RdbWriter(value));
  span.set(value.bytes, 0, value.length);
  appendDump(dump, code, false, span);
  return Buffer.from(dump.view());
}

export function listpackOf(entries: ReadonlyArray<string | number>): Uint8Array {
  const list = new ListpackWriter();
  list.begin();
  for (const entry of entries) {
    if (typeof entry === 'number') list.integer(entry);
    else list.string(Buffer.from(entry), 0, entry.length);
  }
  return list.end();
}

function compressedOnce(bytes: Uint8Array): Uint8Array {
  const out = new OutputBuffer(256);
  writeCompressed(new RdbWriter(out), bytes);
  return out.view();
}

/** A list that repeats these entries `times` times, each time as one compressed listpack. */
export function packedListDump(entries: ReadonlyArray<string | number>, times: number): Buffer {
  const item = compressedOnce(listpackOf(entries));
  return dumpWith(QUICKLIST, (writer) => {
    writer.length(times);
    for (let left = times; left > 0; left--) {
      writer.length(PACKED);
      writer.raw(item);
    }
  });
}

/** For each type, a dump with `count` values of `bytes` each. The string has their total size. */
export function compressedDumps(count: number, bytes: number): Record<string, Buffer> {
  const value = 'v'.repeat(bytes);
  const named = (type: 'set' | 'hash' | 'sorted set'): Buffer => {
    const writer = new DumpWriter(type);
    writer.length(count);
    for (let at = 0; at < count; at++) {
      if (type === 'hash') writer.string(Buffer.from(`${at}`), 0, `${at}`.length);
      writeCompressed(writer, Buffer.from(`${at}${value}`.slice(0, bytes)));
      if (type === 'sorted set') writer.double(0 - at);
    }
    return writer.end();
  };
  const string = new DumpWriter('string');
  writeCompressed(string, Buffer.alloc(count * bytes, 'v'));
  const stream = new DumpWriter('stream');
  // One live entry with the field `f`, at the listpack's own id.
  const entry = compressedOnce(listpackOf([1, 0, 1, 'f', 0, 2, 0, 0, value, 4]));
  stream.length(count);
  for (let at = 1; at <= count; at++) {
    const id = Buffer.alloc(16);
    id.writeUInt32BE(at, 4);
    stream.string(id, 0, id.length);
    stream.raw(entry);
  }
  // The count, the last, first and highest deleted id, the number ever added, and no groups.
  for (const number of [count, count, 0, 1, 0, 0, 0, count, 0]) stream.length(number);
  return {
    string: string.end(),
    list: packedListDump([value], count),
    set: named('set'),
    hash: named('hash'),
    'sorted set': named('sorted set'),
    stream: stream.end(),
  };
}
