/** A long command without keys needs the namespace lock too, and obeys its rules. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import {
  evalOf,
  FIRST,
  spin,
  TENANTS,
  WAIT_MS_MAX,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const loadOf = (terms: number, end = '') => [
  'SCRIPT',
  'LOAD',
  `local x = 0 ${'x=x+x '.repeat(terms)} ${end}`,
];

function siblingOf(world: World, name: string) {
  assert(world.cluster.call('namespace.create', { tenant: 'slow', name })?.ok);
  world.cluster.run(100);
  const client = world.cluster.connect(world.primary);
  world.ask(client, ['AUTH', `slow/${name}`, 'any']);
  return client;
}

test('no command without keys begins long work in a locked namespace', () => {
  const world = new World();
  const { table } = world.node();
  const commands = table
    .all()
    .filter(({ usesKeyspace, arity, isAdmin }) => !usesKeyspace && arity < 0 && !isAdmin)
    .filter(({ subcommands, spec }) => subcommands.size === 0 && spec.group !== 'pubsub');
  const words = ['MGET', ...Array.from({ length: 5000 }, () => 'k')];
  const requests = commands.map(({ fullName }) => [...fullName.split('|'), ...words]);
  const clients = requests.map(() => world.connect('slow'));
  const runner = world.begin(WORK.script(300));
  using begun = vi.spyOn(world.node().atomic, 'beginBudget');
  for (const [at, client] of clients.entries()) client.send(requests[at]);
  world.cluster.run(200);
  expect([runner.replies, begun.mock.calls]).toEqual([[], []]);
  world.untilEnd();
  expect(begun).toHaveBeenCalled();
  expect(clients.filter(({ replies }) => replies.length === 0)).toEqual([]);
});

test('a long SCRIPT LOAD in a locked namespace stalls no other tenant', () => {
  const world = new World();
  const [loader, other] = TENANTS.map((tenant) => world.connect(tenant));
  world.begin(WORK.script(300));
  loader.send(loadOf(10_000));
  while (loader.replies.length === 0) {
    other.send(['GET', FIRST]);
    expect(world.cluster.until(() => other.replies.pop() !== undefined)).toBeLessThan(WAIT_MS_MAX);
  }
  expect(loader.replies).toEqual([expect.stringMatching(/^\w{40}$/)]);
});

test('overlapping loads leave a switchover its moment', () => {
  const world = new World();
  const { cluster } = world;
  for (const [at, tenant] of TENANTS.entries()) {
    const loads = Array.from({ length: 40 }, (_, round) =>
      loadOf(5600 + 2000 * at, `end ${round}`),
    );
    world.connect(tenant).send(...loads);
  }
  cluster.run(300);
  cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id });
  expect(cluster.until(() => cluster.nodeOf(FIRST) !== world.primary)).toBeLessThan(2000);
});

test("a tenant's loads hold no more Lua machines than its scripts may", () => {
  const world = new World();
  const clients = ['a', 'b', 'c', 'd'].map((name) => siblingOf(world, name));
  for (const [at, client] of clients.entries()) client.send(loadOf(10_000 + at));
  let most = 0;
  world.cluster.until(() => {
    const { sessions, suspensions } = world.node();
    most = Math.max(most, [...sessions.values()].filter((it) => suspensions.locks(it)).length);
    return clients.every(({ replies }) => replies.length > 0);
  });
  expect(most).toBe(2);
});

test.each([
  ['SCRIPT FLUSH', [['SCRIPT', 'FLUSH']]],
  ['many other scripts', Array.from({ length: 510 }, (_, at) => ['EVAL', `return ${at}`, '0'])],
])('a script is loaded although it was compiled during %s', (_, requests) => {
  const world = new World();
  const sibling = siblingOf(world, 'second');
  const loader = world.begin([loadOf(10_000, 'return 7')]);
  world.cluster.run(40);
  world.ask(sibling, ...requests);
  expect(loader.replies).toEqual([]);
  world.untilEnd();
  const [sha] = loader.replies.splice(0);
  expect(world.ask(loader, ['EVALSHA', sha, '0'])).toBe('7');
});

test("MEMORY STATS does not count a script's keys before its end", () => {
  const world = new World();
  const client = world.cluster.connect(world.primary);
  const runner = world.cluster.connect(world.primary);
  world.begin([evalOf(`redis.call('SET', KEYS[1], 1) ${spin(300)}`)], runner);
  expect(world.ask(client, ['MEMORY', 'STATS'])).toContain('keys.count,0,');
  world.untilEnd();
  expect(world.ask(client, ['MEMORY', 'STATS'])).toContain('keys.count,1,');
});

test("a proxy's load before a call that has no place delays no other client", () => {
  const world = new World();
  const siblings = ['a', 'b'].map((name) => siblingOf(world, name));
  const [caller, reader] = [world.connect('slow', 'x1'), world.connect('slow', 'x1')];
  const sha = world.ask(caller, ['SCRIPT', 'LOAD', `return 1 --${'x'.repeat(40_000)}`]);
  for (const client of siblings)
    world.begin([evalOf(`redis.call('INCR', KEYS[1]) ${spin(1000)}`)], client);
  caller.send(['EVALSHA', sha, '1', FIRST]);
  world.cluster.run(20);
  reader.send(['GET', FIRST]);
  expect(world.cluster.until(() => reader.replies.length > 0)).toBeLessThan(500);
  world.cluster.until(() => caller.replies.length > 0);
  expect(caller.replies).toEqual(['1']);
});
