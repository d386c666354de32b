/** The checks that only a standalone node or a proxy makes. */
import { expect, test } from 'vitest';
import { AdminWorld } from '../../meta/admin/test-support.ts';
import { PORT, startMember } from '../../proxy/test-support.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import { Client } from './test-support.ts';

const NODES = ['n1', 'n2', 'n3'];

class RolesWorld extends AdminWorld {
  #runtime: Runtime | undefined;

  constructor(role: 'standalone' | 'proxy') {
    super();
    this.add('client', 0, (runtime) => (this.#runtime = runtime));
    this.add(role, 0, (runtime) => startMember(runtime, role, role));
    if (role === 'proxy') {
      for (const name of NODES) this.add(name, 0, (runtime) => startMember(runtime, name, 'node'));
      this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    }
    this.run(2000);
  }

  client(host: string): Client {
    return new Client({
      run: (milliseconds) => this.run(milliseconds),
      connect: (replies, onConnect) =>
        this.#runtime?.network.connect(
          { host, port: PORT },
          {
            onConnect: (connection) => {
              onConnect(connection);
              connection.start({
                onData: (bytes, start, end) =>
                  void replies.push(Buffer.from(bytes.subarray(start, end)).toString()),
                onDrain() {},
                onEnd() {},
                onClose() {},
              });
            },
            onError: (error) => {
              throw error;
            },
          },
        ),
    });
  }
}

/** Sends the requests together, and leaves time for a proxy to connect to its nodes. */
const ask = (client: Client, ...requests: string[][]): string =>
  client.ask(...requests) + Array.from({ length: 10 }, () => client.take()).join('');

test.each([
  ['a write', [['SET', 'k', 'v']]],
  ['a transaction', [['MULTI'], ['SET', 'k', 'v'], ['EXEC']]],
  ['a script', [['EVAL', "return redis.call('SET', 'k', 'v')", '1', 'k']]],
])('on a standalone node, CLIENT PAUSE WRITE blocks %s until it ends', (_, requests) => {
  const world = new RolesWorld('standalone');
  const [admin, writer] = [world.client('standalone'), world.client('standalone')];
  ask(admin, ['CLIENT', 'PAUSE', '10000', 'WRITE']);
  ask(writer, ...requests);
  expect(ask(admin, ['GET', 'k'])).toBe('$-1\r\n');
  ask(admin, ['CLIENT', 'UNPAUSE']);
  expect(ask(admin, ['GET', 'k'])).toBe('$1\r\nv\r\n');
});

test('a proxy has the primary execute a command', () => {
  const world = new RolesWorld('proxy');
  expect(ask(world.client('proxy'), ['SET', 'k', 'v'])).toBe('+OK\r\n');
  const replies = NODES.map((node) => ask(world.client(node), ['GET', 'k']));
  expect(replies).toContain('$1\r\nv\r\n');
});

test('a proxy lets no command overtake the earlier ones of its pipeline', () => {
  const world = new RolesWorld('proxy');
  const pipeline = [['SET', 'k', 'v'], ['DBSIZE'], ['FLUSHALL'], ['SET', 'k', 'w'], ['GET', 'k']];
  expect(ask(world.client('proxy'), ...pipeline)).toBe('+OK\r\n:1\r\n+OK\r\n+OK\r\n$1\r\nw\r\n');
});
