import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { nodeAddress } from '../../../sim/worlds/cluster/parts.ts';
import { KeyReader } from './read-keys.ts';
import { Server } from './server.ts';

const MEMBERS = Array.from({ length: 30_000 }, (_, at) => `member:${at}`);

test.each([
  ['has no TTL', [], ['SET', 'key', 'other', 'EX', '100']],
  ['has a TTL', [['PEXPIREAT', 'key', '9000000']], ['SET', 'key', 'other']],
])('a large value that %s keeps that, if it is replaced during its DUMP', async (_, ttl, write) => {
  const world = new NodeWorld({ tickUs: 100 });
  world.send(['SADD', 'key', ...MEMBERS], ...ttl);
  world.run(1000);
  const runtime = world.spawn('tool', (it) => it);
  const endpoint = {
    role: 'source',
    runtime,
    seeds: [nodeAddress('node')],
    timeoutMs: 5000,
  } as const;
  using server = await world.settled(Server.connect(endpoint));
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
