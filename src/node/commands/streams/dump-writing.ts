/** Writes a stream for `DUMP`, in steps and without copying it. See `base/rdb/stream-format.ts`. */
import {
  consumersOf,
  countGroups,
  distance,
  groupsOf,
  ID_BYTES,
  newId,
  walkOwnedIds,
  walkPending,
  type Group,
  type Stream,
} from '../../../engine/index.ts';
import { haveSameBytes, OutputBuffer, viewOf } from '../../../base/runtime/index.ts';
import {
  HAS_FIRST_FIELDS,
  ListpackWriter,
  NUMBER_AT,
  type DumpWriter,
} from '../../../base/rdb/index.ts';
import type { Work } from '../../exec/work.ts';
import { firstIdOf } from './read-counters.ts';

/** The most entries in one listpack, and their size unless it has only one. */
const PACKED_TOGETHER = 100;
const PACKED_BYTES = 1024 * 1024;

export function* writeStreamDump(writer: DumpWriter, stream: Stream): Work {
  const { count } = stream;
  const packer = new EntryPacker(stream);
  const firsts = [0];
  for (let first = 0; first < count; firsts.push(first)) {
    if (first > 0) yield;
    first += stream.countWithin(first, Math.min(PACKED_TOGETHER, count - first), 1, PACKED_BYTES);
  }
  writer.length(firsts.length - 1);
  for (let at = 1; at < firsts.length; at++) {
    if (at > 1) yield;
    const packed = packer.pack(firsts[at - 1], firsts[at] - firsts[at - 1]);
    writeBytes(writer, packer.firstId);
    writeBytes(writer, packed);
  }
  writer.length(count);
  for (const id of [stream.lastId, firstIdOf(stream), stream.deletedIdMax]) writeId(writer, id);
  writer.length(stream.added);
  writer.length(countGroups(stream));
  for (const group of groupsOf(stream)) yield* writeGroup(writer, stream, group);
}

function* writeGroup(writer: DumpWriter, stream: Stream, group: Group): Work {
  writeBytes(writer, group.name);
  writeId(writer, group.lastId);
  writer.bigLength(BigInt.asUintN(64, BigInt(group.entriesRead)));
  writer.length(group.pending);
  yield* walkPending(stream, group, newId(), ({ octets, idStart, deliveredMs, times }) => {
    writer.raw(octets, idStart, idStart + ID_BYTES);
    writer.time(deliveredMs);
    writer.length(times);
    return true;
  });
  yield;
  writer.length(group.consumers);
  for (const consumer of consumersOf(stream, group)) {
    writeBytes(writer, consumer.name);
    writer.time(consumer.seenMs);
    writer.length(consumer.pending);
    yield* walkOwnedIds(stream, group, consumer, (octets, start) =>
      writer.raw(octets, start, start + ID_BYTES),
    );
    yield;
  }
}

function writeBytes(writer: DumpWriter, bytes: Uint8Array): void {
  writer.length(bytes.length);
  writer.raw(bytes);
}

function writeId(writer: DumpWriter, id: Uint8Array): void {
  writer.bigLength(viewOf(id).getBigUint64(0));
  writer.bigLength(viewOf(id).getBigUint64(NUMBER_AT));
}

/** Puts consecutive entries into a listpack. Its buffers serve one listpack after another. */
class EntryPacker {
  readonly firstId = newId();
  readonly #stream: Stream;
  readonly #list = new ListpackWriter();
  readonly #id = newId();
  /** The field names of the first entry, one after the other, and their lengths. */
  readonly #names = new OutputBuffer(256);
  readonly #nameLengths: number[] = [];
  /** Four offsets per field of the current entry: start and end of its name, and of its value. */
  readonly #places: number[] = [];

  constructor(stream: Stream) {
    this.#stream = stream;
  }

  pack(first: number, count: number): Uint8Array {
    const stream = this.#stream;
    const list = this.#list;
    stream.seek(first);
    stream.copyId(this.firstId);
    list.begin();
    for (const number of [count, 0, stream.fieldCount]) list.integer(number);
    this.#names.length = this.#nameLengths.length = 0;
    while (stream.nextField()) {
      const { octets, nameStart, nameLength } = stream;
      list.string(octets, nameStart, nameStart + nameLength);
      this.#names.append(octets, nameStart, nameStart + nameLength);
      this.#nameLengths.push(nameLength);
    }
    list.integer(0);
    stream.walk(first, count, 1, () => this.#packEntry());
    return list.end();
  }

  #packEntry(): void {
    const stream = this.#stream;
    const list = this.#list;
    const places = this.#places;
    const { octets } = stream;
    let [fields, namesAt, isAlike] = [0, 0, true];
    for (; stream.nextField(); fields++) {
      const { nameStart, nameLength, valueStart, valueLength } = stream;
      isAlike &&=
        this.#nameLengths.at(fields) === nameLength &&
        haveSameBytes(octets, nameStart, this.#names.bytes, namesAt, nameLength);
      namesAt += nameLength;
      places[fields * 4] = nameStart;
      places[fields * 4 + 1] = nameStart + nameLength;
      places[fields * 4 + 2] = valueStart;
      places[fields * 4 + 3] = valueStart + valueLength;
    }
    isAlike &&= fields === this.#nameLengths.length;
    const before = list.count;
    stream.copyId(this.#id);
    list.integer(isAlike ? HAS_FIRST_FIELDS : 0);
    list.integer(this.#offsetAt(0));
    list.integer(this.#offsetAt(NUMBER_AT));
    if (!isAlike) list.integer(fields);
    for (let at = 0; at < fields * 4; at += 4) {
      if (!isAlike) list.string(octets, places[at], places[at + 1]);
      list.string(octets, places[at + 2], places[at + 3]);
    }
    list.integer(list.count - before);
  }

  /** How far one half of the current id is above that of the first. */
  #offsetAt(at: number): number | bigint {
    const offset = distance(this.#id, at, this.firstId, at);
    if (Math.abs(offset) < 2 ** 52) return offset;
    const exact = viewOf(this.#id).getBigUint64(at) - viewOf(this.firstId).getBigUint64(at);
    return BigInt.asIntN(64, exact);
  }
}
