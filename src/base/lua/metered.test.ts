import { expect, test } from 'vitest';
import { metered } from './metered.ts';
import { Instance, Module } from './web-assembly.ts';

/** `f` loops forever. */
const ENDLESS = [
  ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
  ...[1, 8, 2, 0x60, 0, 1, 0x7f, 0x60, 0, 0],
  ...[2, 10, 1, 1, 0x65, 4, ...Buffer.from('poll'), 0, 0],
  ...[3, 2, 1, 1],
  ...[6, 6, 1, 0x7f, 0, 0x41, 0, 0x0b],
  ...[7, 5, 1, 1, 0x66, 0, 1],
  ...[10, 9, 1, 7, 0, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b],
];

test.each([1, 63, 64, 10_000])('an endless loop is aborted at interval %i', (stepsBetween) => {
  const checks: number[] = [];
  const poll = (): number => {
    checks.push(checks.length);
    if (checks.length === 3) throw new Error('enough');
    return 0;
  };
  const module = new Module(metered(Uint8Array.from(ENDLESS), stepsBetween, 'poll'));
  const { exports } = new Instance<{ f(): void }>(module, { e: { poll } });
  expect(() => exports.f()).toThrow('enough');
  expect(checks).toEqual([0, 1, 2]);
});

test('rejects a module that does not import the poll function', () => {
  expect(() => metered(Uint8Array.from(ENDLESS), 10, 'peek')).toThrow(
    'the module does not import peek',
  );
});
