import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { timers } from './clock.ts';

test('deferred calls run in order, and nested ones run in a later turn', async () => {
  const seen: string[] = [];
  await new Promise<void>((resolve) => {
    timers.defer(() => {
      seen.push('first');
      timers.defer(() => seen.push('of the first'));
      setImmediate(() => seen.push('next turn'));
    });
    timers.defer(() => {
      seen.push('second');
      timers.defer(resolve);
    });
  });
  expect(seen).toEqual(['first', 'second', 'next turn', 'of the first']);
});

test('a deferred call that throws does not prevent the others from running', () => {
  const program = `
    const { timers } = await import('${new URL('clock.ts', import.meta.url).href}');
    process.on('uncaughtException', ({ message }) => console.log(message));
    timers.defer(() => { throw new Error('failed'); });
    timers.defer(() => console.log('second'));
    timers.defer(() => console.log('third'));
  `;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program]);
  expect(String(output)).toBe('failed\nsecond\nthird\n');
});
