/** docs/production.md, followed with the files of deploy/: real processes, and no systemd. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { askPeers } from '../../harness/admin.ts';
import { cachectl, startCachectl, type Started } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';

const deploy = join(import.meta.dirname, '../../../deploy');
const units = readdirSync(deploy).filter((name) => name.endsWith('.service'));
const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;

test.runIf(hasSystemd).each(units)('systemd accepts %s', (unit) => {
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', join(deploy, unit)]);
  expect({ status, stderr: String(stderr) }).toEqual({ status: 0, stderr: '' });
});

test('at shutdown a proxy stops before the node, and both before the meta peer', () => {
  const outlivedBy = (role: string) =>
    /^After=.*/m
      .exec(readFileSync(join(deploy, `cachectl-${role}.service`), 'utf8'))?.[0]
      .match(/cachectl-\w+/g);
  expect(outlivedBy('proxy')).toEqual(['cachectl-meta', 'cachectl-node']);
  expect(outlivedBy('node')).toEqual(['cachectl-meta']);
});

test("the container's default command starts a node", async () => {
  const text = readFileSync(join(deploy, 'Containerfile'), 'utf8');
  const wordsOf = (name: string) =>
    JSON.parse(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1] ?? '[]') as string[];
  expect(wordsOf('ENTRYPOINT').at(-1)).toBe('cachectl');
  const port = await freePort();
  const args = wordsOf('CMD').map((word) => word.replace(':7400', `:${port}`));
  await using node = startCachectl(args, { CACHECTL_MEMORY: '32mb' });
  await node.line(/ serves /);
  node.process.kill('SIGTERM');
  expect((await node.ended()).exit).toBe(0);
});

describe('a cluster started from the files in deploy/ @all', () => {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-production-'));
  const ports = new Map<string, number>();
  const running = new Map<string, Started>();
  const operator = { XDG_CONFIG_HOME: directory, CACHECTL_TIMEOUT: '20s' };
  let secret = '';

  /** A file from deploy/ with its names and addresses edited as the page describes. */
  function settingsFor(name: string): string {
    const isPeer = name.startsWith('m');
    const address = (peer: string) => `127.0.0.1:${ports.get(peer)}`;
    const text = readFileSync(join(deploy, isPeer ? 'meta.yaml' : 'node.yaml'), 'utf8')
      .replace(/^name: .*$/m, `name: ${name}`)
      .replaceAll(/10\.0\.0\.([123]):7500/g, (_, number: string) => address(`m${number}`))
      .replace('10.0.0.11:7400', address(name))
      .replace('/var/lib/cachectl', join(directory, name))
      .replace('4gb', '32mb')
      .replace('zone: a', `zone: ${name}`);
    const file = join(directory, `${name}.yaml`);
    writeFileSync(file, text);
    return file;
  }

  async function start(name: string): Promise<void> {
    const role = name.startsWith('m') ? 'meta' : 'node';
    const variable = role === 'meta' ? 'CACHECTL_ADMIN_TOKEN' : 'CACHECTL_META_TOKEN';
    const started = startCachectl([role, 'start', '--config', settingsFor(name)], {
      [variable]: 'sesame',
    });
    running.set(name, started);
    await started.line(/ serves /);
  }

  async function restart(name: string): Promise<void> {
    const part = running.get(name);
    part?.process.kill('SIGTERM');
    expect((await part?.ended())?.exit).toBe(0);
    await start(name);
  }

  async function command(...args: readonly string[]): Promise<string> {
    const { exit, out, stderr } = await cachectl(args, { ...operator, CACHECTL_SECRET: secret });
    expect({ args, exit, stderr }).toMatchObject({ exit: 0 });
    return out;
  }

  async function untilHealthy(): Promise<void> {
    const addresses = ['m1', 'm2', 'm3'].map((peer) => ({
      host: '127.0.0.1',
      port: ports.get(peer) ?? 0,
    }));
    const look = async () => askPeers({ addresses, token: 'sesame' }, 'cluster.status', {});
    await until('the cluster is healthy', look, { isDone: ({ health }) => health === 'healthy' });
    await until('status succeeds', async () => cachectl(['status'], operator), {
      isDone: ({ exit }) => exit === 0,
    });
  }

  beforeAll(async () => {
    mkdirSync(directory, { recursive: true });
    const names = ['m1', 'm2', 'm3', 'n1', 'n2', 'n3'];
    for (const name of names) ports.set(name, await freePort());
    await Promise.all(names.map(start));
  });
  afterAll(async () => {
    await Promise.all([...running.values()].map(async (part) => part[Symbol.asyncDispose]()));
    rmSync(directory, { recursive: true, force: true });
  });

  test('is reachable through a context with its token, and its tenant gets a secret', async () => {
    const meta = ['m1', 'm2', 'm3'].map((name) => `127.0.0.1:${ports.get(name)}`).join(',');
    const added = await cachectl(['context', 'add', 'prod', '--meta', meta, '--save-token'], {
      ...operator,
      CACHECTL_ADMIN_TOKEN: 'sesame',
    });
    expect(added.stderr).toContain("The current context is now 'prod'");
    await untilHealthy();
    await command('rebalance', '--yes', '--wait');
    secret = (await command('tenant', 'rotate-secret', 'default', '--yes')).trim();
    // Through the context: no node address is given.
    await until(
      'a secret is required',
      async () => (await cachectl(['kv', 'get', 'greeting'], operator)).exit === 1,
    );
    await command('kv', 'set', 'greeting', 'hello', '--tenant', 'default');
  });

  test('keeps its data through a rolling upgrade', async () => {
    for (const name of ['m1', 'm2', 'm3']) {
      await restart(name);
      await untilHealthy();
    }
    await command('node', 'drain', 'n1', '--wait');
    await restart('n1');
    await command('node', 'undrain', 'n1');
    await untilHealthy();
    await command('rebalance', '--wait', '--yes');
    expect(await command('kv', 'get', 'greeting', '--tenant', 'default')).toBe('hello');
  });
});
