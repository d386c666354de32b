/**
 * Runs BullMQ with its default settings through full memory, a large `drain()` and a planned failover,
 * and checks that no job is lost.
 *
 * Needs the registry. Arguments select parts: `jobs`, `drain`, `full`, `production`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { runBullMqJobs } from '../bench/support/bullmq-load.ts';
import { loadBullMq, type BullMq, type Job, type Queue } from '../bench/support/bullmq.ts';
import { startProduction, startStandalone, type Login } from '../test/conformance/shapes.ts';
import { until } from '../test/harness/until.ts';
import type { WireClient } from '../test/harness/wire-client.ts';

const PROCESSED_JOBS = 5000;
const DRAINED_JOBS = 200_000;
const PRIORITIZED_JOBS = 200;
const BATCH = 1000;
const FILLERS_MAX = 1_000_000;
/** A job whose lock was lost is retried after BullMQ's stalled check, which runs every 30 s. */
const FINISH_MS = 100_000;

function check(claim: string, isTrue: boolean): void {
  console.log(`${isTrue ? 'yes' : 'NO '}  ${claim}`);
  if (!isTrue) process.exitCode = 1;
}

function optionsFor(port: number, login: Login, ca?: Buffer): object {
  return { connection: { host: '127.0.0.1', port, ...login, ...(ca && { tls: { ca } }) } };
}

async function add(queue: Queue, first: number, count: number, opts = {}): Promise<void> {
  for (let at = first; at < first + count; at += BATCH) {
    const length = Math.min(BATCH, first + count - at);
    await queue.addBulk(
      Array.from({ length }, (_, index) => ({ name: 'job', data: { number: at + index }, opts })),
    );
  }
}

async function totalOf(queue: Queue): Promise<number> {
  return Object.values(await queue.getJobCounts()).reduce((sum, count) => sum + count, 0);
}

/** Writes until memory has stayed full for a few seconds: a tenant's share may still grow at first. */
async function fill(client: WireClient, keys: string[]): Promise<void> {
  for (let refusals = 0; refusals < 3;) {
    if (keys.length > FILLERS_MAX) throw new Error('memory does not fill up');
    const batch = Array.from({ length: 200 }, (_, at) => `filler:${keys.length + at}`);
    keys.push(...batch);
    const replies = await client.exchange(batch.map((key) => ['SET', key, 'x'.repeat(1000)]));
    const isFull = replies.some((reply) => reply.includes('-OOM'));
    refusals = isFull ? refusals + 1 : 0;
    if (isFull) await sleep(1000);
  }
}

async function tryJobs(): Promise<void> {
  await using shape = await startStandalone();
  await runBullMqJobs(shape.ports[0], PROCESSED_JOBS, shape.account.login);
  check(`${PROCESSED_JOBS} jobs are added and completed`, shape.failures().length === 0);
}

async function tryDrain({ Queue }: BullMq): Promise<void> {
  await using shape = await startStandalone();
  await using client = await shape.connect(shape.ports[0], shape.account.login);
  const queue = new Queue('jobs', optionsFor(shape.ports[0], shape.account.login));
  await add(queue, 0, DRAINED_JOBS);
  const startMs = performance.now();
  await queue.drain().catch((error: unknown) => check(`drain(): ${String(error)}`, false));
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const keys = Number(String(await client.ask('DBSIZE')).slice(1));
  const isEmpty = (await totalOf(queue)) === 0 && keys < 10;
  check(`drain() removes ${DRAINED_JOBS} jobs and their data (${seconds} s)`, isEmpty);
  await queue.close();
}

interface Course {
  /** For the producer and for the worker. */
  readonly options: readonly [object, object];
  readonly client: WireClient;
  /** Runs while memory is full, and again while jobs are being processed. */
  readonly disturb?: () => Promise<unknown>;
}

/** A worker runs while memory fills up, is full, and is freed again. */
async function tryFullMemory({ Queue, Worker }: BullMq, course: Course): Promise<void> {
  const { options, client, disturb } = course;
  const queue = new Queue('jobs', options[0]);
  const done = new Set<number | undefined>();
  const errors = new Map<string, number>();
  const count = ({ message }: Error): void => {
    const [code] = message.split(' ', 1);
    errors.set(code, (errors.get(code) ?? 0) + 1);
  };
  // The first job ends only when memory is full.
  const { promise: isFull, resolve: becomesFull } = Promise.withResolvers<void>();
  const run = async ({ data }: Job): Promise<void> => {
    await isFull;
    done.add(data.number);
    await sleep(40);
  };
  queue.on('error', count);
  await add(queue, 0, PRIORITIZED_JOBS, { priority: 1 });
  const first = new Worker('jobs', run, options[1]);
  first.on('error', count);
  const fillers: string[] = [];
  await fill(client, fillers);
  becomesFull();
  // This one begins when memory is already full.
  const second = new Worker('jobs', run, options[0]);
  second.on('error', count);
  await fill(client, fillers);
  await disturb?.();
  await fill(client, fillers);
  check(`${errors.get('OOM') ?? 0} of BullMQ's requests were refused with OOM`, errors.has('OOM'));
  const kept = await totalOf(queue);
  check(
    `full memory keeps ${kept} of ${PRIORITIZED_JOBS} prioritized jobs`,
    kept === PRIORITIZED_JOBS,
  );
  await client.exchange(fillers.map((key) => ['DEL', key]));
  await add(queue, PRIORITIZED_JOBS, PRIORITIZED_JOBS);
  await disturb?.();
  const all = 2 * PRIORITIZED_JOBS;
  const endMs = performance.now() + FINISH_MS;
  let completed = 0;
  while (completed < all && performance.now() < endMs) {
    await sleep(250);
    ({ completed } = await queue.getJobCounts());
  }
  const isWhole = completed === all && done.size === all && !done.has(undefined);
  check(`with free memory ${completed} of ${all} jobs complete, each with its data`, isWhole);
  console.log(`     errors that BullMQ reported: ${JSON.stringify(Object.fromEntries(errors))}`);
  await Promise.all([first.close(), second.close(), queue.close()]);
}

async function tryFullNode(library: BullMq): Promise<void> {
  await using shape = await startStandalone(1, '--memory', '16mb');
  const { login } = shape.account;
  await using client = await shape.connect(shape.ports[0], login);
  const options = optionsFor(shape.ports[0], login);
  await tryFullMemory(library, { options: [options, options], client });
}

/** TLS only, two proxies, a tenant with quotas and guardrails, an ACL user. */
async function tryProduction(library: BullMq): Promise<void> {
  await using shape = await startProduction();
  const limits = { maxMemoryBytes: 8 * 1024 ** 2 };
  const { login } = await shape.createAccount({ isOneShard: true, limits });
  const [one, other] = shape.ports.map((port) => optionsFor(port, login, shape.ca));
  await using client = await shape.connect(shape.ports[0], login);
  const primaryOf = async (): Promise<{ id: number; name: string | undefined }> => {
    const { shards } = await shape.cluster.ask('shard.list', {});
    const [{ id, copies }] = shards.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0));
    return { id, name: copies.find(({ role }) => role === 'primary')?.name };
  };
  const failOver = async (): Promise<void> => {
    const before = await primaryOf();
    await until('the failover is accepted', async () =>
      shape.cluster.ask('shard.failover', { shard: before.id }),
    );
    await until('the replica is promoted', async () => (await primaryOf()).name !== before.name);
    console.log(`     shard ${before.id} has moved away from ${before.name}`);
  };
  await tryFullMemory(library, { options: [one, other], client, disturb: failOver });
  const failures = shape.failures();
  check(`no process failed ${failures.join('\n')}`, failures.length === 0);
}

const PARTS = { jobs: tryJobs, drain: tryDrain, full: tryFullNode, production: tryProduction };
const wanted = process.argv.slice(2);
const bullMq = loadBullMq();
for (const [name, part] of Object.entries(PARTS)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  console.log(`${name}:`);
  await part(bullMq);
}
