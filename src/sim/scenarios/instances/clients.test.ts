import { randomUUID } from 'node:crypto';
import fastify from 'fastify';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { expect, test } from 'vitest';
import { connect } from '../../../sdk/connect.ts';
import { scenario, simulate } from '../service/simulate.ts';
import { logOf, tiny } from './test-support.ts';
import type { ServiceContext } from './types.ts';

interface Client {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
}

const ignore = (): void => {};

/** One for each instance. */
const CLIENTS: ReadonlyArray<(context: ServiceContext<string[]>) => Client | Promise<Client>> = [
  async ({ seeds }) => {
    const cache = await connect({ seeds });
    return {
      set: (key, value) => cache.set(key, value, { ttl: '1m' }),
      get: async (key) => Buffer.from((await cache.get(key)) ?? '').toString(),
    };
  },
  ({ seeds }) => new Cluster(seeds).on('error', ignore),
  ({ proxies }) => new Redis(`rediss://${proxies[0]}`, { enableAutoPipelining: true }),
  ({ proxies }) => createClient({ url: `redis://${proxies[0]}` }).connect(),
  ({ seeds }) =>
    createCluster({ rootNodes: seeds.map((seed) => ({ url: `redis://${seed}` })) })
      .on('error', ignore)
      .connect(),
];

test('the SDK, ioredis and node-redis work through a failover, deterministically', async () => {
  const failover = scenario({
    lasts: '5s',
    instances: CLIENTS.length,
    cluster: { proxies: 1 },
    timeline: [{ at: '500ms', do: 'crash', who: 'n1', restart: '1200ms' }],
  });
  const run = () =>
    simulate(failover, {
      state: (): string[] => [],
      async service(context) {
        const { name, index, signal, sleep, state, invariant } = context;
        const client = await CLIENTS[index](context);
        let after = 0;
        for (const endMs = Date.now() + 4000; !signal.aborted; await sleep(100 * Math.random())) {
          const key = randomUUID();
          const isLate = Date.now() > endMs;
          const value = await client
            .set(key, name)
            .then(() => client.get(key), String)
            .catch(String);
          state.push(`${Date.now()} ${key} ${String(value)}`);
          if (isLate && value === name) after += 1;
        }
        invariant(after >= 5, `${name} made only ${after} calls after the failover`);
      },
    });
  const first = await run();
  if (first.failure) throw first.failure;
  expect(await run()).toEqual(first);
});

test('a Fastify app is deterministic, although the HTTP date uses the real clock', async () => {
  const run = () =>
    simulate(tiny(), {
      state: (): string[] => [],
      async service({ seeds, state }) {
        const redis = new Redis(seeds[0]);
        const app = fastify().get('/', async () => String(await redis.incr('visits')));
        state.push((await app.inject('/')).body);
      },
    });
  const first = await run();
  expect(first.state).toEqual(['1']);
  expect(await run()).toEqual(first);
});

test('a write-behind journal of the SDK survives a crash of its instance', async () => {
  const log = await logOf(
    async ({ seeds, restarts, stopped, state }) => {
      const cache = await connect({ seeds });
      const users = cache.store<string>({
        name: 'users',
        ttl: '1m',
        write: 'behind',
        behind: { journal: '/var/lib/shop/writes' },
        load: () => undefined,
        save: (writes) => (restarts === 0 ? new Promise(() => {}) : void state.push(...writes)),
      });
      await (restarts === 0 ? users.set('7', 'Ada') : users.ready());
      await stopped;
      await cache.close();
    },
    { timeline: [{ at: '200ms', do: 'crash', who: 'i1', restart: '100ms' }] },
  );
  expect(log).toEqual([['7', 'Ada']]);
});

test('a blocked client detects a power loss of its server through TCP keepalive', async () => {
  const log = await logOf(
    async ({ seeds, state }) => {
      const redis = new Redis(seeds[0], { keepAlive: 1000, retryStrategy: () => null });
      redis.on('error', (error) => state.push(error.message));
      await redis.blpop('jobs', 0).catch(ignore);
    },
    { timeline: [{ at: '200ms', do: 'crash', who: 'n1', how: 'power', restart: '100ms' }] },
  );
  expect(log).toEqual(['read ETIMEDOUT']);
});
