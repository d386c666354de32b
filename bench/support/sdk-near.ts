/** The CPU time of a near cache hit, compared with `lru-cache`. */
import { LRUCache } from 'lru-cache';
import { median } from '../../src/tools/load/index.ts';
import { connect } from '../../src/sdk/connect.ts';

const KEYS = 10_000;
const CALLS = 200_000;

/** Both hold bytes, and each read is awaited, as by a caller that may have to wait for a miss. */
export async function compareNearHits(port: number, rounds: number): Promise<void> {
  const value = Buffer.alloc(100, 'v');
  const names = Array.from({ length: KEYS }, (_, number) => `near:${number}`);
  const lru = new LRUCache<string, Uint8Array>({ max: KEYS });
  await using cache = await connect({
    seeds: [`127.0.0.1:${port}`],
    timeout: '30s',
    near: { maxBytes: '64mb', ttl: '1h' },
  });
  await cache.setMany(names.map((name) => [name, value]));
  await cache.getMany(names);
  for (const name of names) lru.set(name, value);
  // Zipfian: the second key is read half as often as the first, and so on.
  const asked = Array.from({ length: CALLS }, () => names[Math.floor(KEYS ** Math.random()) - 1]);
  const sides = [
    { name: 'near cache', get: (key: string) => cache.get(key), times: new Array<number>() },
    { name: 'lru-cache', get: async (key: string) => lru.get(key), times: new Array<number>() },
  ];
  const { nearHits } = cache.stats();
  for (let round = 0; round <= rounds; round++) {
    for (const { get, times } of sides) {
      const cpu = process.cpuUsage();
      for (const name of asked) await get(name);
      const { user, system } = process.cpuUsage(cpu);
      if (round > 0) times.push(((user + system) * 1000) / CALLS);
    }
  }
  const missed = CALLS * (rounds + 1) - (cache.stats().nearHits - nearHits);
  const [near, alone] = sides.map(({ times }) => median(times));
  console.log('\n| a hit | CPU ns |\n| --- | --: |');
  console.log(`| near cache (${missed} of its reads were no hit) | ${near.toFixed(0)} |`);
  console.log(`| lru-cache | ${alone.toFixed(0)} |`);
  console.log(`| speed | **${(alone / near).toFixed(2)}×** |`);
}
