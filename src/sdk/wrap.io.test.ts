import { setImmediate as nextTurn } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { MemoryCache } from '../memory/index.ts';
import { CachectlError } from '../model/errors.ts';
import { deletionMarkerOf, jsonOf } from './reads/index.ts';

const DAY = '2026-01-01T00:00:00.000Z';

class Filter {
  readonly page = 2;
}

async function connect(): ReturnType<MemoryCache['connect']> {
  const cache = await new MemoryCache().connect({ timeout: '20s' });
  onTestFinished(() => cache.close());
  return cache;
}

function warningsAbout(name: string): string[] {
  const messages: string[] = [];
  const note = ({ message }: Error) => message.includes(`'${name}'`) && messages.push(message);
  process.on('warning', note);
  onTestFinished(() => void process.off('warning', note));
  return messages;
}

test('a call whose arguments have changed is neither shared nor stored', async () => {
  const cache = await connect();
  let round = 0;
  const property = fc.asyncProperty(fc.array(fc.boolean(), { maxLength: 6 }), async (changes) => {
    const userOf = cache.wrap(({ user }: { user: string }) => user, { key: `user${round++}` });
    const queries = changes.map(() => ({ user: 'ada' }));
    const calls = queries.map((query) => userOf(query));
    for (const [i, query] of queries.entries()) if (changes[i]) query.user = `other${i}`;
    for (const [i, user] of (await Promise.all(calls)).entries()) {
      expect(['ada', queries[i].user]).toContain(user);
    }
    expect(await userOf({ user: 'ada' })).toBe('ada');
  });
  await fc.assert(property, { numRuns: 20 });
});

test('an uncached call returns the form of a cached one, and warns once', async () => {
  const warnings = warningsAbout('orders');
  const load = (_user: string, options: { limit?: number; signal?: AbortSignal }) => ({
    limit: (options.limit ??= 10),
    at: new Date(DAY),
    secret: 1,
  });
  const schema = z.object({ limit: z.number(), at: z.string() });
  const orders = (await connect()).wrap(load, { key: 'orders', schema });
  const shared = {};
  const { signal } = new AbortController();
  const results = await Promise.all([
    orders('a', shared),
    orders('b', shared),
    orders('c', { signal }),
  ]);
  expect(results).toStrictEqual(results.map(() => ({ limit: 10, at: DAY })));
  await expect.poll(() => warnings).toEqual([expect.stringContaining('is not cached')]);
});

const TYPED = {
  timestamp: [DAY],
  'nested timestamps': [{ since: DAY, until: [new Date(0), DAY], [DAY]: `"${DAY}"` }],
  instance: [new Filter()],
  toJSON: [{ toJSON: () => 'a7' }],
  URL: [new URL('https://example.com/a')],
};

test.each(Object.entries(TYPED))('%s: deleting by name invalidates', async (_kind, args) => {
  const cache = await connect();
  let loads = 0;
  const report = cache.wrap((..._args: unknown[]) => ++loads, { key: 'report' });
  await cache.put({ key: `report:${jsonOf(args)}`, value: 'of 0.2.0' });
  expect([await report(...args), await report(...args)]).toEqual(['of 0.2.0', 'of 0.2.0']);
  for (const expected of [1, 2]) {
    await cache.delete(`report:${JSON.stringify(args)}`);
    expect([await report(...args), await report(...args)]).toEqual([expected, expected]);
  }
});

test('an entry of 0.2.0 is never returned after a deletion by name, in any client', async () => {
  const leaves = fc.constantFrom<unknown>(7, 'a', ...Object.values(TYPED).flat());
  const nested = fc.oneof(leaves, fc.array(leaves, { maxLength: 2 }), fc.record({ a: leaves }));
  const calls = fc.array(nested, { minLength: 1, maxLength: 3 });
  // The number of turns by which a read precedes the deletion, if there is one.
  const leads = fc.option(fc.nat(4));
  const property = fc.asyncProperty(calls, leads, async (args, lead) => {
    const server = new MemoryCache();
    await using reader = await server.connect({ timeout: '20s' });
    await using writer = await server.connect({ timeout: '20s' });
    const report = reader.namespace('eu').wrap((..._args: unknown[]) => 'new', { key: 'report' });
    await writer.put({ key: `eu:report:${jsonOf(args)}`, value: 'of 0.2.0' });
    const early = lead === null ? undefined : report(...args);
    for (let turn = 0; turn < (lead ?? 0); turn++) await nextTurn();
    await writer.namespace('eu').delete(`report:${JSON.stringify(args)}`);
    await early;
    expect(await report(...args)).toBe('new');
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a deletion by name leaves the entries of 0.2.0 of other calls', async () => {
  const cache = await connect();
  const report = cache.wrap((_url: URL) => 'new', { key: 'report' });
  const urls = ['a', 'b'].map((path) => new URL(`https://example.com/${path}`));
  for (const url of urls) await cache.put({ key: `report:${jsonOf([url])}`, value: 'of 0.2.0' });
  await cache.delete(`report:${JSON.stringify([urls[0]])}`);
  expect([await report(urls[0]), await report(urls[1])]).toEqual(['new', 'of 0.2.0']);
});

test('a deletion by name that was retried after an outage covers the entry of 0.2.0', async () => {
  const server = new MemoryCache();
  await using writer = await server.connect({ timeout: '20s' });
  const name = `report:${JSON.stringify(TYPED.URL)}`;
  await writer.put({ key: `report:${jsonOf(TYPED.URL)}`, value: 'of 0.2.0' });
  server.cutOff();
  const deleted = writer.delete(name, { keepTrying: true }).catch((error: unknown) => error);
  await server.pass('21s');
  expect(await deleted).toBeInstanceOf(CachectlError);
  server.restore();
  await using reader = await server.connect({ timeout: '20s' });
  await expect.poll(() => reader.ttl(deletionMarkerOf(name) ?? '')).toBeDefined();
  expect(await reader.wrap((_url: URL) => 'new', { key: 'report' })(TYPED.URL[0])).toBe('new');
});

test('an entry of 0.2.0 that could outlive the marker of its deletion is not used', async () => {
  const cache = await connect();
  await cache.put({ key: `report:${jsonOf(TYPED.URL)}`, value: 'of 0.2.0', ttl: '60d' });
  expect(await cache.wrap((_url: URL) => 'new', { key: 'report' })(TYPED.URL[0])).toBe('new');
});

test.each([...TYPED.timestamp, ...TYPED['nested timestamps']])(
  'deleting by name also removes a timestamp’s entry for processes of 0.2.0: %j',
  async (argument) => {
    const cache = await connect();
    const former = `report:${jsonOf([argument])}`;
    await cache.put({ key: former, value: 'old' });
    expect(await cache.delete(`report:${JSON.stringify([argument])}`)).toBe(true);
    expect(await cache.get(former)).toBeUndefined();
  },
);

test('an entry of 0.2.0 that fails the schema is loaded again', async () => {
  const cache = await connect();
  await cache.put({ key: `report:${jsonOf([DAY])}`, value: { sum: '1' } });
  const schema = z.object({ total: z.number() });
  const report = cache.wrap((_day: string) => ({ total: 2 }), { key: 'report', schema });
  expect(await report(DAY)).toEqual({ total: 2 });
});

test('arguments with the same JSON never get the result of each other', async () => {
  const kindOf = (value: object | string) =>
    value instanceof Filter ? undefined : value.constructor.name;
  const cached = (await connect()).wrap(kindOf, { key: 'kind', negativeTtl: '1m' });
  const values = [DAY, new Date(DAY), { toJSON: () => DAY }, new Filter(), { page: 2 }];
  const rounds = fc.array(fc.array(fc.constantFrom(...values), { maxLength: 3 }), { maxLength: 4 });
  const property = fc.asyncProperty(rounds, async (all) => {
    for (const round of all) {
      expect(await Promise.all(round.map((value) => cached(value)))).toEqual(round.map(kindOf));
    }
  });
  await fc.assert(property, { numRuns: 15 });
});
