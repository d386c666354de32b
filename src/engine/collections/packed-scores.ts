/**
 * How members of small sorted sets say their score: in one byte where it is a whole number below 253, else by a
 * byte that says what follows, an integer of two or four bytes or a double. In a cache there are many small
 * ones, and eight bytes for each score made them larger than in Redis.
 */
import { viewOf } from '../../runtime/index.ts';

/** What a score takes in a large set, and in a journal. */
export const SCORE_BYTES = 8;
/** What a member of a large set has before its length: its score and its hash. */
export const MEMBER_HEAD_BYTES = SCORE_BYTES + 4;

const SHORT = 253;
const INTEGER = 254;
const DOUBLE = 255;

/** What a score takes. It is none that is -0. */
export function scoreBytes(score: number): number {
  if ((score | 0) !== score) return 9;
  if (score >= 0 && score < SHORT) return 1;
  return (score << 16) >> 16 === score ? 3 : 5;
}

/** What the one takes that begins there. */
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
