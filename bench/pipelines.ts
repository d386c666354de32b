/**
 * Client errors during planned changes, for each cluster client, compared with Redis Cluster.
 *
 * Every shard is switched once, a node is drained, one is added, and each is restarted. ioredis uses
 * automatic pipelining, and a share of the writes may be transactions. `--kill` ends by killing a
 * primary. `--busy 2` runs two busy processes per core and loads both clusters at once. `--channels`
 * adds sharded Pub/Sub. `support/steady-plan.ts` lists the clients.
 *
 *     npm run bench -- pipelines [--client ioredis,node-redis,go-redis] [--transactions 0.5]
 *                                [--rate 5000] [--only ours|redis] [--busy 2] [--kill] [--channels]
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { fillCluster } from './support/cluster-fill.ts';
import { RedisCluster, type RedisNode } from './support/redis-cluster.ts';
import { SteadyClient } from './support/steady-load.ts';
import { describeErrors, clientName } from './support/steady-plan.ts';

const { values } = parseArgs({
  options: {
    client: { type: 'string', default: 'ioredis' },
    transactions: { type: 'string', default: '0' },
    rate: { type: 'string', default: '5000' },
    only: { type: 'string' },
    busy: { type: 'string', default: '0' },
    kill: { type: 'boolean', default: false },
    channels: { type: 'boolean', default: false },
  },
});
const KEYS = 10_000;
const VALUE_BYTES = 100;
const NODES = 3;
const SHARDS = 64;
const SWITCH_GAP_MS = 250;
/** The time for clients to learn the new map. */
const AFTER_MS = 8000;
/** By default, Redis Cluster marks a node as failed after 15 s. */
const AFTER_KILL_MS = 25_000;
const KILLED = 'a primary killed';
const BURN = 'setInterval(() => { const end = Date.now() + 50; while (Date.now() < end); });';
const clientNames = values.client.split(',').map((name) => clientName.parse(name));

type Change = readonly [what: string, make: () => Promise<unknown>];

async function underLoad(name: string, port: number, changes: readonly Change[]): Promise<void> {
  const clients = [];
  for (const client of clientNames) {
    const load = new SteadyClient({
      port,
      keys: KEYS,
      valueBytes: VALUE_BYTES,
      opsPerSecond: Number(values.rate),
      reads: 0.8,
      enableAutoPipelining: true,
      client,
      transactions: Number(values.transactions),
      hasChannels: values.channels,
    });
    // Start them one at a time, or they would exceed their connect timeouts.
    await load.untilBegun();
    clients.push({ client, load });
  }
  await Promise.all(clients.map(({ load }) => load.untilCaughtUp()));
  for (const [index, [what, make]] of changes.entries()) {
    await make();
    await sleep(what === KILLED ? AFTER_KILL_MS : AFTER_MS);
    for (const { client, load } of clients) {
      const phase = await load.phase(index === changes.length - 1);
      const times = [phase.p99, phase.gap].map((ms) => ms.toFixed(0));
      const { published, lost, twice } = phase.messages;
      const messages = values.channels ? [`${lost} and ${twice} of ${published}`] : [];
      const cells = [name, client, what, phase.operations, phase.errors, ...times, ...messages];
      console.log(`| ${[...cells, describeErrors(phase)].join(' | ')} |`);
    }
  }
}

/** Starts a CPU-bound process that exits with this one. */
function burn(): void {
  const program = `process.on('disconnect', () => process.exit()); ${BURN}`;
  spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
}

async function ours(): Promise<void> {
  await using cluster = await ClusterProcesses.start({
    nodes: NODES,
    replicas: 1,
    nodeFlags: ['--memory', '256mb'],
  });
  const [{ port }, , last] = cluster.nodes;
  await fillCluster(port, KEYS, VALUE_BYTES);
  const run = async (...args: string[]): Promise<void> => {
    const { exit, output } = await cluster.cachectl(...args, '--wait');
    if (exit !== 0) throw new Error(output);
  };
  const switchAll = async (): Promise<void> => {
    for (let shard = 0; shard < SHARDS; shard++) {
      const ask = (): Promise<unknown> => cluster.ask('shard.failover', { shard });
      // On a busy machine, its replica may briefly be considered down.
      await ask().catch(() => cluster.untilHealthy().then(ask));
      await sleep(SWITCH_GAP_MS);
    }
    await cluster.untilHealthy();
  };
  await underLoad('cachectl', port, [
    ['every shard switched', switchAll],
    ['a node drained', () => run('node', 'drain', last.name)],
    ['a node added', () => cluster.addNode().then(() => run('rebalance', '--yes'))],
    [
      'each node restarted',
      async () => {
        for (const node of cluster.nodes.slice()) {
          await cluster.stop(node);
          await cluster.start(node);
          await cluster.untilHealthy();
        }
      },
    ],
    ...killed(() => cluster.kill(cluster.nodes[1])),
  ]);
}

async function redis(): Promise<void> {
  await using cluster = await RedisCluster.start(NODES, 1);
  const [first] = cluster.nodes;
  await fillCluster(first.port, KEYS, VALUE_BYTES);
  const roleOf = ({ port }: RedisNode): string =>
    cluster.cli('-p', `${port}`, 'role').split('\n')[0];
  const masters = (): RedisNode[] => cluster.nodes.filter((node) => roleOf(node) === 'master');
  const move = (from: RedisNode | undefined, to: RedisNode, slots: number): void => {
    const idOf = (node: RedisNode): string =>
      cluster.cli('-p', `${node.port}`, 'cluster', 'myid').trim();
    const ends = ['--cluster-from', from ? idOf(from) : 'all', '--cluster-to', idOf(to)];
    const at = `127.0.0.1:${first.port}`;
    cluster.cli(
      '--cluster',
      'reshard',
      at,
      ...ends,
      '--cluster-slots',
      `${slots}`,
      '--cluster-yes',
    );
  };
  const slotsEach = Math.floor(16_384 / NODES);
  await underLoad('Redis Cluster', first.port, [
    [
      'every shard switched',
      async () => {
        for (const replica of cluster.nodes.filter((node) => roleOf(node) === 'slave')) {
          cluster.cli('-p', `${replica.port}`, 'cluster', 'failover');
          await sleep(2000);
        }
      },
    ],
    [
      'a node drained',
      async () => {
        const [one, other, drained] = masters();
        move(drained, one, Math.ceil(slotsEach / 2));
        await sleep(1000);
        move(drained, other, slotsEach);
      },
    ],
    [
      'a node added',
      async () => {
        const added = await cluster.addNode();
        cluster.cli('--cluster', 'add-node', `127.0.0.1:${added.port}`, `127.0.0.1:${first.port}`);
        await cluster.untilOk();
        move(undefined, added, slotsEach);
      },
    ],
    [
      'each node restarted',
      async () => {
        for (const node of cluster.nodes) {
          const ended = once(node.child, 'close');
          cluster.cli('-p', `${node.port}`, 'shutdown', 'nosave');
          await ended;
          await cluster.restart(node);
          await cluster.untilOk();
        }
      },
    ],
    ...killed(() => cluster.kill(masters()[1])),
  ]);
}

function killed(kill: () => Promise<void>): Change[] {
  return values.kill ? [[KILLED, kill]] : [];
}

const burners = Number(values.busy) * availableParallelism();
if (burners > 0) {
  for (let index = 0; index < burners; index++) burn();
  const sides = values.only === undefined ? ['ours', 'redis'] : [values.only];
  const options = process.argv.slice(2);
  const runs = sides.map((side) =>
    once(
      spawn(process.execPath, [import.meta.filename, ...options, '--busy', '0', '--only', side], {
        stdio: 'inherit',
      }),
      'exit',
    ),
  );
  await Promise.all(runs);
  process.exit();
}
const [messages, line] = values.channels ? [' messages lost, twice |', ' --: |'] : ['', ''];
console.log(
  `| | client | change | calls | failed | p99 ms | longest gap ms |${messages} what was said |`,
);
console.log(`| --- | --- | --- | --: | --: | --: | --: |${line} --- |`);
if (values.only !== 'redis') await ours();
if (values.only !== 'ours') await redis();
