import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { tenantOf } from '../../../node/cluster/test-support.ts';
import { nodeAddress } from '../../../sim/worlds/cluster/parts.ts';
import { Pace } from './pace.ts';
import { KeyReader } from './read-keys.ts';
import { Server } from './server.ts';

const MEMBERS = Array.from({ length: 30_000 }, (_, at) => `member:${at}`);

function serverOf(world: NodeWorld, rate?: number): Promise<Server> {
  const runtime = world.spawn('tool', (it) => it);
  const pace = rate === undefined ? undefined : new Pace(runtime, rate);
  const seeds = [nodeAddress('node')];
  return world.settled(Server.connect({ role: 'source', runtime, seeds, pace, timeoutMs: 5000 }));
}

test.each([
  ['has no TTL', [], ['SET', 'key', 'other', 'EX', '100']],
  ['has a TTL', [['PEXPIREAT', 'key', '9000000']], ['SET', 'key', 'other']],
])('a large value that %s keeps that, if it is replaced during its DUMP', async (_, ttl, write) => {
  const world = new NodeWorld({ tickUs: 100 });
  world.send(['SADD', 'key', ...MEMBERS], ...ttl);
  world.run(1000);
  using server = await serverOf(world);
  const deadlines: unknown[] = [];
  const reading = new KeyReader(server).read(
    0,
    [Buffer.from('key')],
    (_index, entry): undefined => {
      deadlines.push(entry?.deadlineMs);
    },
  );
  const sessions = world.cacheNode.sessions;
  while (![...sessions.values()].some((it) => it.lastCommand === 'dump' && it.blocked)) {
    expect(deadlines).toEqual([]);
    await world.pass(1);
  }
  world.request(...write);
  await world.settled(reading);
  expect(deadlines).toEqual([ttl.length === 0 ? 0 : 9_000_000]);
});

const FLIP = `for _, key in ipairs(KEYS) do
  if redis.call('TTL', key) > 0 then redis.call('SET', key, 'permanent value')
  else redis.call('SET', key, 'short', 'EX', 100) end
end`;

test.each([
  ['a rate quota', 200, undefined],
  ['its own rate', undefined, 100],
])('a value and its TTL belong together under %s', async (_, maxQps, rate) => {
  const world = new NodeWorld();
  const keys = Array.from({ length: 200 }, (_key, at) => `{k}${at}`);
  const flip = ['EVAL', FLIP, `${keys.length}`, ...keys];
  world.mainClient.ask(flip);
  using server = await serverOf(world, rate);
  if (maxQps !== undefined) world.pushTenants(2, [tenantOf('default', 0, { maxQps })]);
  const states = new Set<string>();
  let left = keys.length;
  const names = keys.map((key) => Buffer.from(key));
  const reading = new KeyReader(server).read(0, names, (_index, entry): undefined => {
    left--;
    states.add(`${entry?.size} ${entry?.deadlineMs !== 0}`);
  });
  for (let rounds = 0; left > 0 && rounds < 2000; rounds++) {
    world.request(...flip);
    await world.pass(23);
  }
  await world.settled(reading);
  expect(states.size).toBe(2);
});
