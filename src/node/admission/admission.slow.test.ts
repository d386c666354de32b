import { describe, expect, test } from 'vitest';
import { mapOf } from '../cluster/test-support.ts';
import { CLOSED } from '../../../test/harness/simulated/client.ts';
import { OTHER } from '../../../test/harness/simulated/node.ts';
import { SENDERS, TenantWorld } from '../../../test/harness/simulated/tenants.ts';

const LONG = 'x'.repeat(101);
const NOT_PERMITTED = /NOPERM|ACL failure|not allowed from script/;

describe.each(Object.entries(SENDERS))('a command that arrives %s', (_, open) => {
  test('is checked against the rules of its user', () => {
    const world = new TenantWorld();
    const send = open(world);
    world.setRules('+@all -del ~{a} ~{a}own* %R~{a}read*');
    const owner = world.client('shop');
    owner.ask(['MSET', '{a}other', 'private', '{a}read', 'shared']);
    expect(send('GET', '{a}other')).toMatch(NOT_PERMITTED);
    expect(send('SET', '{a}read', 'changed')).toMatch(NOT_PERMITTED);
    expect(send('MSETEX', '2', '{a}own', '1', '{a}other', 'changed')).toMatch(NOT_PERMITTED);
    expect(send('SORT', '{a}own:list', 'STORE', '{a}other')).toMatch(NOT_PERMITTED);
    expect(send('SORT', '{a}own:list', 'BY', '{a}*')).toMatch(NOT_PERMITTED);
    expect(send('SORT', '{a}own:list', 'BY', 'nosort', 'GET', '{a}*')).toMatch(NOT_PERMITTED);
    expect(send('SORT', '{a}own:list', 'BY', 'nosort')).toContain('*0\r\n');
    expect(send('SET', '{a}own', 'v')).toContain('+OK');
    expect(send('DEL', '{a}own')).toMatch(NOT_PERMITTED);
    expect(send('GET', '{a}read')).toContain('shared');
    expect(owner.ask(['MGET', '{a}other', '{a}read', '{a}own'])).toBe(
      '*3\r\n$7\r\nprivate\r\n$6\r\nshared\r\n$1\r\nv\r\n',
    );
    expect(owner.ask(['ACL', 'LOG'])).toContain('{a}other');
    expect(world.client().ask(['ACL', 'LOG'])).toBe('*0\r\n');
  });

  test('is refused to a tenant if it is an admin command', () => {
    const world = new TenantWorld();
    const send = open(world);
    const commands = world.cacheNode.table.all().filter(({ isAdmin }) => isAdmin);
    expect(commands.length).toBeGreaterThan(30);
    for (const { fullName, arity } of commands) {
      const name = fullName.split('|');
      const words = [...name, ...Array(Math.max(0, Math.abs(arity) - name.length)).fill('0')];
      expect(send(...words), fullName).toMatch(NOT_PERMITTED);
    }
  });

  test('is checked against guardrails', () => {
    const world = new TenantWorld();
    const send = open(world);
    const owner = world.client('shop');
    owner.ask(['SADD', '{a}set', '1', '2', '3']);
    const limits = { 'max-key-size': '100', 'max-value-size': '100', 'max-scan': '2' };
    world.setGuardrails({ ...limits, 'denied-commands': 'spop' });
    expect(send('SET', '{a}k', LONG)).toContain('GUARD max-value-size');
    expect(send('MSETEX', '2', '{a}k', '1', `{a}${LONG}`, '2')).toContain('GUARD max-key-size');
    expect(send('SMEMBERS', '{a}set')).toContain('GUARD max-scan');
    expect(send('SPOP', '{a}set')).toContain('GUARD denied-commands');
    expect(owner.ask(['DBSIZE'], ['SCARD', '{a}set'])).toBe(':1\r\n:3\r\n');
    expect(send('SET', '{a}k', LONG.slice(1))).toContain('+OK');
  });

  test('is not written without the replicas that its tenant requires', () => {
    const world = new TenantWorld({ isReplicated: true });
    const send = open(world);
    world.setShop({ ack: 'replica' });
    world.run(3000);
    expect(send('SET', '{a}k', 'v')).toContain('NOREPLICAS');
    expect(world.client('shop').ask(['EXISTS', '{a}k'])).toBe(':0\r\n');
  });

  test('gets an error in place of a reply that is too long', () => {
    const world = new TenantWorld();
    const send = open(world);
    world.client('shop').ask(['SET', '{a}long', 'v'.repeat(5000)], ['SET', '{a}short', 'v']);
    world.cacheNode.settings.outputBytesMax = 4000;
    expect(send('GET', '{a}long')).toMatch(/-ERR .*4000/);
    expect(send('GET', '{a}short')).toContain('$1\r\nv');
  });

  test('is counted once, and so is its failure', () => {
    const world = new TenantWorld();
    const send = open(world);
    const { shop } = world;
    send('SET', '{a}k', 'v');
    send('INCR', '{a}k');
    expect(shop.operations + shop.carried).toBe(2);
    expect(world.cacheNode.table.byName('incr')).toMatchObject({ calls: 1, failed: 1 });
    expect(shop.byFamily.errors.reduce((sum, errors) => sum + errors)).toBeGreaterThan(0);
  });
});

describe('a quota', () => {
  const isChargedHere = Object.entries(SENDERS).filter(([way]) => !/proxy|forwarded/.test(way));

  test.each(isChargedHere)('refuses a command that arrives %s', (_, open) => {
    const world = new TenantWorld();
    const send = open(world);
    world.setShop({ maxQps: 2 });
    world.setShare({ tenant: 'shop', opsPerSecond: 2 });
    const replies = Array.from({ length: 12 }, () => send('INCR', '{a}k'));
    expect(replies[0]).toContain(':1');
    expect(replies.join('')).toContain('-QUOTA');
  });

  // The sender has already applied the quota: see `checkRate` in test/conformance.
  test.each(['proxy', 'node'] as const)("is not applied again to a %s's requests", (kind) => {
    const world = new TenantWorld();
    world.setShop({ maxQps: 2 });
    world.setShare({ tenant: 'shop', opsPerSecond: 2 });
    const requests = Array.from({ length: 50 }, () => ['INCR', 'k']);
    expect(world.link(kind).ask(...requests)).toMatch(/^(:\d+\r\n){50}$/);
  });

  test('is charged once for a request that is executed again', () => {
    const world = new TenantWorld();
    const [loader, waiter] = [world.client('shop'), world.client('shop')];
    loader.ask(['LEASE.GET', 'k']);
    expect(waiter.ask(['LEASE.GET', 'k', 'WAIT', '5000'])).toBe('');
    loader.ask(['SET', 'k', 'v']);
    expect(waiter.take()).toContain('hit');
    expect(world.shop.operations).toBe(3);
  });

  test("on the default tenant's connections rejects only that tenant's clients", () => {
    const world = new TenantWorld();
    world.setTenants({ maxConnections: 2 }, {});
    world.setShare({ tenant: 'default', connections: 2 });
    const tenant = world.cacheNode.cluster?.tenants.default.tenant;
    expect(world.client().ask(['GET', 'k'])).toBe('$-1\r\n');
    expect(world.client('shop').ask(['GET', 'k'])).toBe('$-1\r\n');
    expect(world.link('proxy').ask(['GET', 'k'])).toBe('$-1\r\n');
    expect(world.client().ask(['GET', 'k'])).toBe(`-QUOTA connections\r\n${CLOSED}`);
    expect(world.client('shop').ask(['RESET'], ['GET', 'k'])).toContain('-QUOTA connections');
    expect(tenant?.connections).toBe(2);
  });
});

test('a remote client is denied access to an open default tenant, even after RESET', () => {
  const world = new TenantWorld();
  const [subscriber, monitor, worker] = [world.client(), world.client(), world.client()];
  subscriber.ask(['SUBSCRIBE', 'news']);
  worker.ask(['BLPOP', 'jobs', '0']);
  monitor.ask(['MONITOR']);
  world.leader.push('access', { users: [], formerSecrets: [], isGuarded: true });
  expect(subscriber.take()).toContain(CLOSED);
  expect(monitor.take()).toContain(CLOSED);
  expect(worker.take()).toMatch(/^-DENIED/);
  expect(worker.ask(['RESET'], ['GET', 'k'], ['MONITOR'])).toMatch(
    /^\+RESET\r\n-DENIED.*\r\n-DENIED.*\r\n$/,
  );
});

test('a subscriber that speaks RESP2 can only manage its subscriptions', () => {
  const client = new TenantWorld().client('shop');
  client.ask(['SUBSCRIBE', 'news']);
  expect(client.ask(['GET', 'k'])).toMatch(/^-ERR Can't execute 'get'/);
  expect(client.ask(['UNSUBSCRIBE'], ['GET', 'k'])).toMatch(/\$-1\r\n$/);
});

test('max-pipeline applies only on the node that the client is connected to', () => {
  const world = new TenantWorld();
  world.setGuardrails({ 'max-pipeline': '2' });
  const requests = Array.from({ length: 3 }, () => ['INCR', 'k']);
  expect(world.client('shop').ask(...requests)).toMatch(/^:1\r\n:2\r\n-GUARD max-pipeline/);
  expect(world.link('node').ask(...requests)).toBe(':3\r\n:4\r\n:5\r\n');
});

test('a command is redirected if its shard is elsewhere, and costs its tenant nothing', () => {
  const world = new TenantWorld();
  const client = world.client('shop');
  world.push(mapOf(5, [OTHER]));
  world.run(40_000);
  expect(client.ask(['GET', 'k'])).toMatch(/^-MOVED /);
  expect(client.ask(['EVAL', 'return 1', '1', 'k'])).toMatch(/^-MOVED /);
  expect(world.shop.operations).toBe(0);
});

test.each([
  ['a write', [['SET', 'k', 'v']]],
  ['a transaction', [['MULTI'], ['SET', 'k', 'v'], ['EXEC']]],
  ['a script', [['EVAL', "return redis.call('SET', 'k', 'v')", '1', 'k']]],
])('CLIENT PAUSE WRITE blocks %s until it ends', (_, requests) => {
  const world = new TenantWorld();
  const [admin, writer, reader] = [world.client(), world.client('shop'), world.client('shop')];
  admin.ask(['CLIENT', 'PAUSE', '10000', 'WRITE']);
  writer.ask(...requests);
  expect(reader.ask(['GET', 'k'])).toBe('$-1\r\n');
  admin.ask(['CLIENT', 'UNPAUSE']);
  expect(reader.ask(['GET', 'k'])).toBe('$1\r\nv\r\n');
});

test.each([
  ['directly', [], [['STRLEN', 'k']]],
  ['in MULTI', [], [['MULTI'], ['GET', 'k'], ['EXEC']]],
  ['from a script', [], [['EVAL', "return redis.call('GET', 'k')", '1', 'k']]],
  [
    'in MULTI, with OPTIN',
    ['OPTIN'],
    [['CLIENT', 'CACHING', 'YES'], ['MULTI'], ['GET', 'k'], ['EXEC']],
  ],
])('a key that is read %s is tracked', (_, mode, requests) => {
  const world = new TenantWorld();
  const reader = world.client('shop');
  reader.ask(['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON', ...mode], ...requests);
  world.client('shop').ask(['SET', 'k', 'v']);
  expect(reader.take()).toContain('invalidate');
});

test('a key that a blocked client has read is tracked', () => {
  const world = new TenantWorld();
  const [reader, writer] = [world.client('shop'), world.client('shop')];
  reader.ask(
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON'],
    ['XREAD', 'BLOCK', '0', 'STREAMS', 's', '$'],
  );
  writer.ask(['XADD', 's', '*', 'f', 'first']);
  expect(reader.take()).toContain('first');
  writer.ask(['XADD', 's', '*', 'f', 'second']);
  expect(reader.take()).toContain('invalidate');
});

test('a consumer named "streams" does not hide the keys of XREADGROUP', () => {
  const world = new TenantWorld();
  world.client('shop').ask(['XGROUP', 'CREATE', 'private', 'g', '0', 'MKSTREAM']);
  world.setRules('+@all ~S*');
  const read = ['XREADGROUP', 'COUNT', '1', 'GROUP', 'g', 'streams', 'STREAMS', 'private', '>'];
  expect(world.client('shop:app').ask(read)).toMatch(/^-NOPERM/);
});

test('INFO and ACL DRYRUN are consistent with the ACL rules', () => {
  const world = new TenantWorld();
  const user = world.client('shop:app');
  user.ask(['SET', 'k', 'v']);
  expect(user.ask(['INFO', 'keyspace'])).toContain('keys=1');
  world.setRules('+@all ~k');
  expect(user.ask(['INFO', 'keyspace'])).not.toContain('keys=');
  const admin = world.client();
  expect(admin.ask(['ACL', 'DRYRUN', 'shop', 'CONFIG', 'GET', 'x'])).toContain('no permissions');
  expect(admin.ask(['ACL', 'DRYRUN', 'shop', 'GET', 'x'])).toBe('+OK\r\n');
  expect(admin.ask(['ACL', 'DRYRUN', 'app', 'GET', 'x'])).toContain('no permissions');
});

test('redis.acl_check_cmd does not take missing arguments from the command before it', () => {
  const world = new TenantWorld();
  world.setRules('+@all ~a* &a*');
  const user = world.client('shop:app');
  const script = `redis.acl_check_cmd('MGET', 'z', 'z', 'z', 'z')
    return tostring(redis.acl_check_cmd(unpack(ARGV)))`;
  for (const { fullName, arity, subcommands, needsAllKeys } of world.cacheNode.table.all()) {
    if (subcommands.size > 0 || needsAllKeys !== false) continue;
    for (const words = fullName.split('|'); words.length < Math.abs(arity); words.push('a'))
      expect(user.ask(['EVAL', script, '0', ...words]), words.join(' ')).toContain('true');
  }
  expect(user.ask(['EVAL', script, '0', 'COPY', 'z'])).toContain('false');
});

test('an exception outside a command closes its connection, and no other', () => {
  const world = new TenantWorld();
  const [victim, other] = [world.client('shop'), world.client('shop')];
  const { table } = world.cacheNode;
  const find = table.find.bind(table);
  table.find = (bytes, start, end) => {
    if (end - start === 'BREAK'.length) throw new RangeError('injected');
    return find(bytes, start, end);
  };
  expect(victim.ask(['ECHO', 'private'], ['BREAK'])).toBe(CLOSED);
  expect(other.ask(['PING'])).toBe('+PONG\r\n');
});

test('AUTH for a user that the node has not yet received blocks, without WRONGPASS', () => {
  const world = new TenantWorld({ receivesDetails: false });
  world.leader.push('access', { users: [], formerSecrets: [] });
  const client = world.client();
  expect(client.ask(['AUTH', 'shop:app', 'any'])).toBe('');
  world.setRules('+@all ~*');
  expect(client.take()).toBe('+OK\r\n');
});

test.each([
  ['value', ['SET', '{a}new', 'v'.repeat(3000)]],
  ['key', ['SET', `{a}${'k'.repeat(1500)}`, 'v']],
  ['destination', ['RENAME', '{a}other', `{a}${'k'.repeat(1500)}`]],
])('a transaction with a %s over the limit is discarded as a whole', (_, request) => {
  const world = new TenantWorld();
  Object.assign(world.cacheNode.settings, { keyBytesMax: 1000, valueBytesMax: 2000 });
  world.cacheNode.settingsChanged();
  const client = world.client('shop');
  client.ask(['MSET', '{a}old', 'kept', '{a}other', 'v']);
  expect(client.ask(['MULTI'], ['DEL', '{a}old'], request, ['EXEC'])).toContain('-EXECABORT');
  expect(client.ask(['GET', '{a}old'])).toContain('kept');
});
