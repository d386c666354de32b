import { once } from 'node:events';
import { randomUUID } from 'node:crypto';
import { createConnection } from 'node:net';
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
      quiet: true,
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
      quiet: true,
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

// The expected times were measured between network namespaces: see docs/benchmarks.md.
test.for([
  ['an idle connection with keep-alive', { keepAliveMs: 5000 }, 'ETIMEDOUT after 15 s'],
  [
    'the same, when the machine restarts',
    { keepAliveMs: 5000, restart: '2s' },
    'ECONNRESET after 5 s',
  ],
  ['a write, with keep-alive', { keepAliveMs: 5000, writes: true }, undefined],
  ['a write, when the machine restarts', { writes: true, restart: '7s' }, 'ECONNRESET after 13 s'],
] as const)('after a power loss, %s ends as in Linux', async ([, given, expected]) => {
  const { keepAliveMs, writes, restart } = {
    keepAliveMs: 0,
    writes: false,
    restart: undefined,
    ...given,
  };
  const log = await logOf(
    async ({ seeds, state, sleep, stopped }) => {
      const [host, port] = seeds[0].split(':');
      const socket = createConnection(Number(port), host).setKeepAlive(
        keepAliveMs > 0,
        keepAliveMs,
      );
      socket.on('error', ({ code }: NodeJS.ErrnoException) =>
        state.push(`${code} after ${Math.round(performance.now() / 1000)} s`),
      );
      await sleep(200);
      if (writes) socket.write('PING\r\n');
      await stopped;
      socket.destroy();
    },
    {
      lasts: '25s',
      timeline: [
        { at: '100ms', do: 'crash', who: 'n1', how: 'power', ...(restart && { restart }) },
      ],
    },
  );
  expect(log.at(0)).toBe(expected);
});

type Load = (redis: Redis, context: ServiceContext) => unknown;

const repeat = async ({ signal, sleep }: ServiceContext, call: () => Promise<unknown>) => {
  for (; !signal.aborted; await sleep(100)) await call().catch(ignore);
};

const ticking: Load = (redis, { signal }) => {
  const tick = (): void => {
    if (signal.aborted) return;
    setTimeout(tick, 100);
    redis.incr('n').catch(ignore);
  };
  tick();
};

test.for<readonly [string, 'hung-call' | undefined, Load, number?]>([
  ['a timer that sets itself again', 'hung-call', ticking],
  [
    'a loop that sleeps and does not await its calls',
    'hung-call',
    (redis, context) => repeat(context, async () => void redis.incr('n').catch(ignore)),
  ],
  [
    'a timeout on an earlier call only',
    'hung-call',
    async (redis, { sleep }) => {
      await sleep(600);
      await Promise.race([redis.incr('n'), sleep(100)]);
      await redis.incr('n');
    },
  ],
  ['that timer, and a `commandTimeout` of the same length', undefined, ticking, 100],
  ['`commandTimeout`', undefined, (redis, context) => repeat(context, () => redis.incr('n')), 300],
  [
    'a race with the sleep that also paces its loop',
    undefined,
    (redis, context) => repeat(context, () => Promise.race([redis.incr('n'), context.sleep(100)])),
  ],
  [
    "node-redis' `socketTimeout`",
    undefined,
    async (_, context) => {
      const socket = { socketTimeout: 300 };
      const client = createClient({ url: `redis://${context.seeds[0]}`, socket });
      await client.on('error', ignore).connect();
      await repeat(context, () => client.incr('n'));
    },
  ],
  [
    "node-redis' command timeout, which ends when the command is written",
    'hung-call',
    async (_, context) => {
      const commandOptions = { timeout: 300 };
      const client = createClient({ url: `redis://${context.seeds[0]}`, commandOptions });
      await client.on('error', ignore).connect();
      await repeat(context, () => client.incr('n'));
    },
  ],
  ...[false, true].map(
    (isJoined) =>
      [
        `a race with ${isJoined ? 'AbortSignal.any' : 'AbortSignal.timeout'}`,
        undefined,
        (redis: Redis, context: Parameters<typeof repeat>[0]) =>
          repeat(context, () => {
            const signal = AbortSignal.timeout(300);
            const aborted = once(isJoined ? AbortSignal.any([signal]) : signal, 'abort');
            return Promise.race([redis.incr('n'), aborted]);
          }),
      ] as const,
  ),
  [
    'the SDK',
    undefined,
    async (_, context) => {
      const cache = await connect({ seeds: context.seeds });
      await repeat(context, () => cache.get('n'));
      await cache.close();
    },
  ],
])('after a power loss, a service with %s gives: %s', async ([, oracle, load, commandTimeout]) => {
  const timeline = [{ at: '450ms', do: 'crash', who: 'n1', how: 'power' } as const];
  const { failure } = await simulate(tiny({ lasts: '3s', timeline }), {
    ...{ quiet: true, shrink: false, allowVacuous: true },
    liveness: { hangs: 'fail', withinMs: 1500 },
    async service(context) {
      const redis = new Redis(context.seeds[0], commandTimeout ? { commandTimeout } : {});
      await load(redis.on('error', ignore), context);
      await context.stopped;
      redis.disconnect();
    },
  });
  expect(failure?.oracle, failure?.message).toBe(oracle);
});
