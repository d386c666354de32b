/**
 * Encodes a key into a scratch array shared by the process, valid until the next `read`. Most keys
 * are short ASCII, for which a loop takes a third of the time of `encodeInto`.
 */
import { withView } from '../../base/runtime/index.ts';
import type { Argument } from './call.ts';

const BYTES_KEPT = 1024;
const PLAIN_LENGTH_MAX = 64;
const PLAIN_MAX = 0x7f;

const encoder = new TextEncoder();

class KeyBytes {
  octets = withView(new Uint8Array(BYTES_KEPT));
  length = 0;

  read(key: Argument): void {
    if (typeof key !== 'string') {
      this.#makeRoom(key.length);
      this.octets.set(key);
      this.length = key.length;
    } else if (!this.#readPlain(key)) {
      // A character takes at most three bytes.
      this.#makeRoom(key.length * 3);
      this.length = encoder.encodeInto(key, this.octets).written;
    }
  }

  #readPlain(key: string): boolean {
    const { length } = key;
    if (length > PLAIN_LENGTH_MAX) return false;
    const { octets } = this;
    for (let at = 0; at < length; at++) {
      const code = key.charCodeAt(at);
      if (code > PLAIN_MAX) return false;
      octets[at] = code;
    }
    this.length = length;
    return true;
  }

  /** Also shrinks the array again after a long key. */
  #makeRoom(count: number): void {
    if (count > this.octets.length) this.octets = withView(new Uint8Array(count));
    else if (this.octets.length > BYTES_KEPT && count <= BYTES_KEPT) {
      this.octets = withView(new Uint8Array(BYTES_KEPT));
    }
  }
}

export const keyBytes = new KeyBytes();

/**
 * A key as it is sent. UTF-8 would replace every lone surrogate with U+FFFD, and so merge different
 * keys. Such a string is sent as WTF-8, which encodes a surrogate like any other code point.
 */
export function wireKey(key: Argument): Argument {
  if (typeof key !== 'string' || key.isWellFormed()) return key;
  return Buffer.concat(
    Array.from(key, (character) => {
      if (character.isWellFormed()) return Buffer.from(character);
      const code = character.charCodeAt(0);
      return Buffer.of(0xe0 | (code >> 12), 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f));
    }),
  );
}
