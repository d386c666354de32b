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

const TTL = [['PEXPIREAT', 'key', '9000000']];

test.each([
  ['again if it gains a TTL', [], ['SET', 'key', 'other', 'PXAT', '9000000'], [9_000_000, true]],
  ['again if it loses its TTL', TTL, ['SET', 'key', 'other'], [0, true]],
  ['once if its TTL is refreshed', TTL, ['PEXPIREAT', 'key', '9500000'], [9_000_000, false]],
])('a large value is read %s during its DUMP', async (_, ttl, write, expected) => {
  const world = new NodeWorld({ tickUs: 100 });
  world.send(['SADD', 'key', ...MEMBERS], ...ttl);
  world.run(1000);
  using server = await serverOf(world);
  const read: unknown[] = [];
  const reading = new KeyReader(server).read(
    0,
    [Buffer.from('key')],
    (_index, entry): undefined => {
      read.push([entry?.deadlineMs, entry !== undefined && entry.size < 100]);
    },
  );
  const sessions = world.cacheNode.sessions;
  while (![...sessions.values()].some((it) => it.lastCommand === 'dump' && it.blocked)) {
    expect(read).toEqual([]);
    await world.pass(1);
  }
  world.request(...write);
  await world.settled(reading);
  expect(read).toEqual([expected]);
});

type Limit = 'maxQps' | 'rate' | 'pipeline' | 'tickUs';

/** Reads keys that a client keeps switching between two states, and returns the states that it saw. */
async function readFlipped(limits: Partial<Record<Limit, number>>, version?: string) {
  const { maxQps, rate, pipeline, tickUs = 0 } = limits;
  const world = new NodeWorld({ tickUs });
  const keys = Array.from({ length: 200 }, (_, at) => `{k}${at}`);
  const writes = [
    ['MSETEX', `${keys.length}`, ...keys.flatMap((key) => [key, 'short']), 'EX', '100'],
    ['MSET', ...keys.flatMap((key) => [key, 'permanent value'])],
  ];
  world.mainClient.ask(writes[1]);
  using server = await serverOf(world, rate);
  if (maxQps !== undefined) world.pushTenants(2, [tenantOf('default', 0, { maxQps })]);
  if (pipeline !== undefined) {
    const rules = { 'max-pipeline': { mode: 'enforce', value: `${pipeline}` } } as const;
    world.leader.push('guardrails', { records: [{ tenant: 'default', rules }] });
  }
  const states = new Set<string>();
  let left = keys.length;
  if (version !== undefined) server.info = new Map([...server.info, ['redis_version', version]]);
  const reader = new KeyReader(server);
  const names = keys.map((key) => Buffer.from(key));
  const reading = reader.read(0, names, (_, entry): undefined => {
    left--;
    states.add(`${entry?.size} ${entry?.deadlineMs !== 0}`);
  });
  for (let rounds = 0; left > 0 && rounds < 2000; rounds++) {
    world.request(...writes[rounds % 2]);
    await world.pass(7 + (rounds % 5));
  }
  await world.settled(reading);
  return { states: states.size, hasReadApart: reader.hasReadApart };
}

test.each([{ maxQps: 400 }, { rate: 220 }, { pipeline: 3 }, { pipeline: 2 }])(
  'a value and its TTL belong together under the limit %j',
  async (limits) => expect(await readFlipped(limits)).toEqual({ states: 2, hasReadApart: false }),
);

test.each([400, 500, 600, 700, 800, 900, 1100])(
  'a value and its TTL belong together if turns end within the pipeline, at %i µs a tick',
  async (tickUs) =>
    expect(await readFlipped({ tickUs })).toEqual({ states: 2, hasReadApart: false }),
);

test.each([500, 700, 900])(
  'a value and its PTTL belong together before Redis 7.0, at %i µs a tick',
  async (tickUs) =>
    expect(await readFlipped({ tickUs }, '6.2.0')).toEqual({ states: 2, hasReadApart: false }),
);

test('it is noted if no transaction can read them together', async () => {
  expect((await readFlipped({ pipeline: 1 })).hasReadApart).toBe(true);
});
