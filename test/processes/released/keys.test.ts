/** Keys that an earlier release saved give the replies that Redis gives after the same writes. */
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readStopped } from '../../../src/cli/serve/running-meta.ts';
import { cachectl, startCachectl, startNode } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { testDirectory } from '../../harness/directories.ts';
import { freeStandalonePort, redisServerIsMissing } from '../../harness/redis-server.ts';
import { expectSuccess, Sample, samplesAreMissing } from './samples.ts';

const WARM = ['--warm-restart', '--max-downtime', '0'];

function redisCli(port: number, input: string, ...flags: string[]): string {
  const args = ['-h', '127.0.0.1', '-p', `${port}`, '--no-raw', '--no-auth-warning', ...flags];
  return execFileSync('redis-cli', args, { input, encoding: 'utf8', timeout: 60_000 });
}

function expectReplies(sample: Sample, port: number, ...flags: string[]): void {
  const replies = redisCli(port, sample.text('reads.txt'), ...flags);
  // redis-cli prints the duration of a slow command.
  expect(replies.replaceAll(/^\([\d.]+s\)\n/gm, '')).toBe(sample.text('replies.txt'));
}

describe.skipIf(samplesAreMissing() || redisServerIsMissing())('the keys of 00c5a4a @all', () => {
  test.each([
    { directory: 'standalone', processes: 1, file: undefined },
    { directory: 'standalone-2', processes: 2, file: undefined },
    { directory: 'empty', processes: 1, file: 'export.rdb' },
  ])('are loaded from %j', async ({ directory, processes, file }) => {
    const sample = new Sample('00c5a4a');
    const port = await freeStandalonePort(2);
    const address = `127.0.0.1:${port}`;
    await using node = startCachectl([
      ...['node', 'start', '--listen', address, '--processes', `${processes}`, ...WARM],
      ...['--data-dir', sample.path(directory)],
    ]);
    await node.line(/ serves /);
    if (file !== undefined) {
      expectSuccess(await cachectl(['import', sample.path(file), '--address', address]));
    }
    expectReplies(sample, port);
    // After a kill, its processes would still write to the directory.
    node.process.kill('SIGTERM');
    await node.ended();
  });

  test('are loaded by a cluster that was stopped', async () => {
    const sample = new Sample('00c5a4a');
    const shape = { metaPeers: 1, nodes: 2, replicas: 1, nodeFlags: WARM };
    await using cluster = await ClusterProcesses.define(shape);
    cpSync(sample.path('stopped'), cluster.directory, { recursive: true });
    await cluster.start(...cluster.metas, ...cluster.nodes);
    await cluster.untilHealthy();
    const { port } = await cluster.startProxy();
    const as = (user: string) => ['--user', user, '--pass', sample.secret('stopped/shop.json')];
    await expect.poll(() => redisCli(port, 'TYPE text', ...as('shop'))).toBe('string\n');
    expectReplies(sample, port, ...as('shop'));
    expect(redisCli(port, 'TYPE waiting', ...as('shop/jobs'))).toBe('list\n');
    expect(redisCli(port, 'TYPE text')).toBe('string\n');
  });
});

describe.skipIf(samplesAreMissing() || redisServerIsMissing())('the keys of 8a6a72a1 @all', () => {
  test('are loaded into split shards, and from a backup', async () => {
    const sample = new Sample('8a6a72a1');
    const shape = { metaPeers: 1, nodes: 3, replicas: 1, nodeFlags: WARM };
    await using cluster = await ClusterProcesses.define(shape);
    for (const name of ['m1', 'n1', 'n2', 'n3']) {
      cpSync(sample.path(name), join(cluster.directory, name), { recursive: true });
    }
    await cluster.start(...cluster.metas, ...cluster.nodes);
    await cluster.untilHealthy();
    const { secret } = await cluster.ask('tenant.create', { name: 'copy' });
    const { port } = await cluster.startProxy();
    const as = (user: string) => {
      const [tenant] = user.split('/');
      return [
        '--user',
        user,
        '--pass',
        tenant === 'copy' ? secret : sample.secret(`${tenant}.json`),
      ];
    };
    await expect.poll(() => redisCli(port, 'FCALL kept 0', ...as('shop'))).toBe('"kept"\n');
    expect(redisCli(port, 'FCALL dropped 0', ...as('shop'))).toContain('Function not found');
    const restore = [
      'import',
      sample.path('shop.tar'),
      '--all-namespaces',
      '--tenant',
      'copy',
      '--yes',
    ];
    expectSuccess(
      await cachectl(restore, { CACHECTL_META: cluster.meta, CACHECTL_SECRET: secret }),
    );
    for (const tenant of ['shop', 'queue', 'copy']) expectReplies(sample, port, ...as(tenant));
    for (const tenant of ['shop', 'copy']) {
      expect(redisCli(port, 'TYPE waiting', ...as(`${tenant}/jobs`))).toBe('list\n');
      expect(redisCli(port, 'EXISTS cart:7', ...as(`${tenant}/carts`))).toBe('(integer) 1\n');
    }
  });

  test('are found by a program for its SDK', async () => {
    const sample = new Sample('8a6a72a1');
    await using node = await startNode();
    redisCli(node.port, sample.text('sdk-entries.txt'));
    expect(sample.run(['sdk.mjs', node.address])).toBe('');
  });
});

test('a standalone node writes metadata that every release with warm restarts can open @all', async () => {
  const directory = testDirectory();
  const flags = ['--listen', `127.0.0.1:${await freeStandalonePort(2)}`, '--processes', '2'];
  await using node = startCachectl(['node', 'start', ...flags, ...WARM, '--data-dir', directory]);
  await node.line(/ serves /);
  node.process.kill('SIGTERM');
  await node.ended();
  const { entries } = await readStopped(join(directory, 'processes', 'meta'));
  expect(JSON.stringify(entries)).toMatch(/featureVersion\W+2\b/);
});
