/** The Prometheus metrics of real processes. */
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { cachectl, exchange, startCachectl } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const root = suiteDirectory();

async function ask(port: number, path: string, headers: Readonly<Record<string, string>> = {}) {
  return new Promise<{ status: number | undefined; type: string | undefined; body: string }>(
    (resolve, reject) => {
      const asked = request({ host: '127.0.0.1', port, path, headers }, (response) => {
        const { statusCode: status, headers: given } = response;
        text(response).then(
          (body) => resolve({ status, type: given['content-type'], body }),
          reject,
        );
      });
      asked.on('error', reject).end();
    },
  );
}

const SAMPLE = /^([a-zA-Z_:][\w:]*)(?:\{((?:[a-zA-Z_]\w*="(?:[^"\\\n]|\\[\\n"])*",?)*)\})? (\S+)$/;

/** Maps each series name with its labels to its value. Rejects what Prometheus would reject. */
function parse(page: string): ReadonlyMap<string, number> {
  const samples = new Map<string, number>();
  const families = new Set<string>();
  let family = '';
  for (const line of page.trimEnd().split('\n')) {
    const [, name] = /^# TYPE (\S+) (?:counter|gauge|histogram|summary)$/.exec(line) ?? [];
    if (name !== undefined) {
      expect(families, line).not.toContain(name);
      families.add((family = name));
    }
    if (line.startsWith('#')) continue;
    const [, series = '', labels = '', value] = SAMPLE.exec(line) ?? [];
    expect(series.startsWith(family) && series !== '', line).toBe(true);
    const key = `${series}{${labels}}`;
    expect(samples.has(key), line).toBe(false);
    const number = Number(value.replace('Inf', 'Infinity'));
    expect(Number.isNaN(number) && value !== 'NaN', line).toBe(false);
    samples.set(key, number);
  }
  return samples;
}

async function scrape(port: number, headers: Readonly<Record<string, string>> = {}) {
  const { status, body } = await ask(port, '/metrics', headers);
  expect(status, body).toBe(200);
  return parse(body);
}

/** Scrapes until the condition holds, because responses are cached briefly. */
async function scrapeUntil(port: number, isSo: (samples: ReadonlyMap<string, number>) => boolean) {
  let samples = await scrape(port);
  for (let attempt = 0; attempt < 300 && !isSo(samples); attempt++) {
    await sleep(100);
    samples = await scrape(port);
  }
  const seen = [...samples].filter(([name]) => /^cachectl_(?!command)/.test(name));
  expect(isSo(samples), seen.join('\n')).toBe(true);
  return samples;
}

describe('the metrics of a standalone node', () => {
  test('count client activity, in Prometheus and OpenMetrics formats', async () => {
    const [port, http] = [await freePort(), await freePort()];
    const at = ['--listen', `127.0.0.1:${port}`, '--http', `127.0.0.1:${http}`];
    await using node = startCachectl(['node', 'start', ...at, '--memory', '32mb']);
    await node.line(/serves/);
    const commands =
      'SET a 1\r\nGET a\r\nGET a\r\nGET b\r\nSET t x PX 1\r\nINCR t\r\nNOPE\r\nQUIT\r\n';
    await exchange(port, commands, Infinity);
    const samples = await scrapeUntil(http, (it) =>
      it.has(`cachectl_error_replies_total{code="ERR"}`),
    );
    expect(samples.get('cachectl_hits_total{tenant="default"}')).toBeGreaterThanOrEqual(2);
    expect(samples.get('cachectl_misses_total{tenant="default"}')).toBeGreaterThanOrEqual(1);
    expect(samples.get('cachectl_commands_total{command="get",family="string"}')).toBe(3);
    expect(samples.get('cachectl_operations_total{tenant="default",family="string"}')).toBe(6);
    expect(samples.get('cachectl_connections_accepted_total{}')).toBe(1);
    expect(samples.get('cachectl_memory_limit_bytes{}')).toBe(32 * 1024 ** 2);
    expect(samples.get('process_resident_memory_bytes{}')).toBeGreaterThan(1e6);

    const buckets = [...samples].filter(([name]) =>
      name.startsWith('cachectl_command_duration_seconds_bucket{command="get"'),
    );
    const counts = buckets.map(([, count]) => count);
    expect(counts).toEqual(counts.toSorted((one, other) => one - other));
    const count = samples.get('cachectl_command_duration_seconds_count{command="get"}');
    expect(count).toBeGreaterThan(0);
    expect(counts.at(-1)).toBe(count);
    // The client sent everything at once: one socket read, which is timed as a whole.
    expect(samples.get('cachectl_request_duration_seconds_count{command="get"}')).toBe(3);
    expect(samples.get('cachectl_request_duration_seconds_sum{command="set"}')).toBeGreaterThan(0);

    const open = await ask(http, '/metrics', { accept: 'application/openmetrics-text' });
    expect(open.type).toContain('application/openmetrics-text');
    expect(open.body).toMatch(/^# TYPE cachectl_hits counter\ncachectl_hits_total\{/m);
    expect(open.body.endsWith('\n# EOF\n')).toBe(true);
    parse(open.body);
    expect((await ask(http, '/healthz')).status).toBe(200);
    expect((await ask(http, '/readyz')).status).toBe(200);
    expect((await ask(http, '/readyz/copies')).status).toBe(200);
    expect((await ask(http, '/other')).status).toBe(404);
    // DNS rebinding: a web page whose host name resolves to this machine.
    expect((await ask(http, '/metrics', { host: 'page.example' })).status).toBe(401);
    node.process.kill('SIGTERM');
    expect((await node.ended()).exit).toBe(0);
  });

  test('require the token if one is set', async () => {
    const at = ['--listen', `127.0.0.1:${await freePort()}`, '--http', '127.0.0.1:0'];
    await using node = startCachectl(['node', 'start', ...at, '--memory', '32mb'], {
      CACHECTL_METRICS_TOKEN: 'scraper',
    });
    const http = Number((await node.line(/serves .* HTTP at 127\.0\.0\.1:(\d+)$/))[1]);
    expect((await ask(http, '/metrics')).status).toBe(401);
    expect((await ask(http, '/metrics', { authorization: 'Bearer wrong' })).status).toBe(401);
    await scrape(http, { authorization: 'Bearer scraper' });
    expect((await ask(http, '/healthz')).status).toBe(200);
  });

  test('fail startup with an error if their port is in use', async () => {
    const port = await freePort();
    const at = ['--listen', `127.0.0.1:${port}`, '--http', `127.0.0.1:${port}`];
    const { exit, stderr } = await cachectl(['node', 'start', ...at, '--memory', '32mb']);
    expect(exit).toBe(1);
    expect(stderr).toContain(`cannot listen on 127.0.0.1:${port}`);
    expect(stderr).toContain('--http');
  });
});

test('a cluster exports lease, lag and Raft metrics, and a node shows that it is cut off @all', async () => {
  const [meta, metaHttp] = [await freePort(), await freePort()];
  const place = `127.0.0.1:${meta}`;
  const own = ['--listen', place, '--peers', `m1=${place}`, '--http', `127.0.0.1:${metaHttp}`];
  const more = ['--data-dir', join(root, 'm1'), '--initial-nodes', '2', '--shards', '4'];
  await using peer = startCachectl(['meta', 'start', ...own, ...more]);
  await peer.line(/serves/);
  const ports = await Promise.all([freePort(), freePort(), freePort(), freePort()]);
  const startNode = (index: number) =>
    startCachectl([
      ...['node', 'start', '--name', `n${index + 1}`, '--zone', `z${index + 1}`],
      ...['--listen', `127.0.0.1:${ports[index]}`, '--http', `127.0.0.1:${ports[index + 2]}`],
      ...['--meta', place, '--memory', '32mb'],
    ]);
  await using first = startNode(0);
  await using second = startNode(1);
  await Promise.all([first.line(/serves/), second.line(/serves/)]);
  const http = ports[2];

  const samples = await scrapeUntil(
    http,
    (it) =>
      it.get('cachectl_lease_held{}') === 1 &&
      it.get('cachectl_shards{role="primary"}') === 2 &&
      it.get('cachectl_shards{role="replica"}') === 2,
  );
  const lags = [...samples].filter(([name]) => name.startsWith('cachectl_shard_lag_seconds{'));
  expect(lags).toHaveLength(4);
  expect(samples.get('cachectl_lease_remaining_seconds{}')).toBeGreaterThan(0);
  expect((await ask(http, '/readyz')).status).toBe(200);

  const ofPeer = await scrapeUntil(metaHttp, (it) => it.get('cachectl_nodes_alive{}') === 2);
  expect(ofPeer.get('cachectl_raft_term{}')).toBeGreaterThan(0);
  expect(ofPeer.get('cachectl_raft_leading{}')).toBe(1);
  expect(ofPeer.get('cachectl_raft_elections_won_total{}')).toBe(1);
  expect(ofPeer.get('cachectl_raft_syncs_total{}')).toBeGreaterThan(0);
  expect(ofPeer.get('cachectl_map_epoch{}')).toBeGreaterThan(0);
  expect(ofPeer.get('cachectl_nodes{state="up"}')).toBe(2);

  // Each key belongs to one node, and a redirect does not count as an operation.
  const writes = Array.from({ length: 20 }, (_, key) => `SET ${key} v\r\n`).join('');
  const write = async (index: number) => exchange(ports[index], `${writes}QUIT\r\n`, Infinity);
  await Promise.all([write(0), write(1)]);
  const done = 'cachectl_operations_total{tenant="default",family="string"}';
  const [one, other] = await Promise.all(
    [http, ports[3]].map(async (port) => scrapeUntil(port, (it) => it.has(done))),
  );
  expect((one.get(done) ?? 0) + (other.get(done) ?? 0)).toBe(20);

  const limit = ['tenant', 'update', 'default', '--max-qps', '2', '--meta', place];
  expect(await cachectl(limit)).toMatchObject({ exit: 0 });
  const refused = 'cachectl_quota_refusals_total{tenant="default",family="string"}';
  for (let attempt = 0; attempt < 100 && !(await scrape(http)).has(refused); attempt++) {
    await write(0);
    await sleep(100);
  }
  expect((await scrape(http)).get(refused)).toBeGreaterThan(0);

  await peer[Symbol.asyncDispose]();
  await scrapeUntil(
    http,
    (it) => it.get('cachectl_leader_reachable{}') === 0 && it.get('cachectl_lease_held{}') === 1,
  );
  expect([first, second].map(({ process }) => process.exitCode)).toEqual([null, null]);
  // With two witnesses, both are required.
  await second[Symbol.asyncDispose]();
  await scrapeUntil(http, (it) => it.get('cachectl_lease_held{}') === 0);
  expect((await ask(http, '/readyz')).status).toBe(503);
  expect((await ask(http, '/healthz')).status).toBe(200);
  expect(first.process.exitCode).toBeNull();
});
