import assert from 'node:assert';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyText } from './key-text.ts';

test('printable text is unchanged, and everything else is hex-escaped', () => {
  expect(keyText(Buffer.from('user:42 Grüße 日本'))).toBe('user:42 Grüße 日本');
  expect(keyText(Buffer.from('\u001B[31mred\n\\x'))).toBe(String.raw`\x1b[31mred\x0a\x5cx`);
  // A right-to-left override; a truncated UTF-8 sequence; invalid UTF-8.
  expect(keyText(Buffer.from('a\u202Eb'))).toBe(String.raw`a\xe2\x80\xaeb`);
  expect(keyText(Buffer.from([0x61, 0xc3]))).toBe(String.raw`a\xc3`);
  expect(keyText(Buffer.from([0xff, 0x00, 0x41]))).toBe(String.raw`\xff\x00A`);
});

const UNITS = ['a', ' ', '\\', 'x1b', '\0', '\n', 'é', '日', '😀', '\u00A0', '\u202E', '\u200D'];

test('no two keys have the same text, and none has a control character', () => {
  const keys = fc.oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.string({ unit: fc.constantFrom(...UNITS) }).map((text) => new TextEncoder().encode(text)),
  );
  fc.assert(
    fc.property(keys, (key) => {
      const text = keyText(key);
      assert.doesNotMatch(text, /\p{C}/u);
      const parts = text.split(/(\\x[0-9a-f]{2})/).map((part, at) => {
        return at % 2 === 1 ? Buffer.from(part.slice(2), 'hex') : Buffer.from(part);
      });
      assert.ok(Buffer.concat(parts).equals(key));
    }),
  );
});
