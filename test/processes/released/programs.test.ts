/** The files and names that programs and scripts of earlier releases depend on. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import manifest from '../../../package.json' with { type: 'json' };
import { readContexts } from '../../../src/cli/admin/contexts.ts';
import { ClusterDirectory } from '../../../src/cli/setup/cluster-directory.ts';
import { MemoryCache } from '../../../src/memory/index.ts';
import { META_METRICS } from '../../../src/meta/index.ts';
import { NODE_METRICS } from '../../../src/node/index.ts';
import { CacheClient, codecs, connect, DEFAULTS } from '../../../src/sdk/connect.ts';
import { readFailure } from '../../../src/sim/host/index.ts';
import { parseScenarioFile, WORLDS } from '../../../src/sim/index.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { WireClient } from '../../harness/wire-client.ts';
import { expectSuccess, Sample, samplesAreMissing } from './samples.ts';

/** Metrics that need a sampled request, followers or objectives. They are only looked up. */
const CONDITIONAL = /command_duration|request_duration|follower_lag|objective_/;
const names = z.array(z.string()).default([]);
const exportsSchema = z.strictObject({
  ...{ sdk: names, sim: names, otel: names, client: names, memory: names, codecs: names },
  entries: z.record(z.string(), names).optional(),
  defaults: z.looseObject({}).default({}),
});
const lost = (list: readonly string[], from: object) => list.filter((name) => !(name in from));

async function importEntry(entry: string): Promise<object> {
  const paths: Record<string, string | { default: string }> = manifest.exports;
  const built = z.object({ default: z.string() }).parse(paths[entry.replace('cachectl', '.')]);
  const loaded: unknown = await import(
    built.default.replace(/^\.\/dist(.*)\.js$/, '../../../src$1.ts')
  );
  return z.looseObject({}).parse(loaded);
}

describe.skipIf(samplesAreMissing())('still supported @all', () => {
  test.each(['a0fac94', '6de3ecd', '00c5a4a', '8a6a72a1'] as const)(
    '%s: exports',
    async (release) => {
      const recorded = exportsSchema.parse(JSON.parse(new Sample(release).text('exports.json')));
      const { sdk, sim, otel } = recorded;
      const { entries = { cachectl: sdk, 'cachectl/sim': sim, 'cachectl/otel': otel } } = recorded;
      for (const [entry, list] of Object.entries(entries)) {
        expect(lost(list, await importEntry(entry)), entry).toEqual([]);
      }
      expect(lost(recorded.client, CacheClient.prototype)).toEqual([]);
      expect(lost(recorded.memory, MemoryCache.prototype)).toEqual([]);
      expect(lost(recorded.codecs, codecs)).toEqual([]);
      expect(DEFAULTS).toMatchObject(recorded.defaults);
    },
  );

  test.each(['6de3ecd', '00c5a4a', '8a6a72a1'] as const)('%s: Redis commands', async (release) => {
    await using node = await startCacheNode();
    await using client = await WireClient.to(node.port);
    const listed = String(await client.ask('COMMAND', 'LIST')).split('\r\n');
    const recorded = new Sample(release).lines('commands.txt');
    expect(recorded.filter((name) => !listed.includes(name))).toEqual([]);
  });

  test.each(['a0fac94', '6de3ecd'] as const)('%s: the write-behind journal', async (release) => {
    const behind = { journal: new Sample(release).path('journal') };
    await using node = await startCacheNode();
    const seeds = [`127.0.0.1:${node.port}`];
    await using cache = await connect({ seeds, timeout: '60s', connectTimeout: '60s' });
    const saved = new Map<string, unknown>();
    const save = (writes: Iterable<readonly [string, unknown]>) => {
      for (const [key, value] of writes) saved.set(key, value);
    };
    const store = cache.store({ load: () => undefined, save, write: 'behind', behind });
    await store.flush();
    await store.close();
    expect(Object.fromEntries(saved)).toStrictEqual({
      'user:1': { name: 'Ada', since: 1816 },
      'user:2': { name: 'Łódź ☃' },
      'user:3': undefined,
    });
  });

  test.each([
    ['a0fac94', 'home/.config/cachectl/contexts.json'],
    ['8a6a72a1', 'contexts.json'],
  ] as const)('%s: contexts', (release, file) => {
    const path = new Sample(release).path(file);
    expect(readContexts(path)).toEqual(JSON.parse(readFileSync(path, 'utf8')));
  });

  test.each([
    ['a0fac94', 15],
    ['6de3ecd', 18],
    ['00c5a4a', 1],
    ['8a6a72a1', 2],
  ] as const)('%s: %i scenario files', (release, count) => {
    const sample = new Sample(release);
    const files = globSync(['scenarios/*', 'captured.yaml', 'scenario.yaml'], {
      cwd: sample.path(),
    });
    const scenarios = files.map((file) =>
      parseScenarioFile(sample.text(file), file, WORLDS).resolve(1),
    );
    expect(scenarios).toHaveLength(count);
  });

  test('8a6a72a1: a program for simulate, and its replay token', () => {
    const sample = new Sample('8a6a72a1');
    const [token] = sample.lines('replay-token.txt');
    expect(sample.run(['service.mjs'], { CACHECTL_SIM_REPLAY: token })).toMatch(/^7@/);
  });

  test.each([
    ['a0fac94', 'failure-no-loss-f05da524.json'],
    ['8a6a72a1', 'failure-expectation-f56aad58.json'],
  ] as const)('%s: the saved failure', (release, file) => {
    const path = new Sample(release).path(file);
    expect(readFailure(path).failure).toMatchObject(JSON.parse(readFileSync(path, 'utf8')));
  });

  const WITH_INIT = ['00c5a4a', '8a6a72a1'] as const;
  test.each(WITH_INIT)(
    '%s: the folder of init starts a cluster, which has all metrics',
    async (release) => {
      const sample = new Sample(release);
      const inventory = new ClusterDirectory(sample.path('init'), 'deploy').inventory();
      expect({ ...inventory, version: 1 }).toMatchObject(
        JSON.parse(sample.text('init/machines/inventory.json')),
      );
      // The sample has no certificates and no secrets.
      const machineFolder = sample.path('init/machines/127.0.0.1');
      expectSuccess(
        await cachectl(['cert', 'create', '--dir', machineFolder, '--name', '127.0.0.1']),
      );
      for (const file of globSync(`${machineFolder}/*.env`)) {
        const tokens = readFileSync(file, 'utf8').replaceAll(/(JOIN|META)_TOKEN=/g, '$&join');
        writeFileSync(file, tokens.replaceAll(/(ADMIN|METRICS)_TOKEN=/g, '$&$1'));
      }
      for (const name of ['default', 'app']) {
        writeFileSync(sample.path('init/secrets', name), `the-secret-of-${name}`);
      }
      const [cert, key, ca] = ['127.0.0.1.crt', '127.0.0.1.key', 'ca.crt'].map(
        (name) => `${machineFolder}/${name}`,
      );
      await using cluster = await ClusterProcesses.start({
        ...{ machineFolder, tls: { cert, key, ca }, adminToken: 'ADMIN', hasMetrics: true },
        ...{ metaPeers: 1, nodes: 2, replicas: 1, nodeFlags: ['--warm-restart'] },
        metaFlags: ['--http', '127.0.0.1:0'],
      });
      expectSuccess(await cluster.cachectl('apply', '-f', sample.path('init/cluster.yaml')));
      const proxy = await cluster.startProxy();
      // For `cachectl_previous_process_died`.
      await cluster.kill(proxy);
      await cluster.start(proxy);
      await using client = await WireClient.overTls(proxy.port, readFileSync(ca));
      const reply = async (...request: string[]) => String(await client.ask(...request));
      await expect.poll(async () => reply('AUTH', 'app', 'the-secret-of-app')).toBe('+OK\r\n');
      await expect.poll(async () => reply('SET', 'key', 'value')).toBe('+OK\r\n');
      // A node counts only the operations of its own clients.
      for (const { port } of cluster.nodes) {
        await using direct = await WireClient.overTls(port, readFileSync(ca));
        const login = async () => String(await direct.ask('AUTH', 'app', 'the-secret-of-app'));
        await expect.poll(login).toBe('+OK\r\n');
        await direct.ask('SET', 'key', 'value');
      }

      const scrape = async (port: number | string) => {
        const options = { ca: readFileSync(ca), headers: { authorization: 'Bearer METRICS' } };
        const page = new Promise<IncomingMessage>((resolve, reject) => {
          get(`https://127.0.0.1:${port}/metrics`, options, resolve).on('error', reject);
        });
        return text(await page);
      };
      const [n1, n2, ofProxy] = cluster.metricsPorts;
      // Either node may have served the request.
      const ports = { node: [n1, n2], proxy: [ofProxy], meta: [new URL(cluster.consoleUrl).port] };
      const declared = [...NODE_METRICS, ...META_METRICS].map(
        ({ name, type }) => `${name} ${type}`,
      );
      for (const [role, ofRole] of Object.entries(ports)) {
        const missing = async () => {
          const page = (await Promise.all(ofRole.map(scrape))).join('');
          return sample
            .lines(`metrics-${role}.txt`)
            .filter((one) =>
              CONDITIONAL.test(one) ? !declared.includes(one) : !page.includes(`# TYPE ${one}\n`),
            );
        };
        await expect.poll(missing, { message: role }).toEqual([]);
      }
      const known = [...declared, await scrape(ofProxy)].join(' ').split(/\s/);
      expect(sample.lines('metrics-rare.txt').filter((name) => !known.includes(name))).toEqual([]);
    },
  );
});
