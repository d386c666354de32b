/**
 * Runs every CLI command against the production shape, with an operator's environment. The tests
 * share one cluster and run in order. The last one fails if a command was not run.
 */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listCommands } from '../../scripts/docs/commands.ts';
import { testFiles } from '../../src/base/runtime/node/tls/test-support.ts';
import { startCachectl, type Started } from '../harness/cachectl.ts';
import { freeBasePort, freePort } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import { COLLECTIONS, largeCollections } from '../processes/transfer/data.ts';
import { startProduction } from './shapes.ts';
import { until } from '../harness/until.ts';

const FAILING_SCENARIO = `
version: 2
title: An expectation that cannot be met
lasts: 1s
cluster: { nodes: 1, replicas: 0 }
traffic: { shop: { client: plain, rate: 100/s, keys: 10, reads: 90% } }
phases: { calm: 0s }
expect: { calm: [failureRate >= 0.5] }
`;

const commands = (await listCommands()).map(({ id }) => id.replaceAll(':', ' '));
const notRun = new Set(commands);
const directory = mkdtempSync(join(tmpdir(), 'cachectl-cli-'));
let shape: Awaited<ReturnType<typeof startProduction>>;
let environment: Record<string, string>;

beforeAll(async () => {
  shape = await startProduction('--warm-restart');
  environment = {
    ...shape.cluster.credentials,
    CACHECTL_META: shape.cluster.meta,
    CACHECTL_TIMEOUT: '60s',
    XDG_CONFIG_HOME: directory,
  };
});

afterAll(async () => {
  await shape[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

type Variables = NodeJS.Dict<string>;

/** @param line arguments separated by spaces; `@` stands for the temporary directory */
function start(line: string, variables: Variables = {}): Started {
  const named = commands.filter((command) => `${line} `.startsWith(`${command} `));
  notRun.delete(named.toSorted((one, other) => other.length - one.length)[0]);
  const args = line.split(' ').map((arg) => arg.replace(/^@/, directory));
  return startCachectl(args, { ...environment, ...variables });
}

/** Checks the exit code, and returns standard output followed by standard error. */
async function run(line: string, variables: Variables = {}, code = 0): Promise<string> {
  await using command = start(line, variables);
  const { exit, out, stderr } = await command.ended();
  expect(exit, `cachectl ${line}\n${out}${stderr}`).toBe(code);
  return out + stderr;
}

/** Runs independent commands, and checks that each prints the expected text. */
async function show(texts: Record<string, string>, variables: Variables = {}): Promise<void> {
  for (const [line, text] of Object.entries(texts)) {
    expect(await run(line, variables), line).toContain(text);
  }
}

const asOwner = (): Variables => ({
  CACHECTL_TENANT: shape.account.owner.username,
  CACHECTL_SECRET: shape.account.owner.password,
});

/** Runs `node leave` with a Kubernetes API whose StatefulSet was scaled down to `replicas`. */
async function leave(pod: string, replicas: number): Promise<string> {
  const tls = await testFiles();
  const identity = { cert: readFileSync(tls.cert), key: readFileSync(tls.key) };
  await using api = createServer(identity, (_, response) => {
    response.end(JSON.stringify({ metadata: {}, spec: { replicas } }));
  });
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const account = { namespace: 'cache', token: 'token', 'ca.crt': readFileSync(tls.ca) };
  for (const [name, text] of Object.entries(account)) writeFileSync(join(directory, name), text);
  return await run(`node leave ${pod} --account @`, {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: `${(api.address() as AddressInfo).port}`,
  });
}

test('data commands', async () => {
  await run('kv set visits 41 --ttl 1h', asOwner());
  await show(
    {
      'kv incr visits': '42',
      'kv get visits': '42',
      'kv ttl visits --json': '"visits"',
      'why visits --json': '"type": "string"',
    },
    asOwner(),
  );
  await run('kv del visits', asOwner());
  await run('why visits', asOwner(), 3);
  // `bench` targets a cluster only if a flag names it.
  const load = '--requests 200 --keys 100 --warm-up 0ms --connections 2 --threads 1';
  await run(`bench --meta ${shape.cluster.meta} ${load}`, asOwner());
});

test('export and import', async () => {
  const asUser = { ...asOwner(), CACHECTL_TENANT: shape.account.login.username };
  await run('kv set exported value --ttl 1h', asUser);
  await using client = await shape.connect(shape.ports[0], shape.account.login);
  await client.exchange(largeCollections().map((words) => words.map(String)));
  await run('export @/shop.rdb', asUser);
  await run('kv del exported', asUser);
  expect(await run('import @/shop.rdb --verify', asUser, 5)).toContain('exported');
  await run('import @/shop.rdb --yes', asUser);
  await show(
    { 'import @/shop.rdb --verify': 'no differences', 'kv get exported': 'value' },
    asUser,
  );
  const proxy = `--address 127.0.0.1:${shape.ports[0]}`;
  const deletion = ['DEL', ...COLLECTIONS.map((type) => `large ${type}`)];
  expect(String(await client.ask(...deletion))).toBe(`:${COLLECTIONS.length}\r\n`);
  await run(`import @/shop.rdb --yes ${proxy}`, asUser);
  await run(`import @/shop.rdb --verify ${proxy}`, asUser);
  expect(String(await client.ask(...deletion))).toBe(`:${COLLECTIONS.length}\r\n`);
});

test('help and shell completion', async () => {
  const texts = { 'help kv get': 'cachectl kv get', 'autocomplete zsh': 'autocomplete script zsh' };
  await show(texts, { XDG_CACHE_HOME: directory });
});

test('commands that show the cluster', async () => {
  await show({
    status: 'n1',
    version: '0.3.0',
    'node list': 'n3',
    'node show n1': 'n1',
    'shard list': 'n2',
    'shard show 0': 'primary',
    'meta peers': 'leader',
    'event list': 'tenant.create',
    'event export': '"operation":"tenant.create"',
    'top --interval 500ms': 'n1',
    'hotkeys --json': '"data"',
    'slowlog --json': '"data"',
  });
  const { out } = await start('doctor --json', asOwner()).ended();
  expect(out).toContain('"result"');
  expect(out).not.toMatch(/"result": "failure"|cannot (be )?(reach|connect|quer)/i);
});

test('tenants, namespaces, users, tokens and objectives', async () => {
  writeFileSync(join(directory, 'users.acl'), 'user legacy on >legacy-password ~* +@read\n');
  await run('tenant create blog --max-memory 16mb');
  await run('tenant update blog --max-qps 4321');
  await run('tenant rotate-secret blog --yes');
  await run('tenant guardrail set blog max-ttl=7d --mode enforce');
  await run('namespace create blog drafts');
  await run('namespace update blog drafts --max-memory 4mb');
  await run('user create blog reader --rules +@read');
  await run('user update blog reader --rules ~posts:*');
  await run('user rotate-secret blog reader --yes');
  await run('user import blog @/users.acl');
  await run('token create deployer --role operator');
  await run('slo set blog --availability 99.9%');
  await show({
    'tenant list': 'blog',
    'tenant show blog --json': '4321',
    'tenant usage --json': '"data"',
    'tenant advice --json': '"data"',
    'tenant guardrail list blog': 'max-ttl',
    'namespace list blog': 'drafts',
    'namespace show blog drafts': 'drafts',
    'user list blog': 'legacy',
    'user show blog reader': '~posts:*',
    'token list': 'deployer',
    slo: 'blog',
  });
  await run('slo delete blog --yes');
  await run('token delete deployer --yes');
  await run('user delete blog reader --yes');
  await run('namespace delete blog drafts --yes');
  await run('tenant delete blog --yes');
  const { tenants } = await shape.cluster.ask('tenant.list', {});
  expect(tenants.map(({ name }) => name)).toEqual(['default', 'shop']);
});

test('manifests', async () => {
  writeFileSync(join(directory, 'cluster.yaml'), await run('manifest'));
  await show({ 'apply -f @/cluster.yaml --prune': 'No changes' });
});

test('configuration and rollouts', async () => {
  writeFileSync(join(directory, 'limits.yaml'), 'idle-timeout: 1h\n');
  await run('config apply limits -f @/limits.yaml --bake 10ms --gates restarts');
  await run('rollout status limits --wait');
  await run('config set limits idle-timeout=2h --bake 1h --gates restarts');
  await run('rollout pause limits');
  await run('rollout resume limits');
  await show({ 'config diff limits': '2h', 'config history limits': '2', 'config list': 'limits' });
  await run('rollout rollback limits');
  await show({ 'config get limits': '1h' });
  await run('config delete limits --yes');
});

test('contexts and certificates', async () => {
  await run(`context add prod --meta ${shape.cluster.meta} --save-token`);
  await run('context use prod');
  await show({ 'context list': 'prod', 'status --context prod': 'n1' });
  await using capture = start('sim capture --for 1s --context prod --tenant shop --json');
  const { out: scenario, stderr } = await capture.ended();
  expect(scenario, stderr).toContain('"proxies": 2');
  writeFileSync(join(directory, 'captured.json'), scenario);
  // The verdict depends on how much of the earlier tests' traffic the nodes still report.
  await using drill = start('sim drill @/captured.json --only hot-key-expires');
  const drilled = await drill.ended();
  expect(drilled.out, drilled.stderr).toMatch(/^hot-key-expires +shop +\d/m);
  await run('context remove prod');
  await run('cert create --dir @/certs --name billing --client');
  await run('cert renew --dir @/certs --name billing');
  await run('cert revoke @/certs/billing.crt --dir @/certs');
  await show({ 'cert show @/certs': 'billing' });
});

test('a node joins, gets shards and leaves', async () => {
  const { cluster } = shape;
  await using node = start(`node start --name pod-3 --tls-listen 127.0.0.1:${await freePort()}`);
  await node.line(/ serves /);
  const port = await freePort();
  await using _proxy = start(`proxy start --tls-listen 127.0.0.1:${port}`);
  // Clients give up after `WRONGPASS`, so a proxy must not answer that while it starts.
  await using client = await until('the proxy listens', async () => shape.connect(port));
  const { username, password } = shape.account.login;
  const verdict = await until('the proxy has loaded the users', async () => {
    const reply = String(await client.ask('AUTH', username, password));
    return !reply.startsWith('-LOADING') && reply;
  });
  expect(verdict).toBe('+OK\r\n');
  const value = 'x'.repeat(100_000);
  for (let key = 0; key < 100; key++) await client.ask('SET', `kept:${key}`, value);

  await run('rebalance --yes --throttle 1kb');
  const { moves } = await cluster.ask('move.list', {});
  const move = moves.find(({ phase }) => phase === 'copying' || phase === 'pending')?.id;
  await run(`move pause ${move}`);
  await show({ 'move list': 'pod-3' });
  await run(`move resume ${move}`);
  await run(`move abort ${move}`);
  for (const { id } of moves) await cluster.ask('move.abort', { move: id }).catch(() => {});
  await run('node drain pod-3 --wait');
  await run('node undrain pod-3');
  const { id, replica } = await shape.shard();
  await run(`failover ${id} --to ${replica.name} --wait`);
  await show({ 'receipt list': replica.name });
  await run(`shard split ${id}`);

  await leave('pod-3', 3);

  const spare = await cluster.addNode();
  await until('the spare node is registered', async () =>
    (await cluster.ask('node.list', {})).nodes.some(({ name }) => name === spare.name),
  );
  await cluster.stop(spare);
  cluster.nodes.pop();
  await run(`node remove ${spare.name} --yes`);
  for (let key = 0; key < 100; key++) {
    expect(String(await client.ask('STRLEN', `kept:${key}`))).toBe(':100000\r\n');
  }
});

test('meta peers and snapshots', async () => {
  await run('meta snapshot save @/cluster.snapshot');
  await show({ 'meta snapshot inspect @/cluster.snapshot': 'tenants' });
  const peers = `m9=127.0.0.1:${await freePort()}`;
  await run(`meta snapshot restore @/cluster.snapshot --name m9 --data-dir @/m9 --peers ${peers}`);

  const address = `127.0.0.1:${await freePort()}`;
  await using peer = start(
    `meta start --name m2 --listen ${address} --data-dir @/m2`,
    shape.cluster.tokensOf('meta'),
  );
  await peer.line(/ serves /);
  await run(`meta add m2 ${address}`);
  await until('m2 votes', async () => {
    const { peers: all } = await shape.cluster.ask('meta.peers', {});
    return all.some(({ name, isVoter }) => name === 'm2' && isVoter);
  });
  // With two voters, a stall of either one causes an election, which m2 may win.
  const { peers: voters } = await shape.cluster.ask('meta.peers', {});
  if (voters.some(({ name, role }) => name === 'm2' && role === 'leader'))
    await run('meta transfer-leader m1');
  await run('meta transfer-leader m2');
  await run('meta transfer-leader m1');
  await run('meta remove m2 --yes');
  expect(await run('meta set-lease 2s')).toContain('2s');
  expect(await run('meta set-failover --wait forever')).toContain('wait forever, failback on');
  expect(await run('meta set-failover --wait 10s')).toContain('wait 10s, failback on');
  expect(await run('upgrade finalize --yes')).toContain('feature version');
  // The metadata is already there. test/processes/meta migrates it between real stores.
  expect(await run('meta migrate --to embedded --yes', {}, 6)).toContain('already');
});

test('local commands are not affected by the environment of a cluster', async () => {
  await run('init staging --dir @/staging --hosts 127.0.0.1 --memory 64mb');
  await show({ 'sim list': 'raft' });
  await run('sim run raft --seed 1');
  await run('sim explore --runs 1 --out @');
  writeFileSync(join(directory, 'failing.yaml'), FAILING_SCENARIO);
  await run('sim run @/failing.yaml --failures @', {}, 1);
  const failure = readdirSync(directory).find((name) => name.startsWith('failure-'));
  await run(`sim replay @/${failure}`);
  await show({ [`sim explain @/${failure}`]: 'failureRate' });
  await run(`sim shrink @/${failure} --runs 1 --out @`);
  await run('sim live @/failing.yaml -- true');

  const port = await freeBasePort();
  await using dev = start(`dev --nodes 1 --meta 1 --replicas 0 --base-port ${port}`, {
    CACHECTL_META_TOKEN: 'another-token',
    CACHECTL_STORE: `etcd://127.0.0.1:${await freePort()}/cachectl`,
    CACHECTL_ANNOUNCE_PORT: `${await freePort()}`,
  });
  await dev.line(/n1/);
  await using client = await WireClient.to(port);
  await until('the local cluster serves', async () =>
    (await client.ask('SET', 'a', '1')).includes('OK'),
  );
  expect(String(await client.ask('CLUSTER', 'NODES'))).toContain(`127.0.0.1:${port}@`);
  dev.process.kill('SIGTERM');
  expect((await dev.ended()).exit).toBe(0);
});

test('the cluster stops, and a pod that is scaled down then keeps its shards', async () => {
  const { cluster } = shape;
  const flags = '--warm-restart --data-dir @/pod-0';
  await using node = start(
    `node start --name pod-0 --tls-listen 127.0.0.1:${await freePort()} ${flags}`,
  );
  await until('pod-0 has joined', async () => cluster.ask('node.show', { node: 'pod-0' }));
  expect(await run('cluster stop --yes --keep-running --force')).toMatch(/n1: saved \d+ key/);
  expect(await leave('pod-0', 0)).toContain('stopped with its cluster');
  node.process.kill('SIGTERM');
  expect((await node.ended()).exit).toBe(0);
});

test('every command was run, and no process has failed', () => {
  expect([...notRun], 'commands that need a `run` in this file').toEqual([]);
  expect(shape.failures()).toEqual([]);
});
