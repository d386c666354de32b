import { strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { parseDouble } from '../../request/doubles.ts';
import { Arguments, requestOf } from '../../request/request.ts';
import { parseScore } from './scores.ts';

it('reads a plain decimal score exactly as the general parser does', () => {
  const text = fc.oneof(
    fc.stringMatching(/^-?\d{0,18}$/, { size: 'max' }),
    fc.stringMatching(/^-?\d{0,13}\.\d{0,13}$/),
    fc.stringMatching(/^-?9007199254740\.?99\d$/),
    fc.stringMatching(/^[-+.\d]{0,4}$/),
  );
  fc.assert(
    fc.property(text, (score) => {
      const request = new Arguments().load(requestOf([score]));
      strictEqual(parseScore(request, 0), parseDouble(request.bytes, 0, score.length));
    }),
    { numRuns: 3000 * EFFORT },
  );
});

it.each(['1e400', '1e-400', `0x${'1'.repeat(300)}`])(
  'SORT refuses weight %#, which is out of range',
  (weight) => {
    const { mainClient } = new NodeWorld();
    mainClient.ask(['RPUSH', 'list', weight]);
    mainClient.ask(['SORT', 'list']);
    strictEqual(mainClient.replies.at(-1), "ERR One or more scores can't be converted into double");
  },
);

it('NX skips an increment whose result is not a number, and other options report it', () => {
  const { mainClient } = new NodeWorld();
  mainClient.ask(['ZADD', 'z', '-inf', 'm']);
  for (const option of ['NX', 'XX', 'GT', 'LT']) {
    const reply = mainClient.ask(['ZADD', 'z', option, 'INCR', 'inf', 'm']);
    const failure = '-ERR resulting score is not a number (NaN)\r\n';
    strictEqual(reply, option === 'NX' ? '$-1\r\n' : failure, option);
  }
});
