import { expect, test } from 'vitest';
import { InvariantError, isRecoverable, markFatal } from './invariant.ts';

test('a violated invariant, or an exception that interrupted a core, is not recoverable', () => {
  const interrupted = new TypeError('in a step');
  markFatal(interrupted);
  const errors = [new RangeError('bad input'), new InvariantError('broken'), interrupted, 'text'];
  expect(errors.map(isRecoverable)).toEqual([true, false, false, false]);
});
