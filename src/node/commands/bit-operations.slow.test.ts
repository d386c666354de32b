import fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const any = (bytes: readonly number[]): number => bytes.reduce((all, byte) => all | byte, 0);
const OF_BYTES: Record<string, (bytes: number[]) => number> = {
  AND: (bytes) => bytes.reduce((all, byte) => all & byte),
  OR: any,
  XOR: (bytes) => bytes.reduce((all, byte) => all ^ byte),
  NOT: ([first]) => ~first,
  DIFF: (bytes) => bytes[0] & ~any(bytes.slice(1)),
  DIFF1: (bytes) => ~bytes[0] & any(bytes.slice(1)),
  ANDOR: (bytes) => bytes[0] & any(bytes.slice(1)),
  ONE: (bytes) => any(bytes.map((byte, at) => byte & ~any(bytes.toSpliced(at, 1)))),
};

const value = fc
  .tuple(fc.constantFrom(1, 15, 17, 300, 65_535, 65_536, 70_001), fc.uint8Array({ minLength: 1 }))
  .map(([length, pattern]) => Buffer.alloc(length, pattern));

test.each(Object.keys(OF_BYTES))('BITOP %s and BITCOUNT work on values of any length', (name) => {
  const world = new NodeWorld();
  const ask = world.mainClient.asker(10);
  const [minLength, maxLength] = name === 'NOT' ? [1, 1] : [2, 3];
  fc.assert(
    fc.property(fc.array(value, { minLength, maxLength }), (values) => {
      const keys = values.map((_, at) => `{t}${at}`);
      for (const [at, bytes] of values.entries()) ask('SET', keys[at], bytes);
      const length = Math.max(...values.map((bytes) => bytes.length));
      const expected = Buffer.alloc(length);
      let ones = 0;
      for (let at = 0; at < length; at++) {
        expected[at] = OF_BYTES[name](values.map((bytes) => bytes.at(at) ?? 0));
        for (let rest = expected[at]; rest > 0; rest >>= 1) ones += rest & 1;
      }
      expect(ask('BITOP', name, '{t}', ...keys)).toBe(`:${length}\r\n`);
      ask('SET', '{t}expected', expected);
      expect(ask('DIGEST', '{t}')).toBe(ask('DIGEST', '{t}expected'));
      expect(ask('BITCOUNT', '{t}')).toBe(`:${ones}\r\n`);
    }),
    { numRuns: 8, endOnFailure: true },
  );
});
