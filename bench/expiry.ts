/**
 * Time to reclaim the memory of expired keys, compared with `redis-server`.
 *
 *     npm run bench -- expiry [--keys 250000] [--bytes 1000]
 *
 * The options of `support/peers.ts` name other servers.
 *
 * All keys expire at the same instant. One client then sends `PING` continuously, and another polls
 * the number of freed keys.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { writeExpiring } from './support/expiring-records.ts';
import { peerOptions, startAll } from './support/peers.ts';

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '250000' },
    bytes: { type: 'string', default: '1000' },
    ...peerOptions,
  },
});
const keys = Number(values.keys);
const GIVEN_UP_MS = 60_000;

async function freed(client: Redis): Promise<number> {
  return Number(/expired_keys:(\d+)/.exec(await client.info('stats'))?.[1]);
}

const contenders = await startAll(values, 1, 1);
console.log('| server | freed a second | longest PING |\n| --- | --: | --: |');
for (const { name, port, stop } of contenders) {
  const client = new Redis(port);
  const onlooker = new Redis(port);
  const endMs = Date.now() + 10_000 + keys / 20;
  await writeExpiring(client, { keys, bytes: Number(values.bytes), endMs });
  await sleep(endMs - Date.now());
  let isOver = false;
  let longestMs = 0;
  const pings = (async () => {
    while (!isOver) {
      const sentMs = performance.now();
      await onlooker.ping();
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
  })();
  const startedMs = performance.now();
  while ((await freed(client)) < keys && performance.now() - startedMs < GIVEN_UP_MS)
    await sleep(20);
  const perSecond = ((await freed(client)) * 1000) / (performance.now() - startedMs);
  isOver = true;
  await pings;
  console.log(`| ${name} | ${Math.round(perSecond)} | ${longestMs.toFixed(1)} ms |`);
  client.disconnect();
  onlooker.disconnect();
  await stop();
}
