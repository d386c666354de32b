import { expect, test } from 'vitest';
import { PARAMETERS } from './parameters.ts';
import { NodeWorld } from '../../test/harness/simulated/node.ts';

const answersTo = (world: NodeWorld, ...words: string[]): string =>
  world.mainClient.asker(5)(...words);

const valueOf = (world: NodeWorld, name: string): string =>
  answersTo(world, 'CONFIG', 'GET', name).split('\r\n').at(-2) ?? '';

test('CONFIG SET rejects cluster-managed and out-of-range values, with guidance', () => {
  const world = new NodeWorld();
  const set = (...words: string[]) => answersTo(world, 'CONFIG', 'SET', ...words);
  expect(set('maxmemory-policy', 'noeviction')).toContain(
    'cachectl tenant update default --policy noeviction',
  );
  expect(answersTo(world, 'CONFIG', 'GET', 'maxmemory-policy')).toContain('allkeys-lru');
  // Tools often set a parameter to its current value.
  expect(set('maxmemory-policy', 'allkeys-lru')).toBe('+OK\r\n');
  expect(set('proto-max-bulk-len', '257mb')).toContain('between 1048576 and 268435456');
  expect(set('maxmemory', '0')).toContain('a node always has a limit');
});

test('an immutable parameter accepts only its current value, and suggests an alternative', () => {
  const world = new NodeWorld();
  const set = (...words: string[]) => answersTo(world, 'CONFIG', 'SET', ...words);
  for (const { name, write, instead } of PARAMETERS) {
    if (write !== undefined) continue;
    expect(set(name, valueOf(world, name))).toBe('+OK\r\n');
    expect(set(name, 'other')).toBe(
      `-ERR CONFIG SET failed (possibly related to argument '${name}') - ` +
        `can't set immutable config: ${instead}\r\n`,
    );
  }
});

test('CONFIG RESETSTAT counts as the first command after it', () => {
  const world = new NodeWorld();
  answersTo(world, 'CONFIG', 'RESETSTAT');
  expect(answersTo(world, 'INFO', 'commandstats')).toContain('cmdstat_config|resetstat:calls=1,');
});

test('maxmemory-clients accepts a percentage of maxmemory', () => {
  const world = new NodeWorld();
  const set = (value: string) => answersTo(world, 'CONFIG', 'SET', 'maxmemory-clients', value);
  expect(set('50%')).toBe('+OK\r\n');
  const bytes = Number(valueOf(world, 'maxmemory'));
  expect(Number(valueOf(world, 'maxmemory-clients'))).toBe(bytes / 2);
  expect(set('101%')).toContain('percentage argument must be less or equal to 100');
});
