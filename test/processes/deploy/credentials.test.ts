/** Tokens are rotated, and a machine is locked out, in a cluster from a directory of 0.2.0. */
import { once } from 'node:events';
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectPlainly, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { parseEnv } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { askIdentity } from '../../../src/meta/group/index.ts';
import { createRuntime } from '../../../src/base/runtime/node/index.ts';
import { callerNetwork } from '../../../src/cli/tls/running-tls.ts';
import { cachectl, startCachectl, type Started } from '../../harness/cachectl.ts';
import { suiteDirectory } from '../../harness/directories.ts';
import { until } from '../../harness/until.ts';

const home = suiteDirectory();
const prod = join(home, 'prod');
/** The ports are fixed, so each run has addresses of its own. */
const HOSTS = [11, 12, 13].map(
  (last) => `127.${1 + ((process.pid >> 8) % 250)}.${process.pid % 256}.${last}`,
);
const [FIRST, SECOND, LEAVING] = HOSTS;
const MACHINES = { meta: HOSTS, node: [FIRST, SECOND], proxy: [LEAVING] };
type Role = keyof typeof MACHINES;

const own = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home, CACHECTL_TIMEOUT: '60s' };
const running = new Map<string, Started>();
const folderOf = (host: string): string => join(prod, 'machines', host);
const secretOf = (name: string): string => readFileSync(join(prod, 'secrets', name), 'utf8').trim();
const environmentIn = (folder: string, role: Role) =>
  z
    .record(z.string(), z.string())
    .parse(parseEnv(readFileSync(join(folder, `${role}.env`), 'utf8')));

async function run(args: readonly string[], exit = 0): Promise<string> {
  const ended = await cachectl(args, { ...own, CACHECTL_SECRET: secretOf('default') });
  expect(ended.exit, ended.output).toBe(exit);
  return ended.output;
}
const init = (args: readonly string[], exit = 0) =>
  run(['init', 'prod', '--dir', prod, '--yes', ...args], exit);
const untilHealthy = () =>
  until('the cluster is healthy', () => run(['status']), { timeoutMs: 90_000 });

async function start(role: Role, host: string, folder = folderOf(host)): Promise<Started> {
  const config = join(folder, `${role}.yaml`);
  const settings = z.record(z.string(), z.unknown()).parse(parse(readFileSync(config, 'utf8')));
  const flags = ['tls-cert', 'tls-key', 'tls-ca'].map(
    (name) => `--${name}=${join(folder, String(settings[name]))}`,
  );
  if (role === 'meta') flags.push(`--data-dir=${join(home, host)}`);
  const before = running.get(`${role} ${host}`);
  before?.process.kill('SIGTERM');
  await before?.ended();
  const started = startCachectl([role, 'start', '--config', config, ...flags], {
    ...own,
    ...environmentIn(folder, role),
  });
  running.set(`${role} ${host}`, started);
  return started;
}

async function restart(...roles: readonly Role[]): Promise<void> {
  for (const role of roles) {
    for (const host of MACHINES[role]) {
      await (await start(role, host)).line(/ serves /);
      await untilHealthy();
    }
  }
}

/** Whether the first meta peer takes this token, with the certificate in this machine's folder or none. */
function accepts(token: string, host?: string, folder = folderOf(host ?? '')): Promise<boolean> {
  const pair = host && { cert: join(folder, `${host}.crt`), key: join(folder, `${host}.key`) };
  const network = callerNetwork({ ca: join(prod, 'certs/ca.crt'), ...pair });
  const runtime = { ...createRuntime({ log: { level: 'silent' } }), network };
  return new Promise((resolve) => {
    const question = { address: { host: FIRST, port: 7500 }, token };
    askIdentity(runtime, question, 30_000, ({ kind }) => resolve(kind === 'identity'));
  });
}

/** A node's three kinds of client port. */
const PORTS = {
  checked: { host: FIRST, port: 7400 },
  unchecked: { host: SECOND, port: 7400 },
  plain: { host: SECOND, port: 7390 },
};

/** A connection for internal traffic, if a boot id from the disk of the leaving meta peer opens one. */
async function carrying(port: keyof typeof PORTS, host?: string): Promise<Socket | undefined> {
  const stored = readdirSync(join(home, LEAVING), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'));
  const ids = new Set(stored.join('').match(/(?<="bootId":")\w+/g));
  const read = (file: string) => readFileSync(join(prod, 'certs', file));
  const pair = host && { cert: read(`${host}.crt`), key: read(`${host}.key`) };
  const socket =
    port === 'plain'
      ? connectPlainly(PORTS.plain)
      : connect({ ...PORTS[port], ca: read('ca.crt'), ...pair });
  onTestFinished(() => void socket.destroy());
  for (const id of ids) {
    socket.write(`CARRY ${id} 0 2\r\n`);
    if (String(await once(socket, 'data')) === '+OK\r\n') return socket.on('error', () => {});
  }
  return undefined;
}

const carryingEverywhere = () =>
  Promise.all([carrying('checked'), carrying('unchecked'), carrying('plain')]);

describe('a cluster from the files of 0.2.0 @all', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    const hosts = [
      '--hosts',
      MACHINES.node.join(),
      '--meta-hosts',
      HOSTS.join(),
      '--proxy-hosts',
      LEAVING,
    ];
    await cachectl(
      ['init', 'prod', '--dir', prod, ...hosts, '--memory', '32mb', '--shards', '4'],
      own,
    );
    rmSync(join(prod, 'secrets/peer-token'));
    const lines = ['admin', 'join', 'metrics'].map(
      (name) => `CACHECTL_${name.toUpperCase()}_TOKEN=${secretOf(`${name}-token`)}\n`,
    );
    for (const host of HOSTS) writeFileSync(join(folderOf(host), 'meta.env'), lines.join(''));
    const unchecked = `tls-auth-clients: 'no'\nlisten: ${SECOND}:${PORTS.plain.port}\n`;
    appendFileSync(join(folderOf(SECOND), 'node.yaml'), unchecked);
    for (const role of ['meta', 'node', 'proxy'] as const)
      for (const host of MACHINES[role]) await start(role, host);
    await untilHealthy();
    await run(['meta', 'set-lease', '5s']);
    await run(['apply', '-f', join(prod, 'cluster.yaml'), '--yes']);
    await until('a key is written', () => run(['kv', 'set', 'greeting', 'hello']));
  }, 180_000);

  afterAll(async () => {
    await Promise.all([...running.values()].map(async (one) => one[Symbol.asyncDispose]()));
  });

  test('rotates its admin token, after which shared tokens need a member certificate', async () => {
    const old = secretOf('admin-token');
    await init(['--rotate', 'admin']);
    expect(await init(['--rotate', 'admin'], 6)).toContain('do not accept the new token');
    await restart('meta');
    expect([await accepts(old), await accepts(secretOf('admin-token.next'))]).toEqual([true, true]);
    await init(['--rotate', 'admin']);
    await restart('meta');
    expect(await accepts(secretOf('admin-token'))).toBe(true);
    for (const token of [old, secretOf('join-token')]) {
      expect([await accepts(token), await accepts(token, SECOND)]).toEqual([false, true]);
    }
  });

  test('rotates its peer and join tokens, and stays healthy between restarts', async () => {
    const names = ['peer', 'join'];
    const old = names.map((name) => secretOf(`${name}-token`));
    for (const roles of [['meta'], ['meta', 'node', 'proxy'], ['meta']] as const) {
      for (const name of names) await init(['--rotate', name]);
      await restart(...roles);
    }
    for (const token of old) expect(await accepts(token, SECOND)).toBe(false);
    expect(await run(['kv', 'get', 'greeting'])).toContain('hello');
  });

  test('locks a removed machine out, whether it runs or starts from its old files', async () => {
    const disk = join(home, 'disk');
    cpSync(folderOf(LEAVING), disk, { recursive: true });
    const read = () =>
      cachectl(
        [
          'kv',
          'get',
          'greeting',
          '--address',
          `${LEAVING}:7600`,
          '--tls-ca',
          join(disk, 'ca.crt'),
          '--timeout',
          '5s',
        ],
        {
          ...own,
          CACHECTL_SECRET: secretOf('default'),
        },
      );
    expect((await read()).out).toContain('hello');
    // Its old certificate is covered too.
    await init(['--renew']);
    const opened = await carryingEverywhere();
    expect(opened).not.toContain(undefined);
    expect(await init(['--remove', LEAVING])).toContain('Its certificate is revoked');
    const isListed = async () => (await run(['node', 'list'])).includes(LEAVING);
    await until('its proxy is gone', async () => !(await isListed()));
    await untilHealthy();
    expect((await read()).exit).not.toBe(0);
    await until('its connections close', () => opened.every((socket) => socket?.closed));
    expect(await carryingEverywhere()).toEqual([undefined, undefined, undefined]);
    expect(await carrying('checked', SECOND)).toBeDefined();

    await (await start('meta', FIRST)).line(/ serves /);
    await untilHealthy();
    const proxy = await start('proxy', LEAVING, disk);
    await until('it is refused', () => proxy.log.includes('its machine was removed'));
    expect([await isListed(), (await read()).exit === 0]).toEqual([false, false]);
    for (const token of Object.values(environmentIn(disk, 'meta'))) {
      expect([await accepts(token), await accepts(token, LEAVING, disk)]).toEqual([false, false]);
    }
    expect(await init(['--remove', LEAVING])).toContain('removed earlier');

    await init(['--add', '--proxy-hosts', LEAVING]);
    await start('proxy', LEAVING);
    await until('the address is a member again', async () => (await read()).exit === 0);
    // It reaches the node that asks for no certificate too.
    const throughProxy = ['--address', `${LEAVING}:7600`, '--tls-ca', join(disk, 'ca.crt')];
    for (const key of 'abcd') await run(['kv', 'set', key, 'one for each shard', ...throughProxy]);
  });
});
