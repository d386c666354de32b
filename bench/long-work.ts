/**
 * The CPU time of large removals, and of the short requests that must not pay for long work.
 *
 *     npm run bench -- long-work [--server PATH]... [--against-checkout PATH] [--rounds 3] [--seconds 3]
 *                                [--only REGEX] [--replicated]
 *
 * With `--replicated`, it compares only with the checkout, and each node is a primary with one replica. It
 * leaves out the removals, which make 0.2.0 fail over.
 *
 * The servers take turns with each batch, so that a change of the machine's speed affects all alike. A
 * round lasts `--seconds` for each server; undoing a batch does not count. A row has each server's median, and our ratio to each of the others with its range:
 * above 1, we cost more. Linux only.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Words } from '../test/conformance/costs.ts';
import { CostClient, cpuMsOf } from './support/cost-cluster.ts';
import { inTurn, peerOptions, ratioToBest, startAll, stopAll } from './support/peers.ts';
import { CLIENT_CORE, describeMachine, pin } from './support/redis-servers.ts';
import { startReplicated } from './support/replicated.ts';
import { ROUND_SECONDS, spreadText } from './support/rounds.ts';

const MEMBERS = 500_000;
const REMOVALS_PER_BATCH = 3;
const SHORT_PER_BATCH = 20_000;
/** The time for a new node's own warm-up. */
const START_MS = 3000;
/** The kernel adds a process's CPU time when it sleeps. */
const ACCOUNTING_MS = 20;
const WARM_UP_MS = 1000;

interface Row {
  readonly title: string;
  /** The requests of one operation. */
  readonly requests: readonly Words[];
  readonly times: number;
  /** Undoes a batch. */
  readonly restore?: () => Iterable<Words>;
}

function* additions(key: string, count: number): Generator<Words> {
  for (let from = 0; from < count; from += 1000) {
    const numbers = Array.from({ length: Math.min(1000, count - from) }, (_, at) => from + at);
    yield ['ZADD', key, ...numbers.flatMap((at) => [`${at}`, `member:${at}`])];
  }
}

const removal = (key: string, count: number): Row => ({
  title: `ZREMRANGEBYRANK ${key}, ${count} of ${MEMBERS}`,
  requests: [['ZREMRANGEBYRANK', key, '0', `${count - 1}`]],
  times: REMOVALS_PER_BATCH,
  restore: () => additions(key, count * REMOVALS_PER_BATCH),
});

const short = (title: string, ...requests: Words[]): Row => ({
  title,
  requests,
  times: SHORT_PER_BATCH,
});

const KEYS = ['log', 'log}1'];
const SMALL_SET: Words = ['SADD', '{s}source', 'a', 'b', 'c', 'd', 'e'];
/** Short requests whose handlers are written as long work. */
const GENERATORS: Words[] = [
  ['COPY', '{s}source', '{s}copy', 'REPLACE'],
  ['SINTERSTORE', '{s}result', '{s}source', '{s}source'],
  ['PUBLISH', 'channel', 'message'],
];
const ROWS = [
  ...KEYS.flatMap((key) => [removal(key, 1000), removal(key, 1001)]),
  short('SET', ['SET', 'key', 'value']),
  short('GET', ['GET', 'key']),
  short('MULTI with SET and GET', ['MULTI'], ['SET', 'key', 'value'], ['GET', 'key'], ['EXEC']),
  short('a script with INCR', ['EVAL', "return redis.call('INCR', KEYS[1])", '1', 'count']),
  ...GENERATORS.flatMap((request) => [
    short(`a small ${String(request[0])}`, request),
    short(`the same ${String(request[0])} in a transaction`, ['MULTI'], request, ['EXEC']),
  ]),
];

const { values: flags } = parseArgs({
  options: {
    ...peerOptions,
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
    only: { type: 'string', default: '' },
    replicated: { type: 'boolean', default: false },
  },
});

function start(): ReturnType<typeof startAll> {
  if (!flags.replicated) return startAll(flags, 1000, 16);
  const checkout = flags['against-checkout'];
  if (checkout === undefined) throw new Error('--replicated needs --against-checkout');
  return startReplicated(checkout);
}

/** Returns the CPU time of a batch, in milliseconds. */
async function runBatch(
  { name, pid, client }: (typeof servers)[number],
  { title, restore }: Row,
  batch: readonly Words[],
): Promise<number> {
  const startMs = cpuMsOf(pid);
  const error = await client.send(batch);
  if (error !== '') throw new Error(`${name}, ${title}: ${error}`);
  await sleep(ACCOUNTING_MS);
  const cpuMs = cpuMsOf(pid) - startMs;
  if (restore === undefined) return cpuMs;
  await client.send(restore());
  await sleep(ACCOUNTING_MS);
  return cpuMs;
}

/** Returns each server's CPU time for one operation, in microseconds. */
async function play(row: Row, msPerServer: number): Promise<number[]> {
  const batch = Array.from({ length: row.times }, () => row.requests).flat();
  const endMs = performance.now() + msPerServer * servers.length;
  const cpuMs = servers.map(() => 0);
  let turns = 0;
  for (; performance.now() < endMs; turns++) {
    for (const [at, server] of inTurn([...servers.entries()], turns))
      cpuMs[at] += await runBatch(server, row, batch);
  }
  return cpuMs.map((ms) => (ms * 1000) / (turns * row.times));
}

pin(process.pid, CLIENT_CORE);
const contenders = await start();
const servers = contenders.map((it) => ({ ...it, client: new CostClient(it.port) }));
try {
  await sleep(START_MS);
  for (const { client } of servers)
    await client.send([SMALL_SET, ...KEYS.flatMap((key) => [...additions(key, MEMBERS)])]);
  console.log(`${describeMachine()}\nCPU time in µs\n`);
  console.log(
    `| | ${servers.map(({ name }) => name).join(' | ')} |\n| --- |${' --: |'.repeat(servers.length)}`,
  );
  for (const row of ROWS.filter(({ title }) => new RegExp(flags.only).test(title))) {
    if (flags.replicated && row.restore !== undefined) continue;
    await play(row, WARM_UP_MS);
    const costs = servers.map((): number[] => []);
    for (let round = 0; round < Number(flags.rounds); round++) {
      for (const [at, cost] of (await play(row, Number(flags.seconds) * 1000)).entries())
        costs[at].push(cost);
    }
    const [ours, ...others] = costs;
    const cells = others.map((other) => `${spreadText(other)}; ${ratioToBest([ours, other]).text}`);
    console.log(`| ${row.title} | ${spreadText(ours)} | ${cells.join(' | ')} |`);
  }
} finally {
  for (const { client } of servers) client[Symbol.dispose]();
  await stopAll(contenders);
}
