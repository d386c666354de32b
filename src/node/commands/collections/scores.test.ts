import { strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { Arguments, requestOf } from '../../request/request.ts';
import { parseDouble, parseScore } from './scores.ts';

it('reads a decimal score from bytes exactly as from its text', () => {
  const text = fc.oneof(
    fc.stringMatching(/^-?\d{0,18}$/, { size: 'max' }),
    fc.stringMatching(/^-?\d{0,13}\.\d{0,13}$/),
    fc.stringMatching(/^-?9007199254740\.?99\d$/),
    fc.stringMatching(/^[-+.\d]{0,4}$/),
  );
  fc.assert(
    fc.property(text, (score) => {
      strictEqual(parseScore(new Arguments().load(requestOf([score])), 0), parseDouble(score));
    }),
    { numRuns: 3000 * EFFORT },
  );
});
