import { describe, expect, test } from 'vitest';
import { CLOSED } from '../../../test/harness/simulated/client.ts';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';

const PUSH = ['RPUSH', '{q}', 'job'];
const BLOCKING = [
  { request: ['BLPOP', '{q}', '0'], write: PUSH },
  { request: ['BLMPOP', '0', '1', '{q}', 'LEFT'], write: PUSH },
  { request: ['BLMOVE', '{q}', '{q}done', 'LEFT', 'LEFT', '0'], write: PUSH },
  { request: ['BZPOPMIN', '{q}', '0'], write: ['ZADD', '{q}', '1', 'job'] },
  {
    request: ['XREAD', 'BLOCK', '0', 'STREAMS', '{q}', '$'],
    write: ['XADD', '{q}', '*', 'f', 'job'],
  },
];

describe.each(BLOCKING)('a client that is blocked in $request.0', ({ request, write }) => {
  function blocked(way: 'client' | 'proxy' = 'client') {
    const world = new TenantWorld();
    const worker = way === 'proxy' ? world.link('proxy') : world.client('shop:app');
    expect(worker.ask(request)).toBe('');
    return { world, worker, owner: world.client('shop') };
  }

  test.each(['client', 'proxy'] as const)('gets NOPERM when its key is revoked (%s)', (way) => {
    const { world, worker, owner } = blocked(way);
    world.setRules('+@all ~other');
    expect(worker.take()).toMatch(/^-NOPERM/);
    expect(owner.ask(write, ['EXISTS', '{q}'])).toMatch(/:1\r\n$/);
    expect(worker.take()).toBe('');
  });

  test('keeps waiting if the new rules allow it', () => {
    const { world, worker, owner } = blocked();
    world.setRules('+@all ~{q}*');
    expect(worker.take()).toBe('');
    owner.ask(write);
    expect(worker.take()).toContain('job');
    expect(world.shop.operations).toBe(2);
  });

  test('consumes nothing once a guardrail denies its command', () => {
    const { world, worker, owner } = blocked();
    world.setGuardrails({ 'denied-commands': request[0].toLowerCase() });
    expect(owner.ask(write, ['EXISTS', '{q}'])).toMatch(/:1\r\n$/);
    expect(worker.take()).toMatch(/^-GUARD denied-commands/);
  });

  test('consumes nothing once it is killed', () => {
    const world = new TenantWorld();
    const [worker, admin] = [world.client(), world.client()];
    const id = worker.ask(['CLIENT', 'ID'], request).slice(1, -2);
    expect(admin.ask(['CLIENT', 'KILL', 'ID', id], write, ['EXISTS', '{q}'])).toMatch(/:1\r\n$/);
  });
});

describe.each([
  { request: ['SUBSCRIBE', 'news'], publish: 'PUBLISH', kept: '&news' },
  { request: ['PSUBSCRIBE', 'n*'], publish: 'PUBLISH', kept: '&n*' },
  { request: ['SSUBSCRIBE', 'news'], publish: 'SPUBLISH', kept: '&news' },
  { request: ['MONITOR'], publish: 'PUBLISH', kept: '~*' },
])('a client that has sent $request.0', ({ request, publish, kept }) => {
  test('receives messages only while its ACL rules allow', () => {
    const world = new TenantWorld();
    const [listener, publisher] = [world.client('app'), world.client()];
    listener.ask(request);
    world.setRules(`+@all ${kept}`);
    publisher.ask([publish, 'news', 'before']);
    expect(listener.take()).toContain('before');
    world.setRules('+@all ~other &other');
    publisher.ask([publish, 'news', 'after']);
    expect(listener.take()).toMatch(new RegExp(`^-NOPERM [^\\n]*\\n${CLOSED}$`));
  });
});

test('a monitor that logs in to another tenant sees nothing more', () => {
  const world = new TenantWorld();
  const monitor = world.client();
  monitor.ask(['MONITOR'], ['AUTH', 'shop', 'any']);
  world.client().ask(['SET', 'k', 'private']);
  expect(monitor.take()).not.toContain('private');
});

test('invalidations are not redirected to a client that has changed its tenant', () => {
  const world = new TenantWorld();
  const [listener, reader] = [world.client('shop'), world.client('shop')];
  const id = listener.ask(['CLIENT', 'ID']).slice(1, -2);
  reader.ask(['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], ['GET', 'private']);
  listener.ask(['RESET'], ['HELLO', '3']);
  reader.ask(['SET', 'private', 'v']);
  expect(listener.take()).toBe('');
});

test('CLIENT REPLY SKIP mutes a blocking command, and not the one after it', () => {
  const client = new TenantWorld().client('shop');
  expect(client.ask(['CLIENT', 'REPLY', 'SKIP'], ['BLPOP', 'q', '0.01'], ['PING'])).toBe(
    '+PONG\r\n',
  );
});
