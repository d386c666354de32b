import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const secretHash = `sha256$${createHash('sha256').update('sesame').digest('hex')}`;
const LOADING = expect.stringMatching(/^-LOADING .* not loaded its tenants/);

test.each([[['AUTH', 'sesame']], [['AUTH', 'default', 'sesame']]])(
  'AUTH blocks until the node has loaded its tenants: %j',
  (login) => {
    const world = new NodeWorld({ knowsTenants: false });
    world.request(...login);
    world.request('SET', 'key', 'value');
    world.run(1000);
    expect(world.received).toEqual([]);
    world.reportTenants({ secretHash });
    world.run(300);
    expect(world.received.join('')).toBe('+OK\r\n+OK\r\n');
  },
);

test('an early AUTH with a wrong password is rejected once the tenants are loaded', () => {
  const world = new NodeWorld({ knowsTenants: false });
  world.request('AUTH', 'default', 'open');
  world.request('GET', 'key');
  world.reportTenants({ secretHash });
  world.run(300);
  expect(world.received.join('')).toMatch(/^-WRONGPASS [^\n]*\n-NOAUTH [^\n]*\n$/);
});

test('an early AUTH times out with LOADING', () => {
  const world = new NodeWorld({ knowsTenants: false });
  world.request('AUTH', 'sesame');
  world.run(1900);
  expect(world.received).toEqual([]);
  world.run(200);
  expect(world.received).toEqual([LOADING]);
});
