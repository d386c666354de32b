/**
 * Client errors while every meta peer is replaced and the leader is then killed.
 *
 *     npm run bench -- replace-peers [--rounds 1] [--rate 5000]
 *
 * Ends with 1 where there was an error.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { SteadyClient } from './support/steady-load.ts';
import { describeErrors } from './support/steady-plan.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '1' }, rate: { type: 'string', default: '5000' } },
});
const AFTER_MS = 3000;

await using cluster = await ClusterProcesses.start({
  nodes: 3,
  replicas: 1,
  nodeFlags: ['--memory', '256mb'],
});
const client = new SteadyClient({
  port: cluster.nodes[0].port,
  keys: 10_000,
  valueBytes: 100,
  opsPerSecond: Number(values.rate),
  reads: 0.8,
});
await client.untilCaughtUp();

async function phase(what: string, isLast = false): Promise<void> {
  const { operations, seconds, p50, p99, max, errors, words } = await client.phase(isLast);
  if (errors > 0) process.exitCode = 1;
  const took = `p50 ${p50.toFixed(1)}, p99 ${p99.toFixed(1)}, longest ${max.toFixed(0)} ms`;
  const rate = Math.round(operations / seconds);
  const told = errors === 0 ? 'no error' : `errors: ${describeErrors({ words })}`;
  process.stdout.write(`${what}: ${operations} operations, ${rate}/s, ${took}; ${told}\n`);
}

for (let round = 0; round < Number(values.rounds); round++) {
  for (const old of cluster.metas.slice()) {
    const { name } = await cluster.replaceMeta(old);
    await phase(`${old.name} replaced by ${name}`);
  }
  const leader = await cluster.leader();
  await cluster.kill(leader);
  await sleep(AFTER_MS);
  await cluster.start(leader);
  await sleep(AFTER_MS);
  await phase(`${leader.name}, which led, killed and started again`);
}
await phase('after it', true);
