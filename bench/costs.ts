/**
 * What one tenant can cost the others: stalls, CPU share, resident memory and failovers.
 *
 *     npm run bench -- costs [--rows commands,many,lua,script,share,memory,failovers] [--match REGEX]
 *                            [--rounds 3]
 *
 * A stall is the node's CPU time while another tenant's `PING` waits. The commands come from the
 * command table (`test/conformance/costs.ts`). By default it runs the worst of each kind; `--match .`
 * runs all, which takes an hour. The row `many` has very many keys or channels, and a replica.
 * The row `libraries` times `FUNCTION LOAD`. Each round has new clusters, which are measured
 * after their JIT warm-up. Linux only.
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
import { spreadText } from './support/rounds.ts';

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

const SUBSCRIBERS = 1000;
const PUBLISHING_SCRIPT = [
  'EVAL',
  "for i = 1, 2000 do redis.call('PUBLISH', 'room', 'event ' .. i) end",
  '0',
];

const { values: flags } = parseArgs({
  options: {
    rows: { type: 'string', default: 'commands,many,lua,script,share,memory,failovers' },
    size: { type: 'string', default: '1000000' },
    match: { type: 'string' },
    rounds: { type: 'string', default: '3' },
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

interface Stall {
  readonly ms: number;
  readonly title: string;
}

function printStalls(stalls: readonly number[], title: string, error: string): void {
  const times = stalls.map((ms) => ms.toFixed(0).padStart(5)).join('');
  console.log(`${times}  ${title} ${error.slice(0, 60)}`);
}

async function failoversOf({ cluster }: CostCluster): Promise<number> {
  // Long enough for a lease to run out.
  await sleep(2000);
  return (await cluster.ask('receipt.list', {})).receipts.length;
}

/** Prints each command's stalls, and returns the longest on each node with its title. */
async function runCommands(
  cluster: CostCluster,
  client: CostClient,
  patterns: readonly RegExp[],
): Promise<Stall[]> {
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
  return longest.map((it) => (it.title === '' ? { ms: NaN, title: 'no command matches' } : it));
}

/** The figures of each round, by the row's label. `title` names the case that gave a figure. */
const table = new Map<string, Array<{ value: number; title: string; target: string }>>();

function note(label: string, value: number, target: string, title = ''): void {
  table.set(label, [...(table.get(label) ?? []), { value, title, target }]);
}

function noteStall(label: string, { ms, title }: Stall, targetMs: number): void {
  note(`${label}, ms`, ms, `${targetMs}`, title);
}

function noteQuarters(label: string, times: readonly number[]): void {
  for (const [at, ms] of times.entries()) note(`${label}, quarter ${at + 1}, ms`, ms, 'equal');
}

async function measureOneNode(): Promise<void> {
  await using cluster = await CostCluster.start(0);
  const [client] = await cluster.tenant('heavy', ['--script-timeout', '10s']);
  if (rows.has('commands')) {
    const [longest] = await runCommands(cluster, client, matched ?? WORST);
    noteStall(`longest stall of another tenant, commands on ${size} elements`, longest, 100);
    await client.send([['FLUSHALL']]);
  }
  if (rows.has('lua')) {
    await client.send(loadRequests('list', size));
    let longest = { ms: 0, title: '' };
    for (const [title, request] of Object.entries(luaCases(size))) {
      let error = '';
      const [ms] = await cluster.stallsDuring(async () => (error = await client.send([request])));
      printStalls([ms], title, error);
      if (ms > longest.ms) longest = { ms, title };
    }
    noteStall('the same in Lua', longest, 25);
    await client.send([['FLUSHALL']]);
  }
  if (rows.has('script')) {
    let error = '';
    const [ms] = await cluster.stallsDuring(async () => (error = await client.send([LONG_SCRIPT])));
    noteStall('the same during a script of 5 s that has written', { ms, title: error }, 25);
  }
  if (rows.has('script')) {
    const subscribers = await cluster.tenant('chat', ['--script-timeout', '10s'], 1 + SUBSCRIBERS);
    const [publisher] = subscribers.splice(0, 1);
    for (const subscriber of subscribers) await subscriber.ask(['SUBSCRIBE', 'room']);
    for (const subscriber of subscribers) subscriber.ignoreInput();
    let error = '';
    const [ms] = await cluster.stallsDuring(async () => {
      error = await publisher.send([PUBLISHING_SCRIPT]);
      // The last messages follow the reply.
      await sleep(500);
    });
    noteStall(
      `the same for 2,000 messages to ${SUBSCRIBERS} subscribers`,
      { ms, title: error },
      25,
    );
    for (const subscriber of subscribers) subscriber[Symbol.dispose]();
  }
  if (rows.has('share')) {
    const label = "a `high` tenant's share beside a `low` one with endless scripts, %";
    note(label, await highShare(cluster), '90');
  }
  if (rows.has('libraries')) {
    const quarters = await libraryQuarters(client, () => performance.now());
    noteQuarters('1,000 `FUNCTION LOAD`s in a cluster', quarters);
  }
}

async function measureStandalone(): Promise<void> {
  const node = await startNode('cachectl');
  await using _stop = { [Symbol.asyncDispose]: async () => node.stop() };
  using client = new CostClient(node.port);
  const quarters = await libraryQuarters(client, () => cpuMsOf(node.pid));
  noteQuarters('the same on a standalone node, in CPU time', quarters);
}

async function measureMany(): Promise<void> {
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
  noteStall('longest stall with very many keys or channels', longest, 100);
  note('failovers at the default lease, during those', await failoversOf(cluster), '0');
}

async function measureWithReplica(): Promise<void> {
  console.log('With a replica; the stalls of the primary and of the replica:');
  await using cluster = await CostCluster.start(1);
  const [client] = await cluster.tenant('heavy', []);
  const [primary, replica] = await runCommands(cluster, client, matched ?? REPLICATED);
  await client.send([LONG_SCRIPT, ['WAIT', '1', '20000']]);
  noteStall('longest stall with a replica, on the primary', primary, 100);
  noteStall('the same on the replica', replica, 100);
  const label = 'failovers at the default lease, during those commands and the script';
  note(label, await failoversOf(cluster), '0');
}

pin(process.pid, CLIENT_CORE);
console.log(`${describeMachine()}\n${size} elements; stalls in ms of CPU time`);
for (let round = 0; round < Number(flags.rounds); round++) {
  if (['commands', 'lua', 'script', 'share', 'libraries'].some((row) => rows.has(row))) {
    await measureOneNode();
  }
  if (rows.has('libraries')) await measureStandalone();
  if (rows.has('memory')) {
    const percent = 100 * (await residentRatio(size));
    note('peak resident memory, % of the documented bound', percent, '100');
  }
  if (rows.has('many')) await measureMany();
  if (rows.has('failovers')) await measureWithReplica();
}
console.log('\n| | measured | target | worst case |\n| --- | --: | --: | --- |');
for (const [label, figures] of table) {
  const values = figures.map(({ value }) => value);
  const { target, title } = figures[values.indexOf(Math.max(...values))] ?? figures[0];
  console.log(`| ${label} | ${spreadText(values, 0)} | ${target} | ${title} |`);
}
console.log(`\nIt took ${process.uptime().toFixed(0)} s.`);
