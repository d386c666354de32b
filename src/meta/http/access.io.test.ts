/** Every route and RPC operation, generated from the table of operations, with every role. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { bootFingerprint, METADATA_KEYS, ROLES } from '../../model/index.ts';
import { MetricsPage } from '../../observe/http/metrics-page.ts';
import { RpcClient, type RpcOutcome } from '../../rpc/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { OPERATIONS, type Operation } from '../admin/index.ts';
import { NODE_METHODS } from '../controller/index.ts';
import { IDENTITY_METHOD } from '../group/index.ts';
import { readMetaMetrics, type MetaPeer } from '../index.ts';
import type { Transaction } from '../store/index.ts';
import { put } from '../store/test-support.ts';
import { startHttp, type RunningHttp } from './server.ts';
import { ANYWHERE, BOOT_ID, HeardNodes, openPeer } from './test-support.ts';
import { until } from '../../../test/harness/until.ts';

const CLUSTER_TOKEN = 'the-cluster-token';
const directory = mkdtempSync(join(tmpdir(), 'cachectl-access-'));
const runtime = createRuntime({ dataDirectory: directory, log: { level: 'silent' } });
/** Credentials, and the prefixes of their stored hashes. */
const secrets = [CLUSTER_TOKEN, BOOT_ID, 'scrypt$', 'sha256$'];

let peer: MetaPeer;
let http: RunningHttp;
let nodes: HeardNodes;

beforeAll(async () => {
  peer = await openPeer(runtime, { token: CLUSTER_TOKEN });
  await new Promise((resolve) => peer.listen(resolve));
  const about = { role: 'meta', version: '1', token: undefined, death: undefined } as const;
  const metrics = new MetricsPage(() => readMetaMetrics(peer), about);
  http = await startHttp(peer, { listen: ANYWHERE, version: '1', metrics, token: CLUSTER_TOKEN });
  nodes = new HeardNodes(runtime, peer, CLUSTER_TOKEN);
  await nodes.register('n1');
  await nodes.register('n2');
  await until('shards are placed', () => peer.state.map.shards.length > 0);
  await create('tenant.create', { name: 'shop' });
  await create('tenant.create', { name: 'blog' });
  await create('tenant.rotate-secret', { name: 'shop', overlapMs: 60_000 });
  await create('user.create', { tenant: 'shop', name: 'shop', rules: '+@all' });
  await admin('user.create', { tenant: 'shop', name: 'own', rules: '>chosen-password' });
  secrets.push('chosen-password');
  await admin('config.apply', { name: 'shop', values: { 'max-value-size': '1mb' } });
  // Error budgets also store boot IDs, nested in their records.
  await commit([put('test/nested', { nodes: [{ bootId: BOOT_ID }] })]);
});

afterAll(async () => {
  nodes.close();
  await http.close();
  await new Promise<void>((resolve) => peer.stop(resolve));
  rmSync(directory, { recursive: true });
});

async function admin(method: string, input: object): Promise<unknown> {
  const outcome = await new Promise<RpcOutcome>((done) => peer.call(method, input, 5000, done));
  if (!outcome.ok) throw outcome.error;
  return outcome.body;
}

/** Runs an operation that returns a new secret. */
async function create(method: string, input: object): Promise<string> {
  const { secret } = z.object({ secret: z.string() }).parse(await admin(method, input));
  await until('the state is current', () => peer.state.revision === peer.store.view().revision);
  secrets.push(secret, ...peer.state.adminTokens.keys());
  return secret;
}

async function commit(changes: Transaction['changes']): Promise<void> {
  await new Promise((done) => peer.store.commit({ compares: [], changes }, 5000, done));
}

async function send(token: string, path: string, method = 'GET', body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const content = body === undefined ? {} : { body: JSON.stringify(body) };
  return fetch(`http://127.0.0.1:${http.address.port}${path}`, { method, headers, ...content });
}

async function rpc(token: string, method: string, body: object): Promise<RpcOutcome> {
  const client = new RpcClient(runtime, {
    addresses: [peer.address],
    token,
    connectTimeoutMs: 5000,
  });
  const outcome = await new Promise<RpcOutcome>((done) => client.call(method, body, 5000, done));
  client.close();
  return outcome;
}

/** Reads a stream until it contains `last`, or ends. */
async function readUntil({ body }: Response, last: string): Promise<string> {
  let text = '';
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes(last)) break;
  }
  return text;
}

const SAMPLES: Readonly<Record<string, unknown>> = {
  ...{ name: 'shop', tenant: 'shop', document: 'shop', node: 'n1', shard: 0, move: 1 },
};

const inPath = ({ path }: Operation): string[] =>
  Array.from(path.matchAll(/\{(\w+)\}/g), ([, field]) => field);

const inputOf = (operation: Operation): object =>
  Object.fromEntries(inPath(operation).map((field) => [field, SAMPLES[field]]));

const pathOf = ({ path }: Operation): string =>
  path.replaceAll(/\{(\w+)\}/g, (_match, field: string) => String(SAMPLES[field]));

const secretsIn = (text: string): string[] => secrets.filter((secret) => text.includes(secret));

const OTHER_ROUTES = ['/metrics', '/openapi.json', '/v1/watch'];
const CALLERS = ROLES.flatMap((role) => [{ role }, { role, tenant: 'shop' }]).filter(
  (caller) => caller.role !== ('tenant' in caller ? 'join' : 'admin'),
);

describe('no response contains a secret', () => {
  test.each(CALLERS)('for %j', async (caller) => {
    const name = Object.values(caller).join('-');
    const token = await create('token.create', { name, ...caller });
    const answers = new Map<string, string>();
    // An admin's writes would delete what later calls need, or return a secret by design.
    const isWalked = ({ isWrite }: Operation) => !isWrite || caller.role !== 'admin';
    for (const operation of OPERATIONS.filter(isWalked)) {
      const body = operation.method === 'GET' || operation.method === 'DELETE' ? undefined : {};
      const response = await send(token, pathOf(operation), operation.method, body);
      answers.set(`HTTP ${operation.name}`, await response.text());
      const outcome = await rpc(token, operation.name, inputOf(operation));
      const text = JSON.stringify(outcome.ok ? outcome.body : [outcome.error.message, outcome]);
      answers.set(`RPC ${operation.name}`, text);
    }
    for (const method of [...NODE_METHODS, IDENTITY_METHOD]) {
      answers.set(`RPC ${method}`, JSON.stringify(await rpc(token, method, {})));
    }
    for (const path of ['/metrics', '/openapi.json', '/healthz']) {
      answers.set(path, await (await send(token, path)).text());
    }
    const last = `id: ${peer.store.view().revision}\n`;
    answers.set('/v1/watch', await readUntil(await send(token, '/v1/watch?from=0'), last));
    for (const [source, text] of answers) expect(secretsIn(text), source).toEqual([]);
    const shown = [...answers].filter(([, text]) => text.includes(bootFingerprint(BOOT_ID)));
    const expected = ['HTTP node.list', 'RPC cluster.status', '/v1/watch'];
    expect(shown.map(([source]) => source)).toEqual(
      'tenant' in caller || caller.role === 'join' ? [] : expect.arrayContaining(expected),
    );
  });

  test('and a snapshot has hashes, but no credential', async () => {
    const text = JSON.stringify(await admin('meta.snapshot', {}));
    expect(text).toContain('scrypt$');
    expect(text).not.toContain(BOOT_ID);
  });
});

/** The path with one character percent-encoded, for each of its letters. */
const spellingsOf = (path: string): string[] =>
  Array.from(path.matchAll(/[a-z]/g), ({ index, 0: letter }) => {
    const code = letter.charCodeAt(0).toString(16);
    return `${path.slice(0, index)}%${code}${path.slice(index + 1)}`;
  });

test('a route is authorized the same way however its path is percent-encoded', async () => {
  const token = await create('token.create', { name: 'blog', role: 'admin', tenant: 'blog' });
  const reads = OPERATIONS.filter(({ isWrite }) => !isWrite).map(pathOf);
  for (const path of [...OTHER_ROUTES, ...reads]) {
    const spellings = OTHER_ROUTES.includes(path)
      ? spellingsOf(path)
      : spellingsOf(path).slice(0, 2);
    for (const spelling of [path, ...spellings]) {
      expect((await send(token, spelling, 'HEAD')).status, spelling).toBe(403);
    }
  }
  expect((await send(token, '/v1/%74enants/blog')).status).toBe(200);
});

test('only an admin can have a peer connect to a store', async () => {
  const token = await create('token.create', { name: 'prober', role: 'operator' });
  const outcome = await rpc(token, IDENTITY_METHOD, { reach: 'embedded' });
  expect(outcome).toMatchObject({ error: { code: 'ERR_CACHECTL_FORBIDDEN' } });
});

describe('an open stream ends', () => {
  test('when its token is deleted, and sends no later changes', async () => {
    const stream = await send(
      await create('token.create', { name: 'a', role: 'viewer' }),
      '/v1/watch',
    );
    await admin('tenant.create', { name: 'earlier' });
    await admin('token.delete', { name: 'a' });
    await admin('tenant.create', { name: 'later' });
    const text = await readUntil(stream, 'later');
    expect([text.includes('earlier'), text.includes('later')]).toEqual([true, false]);
  });

  test('when its token expires, even if it is idle', async () => {
    const token = await create('token.create', { name: 'b', role: 'viewer', lifetimeMs: 60_000 });
    const stream = await send(token, '/v1/watch?prefix=nothing');
    const expired = { ...peer.tokens.holderOf(token), endsAtMs: Date.now() };
    await commit([put(METADATA_KEYS.adminToken('b'), expired)]);
    expect(await stream.text()).toContain('changes after');
    expect((await send(token, '/v1/%77atch')).status).toBe(401);
  });
});

describe('a deleted tenant', () => {
  test('leaves nothing behind for a new tenant of the same name', async () => {
    const tenant = 'gone';
    await create('tenant.create', { name: tenant });
    const token = await create('token.create', { name: 'ci', role: 'admin', tenant });
    await create('tenant.rotate-secret', { name: tenant, overlapMs: 60_000 });
    await create('user.create', { tenant, name: 'u', rules: '+@all' });
    await admin('namespace.create', { tenant, name: 'carts' });
    const rules = { 'max-value-size': { value: '1mb', mode: 'warn' } };
    await admin('guardrail.set', { tenant, rules });
    await admin('guardrail.set', { tenant, namespace: 'carts', rules });
    await admin('objective.set', { tenant, objectives: [{ kind: 'availability', target: 0.99 }] });
    const nowMs = Date.now();
    const loss = { kind: 'memory', count: 1, sinceMs: nowMs, lastMs: nowMs, toldMs: nowMs };
    await commit([
      put(METADATA_KEYS.hotKey(tenant, 'k'), { tenant, key: 'k', sinceMs: nowMs }),
      put(METADATA_KEYS.loss(tenant, 'memory'), { tenant, ...loss, nodes: [] }),
    ]);
    await admin('tenant.delete', { name: tenant });
    const left = peer.store.view().list('');
    const mentions = left.filter(({ key, value }) => `${key} ${value}`.includes(tenant));
    expect(mentions.filter(({ key }) => !key.startsWith(METADATA_KEYS.events))).toEqual([]);
    await create('tenant.create', { name: tenant });
    expect((await send(token, `/v1/tenants/${tenant}`)).status).toBe(401);
  });

  test('has no valid token, even if an earlier release has kept it', async () => {
    await create('tenant.create', { name: 'old' });
    const token = await create('token.create', { name: 'kept', role: 'admin', tenant: 'old' });
    expect((await send(token, '/v1/tenants/old')).status).toBe(200);
    await commit([{ kind: 'delete', key: METADATA_KEYS.tenant('old') }]);
    await create('tenant.create', { name: 'old' });
    expect((await send(token, '/v1/tenants/old')).status).toBe(401);
    expect((await rpc(token, 'tenant.show', { name: 'old' })).ok).toBe(false);
  });
});
