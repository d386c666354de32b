import { expect, test } from 'vitest';
import { encodeRequest } from '../../base/resp/index.ts';
import { OutputBuffer, type Connection } from '../../base/runtime/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { CLOSED, NodeWorld } from '../test-support.ts';

/** A client beside that of the world. */
class OtherClient {
  readonly #world: NodeWorld;
  readonly #replies: string[] = [];
  #connection: Connection | undefined;

  constructor(world: NodeWorld) {
    this.#world = world;
    world.connect(this.#replies, (connection) => (this.#connection = connection));
    world.run(5);
  }

  answerTo(...words: string[]): string {
    this.#replies.length = 0;
    const output = new OutputBuffer();
    encodeRequest(output, words);
    this.#connection?.send(output);
    this.#world.run(5);
    return this.#replies.filter((reply) => reply !== CLOSED).join('');
  }
}

test('connections are told apart by the tenant and namespace that they are logged in as', () => {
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
    const client = new OtherClient(world);
    expect(client.answerTo('AUTH', user, 'any')).toBe('+OK\r\n');
    expect(client.answerTo('ACL', 'WHOAMI')).toBe(`$${user.length}\r\n${user}\r\n`);
    expect(client.answerTo('CLIENT', 'INFO')).toContain(` user=${user} `);
    return client;
  });
  const admin = new OtherClient(world);
  const listed = () => [...admin.answerTo('CLIENT', 'LIST').matchAll(/ user=(\S+) /g)];
  expect(listed().map(([, user]) => user)).toEqual(['default', ...users, 'default']);
  expect(admin.answerTo('CLIENT', 'KILL', 'USER', 'shop/carts')).toBe(':1\r\n');
  expect(admin.answerTo('CLIENT', 'KILL', 'USER', 'nobody')).toBe("-ERR No such user 'nobody'\r\n");
  expect(admin.answerTo('CLIENT', 'KILL', 'USER', 'shop')).toBe(':1\r\n');
  expect(clients.map((client) => client.answerTo('PING'))).toEqual(['', '', '+PONG\r\n']);
  expect(admin.answerTo('CLIENT', 'KILL', 'USER', 'default')).toBe(':1\r\n');
  expect(listed().map(([, user]) => user)).toEqual(['shopping', 'default']);
});
