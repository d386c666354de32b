import assert from 'node:assert/strict';
import fc from 'fast-check';
import { test } from 'vitest';
import { viewOf } from '../runtime/index.ts';
import { DOLLAR } from './characters.ts';
import { NO_HEADER, numberOf, shortHeaderAt, sizeOf } from './short-header.ts';

test('a header is parsed if and only if it is valid and complete, for any changed byte', () => {
  fc.assert(
    fc.property(fc.stringMatching(/^\d{1,9}$/), fc.nat(14), (digits, end) => {
      const whole = Buffer.from(`$${digits}\r\nxy`).subarray(0, end);
      for (let change = 0; change < whole.length * 256; change++) {
        const bytes = Buffer.from(whole);
        bytes[change >> 8] = change & 0xff;
        const header = shortHeaderAt(viewOf(bytes), 0, bytes.length, DOLLAR);
        const match = /^\$(0|[1-9]\d{0,6})\r\n/.exec(bytes.toString('latin1'));
        if (match === null || bytes.length < 6) assert.equal(header, NO_HEADER);
        else
          assert.deepEqual([numberOf(header), sizeOf(header)], [Number(match[1]), match[0].length]);
      }
    }),
  );
});
