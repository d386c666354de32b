import { expect, test } from 'vitest';
import { isRead } from './reads.ts';
import { OPERATIONS } from './schemas.ts';

test('isRead agrees with the operation table', () => {
  const reads = OPERATIONS.filter(({ name }) => isRead(name)).map(({ name }) => name);
  expect(reads).toEqual(OPERATIONS.filter(({ isWrite }) => !isWrite).map(({ name }) => name));
});
