import { expect, test } from 'vitest';
import { MemoryCache } from './index.ts';

test('the in-memory cache behaves like a cluster', async () => {
  const server = new MemoryCache();
  const [cache, other] = [
    await server.connect({ timeout: '5s' }),
    await server.connect({ timeout: '5s', near: { maxBytes: '1mb' } }),
  ];
  await cache.set('greeting', 'hello', { ttl: '1m' });
  expect(String(await other.get('greeting'))).toBe('hello');
  let loads = 0;
  const read = (client: typeof cache) =>
    client.getOrSet({
      key: 'user',
      tags: ['users'],
      ttl: '10m',
      load: async () => ({ loads: ++loads }),
    });
  const all = await Promise.all([cache, other, cache, other].map(read));
  expect(all).toEqual(Array.from({ length: 4 }, () => ({ loads: 1 })));
  await cache.invalidateTags(['users']);
  expect(await read(other)).toEqual({ loads: 2 });

  await server.pass('11m');
  expect(await other.get('greeting')).toBeUndefined();
  expect(await read(cache)).toEqual({ loads: 3 });

  server.cutOff();
  expect(await read(other)).toEqual({ loads: 4 });
  await expect(cache.set('greeting', 'again')).rejects.toMatchObject({
    code: 'ERR_CACHECTL_CONNECT',
  });
  server.restore();
  // A client may back off briefly before it reconnects.
  const isSet = async () =>
    cache.set('greeting', 'again').then(
      () => true,
      () => false,
    );
  await expect.poll(isSet).toBe(true);
  await expect.poll(async () => String(await other.get('greeting'))).toBe('again');
  await Promise.all([cache.close(), other.close()]);
});
