import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  formatDuration,
  formatShare,
  formatSize,
  formatAddress,
  parseAddress,
  parseDurationMs,
  parseShare,
  parseSize,
} from './quantities.ts';

describe('sizes', () => {
  test('round-trip through formatting and parsing', () => {
    fc.assert(
      fc.property(fc.nat({ max: Number.MAX_SAFE_INTEGER }), (bytes) => {
        expect(parseSize(formatSize(bytes))).toBe(bytes);
        expect(parseSize(String(bytes))).toBe(bytes);
      }),
    );
  });

  test.each([
    ['64mb', 67_108_864],
    ['1.5gb', 1_610_612_736],
    ['1.5 GB', 1_610_612_736],
    [' 10KB ', 10_240],
    ['0', 0],
    ['7b', 7],
    ['2TB', 2_199_023_255_552],
    ['64M', 67_108_864],
    ['64MiB', 67_108_864],
    ['512Mi', 536_870_912],
    ['4g', 4_294_967_296],
    ['100 bytes', 100],
  ])('%j', (text, bytes) => {
    expect(parseSize(text)).toBe(bytes);
  });

  test.each([
    '',
    'mb',
    '-1',
    '-64mb',
    '1e3',
    '0x10',
    '64 m b',
    '64mibs',
    '1..5gb',
    'NaN',
    '9007199254740993tb',
    '64mb; rm',
  ])('rejects %j', (text) => {
    expect(parseSize(text)).toBeUndefined();
  });

  test('do not accept Object.prototype properties as units', () => {
    expect(parseSize('1constructor')).toBeUndefined();
    expect(parseSize('1toString')).toBeUndefined();
  });
});

describe('durations', () => {
  test('round-trip through formatting and parsing', () => {
    fc.assert(
      fc.property(fc.nat({ max: Number.MAX_SAFE_INTEGER }), (durationMs) => {
        expect(parseDurationMs(formatDuration(durationMs))).toBe(durationMs);
      }),
    );
  });

  test.each([
    ['250ms', 250],
    ['1.5s', 1500],
    ['10m', 600_000],
    ['2h', 7_200_000],
    ['1d', 86_400_000],
    ['0s', 0],
    ['10min', 600_000],
    ['2 hours', 7_200_000],
    ['5 Sec', 5000],
  ])('%j', (text, durationMs) => {
    expect(parseDurationMs(text)).toBe(durationMs);
  });

  test.each(['250', '', 'ms', '-1s', '1 week', '10 mi', 'forever'])('rejects %j', (text) => {
    expect(parseDurationMs(text)).toBeUndefined();
  });
});

describe('addresses', () => {
  test.each([
    ['127.0.0.1:7400', { host: '127.0.0.1', port: 7400 }],
    ['cache-1.internal:0', { host: 'cache-1.internal', port: 0 }],
    ['[::1]:65535', { host: '::1', port: 65_535 }],
  ])('%j', (text, address) => {
    expect(parseAddress(text)).toEqual(address);
    expect(formatAddress(address)).toBe(text);
  });

  test.each([
    '7400',
    ':7400',
    'localhost',
    'localhost:',
    '::1:7400',
    'a b:1',
    'h:65536',
    'h:-1',
    'h:1:2',
    'http://h:1',
  ])('rejects %j', (text) => {
    expect(parseAddress(text)).toBeUndefined();
  });
});

test('percentages round-trip through formatting and parsing', () => {
  fc.assert(
    fc.property(fc.nat({ max: 1e8 }), (parts) => {
      expect(parseShare(formatShare(parts / 1e8))).toBe(parts / 1e8);
    }),
  );
  expect(['99.9', '99.9%', ' 5 % '].map(parseShare)).toEqual([0.999, 0.999, 0.05]);
  expect(['', '%', '101%', '-1%', '0.1.2', '1e1', '99,9%'].map(parseShare)).toEqual(
    Array.from({ length: 7 }, () => undefined),
  );
});
