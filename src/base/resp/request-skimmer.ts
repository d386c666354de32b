/**
 * Previews upcoming requests to find their keys. It allocates nothing, keeps no state between
 * calls, and takes half the time of parsing.
 *
 * The result is only a hint: validation is left to the parser.
 */
import { viewOf } from '../runtime/index.ts';
import { DOLLAR, STAR } from './characters.ts';
import { NO_HEADER, numberOf, shortHeaderAt, sizeOf } from './short-header.ts';

/** Skimming a longer request costs more than fetching its first key. */
const ARGUMENTS_MAX = 99;

/** The first four letters of `EVAL`, `EVALSHA`, `FCALL` and their read-only variants. */
const [EVAL, FCAL] = [0x6c_61_76_65, 0x6c_61_63_66];
const MGET = 0x74_65_67_6d;
const LOWER_CASE = 0x20_20_20_20;
/** An `MGET` with more keys fills a batch by itself. */
const MORE_KEYS_MAX = 32;

export class RequestSkimmer {
  /** After `next`: a script's first key, or else the second argument, as in most commands; -1 if absent. */
  keyStart = -1;
  keyLength = 0;
  /** After `next`: the further keys of an `MGET`, as pairs of start and length. */
  readonly moreKeys = new Int32Array(2 * MORE_KEYS_MAX);
  moreKeyCount = 0;

  /**
   * Skims the request that begins at `at`.
   *
   * @returns the start of the next one; -1 if it is incomplete, or not in the form that client
   * libraries send
   */
  next(bytes: Uint8Array, at: number, end: number): number {
    const view = viewOf(bytes);
    const first = shortHeaderAt(view, at, end, STAR);
    const count = numberOf(first);
    if (count < 0 || count > ARGUMENTS_MAX) return -1;
    let position = (at + sizeOf(first)) | 0;
    let keyIndex = 1;
    let hasMoreKeys = false;
    this.moreKeyCount = 0;
    this.keyStart = -1;
    for (let index = 0; index < count; index++) {
      const header = shortHeaderAt(view, position, end, DOLLAR);
      if (header === NO_HEADER) return -1;
      position = (position + sizeOf(header)) | 0;
      if (index === 0) {
        const name =
          count > 2 && position + 4 <= end ? view.getInt32(position, true) | LOWER_CASE : 0;
        if (name === EVAL || name === FCAL) keyIndex = 3;
        hasMoreKeys = name === MGET && count - 2 <= MORE_KEYS_MAX;
      } else if (index === keyIndex) {
        this.keyStart = position;
        this.keyLength = numberOf(header);
      } else if (hasMoreKeys) {
        this.moreKeys[2 * this.moreKeyCount] = position;
        this.moreKeys[2 * this.moreKeyCount++ + 1] = numberOf(header);
      }
      position = (position + numberOf(header) + 2) | 0;
    }
    return position > end ? -1 : position;
  }
}
