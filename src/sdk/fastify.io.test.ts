/** The plugin in real Fastify apps that share a cache, as separate processes would. */
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { expect, test } from 'vitest';
import { MemoryCache } from '../memory/index.ts';
import { codecs } from './codecs.ts';
import { cachePlugin } from './fastify.ts';

/** A read that times out is a miss, and a busy machine can exceed the default timeout. */
const PATIENT = { timeout: '30s' } as const;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function start(memory: MemoryCache, made: string[]): Promise<FastifyInstance> {
  const app = fastify();
  await app.register(cachePlugin, { cache: await memory.connect({ timeout: '5s' }) });
  const make = async (name: string) => {
    const count = made.push(name);
    await sleep(20);
    return count;
  };
  const config = { cache: { ttl: '1m', tags: ['rates'] } } as const;
  app.get('/rates', { config }, async (_request, reply) => {
    void reply.header('x-kind', 'rates');
    return { rate: await make('rates') };
  });
  app.get('/sent', { config }, (_request, reply) => {
    void make('sent').then((value) => reply.code(201).send(`no ${value}`));
  });
  app.get('/gone', { config }, async (_request, reply) => {
    await make('gone');
    return reply.code(404).send({ error: 'gone' });
  });
  app.get('/own', { config }, async (_request, reply) => {
    return reply.header('set-cookie', `id=${await make('own')}`).send('yours');
  });
  app.get('/raw', { config }, async (_request, reply) => {
    reply.hijack();
    reply.raw.end(`no ${await make('raw')}`);
  });
  app.get('/fails', { config }, async () => {
    throw new Error(`no ${await make('fails')}`);
  });
  const key = ({ headers }: { headers: Record<string, unknown> }) => String(headers['lang']);
  app.get('/text', { config: { cache: { key } } }, async ({ headers }) => {
    await make('text');
    return String(headers['lang']);
  });
  return app;
}

test('one request generates the response for all, across processes', async () => {
  const memory = new MemoryCache();
  const made: string[] = [];
  const apps = [await start(memory, made), await start(memory, made)];
  const ask = (url: string, headers = {}) =>
    Promise.all([0, 1, 0, 1].map((index) => apps[index].inject({ url, headers })));
  const times = (name: string): number => made.filter((one) => one === name).length;

  for (const reply of [...(await ask('/rates')), ...(await ask('/rates'))]) {
    expect([reply.json(), reply.headers['x-kind']]).toEqual([{ rate: 1 }, 'rates']);
    expect(reply.headers['content-type']).toBe('application/json; charset=utf-8');
  }
  const [{ headers }] = await ask('/rates');
  expect(headers['cache-status']).toMatch(/^cachectl; hit; ttl=\d+$/);
  expect(times('rates')).toBe(1);
  await apps[0].cache.invalidateTags(['rates']);
  expect(new Set((await ask('/rates')).map((reply) => reply.body)).size).toBe(1);
  expect(times('rates')).toBe(2);

  const sent = await ask('/sent');
  expect(new Set(sent.map((reply) => `${reply.statusCode} ${reply.body}`)).size).toBe(1);
  expect([sent[0].statusCode, times('sent')]).toEqual([201, 1]);

  for (const reply of await ask('/gone')) expect(reply.statusCode).toBe(404);
  const before = times('gone');
  await ask('/gone');
  expect(times('gone')).toBeGreaterThan(before);

  const cookies = (await ask('/own')).map((reply) => reply.headers['set-cookie']);
  expect(new Set(cookies).size).toBe(4);
  const raw = (await ask('/raw')).map((reply) => reply.body);
  expect(new Set(raw).size).toBe(4);
  const failures = (await ask('/fails')).map((reply) => reply.body);
  expect(new Set(failures).size).toBe(4);
  for (const lang of ['de', 'en']) {
    for (const reply of await ask('/text', { lang })) expect(reply.body).toBe(lang);
  }

  memory.cutOff();
  expect((await apps[0].inject('/rates')).statusCode).toBe(200);
  await Promise.all(apps.map((app) => app.close()));
  await expect(apps[0].cache.get('k')).rejects.toMatchObject({ code: 'ERR_CACHECTL_CLOSED' });
});

const HOOKS = ['onRequest', 'preParsing', 'preValidation', 'preHandler'] as const;
const PLACES = ['route', 'application', 'route declared before the plugin is loaded'] as const;

test.each(HOOKS.flatMap((hook) => PLACES.map((place) => [hook, place] as const)))(
  'authentication in %s of the %s runs for cached responses',
  async (hook, place) => {
    const app = fastify();
    const loading = app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
    if (place !== PLACES[2]) await loading;
    const users = new WeakMap<FastifyRequest, string>();
    const logIn = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
      const { authorization } = request.headers;
      if (authorization === undefined) await reply.code(401).send('denied');
      else users.set(request, authorization);
    };
    if (place === 'application') app.addHook(hook as 'preHandler', logIn);
    const hooks = place === 'application' ? {} : { [hook]: logIn };
    let runs = 0;
    app.get('/shared', { ...hooks, config: { cache: {} } }, () => `run ${++runs}`);
    const key = (request: FastifyRequest): string => `me:${users.get(request)}`;
    app.get('/me', { ...hooks, config: { cache: { key } } }, (request) => users.get(request));
    const bodies = [];
    for (const url of ['/shared', '/me']) {
      for (const headers of [{ authorization: 'a' }, { authorization: 'b' }, {}]) {
        bodies.push((await app.inject({ url, headers })).body);
      }
    }
    expect(bodies).toEqual(['run 1', 'run 1', 'denied', 'a', 'b', 'denied']);
    await app.close();
  },
);

const PERSONAL = [
  ['set-cookie', 'id=1'],
  ['cache-control', 'max-age=5, Private'],
  ['cache-control', 'no-store'],
  ['cache-control', 'no-cache="x-a"'],
  ['vary', '*'],
  ['vary', 'Origin, X-User'],
] as const;
const STAGES = ['onRequest', 'handler', 'onSend'] as const;

test.each(PERSONAL.flatMap((header) => STAGES.map((stage) => [...header, stage] as const)))(
  'a response with %s: %s from %s does not reach another user',
  async (name, value, stage) => {
    const app = fastify();
    await app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
    const setHeader = async (_request: FastifyRequest, reply: FastifyReply): Promise<void> => {
      void reply.header(name, value);
    };
    const hooks = stage === 'handler' ? {} : { [stage]: setHeader };
    app.get('/', { ...hooks, config: { cache: {} } }, async (request, reply) => {
      if (stage === 'handler') await setHeader(request, reply);
      return request.headers['x-user'];
    });
    const ask = async (user: string) =>
      (await app.inject({ url: '/', headers: { 'x-user': user } })).body;
    expect(await Promise.all(['a', 'b', 'c'].map(ask))).toEqual(['a', 'b', 'c']);
    expect(await Promise.all(['c', 'd', 'a'].map(ask))).toEqual(['c', 'd', 'a']);
    await app.close();
  },
);

test('variants are cached, keep their own hook headers, and are deleted with their key', async () => {
  const app = fastify();
  await app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
  app.addHook('onRequest', async (request, reply) => {
    void reply.headers({ vary: 'origin, accept-encoding', 'x-request': request.id });
  });
  let runs = 0;
  app.get('/', { config: { cache: {} } }, (_request, reply) =>
    reply.header('x-run', ++runs).send('x'),
  );
  for (const host of ['one', 'two']) {
    app.get('/host', { constraints: { host }, config: { cache: {} } }, () => host);
  }
  const ask = async (origins: readonly string[]): Promise<unknown[]> => {
    const replies = [];
    for (const [at, origin] of origins.entries()) {
      replies.push(await app.inject({ url: '/', headers: { origin, 'accept-encoding': `${at}` } }));
    }
    expect(new Set(replies.map(({ headers }) => headers['x-request'])).size).toBe(origins.length);
    return replies.map(({ headers }) => headers['x-run']);
  };
  expect(await ask(['a', 'b', 'a', 'b'])).toEqual(['1', '2', '1', '2']);
  await app.cache.delete('routes:/');
  expect(await ask(['a', 'b'])).toEqual(['3', '4']);
  for (const host of ['one', 'two']) {
    expect((await app.inject({ url: '/host', headers: { host } })).body).toBe(host);
  }
  await app.close();
});

test('a response to a conditional request, or from an older release, is not reused', async () => {
  const app = fastify();
  await app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
  app.get('/', { config: { cache: {} } }, ({ headers }, reply) => {
    return reply.code(headers['if-none-match'] === undefined ? 200 : 304).send('fresh');
  });
  const value = { status: 200, headers: {}, payload: 'personal' };
  await app.cache.put({ key: 'routes:/', value, codec: codecs.v8() });
  expect((await app.inject({ url: '/', headers: { 'if-none-match': 'x' } })).statusCode).toBe(304);
  expect((await app.inject('/')).body).toBe('fresh');
  await app.close();
});

test('invalid options are rejected when a route or the plugin is registered', async () => {
  const app = fastify();
  await app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
  const code = 'ERR_CACHECTL_VALUE';
  const post = (): unknown => app.post('/a', { config: { cache: {} } }, () => 1);
  expect(post).toThrow(expect.objectContaining({ code }));
  const mistaken = { tll: '1m' } as never;
  const get = (): unknown => app.get('/b', { config: { cache: mistaken } }, () => 1);
  expect(get).toThrow(expect.objectContaining({ code }));
  await app.close();
  const other = fastify();
  await expect(other.register(cachePlugin, {} as never)).rejects.toMatchObject({ code });
});

test('a key function selects the query parameters, and delete removes all variants', async () => {
  const app = fastify();
  await app.register(cachePlugin, { cache: await new MemoryCache().connect(PATIENT) });
  let runs = 0;
  const page = ({ query }: FastifyRequest): string => `page ${Object(query).page}`;
  app.get('/list', { config: { cache: { key: page } } }, () => ++runs);
  app.get('/invoices/:id', { config: { cache: { key: () => 'user' } } }, () => ++runs);
  const ask = async (...urls: string[]): Promise<string> => {
    let bodies = '';
    for (const url of urls) bodies += (await app.inject(url)).body;
    return bodies;
  };
  expect(await ask('/list?page=1', '/list?page=1&utm=a', '/list?page=2')).toBe('112');
  const invoices = ['/invoices/1', '/invoices/2', '/invoices/2?pdf'];
  expect(await ask(...invoices, ...invoices)).toBe('345345');
  await app.cache.delete('routes:user');
  expect(await ask(...invoices.toReversed())).toBe('678');
  await app.close();
});
