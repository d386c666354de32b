/**
 * What one tenant can cost the others: stalls, CPU share, resident memory and failovers.
 *
 *     npm run bench -- costs [--rows commands,many,lua,script,share,memory,failovers] [--match REGEX]
 *
 * A stall is the node's CPU time while another tenant's `PING` waits. The commands come from the
 * command table (`test/conformance/costs.ts`). By default it runs the worst of each kind; `--match .`
 * runs all, which takes half an hour. The row `many` has very many keys or channels, and a replica.
 * The row `libraries` times `FUNCTION LOAD`. Linux only.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { COST_WAYS, costCases, loadRequests, resetRequests } from '../test/conformance/costs.ts';
import { CostClient, CostCluster, cpuMsOf } from './support/cost-cluster.ts';
import {
  highShare,
  libraryQuarters,
  LONG_SCRIPT,
  luaCases,
  residentRatio,
} from './support/cost-limits.ts';
import { scenes } from './support/cost-scenes.ts';
import { CLIENT_CORE, describeMachine, startNode, pin } from './support/redis-servers.ts';

const WORST = [
  /^restore, (string|stream|hash), compressed, directly/,
  /^(mset|del|mget), string, many arguments, directly/,
  /^(hset|sadd|srem|zadd|rpush), .*many arguments, directly/,
  /^(hgetall|sort|lrem|lpos|geosearchstore), (hash|list|sorted-set), large value, directly/,
  /^(zunionstore, .*large value|zremrangebyrank, .*large count), in a transaction/,
  /^(sunionstore|copy), set, large value, in a script/,
  /^hgetall, hash, large value, in a transaction/,
  /^(sunion|bitop|pfcount), .*many arguments, directly/,
];
/** These also run with a replica, which has to apply them. */
const REPLICATED = [
  /^restore, (string|stream), compressed, directly/,
  /^(mset|zadd), .*many arguments, directly/,
  /^zunionstore, .*large value, in a transaction/,
];
const WORST_OF_MANY = [
  /^(xread|xreadgroup|sunion|zunionstore|bitop), /,
  /woken|subscribe|^function/,
];

const { values: flags } = parseArgs({
  options: {
    rows: { type: 'string', default: 'commands,many,lua,script,share,memory,failovers' },
    size: { type: 'string', default: '1000000' },
    match: { type: 'string' },
  },
});
const size = Number(flags.size);
const rows = new Set(flags.rows.split(','));
if (!(size >= 1000)) {
  console.error('--size must be at least 1000');
  process.exit(2);
}
const matched = flags.match === undefined ? undefined : [new RegExp(flags.match)];
// Building the payloads takes seconds.
const cases = rows.has('commands') || rows.has('failovers') ? costCases(size) : [];

function printStalls(stalls: readonly number[], title: string, error: string): void {
  const times = stalls.map((ms) => ms.toFixed(0).padStart(5)).join('');
  console.log(`${times}  ${title} ${error.slice(0, 60)}`);
}

async function failoversOf({ cluster }: CostCluster): Promise<string> {
  // Long enough for a lease to run out.
  await sleep(2000);
  return `${(await cluster.ask('receipt.list', {})).receipts.length}`;
}

/** Prints each command's stalls, and returns the longest on each node with its title. */
async function runCommands(
  cluster: CostCluster,
  client: CostClient,
  patterns: readonly RegExp[],
): Promise<string[]> {
  const longest = cluster.nodes.map(() => ({ ms: 0, title: '' }));
  // A replica has applied everything once it has acknowledged it.
  const settle = async () => client.send([['WAIT', `${cluster.nodes.length - 1}`, '20000']]);
  for (const [type, ofType] of cases) {
    let isLoaded = false;
    for (const each of ofType) {
      for (const [way, requestsOf] of Object.entries(COST_WAYS)) {
        const title = `${each.title}, ${way}`;
        if (!patterns.some((pattern) => pattern.test(title))) continue;
        if (!isLoaded) await client.send(loadRequests(type, size));
        isLoaded = true;
        const requests = requestsOf(each.words(), each.keys);
        if (requests.length === 0) continue;
        await client.send(resetRequests(each));
        await settle();
        let error = '';
        const stalls = await cluster.stallsDuring(async () => {
          error = await client.send(requests);
          await settle();
        });
        for (const [at, ms] of stalls.entries())
          if (ms > longest[at].ms) longest[at] = { ms, title };
        printStalls(stalls, title, error);
      }
    }
  }
  return longest.map(({ ms, title }) => `${ms.toFixed(0)} ms (${title})`);
}

const table: string[][] = [];
const quartersOf = (times: number[]): string => `${times.map((ms) => ms.toFixed(0)).join(', ')} ms`;
pin(process.pid, CLIENT_CORE);
console.log(`${describeMachine()}\n${size} elements; stalls in ms of CPU time`);

if (['commands', 'lua', 'script', 'share', 'libraries'].some((row) => rows.has(row))) {
  await using cluster = await CostCluster.start(0);
  const [client] = await cluster.tenant('heavy', ['--script-timeout', '10s']);
  if (rows.has('commands')) {
    const [longest] = await runCommands(cluster, client, matched ?? WORST);
    table.push([
      `longest stall of another tenant, commands on ${size} elements`,
      longest,
      '100 ms',
    ]);
    await client.send([['FLUSHALL']]);
  }
  if (rows.has('lua')) {
    await client.send(loadRequests('list', size));
    let longest = { ms: 0, title: '' };
    for (const [title, request] of Object.entries(luaCases(size))) {
      let error = '';
      const [ms] = await cluster.stallsDuring(async () => (error = await client.send([request])));
      console.log(`${ms.toFixed(0).padStart(5)}  ${title} ${error.slice(0, 60)}`);
      if (ms > longest.ms) longest = { ms, title };
    }
    table.push(['the same in Lua', `${longest.ms.toFixed(0)} ms (${longest.title})`, '25 ms']);
    await client.send([['FLUSHALL']]);
  }
  if (rows.has('script')) {
    let error = '';
    const [ms] = await cluster.stallsDuring(async () => (error = await client.send([LONG_SCRIPT])));
    table.push([
      'the same during a script of 5 s that has written',
      `${ms.toFixed(0)} ms ${error}`,
      '25 ms',
    ]);
  }
  if (rows.has('share')) {
    const share = `${(await highShare(cluster)).toFixed(0)}%`;
    table.push(["a `high` tenant's share beside a `low` one with endless scripts", share, '90%']);
  }
  if (rows.has('libraries')) {
    const quarters = await libraryQuarters(client, () => performance.now());
    table.push(['1,000 `FUNCTION LOAD`s in a cluster, by quarter', quartersOf(quarters), 'equal']);
  }
}
if (rows.has('libraries')) {
  const node = await startNode('cachectl');
  await using _stop = { [Symbol.asyncDispose]: async () => node.stop() };
  using client = new CostClient(node.port);
  const quarters = await libraryQuarters(client, () => cpuMsOf(node.pid));
  table.push(['the same on a standalone node, in CPU time', quartersOf(quarters), 'equal']);
}
if (rows.has('memory')) {
  const ratio = `${(await residentRatio(size)).toFixed(2)}×`;
  table.push(['peak resident memory, relative to the documented bound', ratio, '1.0×']);
}
if (rows.has('many')) {
  console.log('Very many keys or channels; the stalls of the primary and of the replica:');
  await using cluster = await CostCluster.start(1);
  const chosen = scenes(size).filter(({ title }) =>
    (matched ?? WORST_OF_MANY).some((pattern) => pattern.test(title)),
  );
  const [client, ...others] = await cluster.tenant('heavy', [], 1 + chosen.length);
  const settle = async () => client.send([['WAIT', '1', '20000']]);
  let longest = { ms: 0, title: '' };
  for (const [at, { title, setup, run }] of chosen.entries()) {
    await client.send(setup());
    await settle();
    let error = '';
    const stalls = await cluster.stallsDuring(async () => {
      error = await run(client, others[at]);
      await settle();
    });
    printStalls(stalls, title, error);
    if (stalls[0] > longest.ms) longest = { ms: stalls[0], title };
  }
  const stall = `${longest.ms.toFixed(0)} ms (${longest.title})`;
  table.push(
    ['longest stall with very many keys or channels', stall, '100 ms'],
    ['failovers at the default lease, during those', await failoversOf(cluster), '0'],
  );
}
if (rows.has('failovers')) {
  console.log('With a replica; the stalls of the primary and of the replica:');
  await using cluster = await CostCluster.start(1);
  const [client] = await cluster.tenant('heavy', []);
  const [primary, replica] = await runCommands(cluster, client, matched ?? REPLICATED);
  await client.send([LONG_SCRIPT, ['WAIT', '1', '20000']]);
  table.push(
    ['longest stall with a replica, on the primary', primary, '100 ms'],
    ['the same on the replica', replica, '100 ms'],
    [
      'failovers at the default lease, during those commands and the script',
      await failoversOf(cluster),
      '0',
    ],
  );
}
console.log('\n| | measured | target |\n| --- | --: | --: |');
for (const row of table) console.log(`| ${row.join(' | ')} |`);
console.log(`\nIt took ${process.uptime().toFixed(0)} s.`);
