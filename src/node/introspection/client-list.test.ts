import { expect, test } from 'vitest';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { CLOSED } from '../../../test/harness/simulated/client.ts';

test('connections are identified by the tenant and namespace that they authenticated as', () => {
  const world = new NodeWorld();
  const tenants = [tenantOf('default', 0), tenantOf('shop', 1), tenantOf('shopping', 2)];
  const namespaces = [
    namespaceOf('default', 'default', 0),
    namespaceOf('shop', 'default', 1),
    namespaceOf('shop', 'carts', 2),
    namespaceOf('shopping', 'default', 3),
  ];
  world.leader.push('tenants', tenantsPush(2, tenants, namespaces));
  world.run(5);
  const users = ['shop', 'shop/carts', 'shopping'];
  const clients = users.map((user) => {
    const client = world.connect('node');
    expect(client.ask(['AUTH', user, 'any'])).toBe('+OK\r\n');
    expect(client.ask(['ACL', 'WHOAMI'])).toBe(`$${user.length}\r\n${user}\r\n`);
    expect(client.ask(['CLIENT', 'INFO'])).toContain(` user=${user} `);
    return client;
  });
  const admin = world.connect('node');
  const listed = () => [...admin.ask(['CLIENT', 'LIST']).matchAll(/ user=(\S+) /g)];
  expect(listed().map(([, user]) => user)).toEqual(['default', ...users, 'default']);
  expect(admin.ask(['CLIENT', 'KILL', 'USER', 'shop/carts'])).toBe(':1\r\n');
  expect(admin.ask(['CLIENT', 'KILL', 'USER', 'nobody'])).toBe("-ERR No such user 'nobody'\r\n");
  expect(admin.ask(['CLIENT', 'KILL', 'USER', 'shop'])).toBe(':1\r\n');
  expect(clients.map((client) => client.ask(['PING']))).toEqual([CLOSED, CLOSED, '+PONG\r\n']);
  expect(admin.ask(['CLIENT', 'KILL', 'USER', 'default'])).toBe(':1\r\n');
  expect(listed().map(([, user]) => user)).toEqual(['shopping', 'default']);
});

test('CLIENT KILL USER closes the connections of one ACL user, in any namespace', () => {
  const world = new NodeWorld();
  const namespaces = [
    namespaceOf('default', 'default', 0),
    namespaceOf('shop', 'default', 1),
    namespaceOf('shop', 'carts', 2),
  ];
  world.leader.push(
    'tenants',
    tenantsPush(2, [tenantOf('default', 0), tenantOf('shop', 1)], namespaces),
  );
  const user = {
    name: 'app',
    rules: '+@all',
    isOn: true,
    isOpen: true as const,
    secrets: [],
    createdAtMs: 0,
  };
  const users = ['default', 'shop'].map((tenant) => ({ ...user, tenant }));
  world.leader.push('access', { users, formerSecrets: [] });
  world.run(5);
  for (const login of ['app', 'shop', 'shop:app', 'shop/carts:app']) {
    expect(world.connect('node').ask(['AUTH', login, 'any'])).toBe('+OK\r\n');
  }
  const names = ['shop:nobody', 'default', 'shop', 'shop:app', 'app'];
  expect(names.map((name) => world.mainClient.ask(['CLIENT', 'KILL', 'USER', name]))).toEqual([
    "-ERR No such user 'shop:nobody'\r\n",
    ...[0, 1, 2, 1].map((count) => `:${count}\r\n`),
  ]);
});
