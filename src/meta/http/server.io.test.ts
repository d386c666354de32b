import { mkdtempSync, rmSync } from 'node:fs';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect as connectTo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { buildConsole } from '../../../scripts/console.ts';
import { MetricsPage } from '../../observe/http/metrics-page.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { type OperationOutput } from '../admin/index.ts';
import { isRead } from '../admin/reads.ts';
import { readMetaMetrics, type MetaPeer } from '../index.ts';
import { startHttp, type RunningHttp } from './server.ts';
import { digestOf } from '../../model/index.ts';
import { ANYWHERE, HeardNodes, openPeer, type Document } from './test-support.ts';
import { until } from '../../../test/harness/until.ts';

const VERSION = '1.2.3';
const directory = mkdtempSync(join(tmpdir(), 'cachectl-http-'));
const runtime = createRuntime({ dataDirectory: directory, log: { level: 'silent' } });

let peer: MetaPeer;
let metrics: MetricsPage;
let http: RunningHttp;
let guarded: RunningHttp;
let nodes: HeardNodes;

beforeAll(async () => {
  await buildConsole();
  peer = await openPeer(runtime, { adminDigests: [digestOf('right')] });
  await new Promise<void>((resolve, reject) => {
    peer.listen((error) => (error === undefined ? resolve() : reject(error)));
  });
  metrics = new MetricsPage(() => readMetaMetrics(peer), {
    role: 'meta',
    version: VERSION,
    token: 'scraper',
    death: undefined,
  });
  const settings = { listen: ANYWHERE, version: VERSION, metrics };
  http = await startHttp(peer, { ...settings, token: undefined });
  guarded = await startHttp(peer, { ...settings, token: 'right' });
  nodes = new HeardNodes(runtime, peer);
  await nodes.register('n1');
  await nodes.register('n2');
  await until('replicas are placed', () =>
    peer.state.map.shards.some(({ replicas }) => replicas.length > 0),
  );
});

afterAll(async () => {
  nodes.close();
  await http.close();
  await guarded.close();
  await new Promise<void>((resolve) => peer.stop(resolve));
  rmSync(directory, { recursive: true });
});

interface Answer {
  readonly status: number;
  readonly body: unknown;
  readonly headers: Readonly<Record<string, unknown>>;
}

function send(
  path: string,
  options: { method?: string; body?: string; headers?: Record<string, string> } = {},
  port = http.address.port,
): Promise<Answer> {
  const { method = 'GET', body, headers = {} } = options;
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, method, headers }, (response) => {
      let text = '';
      response.on('data', (chunk) => (text += String(chunk)));
      response.on('end', () => {
        const { statusCode: status = 0 } = response;
        resolve({ status, body: JSON.parse(text || 'null'), headers: response.headers });
      });
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

type EventList = OperationOutput<'event.list'>;

const ajv = new Ajv2020({ strict: false });

/** A client driven only by the OpenAPI document. */
class Client {
  readonly document: Document;
  readonly called = new Set<string>();

  constructor(document: Document) {
    this.document = document;
  }

  get operations() {
    return Object.entries(this.document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, described]) => ({ path, method, ...described })),
    );
  }

  /** @param port of a peer that serves the same document */
  async call(
    id: string,
    input: Readonly<Record<string, unknown>> = {},
    port = http.address.port,
  ): Promise<Answer> {
    const operation = this.operations.find(({ operationId }) => operationId === id);
    if (operation === undefined) throw new Error(`the document has no ${id}`);
    let { path } = operation;
    const query = new URLSearchParams();
    const rest = { ...input };
    for (const parameter of operation.parameters) {
      const { name = '' } = parameter;
      if (!Object.hasOwn(rest, name)) continue;
      if (parameter.in === 'path') path = path.replace(`{${name}}`, String(rest[name]));
      else query.set(name, String(rest[name]));
      delete rest[name];
    }
    const schema = operation.requestBody?.content['application/json']?.schema;
    if (schema !== undefined) this.#validate(`request of ${id}`, schema, rest);
    else expect(rest).toEqual({});
    const body = schema === undefined ? {} : { body: JSON.stringify(rest) };
    const headers = schema === undefined ? {} : { 'content-type': 'application/json' };
    const method = operation.method.toUpperCase();
    const answer = await send(`${path}?${query.toString()}`, { method, headers, ...body }, port);
    const response = operation.responses[String(answer.status)];
    if (response === undefined) throw new Error(`${id} answers ${answer.status}: not described`);
    this.#validate(
      `${id} ${answer.status}`,
      response.content['application/json'].schema,
      answer.body,
    );
    if (answer.status < 300) this.called.add(id);
    return answer;
  }

  #validate(what: string, schema: object, value: unknown): void {
    const validate = ajv.compile({ ...schema, components: this.document.components });
    expect(validate(value) ? [] : validate.errors, `${what}: ${JSON.stringify(value)}`).toEqual([]);
  }
}

async function connect(): Promise<Client> {
  const { status, body } = await send('/openapi.json');
  expect(status).toBe(200);
  return new Client(body as Document);
}

test('a peer without a leader reports why, as the OpenAPI document specifies', async () => {
  const client = await connect();
  expect((await client.call('healthz')).status).toBe(200);
  const unreachable = { host: '127.0.0.1', port: 1 };
  const alone = await openPeer(runtime, {
    name: 'm2',
    directory: 'alone',
    bootstrap: new Map(['m1', 'm2', 'm3'].map((name) => [name, unreachable])),
  });
  const settings = { listen: ANYWHERE, version: VERSION, metrics, token: undefined };
  const served = await startHttp(alone, settings);
  await until('it reports a problem', () => alone.problem !== undefined);
  const { status, body } = await client.call('healthz', {}, served.address.port);
  expect([status, body]).toEqual([503, expect.objectContaining({ problem: alone.problem })]);
  expect((await client.call('livez', {}, served.address.port)).status).toBe(200);
  await served.close();
  await new Promise<void>((resolve) => alone.stop(resolve));
});

test('every operation conforms to the OpenAPI document', { timeout: 60_000 }, async () => {
  const client = await connect();
  const unaudited = new Set<string>();
  const ok = async (id: string, input: Readonly<Record<string, unknown>> = {}) => {
    const events = async () => (await client.call('event.list')).body as EventList;
    const before = isRead(id) ? undefined : await events();
    const { status, body } = await client.call(id, input);
    expect([id, status < 300, body]).toEqual([id, true, body]);
    if (before !== undefined) {
      const isOwn = ({ number, who }: EventList['events'][number]) =>
        number > before.newest && who !== 'controller';
      if (!(await events()).events.some(isOwn)) unaudited.add(id);
    }
    return body as Record<string, never>;
  };
  for (const id of ['cluster.status', 'cluster.usage', 'cluster.settings']) await ok(id);
  await ok('cluster.history', { span: 'minutes' });
  const created = await client.call('tenant.create', { name: 'shop', maxQps: 5 });
  expect(created.status).toBe(201);
  await ok('tenant.list', { limit: 1, after: 'a' });
  await ok('tenant.update', { name: 'shop', maxQps: null, policy: 'lru' });
  await ok('tenant.rotate-secret', { name: 'shop' });
  await ok('namespace.create', { tenant: 'shop', name: 'carts' });
  await ok('namespace.update', { tenant: 'shop', name: 'carts', maxMemoryBytes: 2 ** 20 });
  await ok('namespace.list', { tenant: 'shop' });
  await ok('namespace.show', { tenant: 'shop', name: 'carts' });
  await ok('tenant.show', { name: 'shop' });
  await ok('namespace.delete', { tenant: 'shop', name: 'carts' });
  const bob = { tenant: 'shop', name: 'bob' };
  await ok('user.create', { ...bob, rules: '+get ~*' });
  await ok('user.update', { ...bob, rules: '+@read ~*' });
  await ok('user.rotate-secret', { ...bob, overlapMs: 1000 });
  const [{ hash }] = (await ok('secret.list'))['secrets'] as ReadonlyArray<{ hash: string }>;
  await ok('tenant.set-secret', { name: 'shop', hash });
  await ok('user.set-secret', { ...bob, hash });
  await ok('tenant.end-overlap', { name: 'shop' });
  await ok('user.end-overlap', bob);
  await ok('user.list', { tenant: 'shop' });
  await ok('user.show', bob);
  await ok('user.delete', bob);
  await ok('certificate.revoke', { name: 'gone', notBeforeMs: 1 });
  await ok('token.create', { name: 'ci', role: 'viewer', lifetimeMs: 60_000 });
  await ok('token.list');
  await ok('token.delete', { name: 'ci' });
  const fast = { kind: 'latency', target: 0.99, thresholdMs: 5 };
  await ok('objective.set', { tenant: 'shop', objectives: [fast] });
  await ok('objective.list');
  await ok('objective.delete', { tenant: 'shop' });
  await ok('tenant.curve', { name: 'shop' });
  await ok('tenant.history', { name: 'shop', span: 'hour' });
  await ok('tenant.advice');
  await ok('tenant.usage', { tenant: 'shop', sinceMs: 1 });
  const rules = { 'max-value-size': { value: '1mb', mode: 'warn' } };
  await ok('guardrail.set', { tenant: 'shop', rules });
  await ok('guardrail.list', { tenant: 'shop' });
  await ok('tenant.delete', { name: 'shop' });
  await ok('node.list');
  await ok('node.show', { node: 'n1' });
  await ok('shard.list');
  await ok('shard.show', { shard: 0 });
  await ok('shard.plan-split', { all: true });
  await ok('shard.split', { shard: 1 });
  const { moves } = await ok('shard.failover', { shard: 0 });
  const [{ id: move }] = moves as ReadonlyArray<{ readonly id: number }>;
  await ok('move.list', { all: true });
  await ok('move.pause', { move });
  await ok('move.resume', { move });
  await ok('move.abort', { move });
  const { plan } = await ok('rebalance.plan');
  await ok('rebalance.apply', { plan });
  await ok('node.plan-drain', { node: 'n1' });
  await ok('node.drain', { node: 'n1' });
  await ok('node.undrain', { node: 'n1' });
  await nodes.register('n3');
  const remove = () => client.call('node.remove', { node: 'n3' });
  await until('n3 is removed', remove, { isDone: ({ status }) => status === 200 });
  await ok('receipt.list', { shard: 0, sinceMs: 1, limit: 5 });
  await ok('config.apply', { name: 'limits', values: { 'max-value-size': '1mb' } });
  await ok('rollout.status', { document: 'limits' });
  await ok('rollout.pause', { document: 'limits' });
  await ok('rollout.resume', { document: 'limits' });
  await ok('rollout.rollback', { document: 'limits' });
  await ok('config.set', { name: 'limits', set: { 'idle-timeout': '5m' }, unset: [] });
  await ok('config.list');
  await ok('config.get', { name: 'limits', version: 1 });
  await ok('config.history', { name: 'limits' });
  await ok('config.diff', { name: 'limits', from: 0, to: 2 });
  await ok('rollout.rollback', { document: 'limits' });
  await ok('config.delete', { name: 'limits' });
  await ok('event.list', { limit: 5, before: 1000, operation: 'config', sinceMs: 1 });
  await ok('slowlog.list', { limit: 1 });
  await ok('workload.list');
  for (const id of ['hotkey.list', 'meta.peers', 'meta.snapshot', 'upgrade.finalize']) await ok(id);
  await ok('meta.set-lease', { leaseMs: 2000 });
  await ok('meta.set-failover', { waitMs: 'forever', failback: false });
  await ok('cluster.stop', { force: true });
  // These were no-ops.
  expect([...unaudited]).toEqual(['rebalance.apply', 'upgrade.finalize']);
  await ok('healthz');
  await ok('livez');
  await client.call('meta.transfer-leader', { to: 'm1' });
  await client.call('meta.remove', { name: 'm1' });
  await client.call('meta.add', { name: 'm1', address: '127.0.0.1:9' });
  await client.call('meta.migrate', { to: 'nowhere' });
  // These four change the group itself, and a stream has a test of its own.
  const others = ['meta.add', 'meta.migrate', 'meta.remove', 'meta.transfer-leader', 'watch'];
  const all = client.operations.map(({ operationId }) => operationId);
  expect([...client.called, ...others].toSorted()).toEqual(all.toSorted());
});

describe('a bad request is rejected with an HTTP status and an error code', () => {
  const json = { 'content-type': 'application/json' };
  test.each([
    ['a path that is not there', 404, 'GET', '/v1/tenant', {}],
    ['a record that is not there', 404, 'GET', '/v1/tenants/nobody', {}],
    ['another method', 405, 'PUT', '/v1/tenants', { body: '{}', headers: json }],
    ['malformed JSON', 400, 'POST', '/v1/tenants', { body: '{"name":', headers: json }],
    ['no JSON at all', 415, 'POST', '/v1/tenants', { body: 'name=shop', headers: {} }],
    ['JSON that is no object', 400, 'POST', '/v1/tenants', { body: '["shop"]', headers: json }],
    ['a body without the name', 400, 'POST', '/v1/tenants', { body: '{}', headers: json }],
    ['an unknown field', 400, 'POST', '/v1/tenants', { body: '{"nam":"a"}', headers: json }],
    ['a bad name', 400, 'POST', '/v1/tenants', { body: '{"name":"Ü"}', headers: json }],
    ['a poisoned object', 400, 'POST', '/v1/tenants', { body: '{"__proto__":{}}', headers: json }],
    [
      'a body that is too large',
      413,
      'POST',
      '/v1/tenants',
      { body: `{"name":"${'x'.repeat(2 * 1024 * 1024)}"}`, headers: json },
    ],
    ['an unknown query', 400, 'GET', '/v1/tenants?limits=3', {}],
    ['a query twice', 400, 'GET', '/v1/tenants?limit=3&limit=4', {}],
    ['a bad number', 400, 'GET', '/v1/tenants?limit=many', {}],
    [
      'a field of the path in the body',
      400,
      'PATCH',
      '/v1/tenants/a',
      { body: '{"name":"b"}', headers: json },
    ],
    ['another method of a record', 405, 'DELETE', '/v1/rollouts/none/pause', {}],
    [
      'a stale revision',
      409,
      'PATCH',
      '/v1/tenants/default',
      { body: '{"ifRevision":9}', headers: json },
    ],
    ['a bad revision to watch from', 400, 'GET', '/v1/watch?from=now', {}],
    ['a foreign page', 401, 'GET', '/v1/status', { headers: { origin: 'http://evil.example' } }],
    ['a name that leads here', 401, 'GET', '/v1/status', { headers: { host: 'evil.example' } }],
  ] as const)('%s: %i', async (_what, status, method, path, options) => {
    const answer = await send(path, { method, ...options });
    expect(answer.status).toBe(status);
    const { error } = answer.body as { error: { code: string; message: string; hint: string } };
    expect(error.code).toMatch(/^ERR_CACHECTL_/);
    expect(error.message).not.toBe('');
    if (status === 405) expect(answer.headers['allow']).toBeDefined();
  });

  test('and leaves no partial changes', async () => {
    const { body } = await send('/v1/tenants');
    const { tenants } = body as { tenants: Array<{ name: string }> };
    expect(tenants.map(({ name }) => name)).toEqual(['default']);
  });
});

describe('common client behaviour', () => {
  test.each(['/healthz', '/v1/status', '/v1/tenants/default', '/openapi.json', '/v1/watch'])(
    'HEAD %s is answered as GET, without the body',
    async (path) => {
      const { status, body, headers } = await send(path, { method: 'HEAD' });
      expect([status, body]).toEqual([200, null]);
      expect(headers['content-type']).toMatch(/^(application\/json|text\/event-stream)/);
    },
  );

  test.each(['application/json', 'application/x-www-form-urlencoded'])(
    'a content-type of %s without a body is accepted if no body is needed',
    async (type) => {
      const headers = { 'content-type': type, 'transfer-encoding': 'chunked' };
      const answer = await send('/v1/nodes/n2/undrain', { method: 'POST', headers, body: '' });
      expect(answer.status).toBe(200);
    },
  );

  test("a body with curl's default content type gets a 415 that names the right one", async () => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const { status, body } = await send('/v1/tenants', {
      method: 'POST',
      headers,
      body: '{"name":"shop"}',
    });
    expect(status).toBe(415);
    const { error } = body as { error: { message: string } };
    expect(error.message).toMatch(/x-www-form-urlencoded.*application\/json/);
  });
});

describe('with a token configured', () => {
  const ask = (path: string, authorization?: string) =>
    send(
      path,
      authorization === undefined ? {} : { headers: { authorization } },
      guarded.address.port,
    );

  test('requests need the correct bearer token', async () => {
    for (const wrong of [undefined, 'Bearer wrong', 'Bearer', 'Basic right', 'right']) {
      const answer = await ask('/v1/status', wrong);
      expect(answer.status).toBe(401);
      expect(answer.headers['www-authenticate']).toBe('Bearer');
    }
    expect((await ask('/v1/status', 'Bearer right')).status).toBe(200);
    expect((await ask('/openapi.json')).status).toBe(401);
    expect((await ask('/healthz')).status).toBe(200);
  });

  test('responses to wrong tokens are delayed, but valid requests are not', async () => {
    const own = await startHttp(peer, {
      ...{ listen: ANYWHERE, version: VERSION, metrics },
      token: 'right',
    });
    const statusFor = async (token: string): Promise<number> => {
      const headers = { authorization: `Bearer ${token}` };
      return (await send('/v1/tenants', { headers }, own.address.port)).status;
    };
    expect(await statusFor('right')).toBe(200);
    const refused: number[] = [];
    const guesses = Array.from({ length: 30 }, async () => {
      // Requests that are still delayed when the server closes get no response.
      const status = await statusFor('wrong').catch(() => 0);
      if (status !== 0) refused.push(status);
    });
    await expect.poll(() => refused.length).toBeGreaterThan(0);
    expect(await statusFor('right')).toBe(200);
    expect(refused.length).toBeLessThan(guesses.length);
    await own.close();
    await Promise.all(guesses);
    expect(new Set(refused)).toEqual(new Set([401]));
  });

  test('the metrics token grants access to /metrics only', async () => {
    const statusOf = async (path: string, token: string) => {
      const headers = { authorization: `Bearer ${token}` };
      return (await fetch(`http://127.0.0.1:${guarded.address.port}${path}`, { headers })).status;
    };
    expect(await statusOf('/metrics', 'wrong')).toBe(401);
    expect(await statusOf('/metrics', 'right')).toBe(200);
    expect(await statusOf('/metrics', 'scraper')).toBe(200);
    expect(await statusOf('/v1/status', 'scraper')).toBe(401);
  });

  test('without one, the server refuses to listen on a non-loopback address', async () => {
    const listen = { host: '0.0.0.0', port: 0 };
    await expect(
      startHttp(peer, { listen, token: undefined, version: VERSION, metrics }),
    ).rejects.toMatchObject({ code: 'ERR_CACHECTL_LISTEN' });
  });
});

describe('the console', () => {
  const get = async (path: string, headers: Record<string, string> = {}, server = guarded) =>
    fetch(`http://127.0.0.1:${server.address.port}${path}`, { headers });

  test('needs no token, loads nothing from other origins, and cannot be framed', async () => {
    const page = await get('/');
    expect(page.status).toBe(200);
    expect(page.headers.get('content-type')).toMatch(/^text\/html/);
    const policy = page.headers.get('content-security-policy') ?? '';
    expect(policy).toContain("default-src 'none'");
    expect(policy).toContain("frame-ancestors 'none'");
    expect(policy).not.toMatch(/unsafe|http|\*/);
    const links = Array.from(
      (await page.text()).matchAll(/(?:src|href)="([^"]+)"/g),
      ([, to]) => to,
    );
    expect(links.length).toBeGreaterThan(1);
    for (const link of links) {
      expect(link).toMatch(/^\.\/console\//);
      const file = await get(link.slice(1));
      expect(file.status).toBe(200);
      expect(file.headers.get('cache-control')).toContain('immutable');
    }
  });

  test('returns 304 for a matching ETag', async () => {
    const tag = (await get('/')).headers.get('etag') ?? '';
    const again = await get('/', { 'if-none-match': tag });
    expect([again.status, await again.text()]).toEqual([304, '']);
  });

  test('does not open the API to other origins or unauthenticated clients', async () => {
    const own = { origin: `http://127.0.0.1:${http.address.port}` };
    expect((await get('/v1/status', own, http)).status).toBe(200);
    const foreign = { origin: 'http://other.example' };
    for (const path of ['/v1/status', '/v1/watch', '/openapi.json']) {
      expect((await get(path, foreign, http)).status).toBe(401);
      expect((await get(path)).status).toBe(401);
    }
    expect((await get('/console/none.js')).status).toBe(404);
  });
});

describe('watch', () => {
  interface Event {
    readonly id: string | undefined;
    readonly kind: string;
    readonly data: { readonly key: string; readonly revision: number; readonly value?: object };
  }

  /** Reads a stream until it has given `count` events. */
  function events(query: string, count: number, headers = {}): Promise<Event[]> {
    const { port } = http.address;
    return new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port, path: `/v1/watch?${query}`, headers };
      const asked = request(options, (response) => {
        let text = '';
        response.on('data', (chunk) => {
          text += String(chunk);
          const blocks = text.split('\n\n').slice(0, -1);
          const found = blocks.filter((block) => block.includes('data: ')).map(parse);
          if (found.length < count) return;
          asked.destroy();
          resolve(found);
        });
      });
      asked.on('error', reject);
      asked.end();
    });
  }

  function parse(block: string): Event {
    const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(block)?.[1];
    return { id: field('id'), kind: field('event') ?? '', data: JSON.parse(field('data') ?? '') };
  }

  test('delivers each change once and in order, and resumes from Last-Event-ID', async () => {
    const client = await connect();
    const from = peer.store.view().revision;
    for (const name of ['a', 'b', 'c']) await client.call('tenant.create', { name });
    await client.call('tenant.delete', { name: 'b' });
    const all = await events(`prefix=tenants/&from=${from}`, 4);
    expect(all.map(({ kind, data }) => `${kind} ${data.key}`)).toEqual([
      'put tenants/a',
      'put tenants/b',
      'put tenants/c',
      'delete tenants/b',
    ]);
    expect(JSON.stringify(all)).not.toContain('scrypt');
    const seen = all[1];
    const rest = await events('prefix=tenants/', 2, { 'last-event-id': seen.id });
    expect(rest).toEqual(all.slice(2));
  });

  test('sets an ID only on the last event of a revision', async () => {
    const client = await connect();
    const { body } = await client.call('tenant.create', { name: 'whole' });
    const { revision } = body as { readonly revision: number };
    const own = await events(`from=${revision - 1}`, 4);
    expect(own.map(({ id }) => id)).toEqual([undefined, undefined, undefined, `${revision}`]);
  });
  /** Reads a stream until `isEnough` is true or the peer closes it. */
  async function textOf(query: string, isEnough: (text: string) => boolean): Promise<string> {
    const { port } = http.address;
    const asked = request({ host: '127.0.0.1', port, path: `/v1/watch?${query}` }).end();
    const [response] = (await once(asked, 'response')) as [AsyncIterable<Buffer>];
    let text = '';
    for await (const chunk of response) {
      text += String(chunk);
      if (isEnough(text)) break;
    }
    return text;
  }

  const compact = async () => {
    const { revision } = peer.store.view();
    await new Promise((resolve) => peer.store.compact(revision, resolve));
    return revision;
  };

  test('a client can resume before the first change, and after a compaction', async () => {
    const old = peer.store.view().revision - 1;
    const fresh = await textOf(`from=${old}`, (text) => text.includes('\n\n'));
    expect(fresh).toMatch(new RegExp(`^id: ${old}$`, 'm'));
    const revision = await compact();
    const missed = await textOf(`from=${old}`, () => false);
    const [, last] = /id: (\d+)\nevent: compacted\n/.exec(missed) ?? [];
    expect(Number(last)).toBeGreaterThanOrEqual(revision);
    const again = await textOf(`from=${last}`, (text) => text.includes('\n\n'));
    expect(again).not.toContain('compacted');
  });

  test('does not write to a pipelined response that has already ended', async () => {
    await compact();
    vi.useFakeTimers({ toFake: ['setInterval'] });
    const socket = connectTo(http.address.port, '127.0.0.1');
    try {
      const get = (query: string) => `GET /v1/watch${query} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`;
      socket.write(get('') + get('?from=0'));
      await once(socket, 'data');
      // By then the second request has been handled, and has ended with `compacted`.
      await send('/healthz');
      await sleep(50);
      vi.advanceTimersByTime(60_000);
      await sleep(10);
      expect((await send('/healthz')).status).toBe(200);
    } finally {
      vi.useRealTimers();
      socket.destroy();
    }
  });
});
