/**
 * Latency at a fixed request rate, compared with Redis or Valkey.
 *
 * The options of `support/peers.ts` select the other servers.
 *
 *     npm run bench -- latency [--rounds 5] [--seconds 3] [--rates 10000,20000,40000]
 *                              [--expiring 100000] [--priority real-time]
 *
 * Each server is pinned to one core and the load generator to the other. The load is open-loop:
 * GETs and SETs are scheduled at even intervals on 50 connections, without pipelining, and latency
 * counts from the scheduled time. Requests delayed by the generator itself are excluded
 * (`support/noting-load.ts`). The servers alternate. It prints the medians of the rounds, and
 * our ratio to the best other server, with its range.
 *
 * If permitted, each server's main thread gets real-time priority, so that other processes do not
 * affect the figures. `--priority as-it-is` turns that off.
 *
 * `--expiring N` makes N more keys expire at one instant, a fifth into each round.
 */
import { spawnSync } from 'node:child_process';
import { setPriority } from 'node:os';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { median } from '../src/tools/load/index.ts';
import { writeExpiring } from './support/expiring-records.ts';
import { NOTED_WORKLOAD, NotingLoad, percentilesOf, type Span } from './support/noting-load.ts';
import { inTurn, peerOptions, ratioToBest, startAll, stopAll } from './support/peers.ts';
import { CLIENT_CORE, describeMachine } from './support/redis-servers.ts';
import { ROUND_SECONDS } from './support/rounds.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
    rates: { type: 'string', default: '10000,20000,40000' },
    expiring: { type: 'string', default: '0' },
    priority: { type: 'string', default: 'real-time' },
    ...peerOptions,
  },
});
const rounds = Number(values.rounds);
const durationMs = Number(values.seconds) * 1000;
const expiring = Number(values.expiring);
const PRIORITY = -10;
/** A round counts if this fraction of its requests was sent on time. */
const ENOUGH = 0.5;
const TRIES = 5;
const WARM_UP_MS = 2000;
const PERCENTILES = [50, 99, 99.9] as const;
/** The maximum time to write one expiring key. */
const WRITE_MS = 0.025;

const { keyCount, valueBytes } = NOTED_WORKLOAD;
// Raise the priority of the load and all servers if permitted, to reduce noise.
if (process.getuid?.() === 0) setPriority(PRIORITY);
const contenders = await startAll(values, keyCount, valueBytes.max);
// Pin all threads of this process, which generates the load.
spawnSync('taskset', ['-a', '-c', '-p', `${CLIENT_CORE}`, `${process.pid}`]);
const isRealTime =
  values.priority === 'real-time' &&
  contenders.every(({ pid }) => spawnSync('chrt', ['--fifo', '--pid', '1', `${pid}`]).status === 0);

try {
  const loads = await Promise.all(contenders.map(({ port }) => NotingLoad.open(port)));
  const priority = isRealTime ? 'real-time' : 'usual';
  console.log(
    `${describeMachine()}; ${rounds} rounds of ${values.seconds} s, ${priority} priority`,
  );
  console.log('Times in µs.\n');
  console.log('| operations/s | | p50 | p99 | p99.9 |\n| --: | --- | --: | --: | --: |');
  for (const rate of values.rates.split(',')) {
    for (const load of loads) await load.measure(Number(rate), WARM_UP_MS);
    /** By server and round. */
    const waits: number[][][] = contenders.map(() => []);
    for (let round = 1; round <= rounds; round++) {
      for (const [target, { port }] of inTurn([...contenders.entries()], round)) {
        const enough = (ENOUGH * Number(rate) * durationMs) / 1000;
        let answers: readonly Span[] = [];
        for (let tries = 0; tries < TRIES && answers.length < enough; tries++) {
          await expireSoon(port);
          answers = await loads[target].measure(Number(rate), durationMs);
        }
        if (answers.length < enough) throw new Error('the machine is too busy for these figures');
        waits[target].push(percentilesOf(answers, PERCENTILES));
      }
    }
    const medians = (valueOf: (place: number, round: number) => number): number[] =>
      PERCENTILES.map((_, place) => median(waits[0].map((_own, round) => valueOf(place, round))));
    for (const [target, { name }] of contenders.entries()) {
      const cells = medians((place, round) => waits[target][round][place]).map(Math.round);
      console.log(`| ${target === 0 ? rate : ''} | ${name} | ${cells.join(' | ')} |`);
    }
    const ratios = PERCENTILES.map((_, place) => {
      const scores = waits.map((own) => own.map((percentiles) => percentiles[place]));
      return ratioToBest(scores, Math.min).text;
    });
    console.log(`| | to the best other | ${ratios.join(' | ')} |`);
  }
  for (const load of loads) load.close();
} finally {
  await stopAll(contenders);
}

/** Writes the keys that expire during the next round, and waits for its start. */
async function expireSoon(port: number): Promise<void> {
  if (expiring === 0) return;
  const startMs = Date.now() + 200 + expiring * WRITE_MS;
  const client = new Redis(port);
  const endMs = startMs + durationMs / 5;
  await writeExpiring(client, { keys: expiring, bytes: valueBytes.max, endMs });
  client.disconnect();
  while (Date.now() < startMs) await new Promise((resolve) => setTimeout(resolve, 5));
}
