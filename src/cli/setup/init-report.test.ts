import { expect, test } from 'vitest';
import { weaknessesOf } from './init-report.ts';

const machines = [1, 2, 3].map((at) => {
  return { host: `10.0.0.${at}`, meta: `m${at}`, node: `n${at}`, zone: 'a' };
});

test('warns of a loopback address among remote ones, and of a node without a zone', () => {
  expect(weaknessesOf(machines)).toEqual([]);
  expect(weaknessesOf([...machines, { host: 'localhost', node: 'n4' }])).toEqual([
    expect.stringMatching(/loopback address: localhost$/),
    expect.stringMatching(/zone.* of localhost$/),
  ]);
});
