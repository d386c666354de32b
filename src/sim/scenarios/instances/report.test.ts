import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Source } from '../scenario-source.ts';
import { scenario, simulate } from '../service/simulate.ts';
import { drawFaults } from './random-faults.ts';
import { readWithInstances } from './simulate-service.ts';
import { failureOf, logOf, PLAIN, tiny } from './test-support.ts';
import { resolved, timelineStep } from './timeline.ts';
import { testDirectory } from '../../../../test/harness/directories.ts';

const partition = {
  at: '500ms',
  do: 'partition',
  between: 'n1',
  and: ['n2', 'n3', 'peers'],
  for: '2s',
} as const;

test('a failure report shows the minimal faults and the commands on the affected key', async () => {
  const failover = scenario({
    lasts: '3s',
    instances: 2,
    timeline: [
      { at: '100ms', do: 'pause', who: 'i1', for: '50ms' },
      { ...partition, and: [...partition.and] },
    ],
  });
  const { failure } = await simulate(failover, {
    quiet: true,
    state: () => new Set<number>(),
    async service({ seeds, signal, sleep, state, invariant }) {
      const redis = new Cluster(seeds);
      while (!signal.aborted) {
        await redis.set('{order-id}other', 'unrelated');
        const id = await redis.incr('order-id');
        invariant(!state.has(id), `order-id ${id} was issued twice`);
        state.add(id);
        await sleep(200);
      }
    },
  });
  expect(failure?.faults).toEqual([partition]);
  const [, id] = /^order-id (\d+) was issued twice\n/.exec(failure?.message ?? '') ?? [];
  const story = [
    'Faults, shrunk from 2:',
    'Commands on order-id:',
    '0.5000s  -- partition n1',
    `i\\d > n1 +INCR order-id +${id}\\n`,
    'failover to n[23]',
    `i\\d > n[23] +INCR order-id +${id}\\n`,
    'Replay: CACHECTL_SIM_REPLAY=1@\\w+ npx vitest run \\S+report.test.ts -t ',
  ];
  expect(failure?.message).toMatch(new RegExp(story.join('[^]*')));
  expect(failure?.message).not.toContain('unrelated');
});

test('the command history has transactions, messages and origin calls, but no secret', async () => {
  const { message } = await failureOf(async ({ seeds, origin, sleep, invariant }) => {
    const [redis, subscriber] = [new Redis(seeds[0], { password: 'hunter2' }), new Redis(seeds[0])];
    await subscriber.subscribe('other', 'user:1');
    await redis.multi().set('user:1', 'ada').strlen('user:1').exec();
    await redis.publish('user:1', 'changed');
    await origin.set('user:1', { name: 'ada' });
    await redis.get('user:12');
    await sleep(5);
    invariant(false, 'wrong', 'user:1');
  });
  const lines = message.split('\n').filter((line) => line.includes(' > '));
  expect(lines.map((line) => line.replaceAll(/^ *\S+ +| +(?= )/g, ''))).toEqual([
    'i1 > n1 SET user:1 ada OK (at EXEC)',
    'i1 > n1 STRLEN user:1 3 (at EXEC)',
    'i1 > n1 PUBLISH user:1 changed 1',
    'i1 > n1 (pushed) [message, user:1, changed]',
    "i1 > origin set user:1 { name: 'ada' } OK",
  ]);
  expect(message).not.toContain('hunter2');
});

test.for([
  ['alice got 6 guesses', 'Commands on login:alice:'],
  ['order 17 was paid twice', 'Commands on order:17:'],
  ['bob is locked out', 'Commands on {bob}.lock:'],
  ['17 is too many', 'Commands on login:dave, the key that was used last (pass `key`'],
  ['mail i3-9 was lost', 'id=i3-9'],
])('the command history for "%s" shows the relevant key or value', async ([sentence, expected]) => {
  const { message } = await failureOf(async ({ seeds, invariant }) => {
    const redis = new Redis(seeds[0]);
    await redis.rpush('jobs', `${'-'.repeat(90)} id=i3-9 ${'-'.repeat(60)}`);
    for (const key of ['login:alice', 'order:17', 'order:170', '{bob}.lock', 'login:dave']) {
      await redis.incr(key);
    }
    invariant(false, sentence);
  });
  expect(message).toContain(expected);
});

test('the report of a thrown error reply shows the command and the full error', async () => {
  const { message } = await failureOf(async ({ seeds }) => {
    const redis = new Redis(seeds[0]);
    await redis.set('name', 'ada');
    await Promise.all([redis.lpush('name', 'x'), redis.get('other')]);
  });
  expect(message).toMatch(/LPUSH name x +\(error\) WRONGTYPE .* wrong kind of value\n/);
});

test('a non-cluster client on a node is pointed to the proxies', async () => {
  const { sentence } = await failureOf(
    ({ seeds }) => Promise.all(seeds.map((seed) => new Redis(seed).get('key'))),
    {},
    { cluster: { peers: 1, nodes: 2, replicas: 0, shards: 2 } },
  );
  expect(sentence).toMatch(/MOVED .* connect to `proxies\[0\]`/);
});

test('under npm, reruns print nothing, and the replay command does not rely on its PATH', () => {
  const project = testDirectory();
  const bin = join(project, 'node_modules', '.bin');
  mkdirSync(bin, { recursive: true });
  symlinkSync(process.execPath, join(bin, 'node'));
  const script = `
    import { failureOf } from ${JSON.stringify(new URL('test-support.ts', import.meta.url))};
    const service = ({ invariant }) => {
      console.log('logged');
      process.stdout.write('written\\n');
      invariant(false);
    };
    console.log((await failureOf(service, { shrink: true })).replay);`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', script], {
    cwd: project,
    env: { PATH: bin, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
    encoding: 'utf8',
    timeout: 240_000,
  });
  expect(output).toMatch(/^logged\nwritten\nCACHECTL_SIM_REPLAY=1@\w+ '?\//);
});

test('a spy on the console sees the reruns too', async () => {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {
    throw new Error('no warnings');
  });
  await failureOf(() => console.warn('careful'), { shrink: true });
  expect(warn).toHaveBeenCalledTimes(2);
});

test('an invariant fails the run although the service catches it', async () => {
  const failure = await failureOf(({ invariant }) => {
    expect(() => invariant(false, 'caught')).toThrow('caught');
  });
  expect(failure).toMatchObject({ oracle: 'invariant', sentence: 'caught' });
});

test('`always` sees each state of the origin, and `atEnd` the last one', async () => {
  const run = (checks: object) =>
    simulate(tiny(), {
      ...PLAIN,
      shrink: false,
      origin: { stock: 1 },
      service: ({ origin }) =>
        Promise.all([
          origin.update('stock', (n = 0) => n - 2),
          origin.update('stock', (n = 0) => n * n),
        ]).then(() => origin.set('stock', 7)),
      ...checks,
    });
  type Context = { origin: { peek(key: string): number } };
  const always = await run({ always: ({ origin }: Context) => origin.peek('stock') >= 0 });
  expect(always.failure?.sentence).toBe('`always` returned false');
  const atEnd = await run({ atEnd: ({ origin }: Context) => expect(origin.peek('stock')).toBe(8) });
  expect(atEnd.failure?.sentence).toContain('expected 7 to be 8');
  expect((await run({ always: async () => {} })).failure?.sentence).toContain(
    'must be synchronous',
  );
});

test('the origin has the latency and the failures of the scenario, and rolls back', async () => {
  const log = await logOf(
    async ({ origin, sleep, state }) => {
      const start = performance.now();
      await origin.set('row', [1]);
      state.push(performance.now() - start >= 50);
      await origin.update('row', () => JSON.parse('{')).catch(() => state.push('rolled back'));
      state.push(await origin.get('row'));
      await sleep(600 - (performance.now() - start));
      await origin.get('row').catch(() => state.push('down'));
    },
    {
      origin: { latency: '100ms' },
      timeline: [{ at: '500ms', do: 'origin', failures: '100%', for: '400ms' }],
    },
  );
  expect(log).toEqual([true, 'rolled back', [1], 'down']);
});

test('a service that keeps state between runs is reported as not reproducible', async () => {
  let runs = 0;
  const failure = await failureOf(
    async ({ sleep, invariant }) => {
      await sleep((runs += 1));
      invariant(false, 'wrong');
    },
    { shrink: true },
  );
  expect(failure.message).toContain('a second run of this seed was different');
});

test('random faults form a valid timeline that affects one cluster process at a time', () => {
  const fields = { lasts: '10s', cluster: { proxies: 2 } };
  const { service } = readWithInstances(new Source(scenario(fields).text, 'scenario'));
  const seen = new Set<string>();
  for (let seed = 1; seed <= 40; seed += 1) {
    const drawn = drawFaults(service, {}, seed);
    const aims = new Map(drawn.map((_, i) => [i, 'primary of key']));
    const timeline = drawn.map(({ raw }) => raw) as Array<Record<string, string>>;
    const steps = drawn.map(({ raw, isAimed }, i) => resolved(timelineStep(i, raw, isAimed), aims));
    scenario({ ...fields, timeline: steps.map(({ raw }) => raw) as never });
    let freeMs = 0;
    for (const {
      at,
      do: action,
      how,
      between,
      who = between,
      restart,
      for: length = restart,
    } of timeline) {
      seen.add(`${how ?? action} ${who[0]}`);
      if (who.startsWith('i')) continue;
      expect(Number.parseInt(at)).toBeGreaterThanOrEqual(freeMs);
      freeMs = how === 'power' ? Infinity : Number.parseInt(at) + Number.parseInt(length) + 2000;
    }
  }
  expect(seen.size).toBe(13);
});

test('a replay token of 0.2.0 keeps its faults and placement, and a new one differs', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const replayed = async (token: string) => {
    vi.stubEnv('CACHECTL_SIM_REPLAY', token);
    const { faults, message, replay } = await failureOf(
      async ({ seeds, invariant }) => invariant(await new Cluster(seeds).get('id'), 'stop', 'id'),
      { randomFaults: true },
      { lasts: '6s', cluster: { peers: 1, nodes: 3, shards: 3 } },
    );
    expect(replay).toContain(`=${token} `);
    return { faults, primary: /i1 > (n\d) +GET id/.exec(message)?.[1] };
  };
  // As release 0.2.0 reports them.
  const faults = [
    { at: '2163ms', do: 'pause', who: 'n2', for: '2913ms' },
    { at: '2332ms', do: 'isolate', who: 'i1', for: '1119ms' },
    { at: '3858ms', do: 'crash', who: 'i1', restart: '1895ms' },
  ];
  expect(await replayed('2@2bc3f5')).toEqual({ faults, primary: 'n2' });
  const current = await replayed('2@v2_2bc3f5');
  expect(current.faults).not.toEqual(faults);
  expect(current.primary).toBe('n3');
});
