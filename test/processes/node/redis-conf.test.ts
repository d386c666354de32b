/** `node start --redis-conf`, `--unix-socket` and `--check`, with real processes and Redis' own files. */
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { testFiles } from '../../../src/base/runtime/node/tls/test-support.ts';
import { splitArguments } from '../../../src/cli/redis-conf/read.ts';
import { translateRedisConf } from '../../../src/cli/redis-conf/translate.ts';
import { cachectl, startCachectl } from '../../harness/cachectl.ts';
import { runs } from '../../harness/effort.ts';
import { freePort, redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { elementsOf, WireClient } from '../../harness/wire-client.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const DEBIAN = '/etc/redis/redis.conf';
const directory = suiteDirectory();

function fileWith(name: string, ...lines: string[]): string {
  writeFileSync(join(directory, name), lines.join('\n'));
  return join(directory, name);
}

/** Sends inline commands, and returns all that arrives until the connection closes. */
function talk(socket: Socket, ...commands: string[]): Promise<string> {
  socket.setTimeout(20_000, () => socket.destroy(new Error('the connection stays open')));
  socket.write([...commands, 'QUIT', ''].join('\r\n'));
  return text(socket);
}

const textsOf = (reply: Buffer): string[] =>
  elementsOf(reply).map((bulk) => bulk.toString('latin1', bulk.indexOf('\n') + 1, bulk.length - 2));

describe('node start --redis-conf @all', () => {
  test("kv, export and import reach a socket, with Valkey's ACL lines and Redis' value limit", async () => {
    const [path, saved] = ['only.sock', 'saved.rdb'].map((name) => join(directory, name));
    const user = 'user default on nopass ~* &* alldbs +@all';
    const conf = fileWith('socket.conf', 'port 0', `unixsocket ${path}`, 'maxmemory 64mb', user);
    await using node = startCachectl(['node', 'start', '--redis-conf', conf]);
    await node.line(/ serves /);
    for (const line of ['kv set a b', `export ${saved}`, 'kv del a', `import ${saved}`]) {
      expect(await cachectl([...line.split(' '), '--address', path])).toMatchObject({ exit: 0 });
    }
    const replies = await talk(connect(path), 'GET a', 'CONFIG GET proto-max-bulk-len');
    expect(replies).toMatch(/^\$1\r\nb\r\n[^]*536870912/);
  });

  test('serves a Unix socket and TLS, and replaces only a stale socket', async () => {
    const [path, port] = [join(directory, 'redis.sock'), await freePort()];
    const { cert, key, ca } = await testFiles({ hosts: ['127.0.0.1'] });
    const conf = fileWith(
      'secure.conf',
      ...['port 0', 'bind 127.0.0.1 -2001:db8::1', `unixsocket ${path}`, 'unixsocketperm 660'],
      ...[
        `tls-port ${port}`,
        `tls-cert-file ${cert}`,
        `tls-key-file ${key}`,
        `tls-ca-cert-file ${ca}`,
      ],
      'maxmemory 32mb',
    );
    const start = ['node', 'start', '--redis-conf', conf];
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      await using node = startCachectl(start);
      await node.line(/serves/);
      expect(statSync(path).mode & 0o777).toBe(0o660);
      const config = await talk(connect(path), 'CONFIG GET port tls-port unixsocketperm');
      expect(config).toMatch(new RegExp(String.raw`\nport\s+\$1\s+0\s.*\s${port}\s.*\s660\s`, 's'));
      const to = { host: '127.0.0.1', port, ca: readFileSync(ca) };
      const identity = { cert: readFileSync(cert), key: readFileSync(key) };
      expect(await talk(connectTls({ ...to, ...identity }), 'PING')).toBe('+PONG\r\n+OK\r\n');
      expect(await talk(connectTls(to), 'PING')).toContain('requires a client certificate');
      if (signal === 'SIGTERM') {
        const second = await cachectl([
          'node',
          'start',
          '--listen',
          '127.0.0.1:0',
          '--unix-socket',
          path,
        ]);
        expect(second.stderr).toContain(`cannot listen on ${path}: another process listens`);
      }
      node.process.kill(signal);
      await node.ended();
      expect(existsSync(path)).toBe(signal === 'SIGKILL');
    }
  });

  test('a client that half-closes before it reads has all its requests executed', async () => {
    const path = join(directory, 'only.sock');
    const conf = fileWith('socket.conf', 'port 0', `unixsocket ${path}`);
    await using node = startCachectl(['node', 'start', '--redis-conf', conf]);
    await node.line(/serves \/.*only\.sock$/);
    const socket = connect({ path, allowHalfOpen: true }).pause();
    socket.end(`SET k ${'v'.repeat(200)}\r\n${'GET k\r\nINCR n\r\n'.repeat(100_000)}`);
    await once(socket, 'finish');
    expect((await text(socket)).slice(-9)).toBe(':100000\r\n');
  });

  test('--check reports without starting a node', async () => {
    const asArgument = await cachectl(['node', 'start', '/etc/a.conf']);
    expect(asArgument.stderr).toContain('--redis-conf /etc/a.conf');
    const check = (...args: string[]) => cachectl(['node', 'start', '--check', ...args]);
    const valid = await check('--redis-conf', fileWith('valid.conf', 'hz 5'));
    expect(valid).toMatchObject({ exit: 0, stderr: expect.stringContaining('no effect: hz') });
    const yaml = fileWith(
      'node.yaml',
      'tls-listen: 127.0.0.1:1',
      'tls-cert: /absent',
      'tls-key: /absent',
    );
    expect(await check('--config', yaml)).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('/absent'),
    });
    expect(await check('--port', '1')).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('--listen'),
    });
  });

  test("starts from Debian's file", async ({ skip }) => {
    const stock = await readFile(DEBIAN, 'utf8').catch(() => skip(`${DEBIAN} is not readable`));
    const port = await freePort();
    const conf = fileWith('debian.conf', stock, `port ${port}`);
    await using node = startCachectl(['node', 'start', '--redis-conf', conf]);
    await node.line(/serves/);
    const replies = await talk(
      connect(port, '127.0.0.1'),
      'CONFIG GET maxmemory-policy',
      'INFO cluster',
    );
    expect(replies).toMatch(/noeviction.*cluster_enabled:0/s);
  });
});

describe.skipIf(redisServerIsMissing())('compared with Redis @all', () => {
  test('every parameter of Redis is known, and accepted with its default value', async () => {
    await using redis = await startRedisServer();
    await using client = await WireClient.to(redis.port);
    const words = textsOf(await client.ask('CONFIG', 'GET', '*'));
    const lines = words.flatMap((name, at) =>
      at % 2 === 0 && !/^(?:replica|slave)of$/.test(name) ? `${name} "${words[at + 1]}"` : [],
    );
    const { values } = translateRedisConf(fileWith('all.conf', ...lines), {}, 2 ** 30);
    expect(values.listen?.port).toBe(redis.port);
  });

  test('lines are split as Redis splits them', async () => {
    await using redis = await startRedisServer();
    const piece = fc.constantFrom(
      'a',
      ' ',
      '\t',
      '"',
      '"',
      "'",
      '\\',
      '\\x41',
      '\\x4',
      '\\n',
      '#',
      'é',
    );
    const property = fc.asyncProperty(fc.array(piece), async (pieces) => {
      // Inline commands have the syntax of the file.
      const line = `RPUSH list first ${pieces.join('')}`.trim();
      await using client = await WireClient.to(redis.port);
      await client.ask('DEL', 'list');
      const [reply] = await client.exchangeBytes(Buffer.from(`${line}\r\n`, 'latin1'), 1);
      const isRefused = String(reply).includes('unbalanced quotes');
      const theirs = isRefused ? undefined : textsOf(await client.ask('LRANGE', 'list', '0', '-1'));
      expect(splitArguments(line)?.slice(2)).toEqual(theirs);
    });
    await fc.assert(property, { numRuns: runs(300) });
  });
});
