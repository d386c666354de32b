/**
 * The SDK compared with other caching libraries, where six processes share a cache.
 *
 *     npm run bench -- sdk [--against bentocache,cacheable,cache-manager]
 *
 * The SDK has a cachectl node, and the others a redis-server. They are installed from npm.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { median } from '../src/tools/load/index.ts';
import { folder, installFromNpm } from '../scripts/libraries/packages.ts';
import { ClientProcess } from './support/client-process.ts';
import { startRedisServer } from '../test/harness/redis-server.ts';
import { describeMachine, startNode } from './support/redis-servers.ts';

const PROCESSES = 6;
const LOAD_MS = 300;
const ROUNDS = 20;
/** How long a load has been in flight when the source changes. */
const CHANGE_MS = 50;
const HITS = { verb: 'hits', ms: 1_000, inFlight: 50 } as const;

const readSchema = z.object({ found: z.string().nullable(), loads: z.number(), ms: z.number() });
const hitsSchema = z.object({ callsPerSecond: z.number() });

const RIVALS = ['bentocache', 'cacheable', 'cache-manager'] as const;
type Name = 'cachectl' | (typeof RIVALS)[number];

interface Figures {
  readonly loads: number;
  readonly failedMs: number;
  /** How many of the reads after a deletion returned the stale value. */
  readonly oldOfLoad: string;
  readonly oldOfMemory: string;
  readonly hitsOfServer: number;
  readonly hitsOfMemory: number;
}

class Processes implements Disposable {
  readonly #all: readonly ClientProcess[];

  private constructor(all: readonly ClientProcess[]) {
    this.#all = all;
  }

  static async start(name: Name, port: number, layers: 'memory' | 'server', count = PROCESSES) {
    const program = join(folder, 'compare', 'process.js');
    const client = join(import.meta.dirname, '..', 'src', 'sdk', 'connect.ts');
    const env = [`TRY_PORT=${port}`, `CACHECTL_CLIENT=${client}`];
    const command = ['env', ...env, process.execPath, '--no-warnings', program, name, layers];
    return new Processes(
      await Promise.all(Array.from({ length: count }, () => ClientProcess.start(command))),
    );
  }

  get first(): ClientProcess {
    return this.#all[0];
  }

  /** Reads from all processes at once. */
  async readAll(key: string, order: { changesAtMs?: number; loadMs: number; fails?: boolean }) {
    const answers = await Promise.all(
      this.#all.map((one) => one.ask({ verb: 'read', key, ...order })),
    );
    return answers.map((answer) => readSchema.parse(answer));
  }

  [Symbol.dispose](): void {
    for (const one of this.#all) one.kill();
  }
}

async function measure(name: Name, port: number): Promise<Figures> {
  using processes = await Processes.start(name, port, 'memory');
  using other = await Processes.start(name, port, 'memory', 1);
  const loads: number[] = [];
  const failures: number[] = [];
  let [oldOfLoad, oldOfMemory] = [0, 0];
  const countOld = async (key: string): Promise<number> => {
    const answers = await processes.readAll(key, { loadMs: 1 });
    return answers.filter(({ found }) => found === 'old').length;
  };
  // The first round warms up.
  for (let round = 0; round <= 3; round++) {
    const missing = await processes.readAll(`missing:${round}`, { loadMs: LOAD_MS });
    const failed = await processes.readAll(`failing:${round}`, { loadMs: LOAD_MS, fails: true });
    if (round === 0) continue;
    loads.push(missing.reduce((sum, answer) => sum + answer.loads, 0));
    failures.push(Math.max(...failed.map(({ ms }) => ms)));
  }
  for (let round = 0; round < ROUNDS; round++) {
    // The source changes while a load of the stale value is in flight.
    const changesAtMs = Date.now() + CHANGE_MS;
    const loading = processes.readAll(`load:${round}`, { changesAtMs, loadMs: 2 * CHANGE_MS });
    await sleep(CHANGE_MS + 1);
    await other.first.ask({ verb: 'delete', key: `load:${round}` });
    await loading;
    await sleep(50);
    oldOfLoad += await countOld(`load:${round}`);
    await processes.readAll(`memory:${round}`, { changesAtMs: Number.MAX_SAFE_INTEGER, loadMs: 1 });
    await sleep(50);
    await processes.first.ask({ verb: 'delete', key: `memory:${round}` });
    await sleep(50);
    oldOfMemory += await countOld(`memory:${round}`);
  }
  return {
    loads: median(loads),
    failedMs: median(failures),
    oldOfLoad: `${oldOfLoad} of ${ROUNDS * PROCESSES}`,
    oldOfMemory: `${oldOfMemory} of ${ROUNDS * PROCESSES}`,
    hitsOfServer: await countHits(name, port, 'server'),
    hitsOfMemory: await countHits(name, port, 'memory'),
  };
}

async function countHits(name: Name, port: number, layers: 'memory' | 'server'): Promise<number> {
  using processes = await Processes.start(name, port, layers, 1);
  const key = `hit:${layers}`;
  const samples: number[] = [];
  for (let round = 0; round <= 3; round++) {
    await processes.readAll(key, { loadMs: 1 });
    await sleep(20);
    const { callsPerSecond } = hitsSchema.parse(await processes.first.ask({ ...HITS, key }));
    if (round > 0) samples.push(callsPerSecond);
  }
  return median(samples);
}

const ROWS: ReadonlyArray<readonly [string, (figures: Figures) => number | string]> = [
  [`loads for one miss in ${PROCESSES} processes`, ({ loads }) => loads],
  [
    `last answer where the load fails after ${LOAD_MS} ms`,
    (one) => `${Math.round(one.failedMs)} ms`,
  ],
  ['old values after a deletion while they were loaded', ({ oldOfLoad }) => oldOfLoad],
  ['old values 50 ms after a deletion by another process', ({ oldOfMemory }) => oldOfMemory],
  ['hits a second, from the server', (one) => Math.round(one.hitsOfServer).toLocaleString('en')],
  ['hits a second, from memory', (one) => Math.round(one.hitsOfMemory).toLocaleString('en')],
];

async function compareCaches(rivals: ReadonlyArray<(typeof RIVALS)[number]>): Promise<void> {
  installFromNpm();
  const all: ReadonlyMap<Name, Figures> = await measureAll(['cachectl', ...rivals]);
  console.log(`| | ${[...all.keys()].join(' | ')} |\n|${' --- |'.repeat(all.size + 1)}`);
  for (const [label, pick] of ROWS) {
    console.log(`| ${label} | ${Array.from(all.values(), pick).join(' | ')} |`);
  }
}

async function measureAll(names: readonly Name[]): Promise<ReadonlyMap<Name, Figures>> {
  const all = new Map<Name, Figures>();
  for (const name of names) {
    if (name === 'cachectl') {
      const node = await startNode(name);
      try {
        all.set(name, await measure(name, node.port));
      } finally {
        await node.stop();
      }
    } else {
      await using redis = await startRedisServer();
      all.set(name, await measure(name, redis.port));
    }
  }
  return all;
}

const { values } = parseArgs({ options: { against: { type: 'string', default: RIVALS.join() } } });
const names = values.against.split(',');
const unknown = names.filter((name) => !RIVALS.some((rival) => rival === name));
if (unknown.length > 0) {
  console.error(`unknown: ${unknown.join(', ')}; known are ${RIVALS.join(', ')}`);
  process.exit(2);
}
console.log(`${describeMachine()}\n`);
await compareCaches(RIVALS.filter((rival) => names.includes(rival)));
process.exit(0);
