/** Functions, and commands that are easy to replicate incorrectly, in the production shape. */
import { expect, test } from 'vitest';
import type { WireClient } from '../../harness/wire-client.ts';
import { send } from '../deployment.ts';
import type { Login } from '../shapes.ts';
import { TAG } from '../tag.ts';
import { until } from '../../harness/until.ts';
import { shape } from './shared-shape.ts';

const OK = '+OK\r\n';
const NOT_FOUND = '-ERR Function not found\r\n';
const library = (name: string, body: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function(keys, args) ${body} end)`;
const nodePorts = (): number[] => shape.cluster.nodes.map(({ port }) => port);
const allPorts = (): number[] => [...shape.ports, ...nodePorts()];

async function ask(port: number, login: Login, ...words: string[]): Promise<string> {
  await using client: WireClient = await shape.connect(port, login);
  return (await send(client, words))[0];
}

/** The distinct replies of all proxies and nodes. */
async function askAll(login: Login, ...words: string[]): Promise<string[]> {
  return [
    ...new Set(await Promise.all(allPorts().map(async (port) => ask(port, login, ...words)))),
  ];
}

/** Polls, because the leader may reply before a slow process has received the change. */
async function expectEverywhere(login: Login, reply: string, ...words: string[]): Promise<void> {
  await until(`all processes answer ${reply}`, async () =>
    expect(await askAll(login, ...words)).toEqual([reply]),
  );
}

test('a library reaches all nodes and proxies, and is visible only to its tenant', async () => {
  const [{ login }, other] = [shape.account, await shape.createAccount()];
  const [proxy] = shape.ports;
  const code = library(
    'put',
    "redis.call('SET', keys[1], args[1]) return redis.call('GET', keys[1])",
  );
  expect(await ask(proxy, login, 'FUNCTION', 'LOAD', code)).toBe('$3\r\nput\r\n');
  await expectEverywhere(login, await ask(proxy, login, 'FUNCTION', 'DUMP'), 'FUNCTION', 'DUMP');
  for (const key of 'abcdefgh') {
    expect(await ask(shape.ports[1], login, 'FCALL', 'put', '1', key, key)).toBe(
      `$1\r\n${key}\r\n`,
    );
  }
  for (const stranger of [other.owner, shape.operator]) {
    expect(await askAll(stranger, 'FUNCTION', 'LIST')).toEqual(['*0\r\n']);
    expect(await askAll(stranger, 'FCALL', 'put', '0')).toEqual([NOT_FOUND]);
    expect(await askAll(stranger, 'FUNCTION', 'FLUSH')).toEqual([OK]);
  }
  await ask(proxy, other.owner, 'FUNCTION', 'LOAD', library('put', 'return 2'));
  await expectEverywhere(other.owner, ':2\r\n', 'FCALL', 'put', '0');
  expect(await ask(proxy, login, 'FCALL', 'put', '1', 'a', 'b')).toBe('$1\r\nb\r\n');

  await shape.cluster.ask('tenant.delete', { name: other.tenant });
  const successor = await shape.createAccount({}, other.tenant);
  expect(await askAll(successor.owner, 'FCALL', 'put', '0')).toEqual([NOT_FOUND]);
});

test('a cluster client can send a change to each node, once', async () => {
  const { owner } = await shape.createAccount();
  const atNodes = async (...words: string[]) =>
    Promise.all(nodePorts().map(async (port) => ask(port, owner, ...words)));
  const code = library('f', 'return 1');
  expect(new Set(await atNodes('FUNCTION', 'LOAD', code))).toEqual(new Set(['$1\r\nf\r\n']));
  expect(await askAll(owner, 'FUNCTION', 'LOAD', code)).toEqual([
    "-ERR Library 'f' already exists\r\n",
  ]);
  expect(new Set(await atNodes('FUNCTION', 'DELETE', 'f'))).toEqual(new Set([OK]));
  await expectEverywhere(owner, NOT_FOUND, 'FCALL', 'f', '0');
});

test('concurrent changes through different processes are all kept @all', async () => {
  const { owner } = await shape.createAccount();
  const names = Array.from({ length: 10 }, (_, index) => `f${index}`);
  const replies = await Promise.all(
    names.map(async (name, index) =>
      ask(allPorts()[index % 5], owner, 'FUNCTION', 'LOAD', library(name, 'return 1')),
    ),
  );
  const stored = names.filter((name, index) => replies[index].includes(name));
  // On a very slow machine, some loads may fail with TRYAGAIN.
  expect(replies.filter((reply) => !/^(\$|-TRYAGAIN)/.test(reply))).toEqual([]);
  expect(stored.length).toBeGreaterThan(1);
  for (const name of stored) await expectEverywhere(owner, ':1\r\n', 'FCALL', name, '0');
});

test('limits and ACL rules apply', async () => {
  const account = await shape.createAccount();
  const [reader] = await shape.createUsers(account, ['+@all -@write ~*']);
  const [{ owner }, [proxy]] = [account, shape.ports];
  const large = (name: string) =>
    `${library(name, "return redis.call('SET', keys[1], 1)")}--${'x'.repeat(1_100_000)}`;
  expect(await ask(proxy, owner, 'FUNCTION', 'LOAD', large('a'))).toBe('$1\r\na\r\n');
  expect(await ask(proxy, owner, 'FUNCTION', 'LOAD', large('b'))).toMatch(
    /^-ERR the libraries would exceed/,
  );
  await expectEverywhere(owner, await ask(proxy, owner, 'FUNCTION', 'LIST'), 'FUNCTION', 'LIST');
  expect(await ask(proxy, reader, 'FUNCTION', 'FLUSH')).toMatch(/^-NOPERM/);
  expect(await ask(proxy, reader, 'FCALL', 'a', '1', 'k')).toMatch(/^-ERR ACL failure in script/);
  const endless = '#!lua name=c\nwhile true do end';
  expect(await ask(proxy, owner, 'FUNCTION', 'LOAD', endless)).toMatch(
    /^-ERR the script took longer/,
  );
  expect(await ask(proxy, owner, 'FCALL', 'a', '1', 'k')).toBe(OK);
});

test('a replica has the same HyperLogLogs, positions and moved keys', async () => {
  await using client = await shape.connect(shape.ports[0], shape.account.login);
  const [dense, sparse, near, moved] = ['dense', 'sparse', 'near', 'moved'].map(
    (name) => TAG + name,
  );
  const many = Array.from({ length: 5000 }, (_, index) => `${index}`);
  const replies = await send(
    client,
    ...[['PFADD', dense, ...many], ...many.slice(0, 50).map((one) => ['PFADD', dense, `x${one}`])],
    ...[
      ['PFCOUNT', dense],
      ['PFADD', sparse, 'a', 'b'],
      ['PFCOUNT', sparse],
    ],
    ['GEOADD', moved, '13', '38', 'a', '14', '38', 'b'],
    ['GEORADIUS', moved, '13', '38', '1', 'km', 'STORE', near],
    ['MOVE', moved, '1'],
  );
  expect(replies.filter((reply) => !reply.startsWith(':'))).toEqual([]);
  const read = async () =>
    send(
      client,
      ...[
        ['GET', dense],
        ['GET', sparse],
        ['ZRANGE', near, '0', '-1'],
        ['EXISTS', moved],
      ],
      ...[
        ['SELECT', '1'],
        ['ZCARD', moved],
        ['SELECT', '0'],
      ],
    );
  const before = await read();
  expect(before.slice(2, 6)).toEqual(['*1\r\n$1\r\na\r\n', ':0\r\n', OK, ':2\r\n']);
  await shape.switchShard();
  expect(await read()).toEqual(before);
});

test('libraries survive restarts of a node and of the meta peer @all', async () => {
  const { owner } = await shape.createAccount();
  const { cluster } = shape;
  await ask(shape.ports[0], owner, 'FUNCTION', 'LOAD', library('f', 'return 7'));
  for (const part of [cluster.metas[0], cluster.nodes[0]]) {
    await cluster.kill(part);
    await cluster.start(part);
  }
  await cluster.untilHealthy();
  await shape.settle();
  await expectEverywhere(owner, ':7\r\n', 'FCALL', 'f', '0');
});
