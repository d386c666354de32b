/**
 * Decodes text files from editors and spreadsheets, which may have a byte-order mark, UTF-16, any
 * line ending, or non-breaking spaces pasted from a web page.
 */

/** Its message is shown after the file name. */
class TextError extends Error {
  override readonly name = 'TextError';
}

/**
 * Decodes `bytes` with `\n` line endings, plain spaces and no byte-order mark.
 *
 * @throws {TextError} if they are not text in UTF-8 or UTF-16
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const { line, byte } = firstOutside(bytes);
    const shown = `0x${byte.toString(16).padStart(2, '0')}`;
    throw new TextError(
      `line ${line} is not valid UTF-8 (byte ${shown}): save the file as UTF-8, or replace that character`,
    );
  }
  if (text.includes('\0')) throw new TextError('not a text file');
  return text.replaceAll(/\r\n?/g, '\n').replaceAll('\u00A0', ' ');
}

/** Uses the byte-order mark. Without one, Latin text in UTF-16 has a zero in every other byte. */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  if (bytes.length % 2 !== 0 || bytes.length === 0) return 'utf-8';
  const isZero = (parity: number) => bytes.every((byte, at) => at % 2 !== parity || byte === 0);
  if (isZero(1) && !isZero(0)) return 'utf-16le';
  return isZero(0) && !isZero(1) ? 'utf-16be' : 'utf-8';
}

/** Locates the first byte that is not valid UTF-8. */
function firstOutside(bytes: Uint8Array): { line: number; byte: number } {
  // Everything before a lenient decoder's first replacement character is valid.
  const before = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes).split('\uFFFD', 1)[0];
  const at = new TextEncoder().encode(before).length;
  return { line: before.split(/\r\n?|\n/).length, byte: bytes[at] };
}
