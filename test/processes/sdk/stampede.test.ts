/** When several processes miss the same key at once, it is loaded only once. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type CacheClient } from '../../../src/sdk/connect.ts';
import { startNode, type StartedNode } from '../../harness/cachectl.ts';

const PROCESSES = 4;
const CALLS = 250;

let node: StartedNode;
let cache: CacheClient;
beforeAll(async () => {
  node = await startNode();
  cache = await connect({ seeds: [node.address], timeout: '20s' });
});
afterAll(async () => {
  await cache.close();
  await node[Symbol.asyncDispose]();
});

/** Connects, prints `ready`, and runs `work` on input. Each load increments a cache counter. */
function program(work: string): string {
  return `
    import { connect } from ${JSON.stringify(join(import.meta.dirname, '../../../src/sdk/connect.ts'))};
    import { setTimeout as sleep } from 'node:timers/promises';
    const cache = await connect({ seeds: ['${node.address}'], timeout: '20s', connectTimeout: '20s' });
    console.log('ready');
    process.stdin.once('data', async () => {
      const found = await Promise.all(Array.from({ length: ${CALLS} }, async () => { ${work} }));
      console.log('found ' + new Set(found).size + ' ' + found[0]);
      await cache.close();
      process.exit();
    });`;
}

interface Worker {
  readonly child: ChildProcess;
  readonly lines: AsyncIterator<string>;
}

async function startAll(work: string): Promise<Worker[]> {
  const workers = Array.from({ length: PROCESSES }, () => {
    const args = ['--input-type=module', '--eval', program(work)];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() };
  });
  for (const { lines } of workers) expect(await lines.next()).toMatchObject({ value: 'ready' });
  for (const { child } of workers) child.stdin?.write('go\n');
  return workers;
}

async function answers(workers: readonly Worker[]): Promise<unknown[]> {
  const next = await Promise.all(workers.map(({ lines }) => lines.next()));
  return next.map(({ value }): unknown => value);
}

const load = (key: string, after: string): string => `
  return cache.getOrSet({
    key: '${key}',
    loadTimeout: '5s',
    load: async () => {
      await cache.set('loader', String(process.pid));
      const loads = await cache.incr('loads:${key}');
      ${after}
      return 'value ' + loads;
    },
  });`;

test('a thousand calls in four processes load once', async () => {
  const workers = await startAll(load('one', 'await sleep(300);'));
  expect(await answers(workers)).toEqual(Array.from(workers, () => 'found 1 value 1'));
  expect(String(await cache.get('loads:one'))).toBe('1');
  const unprotected = await startAll(`
    if ((await cache.get('bare')) === undefined) {
      await cache.incr('loads:bare');
      await sleep(300);
      await cache.set('bare', 'value');
    }`);
  await answers(unprotected);
  expect(Number(String(await cache.get('loads:bare')))).toBeGreaterThan(CALLS);
});

test('if the loading process is killed, exactly one more load runs @all', async () => {
  const workers = await startAll(load('two', 'if (loads === 1) await sleep(60_000);'));
  await expect.poll(async () => String(await cache.get('loads:two'))).toBe('1');
  const pid = Number(String(await cache.get('loader')));
  const killed = workers.find(({ child }) => child.pid === pid);
  killed?.child.kill('SIGKILL');
  if (killed !== undefined) await once(killed.child, 'close');
  const left = workers.filter((worker) => worker !== killed);
  expect(left.length).toBe(PROCESSES - 1);
  expect(await answers(left)).toEqual(Array.from(left, () => 'found 1 value 2'));
  expect(String(await cache.get('loads:two'))).toBe('2');
});
