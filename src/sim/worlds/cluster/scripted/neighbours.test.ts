/** Suspended work takes over nothing of other tenants, and nothing that they do changes it. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  withMemory,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const SPIN = evalOf(spin(300));
const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

/** Each command that needs no arguments, and that the client can queue. */
function keylessRequests(world: World): string[][] {
  const client = world.connect('slow');
  const requests = [...world.node().table.all()]
    .filter((it) => !it.hasKeys && !it.isAtOnce && it.spec.group !== 'pubsub')
    .map((it) => ({ command: it, request: it.fullName.split('|') }))
    .filter(({ command, request }) => command.takes(request.length))
    .map(({ request }) => request);
  return requests.filter((request) => {
    const reply = world.ask(client, ['MULTI'], request);
    world.ask(client, ['DISCARD']);
    return reply === 'QUEUED';
  });
}

test("no command delays the replication of another tenant's expired fields", () => {
  const world = new World();
  const requests = keylessRequests(world);
  expect(requests).toContainEqual(['memory', 'purge']);
  const [slow, other] = [world.connect('slow'), world.connect('other')];
  world.ask(other, ['HSET', FIRST, 'kept', '1', 'field', 'old']);
  world.ask(slow, ['MULTI'], ...requests, SPIN);
  world.node().housekeeping.stop();
  world.ask(other, ['HPEXPIRE', FIRST, '1', 'FIELDS', '1', 'field']);
  world.cluster.run(5);
  world.begin([['EXEC']], slow);
  world.ask(other, ['HSET', FIRST, 'field', 'new']);
  world.untilEnd();
  world.untilReplicated();
  const reader = world.connect('other', world.cluster.nodeOf(FIRST, 'replica'));
  expect(world.ask(reader, ['READONLY'], ['HGET', FIRST, 'field'])).toBe('new');
});

test("the events of another tenant's evicted keys precede those of its later writes", () => {
  const world = new World((options) =>
    withMemory({ ...options, settings: { ...options.settings, keyspaceEvents: 'E$e' } }),
  );
  const [other, subscriber] = [world.connect('other'), world.connect('other')];
  const keys = times(160, (at) => `{t}${at}`);
  for (const key of keys) world.ask(other, ['SET', key, 'x'.repeat(100_000)]);
  world.ask(subscriber, ['PSUBSCRIBE', '__keyevent*']);
  const write = "for i = 1, 20 do redis.call('SET', '{t}' .. i, string.rep('x', 1e5)) end";
  world.begin([evalOf(`${write} ${spin(2000)}`)]);
  world.cluster.run(1000);
  expect(world.node().suspensions.isUsed).toBe(true);
  world.ask(other, ...keys.map((key) => ['SET', key, '1']));
  world.untilEnd();
  const events = subscriber.replies.map((reply) => /:(\w+),/.exec(reply)?.[1]);
  expect(events).toContain('evicted');
  expect(events.slice(-keys.length)).toEqual(keys.map(() => 'set'));
});

test.each([
  ['', 'EA', []],
  ['EA', '', ['set', 'setrange']],
])('suspended work keeps its settings when events go from %j to %j', (before, after, expected) => {
  const world = new World(withMemory);
  const operator = world.cluster.connect(world.primary);
  const configure = (...words: string[]) =>
    assert.equal(world.ask(operator, ['CONFIG', 'SET', 'notify-keyspace-events', ...words]), 'OK');
  const subscriber = world.connect('slow');
  world.ask(subscriber, ['PSUBSCRIBE', '__keyevent*']);
  configure(before);
  const extend = ['SETRANGE', SECOND, '1100000', 'x'];
  const client = world.begin([['MULTI'], ['SET', FIRST, '1'], SPIN, extend, ['EXEC']]);
  configure(after, 'proto-max-bulk-len', '1mb');
  expect(world.node().suspensions.isUsed).toBe(true);
  world.untilEnd();
  expect(client.replies.splice(0).at(-1)).toBe('OK,other,1100001');
  expect(subscriber.replies.map((reply) => /:(\w+),/.exec(reply)?.[1])).toEqual(expected);
  expect(world.ask(client, extend)).toMatch(/^ERR/);
});

test("MONITOR shows a suspended request's own name, whatever others send meanwhile", () => {
  const world = new World();
  const [monitor, other] = [world.cluster.connect(world.primary), world.connect('other')];
  world.ask(monitor, ['MONITOR']);
  world.begin([['MULTI'], SPIN, ['EXEC']]);
  world.ask(other, ['ECHO', 'x'.repeat(1000)]);
  world.untilEnd();
  expect(monitor.replies.at(-1)).toMatch(/ "EXEC"$/);
});

test.each([
  ['a key', ['PEXPIRE', FIRST, '400'], "'PERSIST', KEYS[1]"],
  [
    'a field',
    ['HPEXPIRE', FIRST, '400', 'FIELDS', '1', 'f'],
    "'HPERSIST', KEYS[1], 'FIELDS', 1, 'f'",
  ],
])('a full sync copies %s that suspended work renews after its expiry', (_, expire, renew) => {
  const world = new World((options) =>
    withMemory({ ...options, settings: { ...options.settings, scriptMsMax: 10_000 } }),
  );
  const { cluster } = world;
  const client = world.connect('slow');
  world.ask(client, ['HSET', FIRST, 'f', 'value', 'kept', '1']);
  const replica = cluster.process(cluster.nodeOf(FIRST, 'replica'));
  world.ask(client, expire);
  world.begin([evalOf(`${spin(5000)} return redis.call(${renew})`)], client);
  cluster.run(500);
  replica.kill();
  replica.start();
  world.untilEnd();
  expect(client.replies).toEqual(['1']);
  world.untilReplicated();
  const reader = world.connect('slow', cluster.nodeOf(FIRST, 'replica'));
  expect(world.ask(reader, ['READONLY'], ['HGET', FIRST, 'f'])).toBe('value');
});

test('a suspended transaction keeps a script that another client evicts', () => {
  const world = new World();
  const other = world.connect('slow');
  world.ask(other, evalOf('return 0'), SPIN, ...times(498, (at) => evalOf(`return ${at + 1}`)));
  const call = ['EVALSHA', hash('sha1', 'return 0'), '1', FIRST];
  const client = world.begin([['MULTI'], SPIN, call, ['EXEC']]);
  world.ask(other, ['SCRIPT', 'LOAD', 'return -1']);
  expect(world.node().suspensions.isUsed).toBe(true);
  world.untilEnd();
  expect(client.replies.at(-1)).toBe('other,0');
  expect(world.ask(other, call)).toMatch(/^NOSCRIPT/);
});

test.each(['node', 'proxy'])("a %s answers a proxy's marker from a client at once", (kind) => {
  const world = new World();
  const client = world.connect('slow', kind === 'node' ? world.primary : 'x1');
  client.take();
  client.sendRaw('CARRY.AGAIN 0\r\nPI');
  expect(client.take()).toBe('+OK\r\n');
});
