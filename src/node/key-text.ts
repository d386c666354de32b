/** Escapes binary keys, so that they are safe to show on a terminal or a web page. */
const PLAIN = /^[ -[\]-~]*$/;

/** In Latin-1 text, matches a run of valid UTF-8 sequences, or one invalid byte. */
const PARTS = new RegExp(
  `((?:${[
    String.raw`[\x00-\x7f]`,
    String.raw`[\xc2-\xdf][\x80-\xbf]`,
    String.raw`\xe0[\xa0-\xbf][\x80-\xbf]`,
    String.raw`[\xe1-\xec\xee\xef][\x80-\xbf]{2}`,
    String.raw`\xed[\x80-\x9f][\x80-\xbf]`,
    String.raw`\xf0[\x90-\xbf][\x80-\xbf]{2}`,
    String.raw`[\xf1-\xf3][\x80-\xbf]{3}`,
    String.raw`\xf4[\x80-\x8f][\x80-\xbf]{2}`,
  ].join('|')})+)|[^]`,
  'g',
);

/** Invisible and control characters, and the escape character. */
const UNSEEN = /(?! )[\p{C}\p{Z}\\]/gu;

const ESCAPES = Array.from(
  { length: 256 },
  (_, byte) => String.raw`\x${byte.toString(16).padStart(2, '0')}`,
);

/**
 * Decodes a key as UTF-8. Control characters, spaces other than U+0020, `\` and invalid bytes
 * become `\x` and two hex digits for each byte, so no two keys have the same text.
 */
export function keyText(key: Uint8Array): string {
  const latin = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
  if (PLAIN.test(latin)) return latin;
  return latin.replaceAll(PARTS, (part, whole: string | undefined) =>
    whole === undefined
      ? ESCAPES[part.charCodeAt(0)]
      : Buffer.from(whole, 'latin1').toString('utf8').replaceAll(UNSEEN, escaped),
  );
}

function escaped(character: string): string {
  return Array.from(Buffer.from(character), (byte) => ESCAPES[byte]).join('');
}
