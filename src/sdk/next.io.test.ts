/** Calls the handlers as Next.js does. `npm run try -- next` tests them with Next.js itself. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { MemoryCache } from '../memory/index.ts';
import { incrementalCacheHandler, useCacheHandler, type UseCacheEntry } from './next.ts';
import { testDirectory } from '../../test/harness/directories.ts';

/** A read that times out is a miss, and a busy machine can exceed the default timeout. */
const PATIENT = { timeout: '30s' } as const;

function entryOf(text: string, timestamp = Date.now()): UseCacheEntry {
  const value = new Blob([text]).stream();
  return { value, tags: ['articles'], stale: 60, timestamp, expire: 600, revalidate: 60 };
}

async function textOf(entry: UseCacheEntry | undefined): Promise<string | undefined> {
  return entry === undefined ? undefined : new Response(entry.value).text();
}

test('`use cache` entries are shared across processes until a tag or path is revalidated', async () => {
  const memory = new MemoryCache();
  const [first, second] = [
    useCacheHandler(memory.connect(PATIENT)),
    useCacheHandler(memory.connect(PATIENT)),
  ];
  expect(await first.get('k', [])).toBeUndefined();
  await first.set('k', Promise.resolve(entryOf('one')));
  for (let read = 0; read < 2; read++)
    expect(await textOf(await second.get('k', ['/']))).toBe('one');

  await second.updateTags(['articles'], {});
  expect(await first.get('k', [])).toMatchObject({ revalidate: -1, tags: ['articles'] });
  await first.set('k', Promise.resolve(entryOf('two', Date.now() + 1)));
  expect(await second.get('k', [])).toMatchObject({ revalidate: 60 });

  const begunMs = Date.now();
  await second.updateTags(['articles']);
  expect(await first.get('k', [])).toBeUndefined();
  await first.set('k', Promise.resolve(entryOf('made before it was revalidated', begunMs)));
  expect(await first.get('k', [])).toBeUndefined();

  await first.set('k', Promise.resolve(entryOf('three', Date.now() + 1)));
  await second.updateTags(['/path']);
  expect(await textOf(await first.get('k', []))).toBe('three');
  await first.set('old', Promise.resolve(entryOf('four', begunMs - 1)));
  expect(await first.get('old', ['/path'])).toBeUndefined();
});

test('get waits for a pending entry, and misses if the entry fails', async () => {
  const handler = useCacheHandler(new MemoryCache().connect(PATIENT));
  const making = Promise.withResolvers<UseCacheEntry>();
  const storing = handler.set('k', making.promise);
  const waiting = handler.get('k', []);
  making.resolve(entryOf('late'));
  expect(await textOf(await waiting)).toBe('late');
  await storing;
  await handler.set('failed', Promise.reject(new Error('it cannot be rendered')));
  expect(await handler.get('failed', [])).toBeUndefined();
});

test('pages are shared with all their data, and are invalidated by their tags', async () => {
  const memory = new MemoryCache();
  const First = incrementalCacheHandler(memory.connect(PATIENT));
  const Second = incrementalCacheHandler(memory.connect(PATIENT));
  const page = {
    kind: 'APP_PAGE',
    rscData: Buffer.from('rsc'),
    segmentData: new Map([['/a', Buffer.from('a')]]),
    headers: { 'x-next-cache-tags': 'articles,_N_T_/' },
  };
  expect(await new First().get('/')).toBeNull();
  await new First().set('/', page, { cacheControl: { expire: 600 } });
  const found = { value: page, cacheControl: { expire: 600 } };
  expect(await new Second().get('/')).toMatchObject(found);
  await new Second().revalidateTag('articles', { expire: 600 });
  expect(await new First().get('/')).toMatchObject(found);
  await new Second().revalidateTag(['_N_T_/']);
  expect(await new First().get('/')).toBeNull();
  await new First().set('/', null);
});

test('a build has its own pages, and shares fetches and tags with other builds', async () => {
  const Handler = incrementalCacheHandler(new MemoryCache().connect(PATIENT));
  const handlerOf = (buildId: string) => {
    const directory = testDirectory();
    writeFileSync(join(directory, 'BUILD_ID'), buildId);
    return new Handler({ serverDistDir: join(directory, 'server') });
  };
  const [first, same, next] = ['one', 'one', 'two'].map(handlerOf);
  await first.set('/', { kind: 'APP_PAGE', headers: { 'x-next-cache-tags': 'articles' } });
  await first.set('hash', { kind: 'FETCH' }, { fetchCache: true });
  expect(await same.get('/', { kind: 'APP_PAGE' })).not.toBeNull();
  expect(await next.get('/', { kind: 'APP_PAGE' })).toBeNull();
  expect(await next.get('hash', { kind: 'FETCH' })).not.toBeNull();
  vi.stubEnv('NEXT_DEPLOYMENT_ID', 'another');
  const ofAnotherDeployment = await same.get('/');
  vi.unstubAllEnvs();
  expect(ofAnotherDeployment).toBeNull();
  await next.revalidateTag('articles');
  expect(await first.get('/')).toBeNull();
});

test.each([
  { revalidate: 60, expire: 600 },
  { revalidate: 600, expire: 600 },
  { revalidate: false as const, expire: 600 },
  { revalidate: false as const },
  { revalidate: 2_592_000 },
])('after a soft revalidation a page of %j is stale, and not expired', async (cacheControl) => {
  const memory = new MemoryCache();
  const handler = new (incrementalCacheHandler(memory.connect(PATIENT)))();
  const forever = { kind: 'FETCH', revalidate: 0xffff_fffe, tags: ['articles'] };
  await handler.set('/', { headers: { 'x-next-cache-tags': 'articles' } }, { cacheControl });
  await handler.set('hash', { kind: 'FETCH', revalidate: 900, tags: ['articles'] });
  const storedMs = Date.now();
  await expect.poll(() => Date.now()).toBeGreaterThan(storedMs);
  await handler.revalidateTag('articles', { expire: 31_536_000 });
  const [page, fetched] = [await handler.get('/'), await handler.get('hash', forever)];
  const ageOf = (entry: typeof page): number => (Date.now() - (entry?.lastModified ?? NaN)) / 1000;
  expect(page?.cacheControl?.revalidate).toBeTypeOf('number');
  expect(ageOf(page)).toBeGreaterThan(Number(page?.cacheControl?.revalidate));
  expect(ageOf(page)).toBeLessThan(page?.cacheControl?.expire ?? Infinity);
  expect(ageOf(fetched)).toBeGreaterThan(forever.revalidate);
});

test('without a cache, reads miss and writes resolve; an invalid client is rejected', async () => {
  const memory = new MemoryCache();
  const handler = useCacheHandler(memory.connect(PATIENT));
  await handler.set('k', Promise.resolve(entryOf('one')));
  memory.cutOff();
  expect(await handler.get('k', [])).toBeUndefined();
  await handler.set('k', Promise.resolve(entryOf('two')));
  expect(() => useCacheHandler(undefined as never)).not.toThrow();
  await expect(useCacheHandler(undefined as never).get('k', [])).rejects.toMatchObject({
    code: 'ERR_CACHECTL_VALUE',
  });
});
