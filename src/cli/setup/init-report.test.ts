import { expect, test } from 'vitest';
import { oneShardWarnings, weaknessesOf } from './init-report.ts';

const machines = [1, 2, 3, 4].map((at) => {
  return { host: `10.0.0.${at}`, meta: `m${at}`, node: `n${at}`, zone: 'a' };
});

test('warns of a loopback address among remote ones, and of a node without a zone', () => {
  expect(weaknessesOf(machines)).toEqual([]);
  expect(weaknessesOf([...machines, { host: 'localhost', node: 'n5' }])).toEqual([
    expect.stringMatching(/loopback address: localhost$/),
    expect.stringMatching(/zone.* of localhost$/),
  ]);
});

test('warns of three machines, too few shards, and a zone with most meta peers', () => {
  expect(weaknessesOf(machines.slice(0, 3))).toEqual([expect.stringContaining('fewer than four')]);
  expect(weaknessesOf(machines, 16)).toEqual([]);
  expect(weaknessesOf(machines, 15)).toEqual([expect.stringContaining('use at least 16')]);
  const zoned = machines.map((machine, at) => ({ ...machine, zone: 'aabc'[at] }));
  expect(weaknessesOf(zoned)).toEqual([expect.stringContaining('losing the zone a')]);
});

test('warns that a one-shard tenant gets the memory of one process only', () => {
  expect(oneShardWarnings({})).toEqual([expect.stringContaining('evicts keys')]);
  expect(oneShardWarnings({ processes: 4 })[1]).toContain('at most 1/4 of --memory');
});
