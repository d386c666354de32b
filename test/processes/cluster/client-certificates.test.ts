/** Required client certificates, and logins by certificate. The tests run in order. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectSecurely } from 'node:tls';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createCertificate } from '../../../src/cli/tls/certificate-directory.ts';
import { connect } from '../../../src/sdk/connect.ts';
import { cachectl, exchange, startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { freePort, freeStandalonePort, redisServerIsMissing } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const host = '127.0.0.1';
const KEYS = Array.from({ length: 20 }, (_, index) => `key:${index}`);
const REQUIRED = ['--tls-auth-clients', 'yes', '--tls-auth-clients-user', 'CN'];
const directory = suiteDirectory();

const filesOf = (name: string) => ({
  ca: join(directory, 'ca.crt'),
  cert: join(directory, `${name}.crt`),
  key: join(directory, `${name}.key`),
});
const flagsOf = (name: string): string[] =>
  Object.entries(filesOf(name)).map(([kind, path]) => `--tls-${kind}=${path}`);
const tlsOf = (name?: string) => ({
  ca: readFileSync(join(directory, 'ca.crt')),
  ...(name === undefined
    ? {}
    : { cert: readFileSync(filesOf(name).cert), key: readFileSync(filesOf(name).key) }),
});
const issue = async (name: string, commonName: string, isOfClient = true) =>
  createCertificate({ directory, name, commonName, hosts: [], days: 1, isOfClient });

/** Sends a command on a new connection, and returns the first line of the reply. */
async function ask(port: number, name: string | undefined, command: string): Promise<string> {
  const socket = connectSecurely({ host, port, ...tlsOf(name) }).setEncoding('utf8');
  socket.write(`${command}\r\n`);
  const [reply] = await once(socket, 'data');
  socket.destroy();
  return String(reply).split('\r\n')[0];
}

describe('client certificates @all', () => {
  let cluster: ClusterProcesses;
  let ports: { node: number; proxy: number };

  beforeAll(async () => {
    // A member's certificate, with the common name of a user.
    await issue('member', 'shop:app', false);
    for (const name of ['shop', 'shop:gone', 'default', 'app']) await issue(name, name);
    const tls = filesOf('member');
    cluster = await ClusterProcesses.start({
      nodes: 2,
      replicas: 0,
      metaPeers: 1,
      tls,
      nodeFlags: REQUIRED,
    });
    await cluster.ask('tenant.create', { name: 'shop' });
    await cluster.ask('user.create', { tenant: 'shop', name: 'app', rules: '+@all ~key:*' });
    await cluster.ask('tenant.rotate-secret', { name: 'default' });
    const proxy = await cluster.startProxy(...REQUIRED, '--namespace', 'shop/default');
    ports = { node: cluster.nodes[0].port, proxy: proxy.port };
    await cachectl(['cert', 'create', '--dir', directory, '--user', 'shop:app']);
    // A renewal keeps the user.
    await cachectl(['cert', 'renew', '--dir', directory, '--name', 'shop.app']);
    await until(
      'the proxy serves',
      async () => (await ask(proxy.port, 'shop.app', 'GET key:0')) === '$-1',
    );
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it('rejects a client without one, and logs in only the enabled user that one names', async () => {
    for (const port of Object.values(ports)) {
      expect(await ask(port, undefined, 'PING')).toBe(
        '-NOAUTH this port requires a client certificate',
      );
      expect(await ask(port, 'shop.app', 'GET other')).toMatch(/^-NOPERM/);
      for (const name of ['member', 'shop', 'shop:gone', 'default', 'app']) {
        expect(await ask(port, name, 'GET key:0'), name).toMatch(/^-NOAUTH Authentication/);
      }
    }
  });

  it('works with ioredis, the SDK and redis-cli, directly and through a proxy', async () => {
    const tls = tlsOf('shop.app');
    const direct = new Cluster([{ host, port: ports.node }], { redisOptions: { tls } });
    const proxied = new Redis({ host, port: ports.proxy, tls });
    onTestFinished(() => [direct, proxied].forEach((client) => client.disconnect()));
    await Promise.all(KEYS.map((key) => direct.set(key, key)));
    await proxied.call('RESET');
    expect(await proxied.mget(KEYS)).toEqual(KEYS);
    await using cache = await connect({ seeds: [`${host}:${ports.node}`], tls, timeout: '20s' });
    expect((await cache.getMany(KEYS)).map(String)).toEqual(KEYS);
    if (redisServerIsMissing()) return;
    const { ca, cert, key } = filesOf('shop.app');
    const args = ['--tls', '--cacert', ca, '--cert', cert, '--key', key, '-p', String(ports.proxy)];
    const { stdout } = await promisify(execFile)('redis-cli', [...args, 'GET', 'key:1']);
    expect(stdout).toBe('key:1\n');
  });

  it('works with commands, by flags or a context', async () => {
    const environment = { XDG_CONFIG_HOME: directory, CACHECTL_TIMEOUT: '20s' };
    const run = async (...args: string[]) => cachectl(args, environment, { cwd: directory });
    const without = await run('kv', 'get', 'key:2', '--meta', cluster.meta, '--tls-ca', 'ca.crt');
    expect(without.stderr).toMatch(/requires a client certificate.*--tls-cert/s);
    await run('context', 'add', 'shop', '--meta', cluster.meta, ...flagsOf('shop.app'));
    expect(await run('kv', 'get', 'key:2')).toMatchObject({ exit: 0, out: 'key:2' });
    await cluster.ask('user.update', { tenant: 'shop', name: 'app', rules: '+@all ~*' });
    for (const { port } of cluster.nodes) {
      await until('the rules apply', async () =>
        (await ask(port, 'shop.app', 'DBSIZE')).startsWith(':'),
      );
    }
    expect((await run('export', 'shop.rdb')).output).toContain(`${KEYS.length} keys`);
  });

  it.each([
    ['disabled', () => cluster.ask('user.update', { tenant: 'shop', name: 'app', rules: 'off' })],
    ['deleted', () => cluster.ask('user.delete', { tenant: 'shop', name: 'app' })],
  ])('ends the login when the user is %s', async (state, change) => {
    await cluster.ask('user.update', { tenant: 'shop', name: 'app', rules: 'on +@all ~*' });
    const endings = [];
    for (const port of Object.values(ports)) {
      await until(
        'the user logs in',
        async () => (await ask(port, 'shop.app', 'PING')) === '+PONG',
      );
      const socket = connectSecurely({ host, port, ...tlsOf('shop.app') }).setEncoding('utf8');
      socket.write('PING\r\n');
      await once(socket, 'data');
      endings.push(socket.toArray());
    }
    await change();
    for (const ending of endings) expect((await ending).join('')).toContain(`was ${state}`);
    for (const port of Object.values(ports)) {
      expect(await ask(port, 'shop.app', 'GET key:0')).toMatch(/^-NOAUTH/);
    }
  });

  it('logs in a user of a redis.conf', async () => {
    const port = await freePort();
    const { ca, cert, key } = filesOf('member');
    const lines = [
      ...['port 0', `tls-port ${port}`, `bind ${host}`, 'tls-auth-clients-user CN'],
      ...[`tls-cert-file ${cert}`, `tls-key-file ${key}`, `tls-ca-cert-file ${ca}`],
      ...['requirepass secret', 'user app on +@all ~key:*', 'user shop off +@all ~*'],
    ];
    const file = join(directory, 'redis.conf');
    writeFileSync(file, lines.join('\n'));
    await using node = startCachectl(['node', 'start', '--redis-conf', file, '--memory', '64mb']);
    await node.line(/serves/);
    expect(await ask(port, undefined, 'PING')).toContain('requires a client certificate');
    expect(await ask(port, 'app', 'SET key:0 1')).toBe('+OK');
    expect(await ask(port, 'app', 'SET other 1')).toMatch(/^-NOPERM/);
    expect(await ask(port, 'shop', 'GET key:0')).toMatch(/^-NOAUTH/);
  });

  it.each([1, 2])('works on a standalone node with --processes %i', async (processes) => {
    const port = await freeStandalonePort(processes);
    const args = ['node', 'start', '--tls-listen', `${host}:${port}`, '--memory', '64mb'];
    await using node = startCachectl(
      [...args, '--processes', String(processes), ...flagsOf('member'), ...REQUIRED],
      { CACHECTL_SECRET: 'secret' },
    );
    await node.line(/serves/);
    expect(await ask(port, undefined, 'AUTH secret')).toContain('requires a client certificate');
    expect(await ask(port, 'app', 'SET a 1')).toMatch(/^-NOAUTH Authentication/);
    expect(await ask(port, 'app', 'AUTH secret')).toBe('+OK');
    expect(await ask(port, 'default', 'SET a 1')).toBe('+OK');
    if (processes > 1)
      expect(await exchange(port + 1, 'AUTH secret\r\n', /\n/)).toMatch(/^-WRONGPASS/);
    node.process.kill('SIGTERM');
    await node.ended();
  });
});
