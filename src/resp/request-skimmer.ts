/**
 * Steps over requests before their turn, to see which keys they are about. It allocates nothing, keeps
 * nothing between calls, and takes half the time of parsing them.
 *
 * What it says is a guess: that a request is as it should be is for its parser to find out.
 */
import { viewOf } from '../runtime/index.ts';
import { DOLLAR, STAR } from './characters.ts';
import { NO_HEADER, numberOf, shortHeaderAt, sizeOf } from './short-header.ts';

/** Skimming a longer request costs more than fetching its first key. */
const ARGUMENTS_MAX = 99;

export class RequestSkimmer {
  /** After `next`: the second argument, which is the key of most commands; -1 where there is none. */
  keyStart = -1;
  keyLength = 0;

  /**
   * Looks at the request that begins at `at`.
   *
   * @returns where the next one begins; -1 where there is no whole one before `end`, or one of a form
   *   that clients of a program do not send
   */
  next(bytes: Uint8Array, at: number, end: number): number {
    const view = viewOf(bytes);
    const first = shortHeaderAt(view, at, end, STAR);
    const count = numberOf(first);
    if (count < 0 || count > ARGUMENTS_MAX) return -1;
    let position = (at + sizeOf(first)) | 0;
    this.keyStart = -1;
    for (let index = 0; index < count; index++) {
      const header = shortHeaderAt(view, position, end, DOLLAR);
      if (header === NO_HEADER) return -1;
      position = (position + sizeOf(header)) | 0;
      if (index === 1) {
        this.keyStart = position;
        this.keyLength = numberOf(header);
      }
      position = (position + numberOf(header) + 2) | 0;
    }
    return position > end ? -1 : position;
  }
}
