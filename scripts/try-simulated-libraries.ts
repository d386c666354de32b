/**
 * Runs BullMQ and Redlock with their default settings in the simulator, under random faults, and
 * checks that they make progress and that each seed repeats exactly.
 *
 * Needs the registry.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Redis } from 'ioredis';
import type { BullMq } from '../bench/support/bullmq.ts';
import { scenario, simulate, type ServiceContext } from '../src/sim/index.ts';

const PACKAGES = ['bullmq@6.9.0', 'ioredis@6.0.0', 'redlock@4.2.0'];
const FOLDER = join(import.meta.dirname, '../.cache/simulated-libraries');
const SEEDS = 3;
const DONE_MIN = 10;

interface Libraries {
  readonly bullmq: BullMq;
  readonly ioredis: typeof Redis;
  readonly redlock: new (clients: Redis[]) => {
    lock(resource: string, ttlMs: number): Promise<{ unlock(): Promise<void> }>;
  };
}

mkdirSync(FOLDER, { recursive: true });
const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefix', FOLDER];
execFileSync('npm', ['install', ...flags, ...PACKAGES], { cwd: FOLDER, stdio: ['ignore', 2, 2] });
const load: <Name extends keyof Libraries>(name: Name) => Libraries[Name] = createRequire(
  join(FOLDER, 'index.js'),
);
const [{ Queue, Worker }, Client, Redlock] = [load('bullmq'), load('ioredis'), load('redlock')];
const ignore = (): void => {};

/** The state lists when each job or critical section ran. */
type Context = ServiceContext<number[]>;

async function jobs({ proxies, signal, sleep, state }: Context): Promise<void> {
  const options = { connection: { url: `redis://${proxies[0]}` }, prefix: '{jobs}' };
  const queue = new Queue('mail', options);
  const worker = new Worker('mail', async () => void state.push(Date.now()), options);
  for (const each of [queue, worker]) each.on('error', ignore);
  for (; !signal.aborted; await sleep(100)) await queue.add('welcome', {}).catch(ignore);
  await Promise.all([worker.close(), queue.close()]);
}

async function locks({ proxies, signal, sleep, state }: Context): Promise<void> {
  const redlock = new Redlock([new Client(proxies[0]).on('error', ignore)]);
  for (; !signal.aborted; await sleep(100)) {
    const lock = await redlock.lock('lock:report', 1000).catch(ignore);
    if (lock !== undefined) state.push(Date.now());
    await lock?.unlock().catch(ignore);
  }
}

const shop = scenario({
  lasts: '6s',
  cluster: { proxies: 1 },
  tenants: { default: { policy: 'noeviction' } },
});
for (const service of [jobs, locks]) {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const run = () =>
      simulate(shop, { seed, service, state: (): number[] => [], randomFaults: true });
    const first = await run();
    if (first.failure !== undefined) throw first.failure;
    const isRight = first.state.length >= DONE_MIN && isDeepStrictEqual(first, await run());
    console.log(
      `${isRight ? 'yes' : 'NO '}  seed ${seed} repeats: ${first.state.length} ${service.name}`,
    );
    if (!isRight) process.exitCode = 1;
  }
}
