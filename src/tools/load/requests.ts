/**
 * Encodes requests without allocating. There is a template for each key length, with zeros for the
 * key's number, and one for each value length. A request is one or two copies, plus the digits.
 *
 * Measured on one core: 30 ns for a GET and 45 ns for a SET of 100 bytes, so one generator thread
 * stays ahead of a server at over a million operations a second.
 */
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { SeededRandom, scramble } from './random.ts';
import { KEY_PREFIX, keyBytesMin, type Span, type Workload } from './workload.ts';

/** A range of lengths is represented by this many evenly spaced lengths... */
const LENGTHS_MAX = 64;
/** ...or by fewer, if their templates would exceed this size. */
const TEMPLATE_BYTES_MAX = 64 * 1024 * 1024;

const VALUE_PATTERN_BYTES = 64 * 1024;
const ZERO = 0x30;

export class RequestWriter {
  readonly #reads: Uint8Array[];
  readonly #writes: Uint8Array[];
  readonly #deletions: Uint8Array[];
  readonly #tails: Uint8Array[];

  constructor(workload: Workload) {
    const { keyBytes, valueBytes, ttlMs } = workload;
    const args = ttlMs === undefined ? 3 : 5;
    const expiry =
      ttlMs === undefined ? '' : `$2\r\nPX\r\n$${String(ttlMs).length}\r\n${ttlMs}\r\n`;
    const keys = lengthsOver(keyBytes).map((length) => keyZero(length, workload));
    const random = new SeededRandom(workload.seed);
    const pattern = Uint8Array.from({ length: VALUE_PATTERN_BYTES }, () => random.uint32());
    this.#reads = keys.map((key) => Buffer.from(`${head(2, 'GET', key)}\r\n`));
    this.#writes = keys.map((key) => Buffer.from(head(args, 'SET', key)));
    this.#deletions = keys.map((key) => Buffer.from(`${head(2, 'DEL', key)}\r\n`));
    this.#tails = lengthsOver(valueBytes).map((length) => {
      const value = length === 0 ? Buffer.alloc(0) : Buffer.alloc(length, pattern);
      return Buffer.concat([
        Buffer.from(`\r\n$${length}\r\n`),
        value,
        Buffer.from(`\r\n${expiry}`),
      ]);
    });
  }

  /** Appends a GET of the key with this number. */
  appendRead(output: OutputBuffer, key: number): void {
    appendWithKey(output, this.#reads[this.#lengthIndex(key)], key);
  }

  /** Appends a DEL of the key with this number. */
  appendDelete(output: OutputBuffer, key: number): void {
    appendWithKey(output, this.#deletions[this.#lengthIndex(key)], key);
  }

  /** Appends a SET of the key with this number to a value of a length drawn from `random`. */
  appendWrite(output: OutputBuffer, key: number, random: SeededRandom): void {
    const template = this.#writes[this.#lengthIndex(key)];
    const tails = this.#tails;
    const tail = tails.length === 1 ? tails[0] : tails[random.below(tails.length)];
    output.reserve(template.length + tail.length);
    output.bytes.set(template, output.length);
    output.length += template.length;
    putDigits(output.bytes, output.length, key);
    output.bytes.set(tail, output.length);
    output.length += tail.length;
  }

  #lengthIndex(key: number): number {
    const { length } = this.#reads;
    return length === 1 ? 0 : scramble(key) % length;
  }
}

/** @param template a request that ends with the key */
function appendWithKey(output: OutputBuffer, template: Uint8Array, key: number): void {
  output.reserve(template.length);
  output.bytes.set(template, output.length);
  output.length += template.length;
  putDigits(output.bytes, output.length - 2, key);
}

function lengthsOver(span: Span): number[] {
  const affordable = Math.max(2, Math.floor(TEMPLATE_BYTES_MAX / Math.max(span.max, 1)));
  const count = Math.min(LENGTHS_MAX, affordable, span.max - span.min + 1);
  const gap = count === 1 ? 0 : (span.max - span.min) / (count - 1);
  return Array.from({ length: count }, (_, step) => Math.round(span.min + gap * step));
}

/** The key with number 0: the prefix if it fits, padded with zeros. */
function keyZero(length: number, { keyCount, keyPrefix = KEY_PREFIX }: Workload): string {
  const prefix = length >= keyPrefix.length + keyBytesMin(keyCount) ? keyPrefix : '';
  return prefix.padEnd(length, '0');
}

function head(args: number, name: string, key: string): string {
  return `*${args}\r\n$${name.length}\r\n${name}\r\n$${key.length}\r\n${key}`;
}

/** Writes the decimal digits of `number`, the last one before `end`. */
function putDigits(bytes: Uint8Array, end: number, number: number): void {
  let rest = number;
  for (let at = end - 1; rest > 0; at--) {
    const tenth = (rest / 10) | 0;
    bytes[at] = ZERO + rest - tenth * 10;
    rest = tenth;
  }
}
