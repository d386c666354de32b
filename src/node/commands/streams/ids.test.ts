import { strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { newId } from '../../../engine/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import { Arguments, requestOf } from '../../request/request.ts';
import { parseId, writeId } from './ids.ts';

const EDGES = [0n, 10n ** 9n, 2n ** 32n, 10n ** 15n, 2n ** 53n, 2n ** 64n];
const half = fc.oneof(
  fc.integer({ min: 1, max: 65 }).chain((bits) => fc.bigInt(0n, 2n ** BigInt(bits))),
  fc.tuple(fc.constantFrom(...EDGES), fc.bigInt(-2n, 2n)).map(([edge, more]) => edge + more),
);

it('round-trips any id of two 64-bit numbers, and rejects ids out of range', () => {
  fc.assert(
    fc.property(half, half, (ms, number) => {
      const text = `${ms}-${number}`;
      const id = newId();
      const isId = [ms, number].every((value) => value >= 0n && value < 2n ** 64n);
      strictEqual(parseId(new Arguments().load(requestOf([text])), 0, id), isId);
      if (!isId) return;
      strictEqual(BigInt(`0x${Buffer.from(id).toString('hex')}`), (ms << 64n) + number);
      const out = new OutputBuffer(16);
      writeId(out, Uint8Array.of(7, ...id), 1);
      strictEqual(Buffer.from(out.view()).toString(), `$${text.length}\r\n${text}\r\n`);
    }),
    { numRuns: 2000 * EFFORT },
  );
});
