import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc64 } from './crc64.ts';
import { dumpString, readDump } from './dump-format.ts';

test('the checksum matches the CRC64 test vector of Redis', () => {
  expect(crc64(Buffer.from('123456789'), 0, 9)).toBe(0xe9c6_d914_c4b8_d9can);
});

test('any string round-trips through a dump, and any corrupted byte is detected', () => {
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 100 }),
    fc.integer().map((number) => Buffer.from(`${number}`)),
    fc.nat(70_000).map((length) => Buffer.alloc(length, 'x')),
  );
  fc.assert(
    fc.property(bytes, fc.nat(), fc.integer({ min: 1, max: 255 }), (value, at, change) => {
      const dump = dumpString(value, 0, value.length);
      const restored = readDump(dump, value.length);
      expect(restored.kind === 'string' && Buffer.from(restored.bytes).equals(value)).toBe(true);
      dump[at % dump.length] ^= change;
      expect(readDump(dump, value.length).kind).toBe('damaged');
    }),
  );
});

test('a malformed string payload is rejected even if its checksum is valid', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 40 }), (bytes) => {
      const dump = Buffer.concat([Buffer.from([0]), bytes, Buffer.from([10, 0]), Buffer.alloc(8)]);
      dump.writeBigUInt64LE(crc64(dump, 0, dump.length - 8), dump.length - 8);
      const restored = readDump(dump, 1000);
      if (restored.kind === 'string') expect(restored.bytes.length).toBeLessThanOrEqual(1000);
      else expect(['unknown', 'too long']).toContain(restored.kind);
    }),
    { numRuns: 2000 },
  );
});
