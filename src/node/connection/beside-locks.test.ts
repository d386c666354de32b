/** A namespace's other clients, beside its long requests. Here every clock read takes time. */
import { describe, expect, test, vi } from 'vitest';
import type { SimClient } from '../../../test/harness/simulated/client.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';

const SCRIPT = ['EVAL', `for _ = 1, ${30 * SCRIPT_STEPS_A_MS} do end return 1`, '0'];

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

/** Each client sends its request whenever it has the reply to the last. */
function loop(world: NodeWorld, clients: readonly SimClient[], request: string[]): () => void {
  const sent = clients.map(({ replies }) => replies.length);
  return () => {
    for (const [at, client] of clients.entries()) {
      if (client.replies.length < sent[at]) continue;
      sent[at]++;
      client.send(request);
    }
    world.run(0.1);
  };
}

function start(count: number, tickUs = 2) {
  const world = new NodeWorld({ tickUs });
  world.mainClient.ask(['CONFIG', 'SET', 'latency-monitor-threshold', '1000']);
  const clients = times(count, () => world.connect('node'));
  world.run(50);
  return { world, clients };
}

test.each([
  ['short requests', times(1500, () => ['GET', 'none'])],
  ['more than a socket read', times(20, (at) => ['SET', `${at}`, 'v'.repeat(100_000)])],
])('a pipeline of %s takes few rounds of long requests', (_, requests) => {
  const { world, clients } = start(4);
  const [reader, ...others] = clients;
  const step = loop(world, others, SCRIPT);
  for (let left = 200; left > 0; left--) step();
  reader.send(...requests);
  for (let left = 50_000; left > 0 && reader.replies.length < requests.length; left--) step();
  expect(reader.replies.length).toBe(requests.length);
  expect(others[0].replies.length).toBeLessThanOrEqual(3);
});

test('each of many pipelines does not get a long turn of its own', () => {
  const { world, clients } = start(21);
  const [writer, ...readers] = clients;
  const step = loop(world, [writer], SCRIPT);
  step();
  world.run(15);
  for (const reader of readers) reader.send(...times(3000, () => ['GET', 'none']));
  for (let left = 50_000; left > 0 && writer.replies.length < 2; left--) step();
  expect(readers.flatMap(({ replies }) => replies).length).toBeLessThan(10_000);
});

test('clients that saturate the node take turns, before and after a lock', () => {
  const { world, clients } = start(100, 100);
  const step = loop(world, clients, ['GET', 'none']);
  for (let left = 1000; left > 0; left--) step();
  world.request(...SCRIPT);
  for (let left = 6000; left > 0; left--) step();
  const counts = clients.map(({ replies }) => replies.length);
  expect(world.mainClient.replies.at(-1)).toBe('1');
  expect(Math.min(...counts)).toBeGreaterThan(Math.max(...counts) / 2);
});

test('clients that await each reply are no pipeline, and are not counted as blocked', () => {
  const { world, clients } = start(4);
  const rules = { 'max-pipeline': { mode: 'enforce', value: '2' } } as const;
  world.leader.push('guardrails', { records: [{ tenant: 'default', rules }] });
  const step = loop(world, clients, SCRIPT);
  for (let left = 10_000; left > 0; left--) step();
  expect([...new Set(clients.flatMap(({ replies }) => replies))]).toEqual(['1']);
  expect(clients[0].replies.length).toBeGreaterThan(3);
  expect(world.mainClient.ask(['INFO', 'clients'])).toContain('blocked_clients:0\r');
});

test('a steady stream of writes does not pile up to a pipeline behind a lock', () => {
  const { world, clients } = start(1);
  const rules = { 'max-pipeline': { mode: 'enforce', value: '100' } } as const;
  world.leader.push('guardrails', { records: [{ tenant: 'default', rules }] });
  world.request('EVAL', `for _ = 1, ${300 * SCRIPT_STEPS_A_MS} do end return 1`, '0');
  for (let ms = 0; ms < 400; ms++) {
    clients[0].send(['SET', 'k', 'v'.repeat(10_000)]);
    world.run(1);
  }
  world.run(500);
  expect(clients[0].replies.filter((reply) => reply === 'OK').length).toBe(400);
});

const scriptOf = (ms: number, last = ''): string[] => [
  'EVAL',
  `for _ = 1, ${ms * SCRIPT_STEPS_A_MS} do end ${last} return 1`,
  '1',
  'k',
];

describe('a timeout within a lock', () => {
  function block(count: number, request: string[], tickUs = 2) {
    const world = new NodeWorld({ tickUs });
    const clients = times(count, () => world.connect('node'));
    world.run(500);
    for (const client of clients) client.send(request);
    world.run(50);
    return { world, clients };
  }

  test.each([
    [['BLPOP', 'k', '0.2'], `'RPUSH', KEYS[1], 'v'`, 'k,v'],
    [['XREAD', 'BLOCK', '200', 'STREAMS', 'k', '$'], `'XADD', KEYS[1], 1, 'f', 'v'`, 'k,1-0,f,v'],
    [['BLPOP', 'k', '0.2'], `'GET', KEYS[1]`, 'other'],
  ])('follows its end: %s beside %s', (request, command, reply) => {
    const { world, clients } = block(1, request);
    world.send(scriptOf(500, `redis.call(${command})`));
    world.run(400);
    expect(clients[0].replies).toEqual([]);
    world.run(1000);
    expect(clients[0].replies).toEqual([reply]);
  });

  test('follows the serving of very many clients', () => {
    const { world, clients } = block(200, ['BLPOP', 'k', '0.5'], 200);
    const push = `for _ = 1, 199 do redis.call('RPUSH', KEYS[1], 'v') end`;
    const hold = vi.spyOn(world.cacheNode.suspensions, 'hold');
    world.send(scriptOf(1000, push));
    world.run(5000);
    expect(hold.mock.calls.some(([, , work]) => work === undefined)).toBe(true);
    const replies = clients.flatMap((client) => client.replies);
    expect(replies.sort()).toEqual([...times(199, () => 'k,v'), 'other']);
  });

  test('does not wait for the next lock', () => {
    const { world, clients } = block(1, ['BLPOP', 'k', '0.2']);
    const runners = times(4, () => world.connect('node', scriptOf(500)));
    for (let left = 5000; left > 0 && clients[0].replies.length === 0; left--) world.run(1);
    expect(clients[0].replies).toEqual(['other']);
    expect(runners.flatMap(({ replies }) => replies)).toEqual(['1']);
  });
});

test('a request that waits for several locks counts as one command', () => {
  const { world, clients } = start(6);
  const rules = { 'max-pipeline': { mode: 'enforce', value: '2' } } as const;
  world.leader.push('guardrails', { records: [{ tenant: 'default', rules }] });
  world.run(50);
  const before = world.cacheNode.stats.commands;
  for (const client of clients) client.send(SCRIPT, ['GET', 'none']);
  world.run(1000);
  expect(clients.map(({ replies }) => replies)).toEqual(times(6, () => ['1', 'other']));
  expect(world.cacheNode.stats.commands - before).toBe(12);
});

test('CLIENT UNPAUSE does not overtake a pause that waits for a lock', () => {
  const { world, clients } = start(2);
  world.send(scriptOf(300));
  world.run(50);
  clients[0].ask(['CLIENT', 'PAUSE', '60000', 'WRITE']);
  clients[1].send(['CLIENT', 'UNPAUSE'], ['SET', 'k', 'v']);
  world.run(1000);
  expect(clients.map(({ replies }) => replies)).toEqual([['OK'], ['OK', 'OK']]);
  expect(world.cacheNode.pause.isOn).toBe(false);
});

test('CLIENT UNBLOCK does not overtake a blocking command that waits for a lock', () => {
  const { world, clients } = start(2);
  clients[0].ask(['CLIENT', 'ID']);
  const [id] = clients[0].replies.splice(0);
  world.send(scriptOf(300));
  world.run(50);
  clients[0].ask(['BLPOP', 'k', '0']);
  clients[1].send(['CLIENT', 'UNBLOCK', id]);
  world.run(1000);
  expect(clients.map(({ replies }) => replies)).toEqual([['other'], ['1']]);
});
