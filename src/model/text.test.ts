import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeText } from './text.ts';

const plain = fc
  .array(fc.stringMatching(/^[ -~äéß€漢]{0,12}$/), { maxLength: 6 })
  .map((lines) => lines.join('\n'));

function utf16(text: string, isBigEndian: boolean): Buffer {
  const bytes = Buffer.from(`\uFEFF${text}`, 'utf16le');
  return isBigEndian ? bytes.swap16() : bytes;
}

test('decodes to the same text for any encoding, BOM and line ending', () => {
  fc.assert(
    fc.property(plain, fc.constantFrom('\n', '\r\n', '\r'), (text, end) => {
      const saved = text.replaceAll('\n', end);
      expect(decodeText(Buffer.from(saved))).toBe(text);
      expect(decodeText(Buffer.from(`\uFEFF${saved}`))).toBe(text);
      expect(decodeText(utf16(saved, false))).toBe(text);
      expect(decodeText(utf16(saved, true))).toBe(text);
    }),
  );
});

test('detects UTF-16 without a BOM', () => {
  expect(decodeText(Buffer.from('memory: 64mb\r\n', 'utf16le'))).toBe('memory: 64mb\n');
});

test('reports the line that is not valid UTF-8', () => {
  const latin1 = Buffer.from('name: a\r\nzone: Zürich\r\n', 'latin1');
  expect(() => decodeText(latin1)).toThrow(/^line 2 is not valid UTF-8 \(byte 0xfc\)/);
});

test('replaces non-breaking spaces with plain ones', () => {
  expect(decodeText(Buffer.from('memory:\u00A064mb\n'))).toBe('memory: 64mb\n');
});

test('rejects a binary file', () => {
  expect(() => decodeText(Buffer.from([80, 75, 3, 4, 0, 0, 0]))).toThrow('not a text file');
});
