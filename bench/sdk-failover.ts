/**
 * Failed calls and waiting time during a failover, for the SDK and other clients.
 *
 *     npm run bench -- sdk-failover [--kills 5]
 *
 * Each client runs in its own process at a fixed rate. It reports on ten seconds, starting two
 * before the kill: the fraction of failed calls, the longest call, and the longest time that a key
 * had no reply.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { median } from '../src/tools/load/index.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { describeMachine } from './support/redis-servers.ts';
import { ClientProcess } from './support/client-process.ts';
import { CLUSTER_CLIENTS, type Noticed, noticedSchema } from './support/sdk-failover-client.ts';

const NODES = 3;
const WARM_UP_MS = 2_000;
const BEFORE_MS = 2_000;
const AFTER_MS = 8_000;

const { values: flags } = parseArgs({ options: { kills: { type: 'string', default: '5' } } });
const kills = Number(flags.kills);
if (!(kills >= 1 && kills % 1 === 0)) {
  console.error('usage: npm run bench -- sdk-failover [--kills N]');
  process.exit(2);
}

const noticed = new Map<string, Noticed[]>();
await using cluster = await ClusterProcesses.start({
  nodes: NODES,
  replicas: 1,
  metaPeers: 3,
  nodeFlags: ['--memory', '64mb'],
});
for (let kill = 0; kill < kills; kill++) {
  const victim = cluster.nodes[kill % NODES];
  const { port } = cluster.nodes[(kill + 1) % NODES];
  const program = join(import.meta.dirname, 'support/sdk-failover-client.ts');
  const clients = new Map<string, ClientProcess>();
  for (const name of Object.keys(CLUSTER_CLIENTS)) {
    const client = await ClientProcess.start([process.execPath, program, name, `${port}`]);
    clients.set(name, client);
    await client.ask(WARM_UP_MS);
  }
  const calling = Array.from(clients, async ([name, client]) => {
    const seen = noticedSchema.parse(await client.ask(BEFORE_MS + AFTER_MS));
    noticed.set(name, [...(noticed.get(name) ?? []), seen]);
  });
  await sleep(BEFORE_MS);
  await cluster.kill(victim);
  await Promise.all(calling);
  for (const client of clients.values()) client.kill();
  await cluster.start(victim);
  await cluster.untilHealthy();
  await cluster.cachectl('rebalance', '--wait', '--yes');
  await cluster.untilHealthy();
  process.stderr.write(`kill ${kill + 1} of ${kills}\n`);
}

console.log(`${describeMachine()}\n\nMedians of ${kills} kills, ${NODES} nodes.\n`);
console.log('| | calls failed | longest wait | longest time without an answer |');
console.log('| --- | --: | --: | --: |');
for (const [name, all] of noticed) {
  const of = (pick: (one: Noticed) => number): number => median(all.map(pick));
  const share = `${of(({ failedPercent }) => failedPercent).toFixed(1)} %`;
  const times = [of(({ waitMs }) => waitMs), of(({ gapMs }) => gapMs)];
  console.log(`| ${name} | ${share} | ${times.map((ms) => `${Math.round(ms)} ms`).join(' | ')} |`);
}
