/** The checks that only a standalone node or a proxy makes. */
import { expect, test } from 'vitest';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';
import type { SimClient } from '../../../test/harness/simulated/client.ts';

const NODES = ['n1', 'n2', 'n3'];

class RolesWorld extends AdminWorld {
  constructor(role: 'standalone' | 'proxy') {
    super();
    this.addMember(role, role);
    if (role === 'proxy') {
      for (const name of NODES) this.addMember(name);
      this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    }
    this.run(2000);
  }
}

/** Sends the requests together, and leaves time for a proxy to connect to its nodes. */
const ask = (client: SimClient, ...requests: string[][]): string =>
  client.ask(...requests) + Array.from({ length: 10 }, () => client.take()).join('');

test.each([
  ['a write', [['SET', 'k', 'v']]],
  ['a transaction', [['MULTI'], ['SET', 'k', 'v'], ['EXEC']]],
  ['a script', [['EVAL', "return redis.call('SET', 'k', 'v')", '1', 'k']]],
])('on a standalone node, CLIENT PAUSE WRITE blocks %s until it ends', (_, requests) => {
  const world = new RolesWorld('standalone');
  const [admin, writer] = [world.connect('standalone'), world.connect('standalone')];
  ask(admin, ['CLIENT', 'PAUSE', '10000', 'WRITE']);
  ask(writer, ...requests);
  expect(ask(admin, ['GET', 'k'])).toBe('$-1\r\n');
  ask(admin, ['CLIENT', 'UNPAUSE']);
  expect(ask(admin, ['GET', 'k'])).toBe('$1\r\nv\r\n');
});

test('a proxy forwards a command to the primary', () => {
  const world = new RolesWorld('proxy');
  expect(ask(world.connect('proxy'), ['SET', 'k', 'v'])).toBe('+OK\r\n');
  const replies = NODES.map((node) => ask(world.connect(node), ['GET', 'k']));
  expect(replies).toContain('$1\r\nv\r\n');
});

test('a proxy preserves the command order of a pipeline', () => {
  const world = new RolesWorld('proxy');
  const pipeline = [['SET', 'k', 'v'], ['DBSIZE'], ['FLUSHALL'], ['SET', 'k', 'w'], ['GET', 'k']];
  expect(ask(world.connect('proxy'), ...pipeline)).toBe('+OK\r\n:1\r\n+OK\r\n+OK\r\n$1\r\nw\r\n');
});
