/**
 * Runs `examples/service` on a cluster through node kills, database failures and restarts.
 *
 *     npm run try -- service [--seconds 10]
 *
 * Each row is one phase of that length. A read may fail only if the database failed it, may be no
 * older than the near cache allows, and may wait no longer than a load and its timeout.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { Articles } from './try-service/articles.ts';
import { ServiceProcesses } from './try-service/processes.ts';

const ARTICLES = 50;
const READERS = 20;
const WRITE_EVERY_MS = 50;
/** The near cache's staleness limit in docs/sdk.md, and the default load timeout. */
const AGE_MS_MAX = 3_000;
const LOAD_TIMEOUT_MS = 10_000;
/** The allowance for cache calls and a busy machine. */
const SLACK_MS = 1_000;

const answerSchema = z.object({ article: z.object({ version: z.number() }) });

const { values: flags } = parseArgs({ options: { seconds: { type: 'string', default: '10' } } });
const phaseMs = Number(flags.seconds) * 1000;
if (!(phaseMs >= 1000)) {
  console.error('usage: npm run try -- service [--seconds N]');
  process.exit(2);
}

await using articles = await Articles.start(ARTICLES);
await using cluster = await ClusterProcesses.start({
  nodes: 3,
  replicas: 1,
  nodeFlags: ['--memory', '64mb'],
});
const seeds = cluster.nodes.map(({ port }) => `${cluster.host}:${port}`).join();
await using services = new ServiceProcesses({ CACHE: seeds, ARTICLES: articles.url });
for (let process = 0; process < 3; process++) await services.start();

/** The acknowledged writes, by article. */
const written = new Map<string, Array<{ readonly version: number; readonly atMs: number }>>();
const wrong: string[] = [];
let counts = { reads: 0, failed: 0, longestMs: 0, oldestMs: 0 };
let isOver = false;

function idAtRandom(): string {
  return `${Math.ceil(ARTICLES * Math.random() ** 2)}`;
}

async function read(): Promise<void> {
  const id = idAtRandom();
  const fromMs = performance.now();
  const response = await services.fetch(`/articles/${id}`);
  const body: unknown = await response.json().catch(() => undefined);
  const toMs = performance.now();
  const queries = articles.queries(id, fromMs, toMs);
  const waitedMs = toMs - fromMs;
  counts.reads++;
  counts.longestMs = Math.max(counts.longestMs, waitedMs);
  const loadMs = Math.max(0, ...queries.map((query) => query.toMs - query.fromMs));
  if (waitedMs > loadMs + LOAD_TIMEOUT_MS + SLACK_MS) {
    wrong.push(`a reader of ${id} has waited ${Math.round(waitedMs)} ms`);
  }
  if (!response.ok) {
    counts.failed++;
    if (!queries.some(({ hasFailed }) => hasFailed)) wrong.push(`${id}: ${response.status}`);
    return;
  }
  const { version } = answerSchema.parse(body).article;
  const missed = written.get(id)?.find((one) => one.version > version);
  if (missed === undefined) return;
  const ageMs = fromMs - missed.atMs;
  counts.oldestMs = Math.max(counts.oldestMs, ageMs);
  if (ageMs > AGE_MS_MAX + SLACK_MS) wrong.push(`${id}: ${Math.round(ageMs)} ms old`);
}

async function write(): Promise<void> {
  const id = idAtRandom();
  // One at a time: two writers of one article would get the same version.
  const response = await services.fetch(`/articles/${id}`, { method: 'PUT', body: 'new' });
  const body = answerSchema.safeParse(await response.json().catch(() => undefined));
  if (!response.ok || !body.success) return;
  const { version } = body.data.article;
  written.set(id, [...(written.get(id) ?? []), { version, atMs: performance.now() }]);
}

async function repeat(run: () => Promise<void>, pauseMs: number): Promise<void> {
  while (!isOver) {
    await run().catch((error: unknown) => wrong.push(String(error)));
    await sleep(pauseMs);
  }
}

async function restartNodes(): Promise<void> {
  for (const node of cluster.nodes) {
    await cluster.stop(node);
    await cluster.start(node);
    await cluster.untilHealthy();
  }
}

const PHASES: ReadonlyArray<readonly [string, () => Promise<void>]> = [
  ['all is well', async () => {}],
  [
    'a node is killed, and comes back',
    async () => {
      await cluster.kill(cluster.nodes[0]);
      await sleep(phaseMs / 2);
      await cluster.start(cluster.nodes[0]);
    },
  ],
  ['the database takes a second', async () => void (articles.latencyMs = 1_000)],
  ['half of its answers are errors', async () => void (articles.failures = 0.5)],
  [
    'the services are restarted one by one',
    async () => {
      for (let process = 0; process < 3; process++) await services.replaceOldest();
    },
  ],
  ['the nodes are restarted one by one', restartNodes],
];

const using = [
  ...Array.from({ length: READERS }, () => repeat(read, 10)),
  repeat(write, WRITE_EVERY_MS),
];
console.log('| | reads | failed | queries | longest wait | oldest value |');
console.log('| --- | --: | --: | --: | --: | --: |');
for (const [message, run] of PHASES) {
  counts = { reads: 0, failed: 0, longestMs: 0, oldestMs: 0 };
  articles.latencyMs = 5;
  articles.failures = 0;
  const before = articles.count;
  await Promise.all([run(), sleep(phaseMs)]);
  const times = [counts.longestMs, counts.oldestMs].map((ms) => `${Math.round(ms)} ms`);
  const cells = [counts.reads, counts.failed, articles.count - before, ...times];
  console.log(`| ${message} | ${cells.join(' | ')} |`);
  await cluster.untilHealthy();
}
isOver = true;
await Promise.all(using);
console.log(wrong.length === 0 ? '\nNothing was wrong.' : `\n${wrong.length} wrong:`);
for (const message of wrong.slice(0, 20)) console.log(message);
process.exitCode = wrong.length === 0 ? 0 : 1;
