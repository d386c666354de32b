/** Scripts are isolated between tenants. */
import { createHash } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { tenantOf } from '../cluster/test-support.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const SCRIPT = 'return 1';
const SHA = createHash('sha1').update(SCRIPT).digest('hex');

/** Tenants get numbers from `first` on, and replace those of the same name. */
function clientsOf(world: NodeWorld, names: readonly string[], first = 1) {
  const tenants = ['default', ...names].map((name, at) => tenantOf(name, at && first + at - 1));
  world.pushTenants(first + 1, tenants);
  world.run(10);
  return names.map((name) => {
    const client = world.connect('node');
    // Compiling takes simulated time, so the wait depends on the script.
    const ask = (...request: string[]): string => {
      client.send(request);
      world.until(() => client.received.length > 0);
      return client.take(0);
    };
    expect(ask('AUTH', name, 'any')).toBe('+OK\r\n');
    return ask;
  });
}

test('tenants cannot find, count, flush or evict the scripts of other tenants', () => {
  const [shop, blog] = clientsOf(new NodeWorld(), ['shop', 'blog']);
  shop('EVAL', SCRIPT, '0');
  expect(blog('SCRIPT', 'EXISTS', SHA)).toBe('*1\r\n:0\r\n');
  expect(blog('EVALSHA', SHA, '0')).toMatch(/^-NOSCRIPT /);
  expect(blog('INFO', 'memory')).toContain('number_of_cached_scripts:0\r');
  blog('SCRIPT', 'FLUSH');
  for (let at = 0; at < 16; at++) blog('SCRIPT', 'LOAD', `return ${at}`.padEnd(1024 ** 2));
  expect(blog('SCRIPT', 'LOAD', 'return 2')).toMatch(/^-ERR loaded scripts /);
  for (let at = 0; at < 510; at++) blog('EVAL', `return -${at}`, '0');
  expect(shop('EVALSHA', SHA, '0')).toBe(':1\r\n');
  expect(shop('SCRIPT', 'LOAD', 'return 2')).toMatch(/^\$40/);
});

test('a new tenant does not inherit the scripts of a deleted one with its name', () => {
  const world = new NodeWorld();
  clientsOf(world, ['shop'])[0]('SCRIPT', 'LOAD', SCRIPT);
  clientsOf(world, [], 5);
  expect(clientsOf(world, ['shop'], 9)[0]('EVALSHA', SHA, '0')).toMatch(/^-NOSCRIPT /);
});

test('a long script is hashed in slices, before its interpreter starts', () => {
  const world = new NodeWorld({ tickUs: 1000 });
  const [shop] = clientsOf(world, ['shop']);
  const { suspensions, scripts } = world.cacheNode;
  const add = suspensions.add.bind(suspensions);
  const cached: number[] = [];
  vi.spyOn(suspensions, 'add').mockImplementation((call, ...rest) => {
    cached.push(scripts.countOf(call.session));
    add(call, ...rest);
  });
  const [one, other] = ['1', '2'].map((end) => `return${' '.repeat(700_000)}${end}`);
  const shaOf = (text: string): string => createHash('sha1').update(text).digest('hex');
  expect(shop('SCRIPT', 'LOAD', one)).toContain(shaOf(one));
  expect(shop('EVAL', other, '1', 'key')).toBe(':2\r\n');
  expect(cached).toEqual([0, 1]);
  expect(shop('EVALSHA', shaOf(other), '0')).toBe(':2\r\n');
});
