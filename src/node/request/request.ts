/** The arguments of a request: byte ranges of one array. */
import { copyBytes, haveSameBytes, withView } from '../../base/runtime/index.ts';

/** Up to here a loop is cheaper than a `Buffer`, and V8 keeps the string flat. */
const TEXT_LOOP_MAX = 12;
/** Copying a short text here is cheaper than creating a `Buffer` for it. */
const decodedBytes = withView(new Uint8Array(256));
const decoded = Buffer.from(decodedBytes.buffer);

/** Short requests are copied into a shared block, since a new array with a view takes a microsecond. */
const BLOCK_BYTES = 8192;
const PACKED_BYTES_MAX = 512;
let block = withView(new Uint8Array(BLOCK_BYTES));
let blockUsed = 0;

/** No command, option or parameter has a longer name. */
export const WORD_BYTES_MAX = 256;

/** A key is quoted whole. A text of many megabytes would be copied and searched several times. */
const QUOTED_BYTES_MAX = 64 * 1024;

/** Where the arguments of a request are; `RequestParser` is one. */
export interface RequestArguments {
  readonly argumentBytes: Uint8Array;
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  readonly argumentCount: number;
}

/** Reads the arguments of the request that was loaded last. */
export class Arguments {
  /** Argument i is `bytes[starts[i], ends[i])`; 0 is the command's name. */
  bytes: Uint8Array = new Uint8Array(0);
  starts: Int32Array = new Int32Array(0);
  ends: Int32Array = new Int32Array(0);
  count = 0;

  load(request: RequestArguments): this {
    const { argumentBytes, starts, ends } = request;
    // They are the same throughout a pipeline, and storing a reference costs a write barrier.
    if (this.bytes !== argumentBytes) this.bytes = argumentBytes;
    if (this.starts !== starts) this.starts = starts;
    if (this.ends !== ends) this.ends = ends;
    this.count = request.argumentCount;
    return this;
  }

  /** The request that begins at an argument of this one, as after `COMMAND GETKEYS`. */
  from(index: number): Arguments {
    const { bytes, starts, ends, count } = this;
    return new Arguments().load({
      argumentBytes: bytes,
      starts: starts.subarray(index, count),
      ends: ends.subarray(index, count),
      argumentCount: count - index,
    });
  }

  /** The request without a copy, valid as long as its source is. */
  view(): RequestArguments {
    const { bytes, starts, ends, count } = this;
    return { argumentBytes: bytes, starts, ends, argumentCount: count };
  }

  /** Copies the request, to be executed later. */
  keep(): RequestArguments {
    const { bytes, starts, ends, count } = this;
    const first = starts[0];
    return {
      argumentBytes: bytes.slice(first, ends[count - 1]),
      starts: shifted(starts, count, first),
      ends: shifted(ends, count, first),
      argumentCount: count,
    };
  }

  /** Like `keep`, for a copy that is likely to be dropped soon. Undefined if the request is not short. */
  keepPacked(): RequestArguments | undefined {
    const { bytes, starts, ends, count } = this;
    const length = ends[count - 1] - starts[0];
    if (length > PACKED_BYTES_MAX) return undefined;
    // A block is never overwritten, because a long reply may still use its arguments.
    if (blockUsed + length > BLOCK_BYTES)
      [block, blockUsed] = [withView(new Uint8Array(BLOCK_BYTES)), 0];
    copyBytes(bytes, starts[0], block, blockUsed, length);
    const shift = starts[0] - blockUsed;
    blockUsed += length;
    return {
      argumentBytes: block,
      starts: shifted(starts, count, shift),
      ends: shifted(ends, count, shift),
      argumentCount: count,
    };
  }

  length(index: number): number {
    return this.ends[index] - this.starts[index];
  }

  /** The argument as Latin-1 text, which preserves every byte. */
  text(index: number): string {
    return latin1(this.bytes, this.starts[index], this.ends[index]);
  }

  /** The argument as errors quote it: up to a NUL, as in Redis, but at most `QUOTED_BYTES_MAX`. */
  quoted(index: number): string {
    return untilNul(this.head(index, QUOTED_BYTES_MAX));
  }

  /** The argument as text, in lower case. It is cut where it can no longer be a known name. */
  word(index: number, bytesMax = WORD_BYTES_MAX): string {
    return this.head(index, bytesMax).toLowerCase();
  }

  /** Like `text`, for the start of the argument. */
  head(index: number, bytesMax: number): string {
    const start = this.starts[index];
    return latin1(this.bytes, start, Math.min(this.ends[index], start + bytesMax));
  }

  /** Whether two arguments are the same. */
  isSameKey(one: number, other: number): boolean {
    const length = this.length(one);
    if (length !== this.length(other)) return false;
    return haveSameBytes(this.bytes, this.starts[one], this.bytes, this.starts[other], length);
  }

  /** The argument's bytes, valid only while the request executes. */
  bytesOf(index: number): Uint8Array {
    return this.bytes.subarray(this.starts[index], this.ends[index]);
  }

  /** A copy of the argument's bytes. */
  copy(index: number): Buffer {
    return Buffer.from(this.bytes.slice(this.starts[index], this.ends[index]));
  }

  /** Compares the argument with a lower-case word, ignoring case. */
  is(index: number, lowerCase: string): boolean {
    const start = this.starts[index];
    if (this.ends[index] - start !== lowerCase.length) return false;
    for (let i = 0; i < lowerCase.length; i++) {
      const byte = this.bytes[start + i];
      const lower = byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte;
      if (lower !== lowerCase.charCodeAt(i)) return false;
    }
    return true;
  }

  /** Whether any argument after the first key is this lower-case word, ignoring case. */
  hasOption(lowerCase: string): boolean {
    for (let index = 2; index < this.count; index++) if (this.is(index, lowerCase)) return true;
    return false;
  }
}

function shifted(offsets: Int32Array, count: number, by: number): Int32Array {
  const copy = new Int32Array(count);
  for (let at = 0; at < count; at++) copy[at] = offsets[at] - by;
  return copy;
}

/** Builds a request from Latin-1 strings. */
export function requestOf(words: readonly string[]): RequestArguments {
  const [starts, ends] = [new Int32Array(words.length), new Int32Array(words.length)];
  for (const [index, { length }] of words.entries()) {
    starts[index] = index === 0 ? 0 : ends[index - 1];
    ends[index] = starts[index] + length;
  }
  const argumentBytes = Buffer.from(words.join(''), 'latin1');
  return { argumentBytes, starts, ends, argumentCount: words.length };
}

/** Decodes bytes as Latin-1. */
export function latin1(bytes: Uint8Array, start: number, end: number): string {
  if (end - start <= TEXT_LOOP_MAX) {
    let text = '';
    for (let at = start; at < end; at++) text += String.fromCharCode(bytes[at]);
    return text;
  }
  if (end - start > decoded.length)
    return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
  copyBytes(bytes, start, decodedBytes, 0, end - start);
  return decoded.toString('latin1', 0, end - start);
}

/** The position of the first NUL, where a C string ends; `end` if there is none. */
export function nulAt(bytes: Uint8Array, start: number, end: number): number {
  const found = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).indexOf(0);
  return found === -1 ? end : start + found;
}

export function untilNul(text: string): string {
  const end = text.indexOf('\0');
  return end === -1 ? text : text.slice(0, end);
}
