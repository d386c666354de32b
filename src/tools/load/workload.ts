/** A validated workload description, as set by the command's flags. */

/** An inclusive range. */
export interface Span {
  readonly min: number;
  readonly max: number;
}

export interface Workload {
  /** Keys are numbered from 0 to this, exclusive. */
  readonly keyCount: number;
  /** A key's length is derived from its number, so it never changes. */
  readonly keyBytes: Span;
  /** Drawn at random for each write. */
  readonly valueBytes: Span;
  /** Written keys expire after this; undefined: never. */
  readonly ttlMs: number | undefined;
  /** From 0, all writes, to 1, all reads. */
  readonly readFraction: number;
  /** Exponent of the Zipf distribution over the keys; 0 is uniform. */
  readonly theta: number;
  readonly seed: number;
  /** Used if it fits the key length. Default: `key:`. */
  readonly keyPrefix?: string;
}

export const KEY_PREFIX = 'key:';

/** Key numbers stay small integers, on which V8's arithmetic is fast. */
export const KEY_COUNT_MAX = 1_000_000_000;

/** The shortest key length that can distinguish this many keys. */
export function keyBytesMin(keyCount: number): number {
  return String(keyCount - 1).length;
}

const FILL_PIPELINE_MAX = 64;
const FILL_BYTES_IN_FLIGHT = 256 * 1024;

/** The pipeline depth for the fill. Large values saturate a connection with less. */
export function fillPipeline(workload: Workload): number {
  const fitting = Math.floor(FILL_BYTES_IN_FLIGHT / Math.max(workload.valueBytes.max, 1));
  return Math.min(Math.max(fitting, 1), FILL_PIPELINE_MAX);
}
