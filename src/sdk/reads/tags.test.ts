import { expect, test } from 'vitest';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import { Tags } from './tags.ts';

test("a tag version's TTL is extended if it nearly expired during a system suspend", async () => {
  const world = new SdkWorld();
  const lives = { ttlMs: 10_000, graceMs: 0, negativeTtlMs: 0, loadTimeoutMs: 1000 };
  const replies: Record<string, string | number | null> = { GET: null, SET: 'OK', PTTL: 6000 };
  const asked: string[] = [];
  const tags = new Tags(
    world.runtime,
    (_key, [command]) => {
      asked.push(String(command));
      return Promise.resolve(replies[String(command)] ?? null);
    },
    10,
  );
  const versions = await tags.versions(['tag'], lives);
  await tags.prolong(versions, lives);
  expect(asked).toEqual(['GET', 'SET']);
  world.client.sleep(true);
  world.run(15_000);
  world.client.wake();
  await tags.prolong(versions, lives);
  expect(asked).toEqual(['GET', 'SET', 'PTTL', 'PEXPIRE']);
});
