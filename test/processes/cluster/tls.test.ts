/** Stock clients over TLS, in a cluster that also uses TLS internally. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectSecurely } from 'node:tls';
import { promisify } from 'node:util';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { afterAll, assert, beforeAll, expect, it } from 'vitest';
import { testFiles, type TestFiles } from '../../../src/base/runtime/node/tls/test-support.ts';
import { connect } from '../../../src/sdk/connect.ts';
import { cachectl, startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { glideOrNothing } from '../../harness/glide.ts';
import { redisPyIsMissing, runPython } from '../../harness/python.ts';
import { redisServerIsMissing } from '../../harness/redis-server.ts';
import { testDirectory } from '../../harness/directories.ts';

const run = promisify(execFile);
const host = '127.0.0.1';
/** These tests are not about latency, and share the machine. */
const TIMEOUT_MS = 30_000;
const KEYS = Array.from({ length: 100 }, (_, index) => `key:${index}`);

let files: TestFiles;
let cluster: ClusterProcesses;
let port: number;
let ca: Buffer;

beforeAll(async () => {
  files = await testFiles();
  ca = readFileSync(files.ca);
  const tls = ['--tls-cert', files.cert, '--tls-key', files.key, '--tls-ca', files.ca];
  cluster = await ClusterProcesses.start({
    nodes: 3,
    replicas: 1,
    metaPeers: 1,
    metaFlags: tls,
    nodeFlags: [...tls, '--tls-listen', `${host}:0`],
  });
  const { nodes } = await cluster.ask('node.list', {});
  port = nodes[0].tlsPort ?? 0;
});

afterAll(() => cluster[Symbol.asyncDispose]());

const connectIoredis = () => new Cluster([{ host, port }], { redisOptions: { tls: { ca } } });

const connectNodeRedis = async () =>
  createCluster({
    rootNodes: [{ url: `rediss://${host}:${port}` }],
    defaults: { socket: { tls: true, ca } },
  }).connect();

const connectGlide = async () =>
  glideOrNothing?.GlideClusterClient.createClient({
    addresses: [{ host, port }],
    useTLS: true,
    requestTimeout: TIMEOUT_MS,
    advancedConfiguration: {
      connectionTimeout: 9_000,
      tlsAdvancedConfiguration: { rootCertificates: ca },
    },
  });

const connectSdk = async () =>
  connect({ seeds: [`rediss://${host}:${port}`], tls: { ca }, timeout: TIMEOUT_MS });

it('ioredis', async () => {
  const client = connectIoredis();
  await Promise.all(KEYS.map((key) => client.set(key, `io ${key}`)));
  const values = await Promise.all(KEYS.map((key) => client.get(key)));
  expect(values).toEqual(KEYS.map((key) => `io ${key}`));
  client.disconnect();
});

it('node-redis', async () => {
  const client = await connectNodeRedis();
  await Promise.all(KEYS.map((key) => client.set(key, `nr ${key}`)));
  const values = await Promise.all(KEYS.map((key) => client.get(key)));
  expect(values).toEqual(KEYS.map((key) => `nr ${key}`));
  client.destroy();
});

const PYTHON_CALLS = `
import json, sys
from redis.cluster import RedisCluster
client = RedisCluster(host=sys.argv[1], port=int(sys.argv[2]), ssl=True, ssl_ca_certs=sys.argv[3])
for i in range(100): client.set(f"py:{i}", i)
print(json.dumps([int(client.get(f"py:{i}")) for i in range(100)]))`;

it.skipIf(redisPyIsMissing())('redis-py @all', async () => {
  const values = await runPython(PYTHON_CALLS, host, String(port), files.ca);
  expect(values).toEqual(Array.from({ length: 100 }, (_, index) => index));
});

it.skipIf(redisServerIsMissing())('redis-cli', async () => {
  const args = ['--tls', '--cacert', files.ca, '-c', '-p', String(port)];
  for (const key of KEYS.slice(0, 10)) {
    expect((await run('redis-cli', [...args, 'SET', key, 'cli'])).stdout).toBe('OK\n');
  }
});

it.skipIf(glideOrNothing === undefined)('valkey-glide', async () => {
  const client = await connectGlide();
  assert(client !== undefined);
  await Promise.all(KEYS.map((key) => client.set(key, `glide ${key}`)));
  const values = await Promise.all(KEYS.map((key) => client.get(key)));
  expect(values).toEqual(KEYS.map((key) => `glide ${key}`));
  client.close();
});

it('the SDK and the CLI', async () => {
  await using cache = await connectSdk();
  await Promise.all(KEYS.map((key) => cache.set(key, `sdk ${key}`)));
  const values = await cache.getMany(KEYS);
  expect(values.map(String)).toEqual(KEYS.map((key) => `sdk ${key}`));
  const ran = await cluster.cachectl('kv', 'get', 'key:7', '--tls-ca', files.ca);
  expect(ran).toMatchObject({ exit: 0, out: 'sdk key:7' });
});

it('a command without a CA is told to pass --tls-ca, with or without a token', async () => {
  const directory = testDirectory();
  await using peer = startCachectl([
    ...['meta', 'start', '--name', 'm1', '--listen', `${host}:0`, '--data-dir', directory],
    ...['--tls-cert', files.cert, '--tls-key', files.key, '--tls-ca', files.ca],
    ...['--tls-mode', 'require'],
  ]);
  const [, address] = await peer.line(/ serves (\S+)/);
  for (const environment of [{}, { CACHECTL_ADMIN_TOKEN: 'any' }]) {
    const { stderr } = await startCachectl(['status', '--meta', address], environment).ended();
    expect(stderr).toContain('the server requires TLS, and --tls-ca is not set');
    expect(stderr).not.toContain('CACHECTL_ADMIN_TOKEN');
  }
});

it('status and doctor reach nodes whose client ports are plaintext @all', async () => {
  const tls = ['--tls-cert', files.cert, '--tls-key', files.key, '--tls-ca', files.ca];
  const shape = { nodes: 2, replicas: 0, metaPeers: 1, metaFlags: tls, nodeFlags: tls };
  await using plain = await ClusterProcesses.start(shape);
  const ask = async (...args: string[]) => {
    const flags = ['--meta', plain.meta, '--tls-ca', files.ca, '--timeout', '2s', '--json'];
    return (await cachectl([...args, ...flags])).out;
  };
  await expect.poll(async () => ask('doctor')).toMatch(/"clocks?",\s*"\w+": "ok"/);
  await plain.kill(plain.metas[0]);
  const nodes = plain.nodes.map((node) => `${host}:${node.port}`).join(',');
  await expect.poll(async () => ask('status', '--nodes', nodes)).toContain('cache is serving');
});

it('certificates are renewed under load, and no call fails @all', async () => {
  const io = connectIoredis();
  const node = await connectNodeRedis();
  await using sdk = await connectSdk();
  const errors: unknown[] = [];
  let [isOver, calls] = [false, 0];
  const repeat = async (call: () => Promise<unknown>): Promise<void> => {
    while (!isOver) {
      await call().catch((error: unknown) => errors.push(error));
      calls++;
    }
  };
  const load = KEYS.slice(0, 3).flatMap((key) => [
    repeat(async () => io.set(key, 'io')),
    repeat(async () => node.set(key, 'node')),
    repeat(async () => sdk.set(key, 'sdk')),
  ]);
  const glide = await connectGlide();
  if (glide !== undefined) load.push(repeat(async () => glide.set('key:1', 'glide')));
  // New connections are opened throughout, too.
  load.push(
    repeat(async () => {
      await using late = await connectSdk();
      await late.get('key:1');
    }),
  );
  if (!redisPyIsMissing()) {
    load.push(repeat(async () => runPython(PYTHON_CALLS, host, String(port), files.ca)));
  }
  if (!redisServerIsMissing()) {
    const args = ['--tls', '--cacert', files.ca, '-c', '-e', '-p', String(port)];
    load.push(repeat(async () => run('redis-cli', [...args, 'SET', 'key:1', 'cli'])));
  }
  const shown = async (): Promise<string | undefined> => {
    const socket = connectSecurely({ host, port, ca });
    await once(socket, 'secureConnect');
    const serial = socket.getPeerX509Certificate()?.serialNumber;
    socket.destroy();
    return serial;
  };
  for (let renewal = 0; renewal < 3; renewal++) {
    const before = await shown();
    await files.renew();
    for (const { child } of [...cluster.metas, ...cluster.nodes]) child?.kill('SIGHUP');
    await expect.poll(shown).not.toBe(before);
    const enough = calls + 500;
    await expect.poll(() => calls, { timeout: 20_000 }).toBeGreaterThan(enough);
  }
  isOver = true;
  await Promise.all(load);
  glide?.close();
  io.disconnect();
  node.destroy();
  expect(errors).toEqual([]);
});
