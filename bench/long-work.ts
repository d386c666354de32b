/**
 * The CPU time of large removals, and of the short requests that must not pay for long work.
 *
 *     npm run bench -- long-work [--server PATH]... [--against-checkout PATH] [--rounds 5]
 *
 * A row has each server's median, and our ratio to each of the others: above 1, we cost more. Linux only.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { median } from '../src/tools/load/index.ts';
import type { Words } from '../test/conformance/costs.ts';
import { CostClient, cpuMsOf } from './support/cost-cluster.ts';
import { inTurn, peerOptions, startAll, stopAll } from './support/peers.ts';
import { CLIENT_CORE, describeMachine, pin } from './support/redis-servers.ts';

const MEMBERS = 500_000;
const REMOVALS_A_ROUND = 3;
const SHORT_A_ROUND = 100_000;
/** The time for a new node's own warm-up. */
const START_MS = 3000;
const WARM_UP_ROUNDS = 2;

interface Row {
  readonly title: string;
  /** The requests of one operation. */
  readonly requests: readonly Words[];
  readonly times: number;
  /** Undoes a round. */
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
  times: REMOVALS_A_ROUND,
  restore: () => additions(key, count * REMOVALS_A_ROUND),
});

const short = (title: string, ...requests: Words[]): Row => ({
  title,
  requests,
  times: SHORT_A_ROUND,
});

const KEYS = ['log', 'log}1'];
const ROWS = [
  ...KEYS.flatMap((key) => [removal(key, 1000), removal(key, 1001)]),
  short('SET', ['SET', 'key', 'value']),
  short('GET', ['GET', 'key']),
  short('MULTI with SET and GET', ['MULTI'], ['SET', 'key', 'value'], ['GET', 'key'], ['EXEC']),
  short('a script with INCR', ['EVAL', "return redis.call('INCR', KEYS[1])", '1', 'count']),
];

const { values: flags } = parseArgs({
  options: { ...peerOptions, rounds: { type: 'string', default: '5' } },
});
pin(process.pid, CLIENT_CORE);
const contenders = await startAll(flags, 1000, 16);
const servers = contenders.map((it) => ({ ...it, client: new CostClient(it.port) }));
try {
  await sleep(START_MS);
  for (const { client } of servers)
    for (const key of KEYS) await client.send(additions(key, MEMBERS));
  console.log(`${describeMachine()}\nCPU time in µs\n`);
  console.log(
    `| | ${servers.map(({ name }) => name).join(' | ')} |\n| --- |${' --: |'.repeat(servers.length)}`,
  );
  for (const { title, requests, times, restore } of ROWS) {
    const all = Array.from({ length: times }, () => requests).flat();
    const costs = new Map(servers.map((server) => [server, [] as number[]]));
    for (let round = 0; round < WARM_UP_ROUNDS + Number(flags.rounds); round++) {
      for (const server of inTurn(servers, round)) {
        const startMs = cpuMsOf(server.pid);
        const error = await server.client.send(all);
        if (error !== '') throw new Error(`${server.name}, ${title}: ${error}`);
        // The kernel adds the CPU time when the server sleeps.
        await sleep(20);
        const costUs = ((cpuMsOf(server.pid) - startMs) * 1000) / times;
        if (round >= WARM_UP_ROUNDS) costs.get(server)?.push(costUs);
        await server.client.send(restore?.() ?? []);
      }
    }
    const [ours, ...others] = [...costs.values()].map((rounds) => median(rounds));
    const cells = others.map((other) => `${other.toFixed(2)} (${(ours / other).toFixed(2)})`);
    console.log(`| ${title} | ${ours.toFixed(2)} | ${cells.join(' | ')} |`);
  }
} finally {
  for (const { client } of servers) client[Symbol.dispose]();
  await stopAll(contenders);
}
