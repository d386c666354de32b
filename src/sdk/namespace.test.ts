/** Namespaces: which names cause a warning, and when `clear()` may report success. */
import { expect, test } from 'vitest';
import { CacheClient } from './client.ts';
import { useCacheHandler } from './next.ts';
import { allSlotsAt, scripted, slotsAt } from './test-support.ts';
import { SdkWorld } from '../../test/harness/simulated/sdk.ts';

const SEEDS = { seeds: ['node:7400'] };
const SOURCE = { load: () => 1, save() {} };

async function connectWithWarnings() {
  const world = new SdkWorld();
  const warnings: string[] = [];
  const runtime = { ...world.runtime, warn: (message: string) => void warnings.push(message) };
  return { world, warnings, cache: await world.settled(CacheClient.connect(runtime, SEEDS)) };
}

test.each<[string, (cache: CacheClient, name: string) => unknown]>([
  ['namespace', (cache, name) => cache.namespace(name)],
  ['nested namespace', (cache, name) => cache.namespace('users').namespace(name)],
  ['store', (cache, name) => cache.store({ ...SOURCE, name })],
  ['nested store', (cache, name) => cache.namespace('users').store({ ...SOURCE, name })],
])('the name of a %s causes one warning if it contains the separator', async (_, create) => {
  const { cache, warnings } = await connectWithWarnings();
  create(cache, encodeURIComponent('a:b'));
  expect(warnings).toEqual([]);
  create(cache, 'a:b');
  create(cache, 'c:d');
  expect(warnings).toEqual([expect.stringMatching(/'a:b' contains ':'.* namespace 'a' /)]);
});

test('nesting causes no warning, and has the same keys as a name with the separator', async () => {
  const { world, cache, warnings } = await connectWithWarnings();
  const nested = cache.namespace('a').namespace('b');
  nested.store(SOURCE);
  await world.settled(nested.set('c', 'value'));
  useCacheHandler(cache);
  expect(String(await world.settled(cache.get('a:b:c')))).toBe('value');
  expect(warnings).toEqual([]);
  expect(String(await world.settled(cache.namespace('a:b').get('c')))).toBe('value');
});

/** Clears a namespace on two empty nodes, whose maps may depend on the ports scanned so far. */
async function clearWith(mapAt: (port: number, scans: readonly number[]) => string) {
  const scans: number[] = [];
  const answer = ([name]: readonly string[], port: number): string => {
    if (name === 'CLUSTER') return mapAt(port, scans);
    if (name !== 'SCAN') return '+OK\r\n';
    scans.push(port);
    return '*2\r\n$1\r\n0\r\n*0\r\n';
  };
  const world = new SdkWorld({ program: scripted(answer, { ports: [7400, 7401] }).program });
  const cache = await world.settled(CacheClient.connect(world.runtime, SEEDS));
  await world.settled(cache.namespace('n').clear());
  return scans;
}

test('clear() scans a standalone server once', async () => {
  const standalone = '-ERR This instance has cluster support disabled\r\n';
  expect(await clearWith(() => standalone)).toEqual([7400]);
});

test('clear() scans a node again that has gained slots during its scan', async () => {
  const halves = slotsAt([0, 99, 7400], [100, 16_383, 7401]);
  const scans = await clearWith((_, done) => (done.length === 0 ? halves : allSlotsAt(7400)));
  expect(scans.slice(0, 3)).toEqual([7400, 7401, 7400]);
});

test.each<[string, Parameters<typeof clearWith>[0]]>([
  ['move during every scan', (_, scans) => allSlotsAt(scans.at(-1) === 7400 ? 7401 : 7400)],
  ['are assigned by each node to the other', (port) => allSlotsAt(port === 7400 ? 7401 : 7400)],
  ['lose their primary', (_, scans) => slotsAt([scans.length === 0 ? 0 : 1, 16_383, 7400])],
])('clear() fails if slots %s', async (_, mapAt) => {
  await expect(clearWith(mapAt)).rejects.toMatchObject({
    code: 'ERR_CACHECTL_CONNECT',
    message: expect.stringContaining('could not scan'),
  });
});
