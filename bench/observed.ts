/**
 * Cost of metrics, tracing and hot-key detection together.
 *
 *     npm run bench -- observed [--pairs 4] [--rounds 8] [--seconds 4]
 *
 * The first serves HTTP, is scraped once a second, exports traces, and looks for hot keys. The second does
 * none of it. Both run on one core and take turns; nobody scrapes while it is the other's.
 *
 * Two processes that do the same differ by some hundredths, for as long as they live: by where their
 * memory lies, and by what the compiler made of the first requests. So there are several pairs, and each
 * ratio is shown with that of the lowest and the highest pair.
 */
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { Fleet, median, readCpuTime, type Workload } from '../src/tools/load/index.ts';
import { freePort } from '../test/harness/redis-server.ts';
import {
  CLIENT_CORE,
  describeMachine,
  startNode,
  type Contender,
} from './support/redis-servers.ts';

const { values: flags } = parseArgs({
  options: {
    pairs: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '8' },
    seconds: { type: 'string', default: '4' },
  },
});
const [pairs, rounds, seconds] = [flags.pairs, flags.rounds, flags.seconds].map(Number);
const SCRAPED_MS = 1000;
/** What makes a page has to be compiled, too. */
const WARM_UP_MS = 10_000;
const CONNECTIONS = 50;

const workload: Workload = {
  keyCount: 100_000,
  keyBytes: { min: 16, max: 16 },
  valueBytes: { min: 100, max: 100 },
  ttlMs: undefined,
  readFraction: 0.9,
  theta: 0.99,
  seed: 1,
};

interface Turn {
  readonly operationsPerSecond: number;
  readonly cpuNs: number;
}

/** The last one that was asked for. */
let page: Promise<unknown> | undefined;

/** Has a node scraped while it is loaded. */
async function scrapedWhile<Result>(httpPort: number, load: Promise<Result>): Promise<Result> {
  const scrape = (): void => {
    page = fetch(`http://127.0.0.1:${httpPort}/metrics`).then((answer) => answer.text());
  };
  // In the middle of each second, so that a turn has as many as it has seconds.
  let halves = 0;
  const scraper = setInterval(() => {
    if (halves++ % 2 === 0) scrape();
  }, SCRAPED_MS / 2);
  try {
    return await load;
  } finally {
    clearInterval(scraper);
  }
}

function cpuMs({ pid }: Contender): number {
  const spent = readCpuTime(pid);
  if (spent === undefined) throw new Error(`there is no /proc/${pid}`);
  return spent.userMs + spent.systemMs;
}

/** Gives the turns of the watched node and of the plain one, round by round. */
async function compete(pipeline: number, isPlainFirst: boolean): Promise<Array<[Turn, Turn]>> {
  const httpPort = await freePort();
  const watching = ['--http', `127.0.0.1:${httpPort}`];
  const exporting = ['--otlp-endpoint', `http://127.0.0.1:${await freePort()}`];
  const startPlain = () => startNode('plain', '--hot-key-samples', '0');
  const early = isPlainFirst ? await startPlain() : undefined;
  const watched = await startNode('watched', ...watching, ...exporting);
  const nodes = [watched, early ?? (await startPlain())];
  await using fleet = await Fleet.open({
    targets: nodes.map(({ port }) => ({
      address: { host: '127.0.0.1', port },
      tenant: undefined,
      secret: undefined,
    })),
    workload,
    connections: CONNECTIONS,
    pipeline,
    threads: 1,
    stallMs: 30_000,
  });
  const take = async (target: number, round: number, durationMs: number): Promise<Turn> => {
    const beforeMs = cpuMs(nodes[target]);
    const startedMs = performance.now();
    const order = { round, requests: Infinity, durationMs, ratePerSecond: undefined };
    const load = fleet.load(target, order);
    const { answered } = await (target === 0 ? scrapedWhile(httpPort, load) : load);
    const operationsPerSecond = (answered / (performance.now() - startedMs)) * 1000;
    return { operationsPerSecond, cpuNs: ((cpuMs(nodes[target]) - beforeMs) / answered) * 1e6 };
  };
  for (const target of [0, 1]) {
    await fleet.fill(target);
    await take(target, 0, WARM_UP_MS);
  }
  const turns: Array<[Turn, Turn]> = [];
  for (let round = 1; round <= rounds; round++) {
    const isPlainNext = (round % 2 === 0) === isPlainFirst;
    const before = isPlainNext ? await take(1, round, seconds * 1000) : undefined;
    const own = await take(0, round, seconds * 1000);
    turns.push([own, before ?? (await take(1, round, seconds * 1000))]);
  }
  await page;
  await Promise.all(nodes.map((node) => node.stop()));
  return turns;
}

// Its threads, and whoever scrapes, are not to take the core of the nodes.
execFileSync('taskset', ['-acp', `${CLIENT_CORE}`, `${process.pid}`]);
console.log(`${describeMachine()}\n`);
console.log('|  | watched | plain | ratio | of the pairs |');
console.log('| -- | --: | --: | --: | --: |');
for (const pipeline of [1, 16]) {
  const all: Array<Awaited<ReturnType<typeof compete>>> = [];
  for (let pair = 0; pair < pairs; pair++) all.push(await compete(pipeline, pair % 2 === 1));
  const show = (name: string, valueOf: (turn: Turn) => number): void => {
    const middle = (which: 0 | 1) => median(all.flat().map((turns) => valueOf(turns[which])));
    const ratioOf = (turns: ReadonlyArray<readonly [Turn, Turn]>) =>
      median(turns.map(([watched, plain]) => valueOf(watched) / valueOf(plain)));
    const ofPairs = all.map(ratioOf);
    const ends = [Math.min(...ofPairs), Math.max(...ofPairs)].map((ratio) => ratio.toFixed(3));
    const cells = [middle(0).toFixed(0), middle(1).toFixed(0), median(ofPairs).toFixed(3)];
    console.log(`| ${name}, pipeline ${pipeline} | ${cells.join(' | ')} | ${ends.join(' to ')} |`);
  };
  show('operations a second', ({ operationsPerSecond }) => operationsPerSecond);
  show('processor, ns an operation', ({ cpuNs }) => cpuNs);
}
