/**
 * Score encoding in small sorted sets: one byte for integers from 0 to 252, else a type byte
 * followed by an int16, an int32 or a double. Caches hold many small sets, and 8 bytes per score
 * made them larger than in Redis.
 */
import { viewOf } from '../../base/runtime/index.ts';

/** Size of a score in a large set and in a journal. */
export const SCORE_BYTES = 8;
/** Size of a large set member's score and hash, which precede its length. */
export const MEMBER_HEAD_BYTES = SCORE_BYTES + 4;

const SHORT = 253;
const INTEGER = 254;
const DOUBLE = 255;

/** The encoded size of a score. */
export function scoreBytes(score: number): number {
  if (!Object.is(score | 0, score)) return 9;
  if (score >= 0 && score < SHORT) return 1;
  return (score << 16) >> 16 === score ? 3 : 5;
}

/** The encoded size of the score at `at`. */
export function scoreBytesAt(octets: Uint8Array, at: number): number {
  const kind = octets[at];
  if (kind < SHORT) return 1;
  return kind === DOUBLE ? 9 : kind === INTEGER ? 5 : 3;
}

export function scoreAt(octets: Uint8Array, at: number): number {
  const kind = octets[at];
  if (kind < SHORT) return kind;
  if (kind === DOUBLE) return viewOf(octets).getFloat64(at + 1, true);
  return kind === INTEGER
    ? viewOf(octets).getInt32(at + 1, true)
    : viewOf(octets).getInt16(at + 1, true);
}

export function putScore(octets: Uint8Array, at: number, score: number): void {
  const view = viewOf(octets);
  const bytes = scoreBytes(score);
  octets[at] = bytes === 1 ? score : bytes === 3 ? SHORT : bytes === 5 ? INTEGER : DOUBLE;
  if (bytes === 3) view.setInt16(at + 1, score, true);
  else if (bytes === 5) view.setInt32(at + 1, score, true);
  else if (bytes === 9) view.setFloat64(at + 1, score, true);
}
