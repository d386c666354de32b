/** Runs the transcripts and the Python example of docs/leases.md against a node. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startNode, type StartedNode } from '../../harness/cachectl.ts';
import { redisServerIsMissing } from '../../harness/redis-server.ts';

const page = readFileSync(join(import.meta.dirname, '../../../docs/leases.md'), 'utf8');
const PYTHON = '/usr/bin/python3';

let node: StartedNode;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node[Symbol.asyncDispose]());

function blocks(language: string): string[] {
  return [...page.matchAll(/```(\w+)\n([^]*?)```/g)]
    .filter(([, name]) => name === language)
    .map(([, , text]) => text);
}

/** Masks durations, which vary between runs. */
const steady = (text: string): string => text.replaceAll(/\(integer\) \d{3,}/g, '(integer) N');

test.skipIf(redisServerIsMissing()).each(blocks('console'))('redis-cli shows: %s', (transcript) => {
  const tokens = new Map<string, string>();
  const real = (text: string): string =>
    [...tokens].reduce((result, [shown, own]) => result.replaceAll(shown, own), text);
  for (const exchange of transcript.split(/^> /m).slice(1)) {
    const [command, ...lines] = exchange.trimEnd().split('\n');
    const words = real(command).split(' ');
    const args = ['-p', `${node.port}`, '--no-raw', ...words];
    const reply = execFileSync('redis-cli', args, { encoding: 'utf8' }).trimEnd();
    const token = /"([0-9a-f]{16})"/;
    const shown = token.exec(lines.join('\n'))?.[1];
    const own = token.exec(reply)?.[1];
    if (shown !== undefined && own !== undefined) tokens.set(shown, own);
    expect(steady(reply)).toBe(steady(real(lines.join('\n'))));
  }
});

const hasRedisPy = spawnSync(PYTHON, ['-c', 'import redis']).status === 0;

test.skipIf(!hasRedisPy)('the Python example loads once for twenty threads', () => {
  const script = `
import redis, threading, time
${blocks('python').join('\n')}
cache = redis.Redis(port=${node.port})
loads = []
def load():
    loads.append(1)
    time.sleep(0.1)
    return {"name": "Ada"}
found = []
def one():
    found.append(cached(redis.Redis(port=${node.port}), "user:9", load))
threads = [threading.Thread(target=one) for _ in range(20)]
for thread in threads: thread.start()
for thread in threads: thread.join()
print(len(loads), len(found), all(value == {"name": "Ada"} for value in found))
print(cached(cache, "user:0", lambda: None), cached(cache, "user:0", load), cache.get("user:0"))
`;
  const out = execFileSync(PYTHON, ['-c', script], { encoding: 'utf8' });
  expect(out).toBe('1 20 True\nNone None None\n');
});

test('a blocked LEASE.GET returns when the key is filled or released, or on timeout', async () => {
  await using stack = new AsyncDisposableStack();
  const open = (): Redis => {
    const client = new Redis(node.port);
    stack.defer(() => client.disconnect());
    return client;
  };
  const [holder, waiter] = [open(), open()];
  const won = (await holder.call('LEASE.GET', 'w')) as string[];
  const waiting = waiter.call('LEASE.GET', 'w', 'WAIT', 60_000);
  await expect.poll(() => holder.client('LIST')).toMatch(/cmd=lease.get.*\n.*|\n.*cmd=lease.get/);
  expect(await holder.call('LEASE.DROP', 'w', 'another')).toBe(0);
  expect(await holder.call('LEASE.DROP', 'w', won[3])).toBe(1);
  const [state, , , token] = (await waiting) as string[];
  expect(state).toBe('miss-won');
  const again = holder.call('LEASE.GET', 'w', 'WAIT', 60_000);
  const overdue = await open().call('LEASE.GET', 'w', 'WAIT', 20);
  expect(overdue).toEqual(['miss-wait', null, expect.any(Number), null]);
  expect(await waiter.call('LEASE.SET', 'w', token, 'value')).toBe(1);
  expect(await again).toEqual(['hit', 'value', -1, null]);
});

test('in RESP3, a client that got miss-wait is notified by a push', async () => {
  const holder = new Redis(node.port);
  const [, , , token] = (await holder.call('LEASE.GET', 'p')) as string[];
  const socket = connect(node.port, '127.0.0.1');
  socket.write('HELLO 3\r\nLEASE.GET p\r\n');
  let heard = '';
  for await (const chunk of socket) {
    heard += String(chunk);
    if (heard.endsWith('_\r\n')) await holder.call('LEASE.SET', 'p', token, 'value');
    if (heard.includes('>')) break;
  }
  expect(heard.slice(heard.indexOf('>'))).toBe('>2\r\n$5\r\nlease\r\n$1\r\np\r\n');
  expect(heard).toContain('miss-wait');
  holder.disconnect();
});

test('every write invalidates a lease token, but expiry does not', async () => {
  const client = new Redis(node.port);
  const win = async (...options: string[]): Promise<string> => {
    const [, , , token] = (await client.call('LEASE.GET', 'k', ...options)) as string[];
    return token;
  };
  for (const words of [
    'SET k v',
    'DEL k',
    'UNLINK k',
    'GETDEL k',
    'FLUSHALL',
    'INCR k',
    'SETEX k 9 v',
  ]) {
    await client.del('k');
    const token = await win();
    const [name, ...args] = words.split(' ');
    await client.call(name, ...args);
    expect([words, await client.call('LEASE.SET', 'k', token, 'old')]).toEqual([words, 0]);
  }
  await client.set('k', 'v', 'PX', 30);
  const token = await win('GRACE', '1000');
  await expect.poll(() => client.exists('k')).toBe(0);
  expect(await client.call('LEASE.SET', 'k', token, 'new')).toBe(1);
  expect(await client.get('k')).toBe('new');
  for (const options of [['GRACE'], ['GRACE', 'x'], ['FOR', '-1'], ['SOON', '5']]) {
    await expect(client.call('LEASE.GET', 'k', ...options)).rejects.toThrow(/^ERR /);
  }
  await client.del('k');
  expect(await client.call('LEASE.GET', 'k', 'FOR', 0)).toEqual(['miss', null, 0, null]);
  expect(await win()).toMatch(/^[0-9a-f]{16}$/);
  client.disconnect();
});
