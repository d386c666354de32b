/**
 * `npm run differential -- --runs N [--seed S] [--only NAME]`: sends random request sequences and
 * scripts to a cache node and to a real `redis-server`, and compares the replies. NAME is `data`,
 * `collections`, `streams`, `geo-and-counts`, `server`, `transactions`, `cluster`, `scripts` or
 * `heavy-scripts`, or starts with `proxy-` for a proxy in front of three nodes. On a difference it
 * prints the shortest failing sequence and its seed, and exits with 1.
 */
import { parseArgs } from 'node:util';
import { heavyScripts, scriptsOfCalls } from '../test/differential/script-calls.ts';
import { checkScripts, ScriptServers } from '../test/differential/script-servers.ts';
import { Pair } from '../test/differential/pair.ts';
import {
  checkSequences,
  collectionSequences,
  clusterSequences,
  dataSequences,
  geoAndCountSequences,
  serverSequences,
  streamSequences,
  transactionSequences,
} from '../test/differential/property.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '2000' },
    seed: { type: 'string', default: `${Math.floor(Math.random() * 2 ** 31)}` },
    path: { type: 'string' },
    only: { type: 'string' },
  },
});
/** Heavy scripts get this many times fewer runs. */
const HEAVY_SHARE = 20;

const numRuns = Number(values.runs);
const seed = Number(values.seed);
if (!Number.isSafeInteger(numRuns) || numRuns < 1 || !Number.isSafeInteger(seed)) {
  console.error('differential: --runs takes a number from 1 on, --seed a whole number');
  process.exit(2);
}

const parameters = {
  numRuns,
  seed,
  ...(values.path === undefined ? {} : { path: values.path }),
};

async function search(runs: number, name: string, check: () => Promise<void>): Promise<void> {
  const startedMs = performance.now();
  try {
    await check();
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    console.log(`differential: ${runs} ${name} agree (seed ${seed}, ${seconds} s)`);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}

const isWanted = (name: string): boolean => values.only === undefined || values.only === name;

for (const [name, arbitrary] of [
  ['data', dataSequences],
  ['collections', collectionSequences],
  ['streams', streamSequences],
  ['geo-and-counts', geoAndCountSequences],
  ['server', serverSequences],
  ['transactions', transactionSequences],
  ['cluster', clusterSequences],
  ['proxy-data', dataSequences],
  ['proxy-collections', collectionSequences],
  ['proxy-streams', streamSequences],
  ['proxy-server', serverSequences],
  ['proxy-transactions', transactionSequences],
] as const) {
  if (!isWanted(name)) continue;
  const mode = name === 'cluster' ? 'cluster' : name.startsWith('proxy-') ? 'proxy' : 'alone';
  await using pair = await Pair.start(mode);
  await search(numRuns, `${name} sequences`, () => checkSequences(pair, arbitrary, parameters));
}
if (isWanted('scripts')) {
  await using servers = await ScriptServers.start();
  await search(numRuns, 'scripts', () => checkScripts(servers, scriptsOfCalls, parameters));
}
if (isWanted('heavy-scripts')) {
  // Each one uses its whole time limit.
  const numRunsHeavy = Math.ceil(numRuns / HEAVY_SHARE);
  await using servers = await ScriptServers.start();
  await search(numRunsHeavy, 'heavy scripts', () =>
    checkScripts(servers, heavyScripts, { ...parameters, numRuns: numRunsHeavy }),
  );
}
