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

test('is the same however it was saved', () => {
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

test('is known for UTF-16 without a mark, too', () => {
  expect(decodeText(Buffer.from('memory: 64mb\r\n', 'utf16le'))).toBe('memory: 64mb\n');
});

test('names the line that is in another encoding', () => {
  const latin1 = Buffer.from('name: a\r\nzone: Zürich\r\n', 'latin1');
  expect(() => decodeText(latin1)).toThrow(/^line 2 is not valid UTF-8 \(byte 0xfc\)/);
});

test('has plain spaces where a web page had others', () => {
  expect(decodeText(Buffer.from('memory:\u00A064mb\n'))).toBe('memory: 64mb\n');
});

test('refuses what is no text', () => {
  expect(() => decodeText(Buffer.from([80, 75, 3, 4, 0, 0, 0]))).toThrow('not a text file');
});
