/** Warm restarts of real processes. src/sim/worlds/warm-restart covers crashes and disk faults. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { startProduction } from '../../conformance/shapes.ts';
import { until } from '../../harness/until.ts';
import { startCachectl, type Started } from '../../harness/cachectl.ts';
import { freePort, freeStandalonePort } from '../../harness/redis-server.ts';
import { describeSampleData, writeSampleData } from '../../harness/sample-data.ts';
import { WireClient } from '../../harness/wire-client.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const SAMPLE_KEYS = 66;
const root = suiteDirectory();

/** A standalone node across restarts. */
class Node implements AsyncDisposable {
  readonly directory = join(mkdtempSync(join(root, 'node-')), 'my data');
  readonly file = join(this.directory, 'data.warm');
  readonly #started: Started[] = [];
  #client: WireClient | undefined;

  get client(): WireClient {
    return this.#client ?? expect.unreachable('the node was not started');
  }

  /** Each start uses new ports. */
  async spawn(...flags: string[]): Promise<{ port: number; started: Started }> {
    const port = await freeStandalonePort(3);
    const isWarm = flags.includes('--no-warm-restart') ? [] : ['--warm-restart'];
    const place = ['--listen', `127.0.0.1:${port}`, '--data-dir', this.directory];
    const started = startCachectl(['node', 'start', ...place, ...isWarm, ...flags]);
    this.#started.push(started);
    return { port, started };
  }

  async start(...flags: string[]): Promise<Started> {
    const { port, started } = await this.spawn(...flags);
    await started.line(/ serves /);
    this.#client = await WireClient.to(port);
    return started;
  }

  /** @returns the error message */
  async refuse(...flags: string[]): Promise<string> {
    const { exit, stderr } = await (await this.spawn(...flags)).started.ended();
    expect(exit, stderr).toBe(1);
    return stderr;
  }

  async ask(...request: string[]): Promise<string> {
    return String(await this.client.ask(...request)).trimEnd();
  }

  /** Writes until the memory is full. */
  async fill(): Promise<void> {
    for (let batch = 0; batch < 40; batch++) {
      const keys = Array.from({ length: 500 }, (_, at) => `key:${batch}:${at}`);
      await this.client.exchange(keys.map((key, at) => ['SET', key, 'x'.repeat(100 + 7 * at)]));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const started of this.#started) await started[Symbol.asyncDispose]();
  }
}

/** @returns the log */
async function stop(started: Started, code = 0): Promise<string> {
  started.process.kill('SIGTERM');
  const { exit, stderr } = await started.ended();
  expect(exit, stderr).toBe(code);
  return stderr;
}

describe('a standalone node', () => {
  test('keeps all types with their TTLs, and loads them only once', async () => {
    await using node = new Node();
    let started = await node.start();
    await writeSampleData(node.client);
    const before = await describeSampleData(node.client);
    expect(before).toHaveLength(SAMPLE_KEYS);
    await node.ask('SET', 'expiring', 'value', 'PX', '100');
    await node.ask('HSETEX', 'expiring fields', 'PX', '100', 'FIELDS', '1', 'field', 'value');
    expect(await node.refuse()).toContain('another process is using it');
    expect(await stop(started)).toContain('warm restart: saved');
    expect(statSync(node.file).mode & 0o777).toBe(0o600);

    started = await node.start();
    await until('keys expire', async () => (await node.ask('DBSIZE')) === `:${SAMPLE_KEYS / 2}`);
    expect(await describeSampleData(node.client)).toEqual(before);
    expect(await node.ask('FCALL', 'answer', '0')).toBe(':42');
    await started[Symbol.asyncDispose]();

    started = await node.start();
    expect(await describeSampleData(node.client)).toEqual([]);
    expect(await stop(started)).toContain('starting empty, because no clean stop');
  });

  test('saves on SHUTDOWN unless NOSAVE, and deletes a file that it does not load @all', async () => {
    await using node = new Node();
    const shutDown = async (started: Started, ...words: string[]): Promise<void> => {
      await node.ask('SET', 'key', 'old');
      await node.ask('SHUTDOWN', ...words);
      expect((await started.ended()).exit).toBe(0);
    };
    await shutDown(await node.start(), 'NOSAVE');
    expect(readdirSync(node.directory)).toEqual(['node.lock']);
    await shutDown(await node.start(), 'SAVE');
    expect(await stop(await node.start('--no-warm-restart'))).toContain(
      '--warm-restart is not set',
    );
    expect(readdirSync(node.directory)).toEqual(['node.lock']);
    await shutDown(await node.start());
    const started = await node.start('--max-downtime', '1ms');
    expect(await node.ask('DBSIZE')).toBe(':0');
    expect(await stop(started)).toMatch(/the node was down for .*, and --max-downtime is 1ms/);
  });

  test('starts empty from a truncated file, and fails if it cannot save @all', async () => {
    await using node = new Node();
    let started = await node.start();
    await writeSampleData(node.client);
    await stop(started);
    truncateSync(node.file, statSync(node.file).size - 5);
    started = await node.start();
    expect(await describeSampleData(node.client)).toEqual([]);
    rmSync(node.directory, { recursive: true });
    const log = await stop(started, 1);
    expect(log).toContain('the saved data is not used: the file is truncated');
    expect(log).toContain('the data was not saved');
  });

  test('keeps its file after failed starts, and restores a full node @all', async () => {
    await using node = new Node();
    const flags = ['--policy', 'noeviction', '--memory'];
    let started = await node.start(...flags, '24mb');
    await node.ask('SELECT', '3');
    await node.fill();
    expect(await node.ask('SET', 'more', 'x'.repeat(10_000))).toMatch(/^-OOM/);
    const size = await node.ask('DBSIZE');
    await stop(started);
    expect(await node.refuse(...flags, '12mb')).toContain('does not fit in 12mb');
    expect(await node.refuse(...flags, '24mb', '--databases', '2')).toContain('in database 3');
    expect(await node.refuse('--processes', '2')).toContain('saved with --processes 1');
    const port = await freePort();
    await using other = createServer().listen(port, '127.0.0.1');
    await once(other, 'listening');
    expect(await node.refuse(...flags, '24mb', '--http', `127.0.0.1:${port}`)).toContain('in use');

    started = await node.start(...flags, '24mb');
    await node.ask('SELECT', '3');
    expect(await node.ask('DBSIZE')).toBe(size);
    expect(await node.ask('CONFIG', 'GET', 'maxmemory')).toContain(`${24 * 1024 ** 2}`);
    await stop(started);
    started = await node.start('--memory', '12mb');
    expect(await stop(started)).toMatch(/dropped \d+ saved keys: they do not fit in --memory/);
  });

  test('is alive, but not ready, while it waits for its disk', async () => {
    await using node = new Node();
    mkdirSync(node.directory);
    // The node opens this file first, which blocks until the pipe has a reader.
    const pipe = `${node.file}.partial`;
    execFileSync('mkfifo', [pipe]);
    const http = `127.0.0.1:${await freePort()}`;
    const { started } = await node.spawn('--http', http);
    const statusOf = async (path: string) =>
      (await fetch(`http://${http}${path}`).catch(() => undefined))?.status;
    await expect.poll(async () => statusOf('/healthz'), { timeout: 30_000 }).toBe(200);
    expect(await statusOf('/readyz')).toBe(503);
    await readFile(pipe);
    await started.line(/ serves /);
    expect(await statusOf('/readyz')).toBe(200);
  });

  test('accepts a new process count, unless keys or libraries would be lost @all', async () => {
    await using node = new Node();
    const part = join(node.directory, 'processes', 'p1');
    mkdirSync(part, { recursive: true });
    {
      // As after `kill -9` of a parent, whose processes are still saving.
      const place = ['--listen', `127.0.0.1:${await freePort()}`, '--data-dir', part];
      await using orphan = startCachectl(['node', 'start', ...place, '--warm-restart']);
      await orphan.line(/ serves /);
      expect(await node.refuse()).toContain('another process is using it');
      await stop(orphan);
    }
    mkdirSync(join(node.directory, 'processes', 'p2'));
    const started = await node.start();
    await node.ask(
      'FUNCTION',
      'LOAD',
      "#!lua name=f\nredis.register_function('f', function() end)",
    );
    expect(await stop(started)).toContain('the saved data is not used: it has no keys');
    expect(await node.refuse('--processes', '2')).toContain('saved with --processes 1');
  });

  test('with several processes keeps its data, and accepts a new policy @all', async () => {
    await using node = new Node();
    const flags = ['--processes', '2', '--memory', '128mb'];
    let started = await node.start(...flags);
    await writeSampleData(node.client);
    const before = await describeSampleData(node.client);
    await node.ask('SHUTDOWN', 'SAVE');
    expect((await started.ended()).exit).toBe(0);
    expect(await node.refuse('--processes', '3')).toContain('Start with --processes 2');

    started = await node.start(...flags, '--policy', 'noeviction');
    expect(await describeSampleData(node.client)).toEqual(before);
    expect(await node.ask('FCALL', 'answer', '0')).toBe(':42');
    expect(await node.ask('INFO', 'memory')).toContain('maxmemory_policy:noeviction');
    await node.ask('SHUTDOWN', 'NOSAVE');
    expect((await started.ended()).exit).toBe(0);
    expect(readdirSync(node.directory)).toEqual(['node.lock']);
  });
});

test('the production shape keeps the data of each tenant when all its processes restart @all', async () => {
  await using shape = await startProduction('--warm-restart');
  const { cluster } = shape;
  // No node may be failed over on a busy machine.
  await cluster.ask('meta.set-lease', { leaseMs: 3000 });
  const jobs = await shape.createAccount({ isOneShard: true });
  const logins = [shape.account.login, jobs.login];
  const describeAll = async (): Promise<string[][]> =>
    Promise.all(
      logins.map(async (login) => {
        await using client = await shape.connect(shape.ports[0], login);
        return await describeSampleData(client);
      }),
    );
  for (const login of logins) {
    await using client = await shape.connect(shape.ports[0], login);
    await writeSampleData(client);
    await client.ask('SET', `of ${login.username}`, 'own');
  }
  const before = await describeAll();
  expect(before.map(({ length }) => length)).toEqual([SAMPLE_KEYS + 1, SAMPLE_KEYS + 1]);

  await cluster.untilHealthy();
  const { exit, output } = await cluster.cachectl('cluster', 'stop', '--yes');
  expect(exit, output).toBe(0);
  expect(output).toMatch(/n1: saved \d+ keys?\nn2: saved .*\nn3: saved .*\nStopped 3 nodes/);
  await until('the nodes exit', () => cluster.nodes.every(({ child }) => child?.exitCode === 0));
  const parts = [...cluster.metas, ...cluster.nodes, ...shape.proxies];
  for (const part of parts.toReversed()) await cluster.stop(part);

  await Promise.all(parts.map(async (part) => cluster.start(part)));
  await cluster.untilHealthy();
  expect(await until('the proxy serves', describeAll)).toEqual(before);
  await using client = await shape.connect(shape.ports[1], jobs.login);
  await until('the function runs', async () =>
    (await client.ask('FCALL', 'answer', '0')).includes(':42'),
  );
  await shape.switchShard();
  expect(await describeAll()).toEqual(before);
  await until('the quota counts the keys', async () => {
    const { usage } = await cluster.ask('tenant.show', { name: shape.account.tenant });
    return usage.bytes > 500_000;
  });
  expect(shape.failures()).toEqual([]);
});
