import { Cluster, Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import { scenario, simulate, type ScenarioInput } from '../service/simulate.ts';
import { failureOf, logOf, PLAIN, tiny } from './test-support.ts';
import type { ServiceOptions } from './types.ts';

type Service = ServiceOptions['service'];

const ignore = (): void => {};
const SMALL = { peers: 1, nodes: 3, shards: 3 } as const;

const counting =
  (key: string, login = ''): Service =>
  async ({ seeds, signal, sleep, invariant }) => {
    const redis = new Redis(`redis://${login}${seeds[0]}`).on('error', ignore);
    for (; !signal.aborted; await sleep(100)) invariant(await redis.incr(key).catch(() => 1));
    redis.disconnect();
  };

test.for<readonly [string, Service, ScenarioInput, string]>([
  ['does nothing', ignore, {}, 'it sent no command'],
  ['only pings', ({ seeds }) => new Redis(seeds[0]).ping(), {}, 'it sent no command'],
  ['mistypes its tenant', counting('n', 'shpo:x@'), { tenants: { shop: {} } }, 'with WRONGPASS'],
  [
    'crashes for good',
    counting('n'),
    { timeline: [{ at: '500ms', do: 'crash', who: 'i1' }] },
    'no instance ran to its end',
  ],
])('a service that %s is vacuous, unless that is allowed', async ([, service, fields, cause]) => {
  const failure = await failureOf(service, { allowVacuous: false }, fields);
  expect([failure.oracle, failure.sentence]).toEqual(['vacuous', expect.stringContaining(cause)]);
  expect((await simulate(tiny(fields), { ...PLAIN, service })).failure).toBeUndefined();
});

test('the result and the terminal have the evidence of all seeds, and the warnings', async () => {
  using write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const { evidence, warnings } = await simulate(tiny({ instances: 2 }), {
    seeds: 2,
    async service({ seeds, invariant }) {
      const redis = new Redis(seeds[0]);
      invariant(await redis.set('k', 'text'));
      await redis.incr('k').catch(ignore);
    },
  });
  const counts = { commandsSucceeded: 4, commandsFailed: 4, invariants: 4 };
  expect(evidence).toEqual({ seeds: 2, faultsFired: 0, failovers: 0, ...counts });
  expect(warnings.join('\n')).toMatch(/^no fault touched.*\n.*share their modules/);
  expect(write.mock.calls.join('')).toMatch(
    /passed: 2 seeds, 4 commands succeeded and 4 failed.*\n  Warning: no/,
  );
});

test.for([
  [{ randomFaults: true }, 'randomFaults: has no effect without `service` or `entry`'],
  [{ servce: ignore }, '"servce"'],
  [{ service: ignore, env: {} }, 'env: has no effect without `entry`'],
  [{ service: ignore, entry: 'a.js' }, 'cannot be combined'],
  [{ service: ignore, jobs: 2 }, 'the function `service` cannot be sent'],
  [{ service: ignore, randomFaults: { who: 'nodes', kinds: ['lose-reply'] } }, 'none of the kinds'],
  [{ entry: 'missing.js' }, 'missing.js does not exist'],
  [{ entry: '.' }, 'is not a file'],
  [{ entry: import.meta.filename, env: { A: '${CACHECTL_SEED}' } }, 'no variable CACHECTL_SEED'],
] as const)('the options %j are refused', async ([options, message]) => {
  await expect(simulate(tiny(), options as never)).rejects.toThrow(message);
});

/** Increments `key`, and fails if it gets an id twice. */
const issuing = (key: string, fields: ScenarioInput, options: object = {}) =>
  simulate(scenario({ lasts: '4s', instances: 1, cluster: SMALL, ...fields }), {
    ...{ quiet: true, shrink: false, ...options },
    state: () => new Set<number>(),
    async service({ seeds, signal, sleep, state, invariant }) {
      const redis = new Cluster(seeds).on('error', ignore);
      for (; !signal.aborted; await sleep(200)) {
        const id = await redis.incr(key).catch(() => -state.size);
        invariant(!state.has(id), `${key} was issued twice`);
        state.add(id);
      }
      redis.disconnect();
    },
  });

const cutOff = (who: string, and: string[]): ScenarioInput => ({
  timeline: [{ at: '500ms', do: 'partition', between: who, and, for: '2s' }],
});

test.for(['order-id', 'invoice id', '{a}b'])('a step finds the primary of %s', async (key) => {
  const { failure, evidence } = await issuing(key, cutOff(`primary of ${key}`, ['nodes', 'peers']));
  expect([failure?.oracle, evidence.failovers]).toEqual(['invariant', 1]);
});

test('seeds vary the placement, and a fault that misses the service is a warning', async () => {
  const results = [];
  for (const seed of [1, 2, 3])
    results.push(await issuing('id', cutOff('n1', ['n2', 'n3', 'peers']), { seed }));
  const outcomes = results.map(
    ({ failure, warnings }) => failure?.oracle ?? warnings[0].slice(0, 16),
  );
  expect(outcomes.toSorted()).toEqual(['invariant', 'no fault touched', 'no fault touched']);
});

test('random faults aim at the keys in use, and the report names a step that repeats the run', async () => {
  const randomFaults = { who: 'nodes', kinds: ['partition'], count: 10 };
  const cluster = { ...SMALL, nodes: 6, shards: 6 };
  const { failure, seed, warnings } = await issuing(
    'id',
    { cluster },
    { seeds: 10, randomFaults, shrink: true },
  );
  expect(failure?.faults).toMatchObject([{ between: 'primary of id' }]);
  expect(failure?.message).not.toContain('a second run of this seed was different');
  expect(warnings.join()).toContain('of the 10 faults in `randomFaults.count` fit');
  const again = await issuing('id', { cluster, timeline: failure?.faults as never }, { seed });
  expect(again.failure?.sentence).toBe(failure?.sentence);
});

test('a lost reply makes a client that resends execute a write twice', async () => {
  const log = await logOf(
    async ({ seeds, sleep, state }) => {
      const redis = new Redis(seeds[0]).on('error', ignore);
      await sleep(200);
      state.push(await redis.incr('n'), await redis.get('n'), await redis.incr('n'));
    },
    { timeline: [{ at: '100ms', do: 'lose-reply', who: 'i1', skip: 1 }] },
  );
  expect(log).toEqual([1, '1', 3]);
});

test('under `service`, a call without a timeout is a warning, unless it is set to fail', async () => {
  const lost = tiny({
    lasts: '3s',
    timeline: [{ at: '300ms', do: 'crash', who: 'n1', how: 'power' }],
  });
  const options = { quiet: true, shrink: false, service: counting('n') };
  const { failure, warnings } = await simulate(lost, options);
  expect([failure, warnings]).toEqual([undefined, [expect.stringContaining('a call hangs')]]);
  const strict = await simulate(lost, { ...options, liveness: { hangs: 'fail', withinMs: 5000 } });
  expect(strict.failure?.oracle).toBe('hung-call');
});

test('instances start only when every proxy takes logins', async () => {
  const { failure } = await simulate(tiny({ cluster: { proxies: 1 } }), {
    ...{ seed: 4, seeds: 3, quiet: true },
    service: ({ proxies }) => new Redis(proxies[0]).set('greeting', 'hello'),
  });
  expect(failure).toBeUndefined();
});

test('an invariant on a promise fails, and a handler of the service takes its rejections', async () => {
  const failure = await failureOf(({ invariant }) => invariant(Promise.resolve(false), 'saved'));
  expect(failure.sentence).toContain('was given a promise');
  const log = await logOf(async ({ state, sleep }) => {
    process.on('unhandledRejection', (error) => state.push(String(error)));
    void Promise.reject(new Error('boom'));
    await sleep(1);
  });
  expect(log).toEqual(['Error: boom']);
});

test("a test's stub of fetch is called, and the mock timers of node:test are refused", async () => {
  using stub = vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json(2));
  const log = await logOf(async ({ state }) => state.push(await (await fetch('data:,1')).json()));
  expect([log, stub.mock.calls.length]).toEqual([[2], 1]);
  const { mock } = await import('node:test');
  mock.timers.enable({ apis: ['setInterval'] });
  const refused = simulate(tiny(), { service: ignore }).finally(() => mock.timers.reset());
  await expect(refused).rejects.toThrow('turn fake timers off');
});

test.for([
  ['stalls', { resends: false }, 'no command has succeeded'],
  ['stalls beside a busy client', { resends: false, isBusy: true }, 'it has not sent BLPOP again'],
  ['is idle', { blocks: false }, 'no command has succeeded'],
  ['waits for a job again', {}, undefined],
] as const)(
  'a worker that %s after it reconnects passes, and silence warns',
  async ([, given, text]) => {
    const { resends, blocks, isBusy } = { resends: true, blocks: true, isBusy: false, ...given };
    const timeline = [{ at: '300ms', do: 'crash', who: 'n1', restart: '200ms' } as const];
    const { failure, warnings } = await simulate(tiny({ lasts: '4s', timeline }), {
      ...{ quiet: true, liveness: { recovery: 'fail' } },
      async service(context) {
        const redis = new Redis(context.seeds[0], { autoResendUnfulfilledCommands: resends });
        await redis.on('error', ignore).set('started', 1);
        const work = async (): Promise<never> => {
          for (;;) await redis.blpop('jobs', 0);
        };
        if (blocks) work().catch(ignore);
        await (isBusy ? counting('n')(context) : context.stopped);
        redis.disconnect();
      },
    });
    expect(failure).toBeUndefined();
    const unknown = expect.stringContaining(
      `it is unknown whether i1 recovers: ${text}`,
    ) as unknown;
    expect(warnings.filter((one) => one.includes('recover'))).toEqual(text ? [unknown] : []);
  },
);
