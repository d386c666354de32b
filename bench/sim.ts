/**
 * Speed of the simulator, with all checkers on.
 *
 * Runs Raft (3 peers, 3 clients of 40 operations, faults) and a whole cluster (3 peers, 6 nodes,
 * 20 clients), both under load and nearly idle.
 *
 * Seeds run on one thread per core, as in `cachectl sim run`. CPU time is printed as well as wall
 * time, because other load on the machine affects it less.
 *
 *     npm run bench -- sim [seeds of Raft]
 */
import { availableParallelism } from 'node:os';
import { runCampaign } from '../src/sim/host/index.ts';

const RAFT = { text: 'version: 1\nworld: raft\npeers: 3\n', seeds: 2000 };
/** A thread spends its first seconds on JIT compilation. */
const CLUSTER_SEEDS = 24;
/** Calls per second, of all clients together. */
const CLUSTER_RATES = [1000, 50];
const clusterText = (rate: number): string => `
version: 2
title: Under load
lasts: 20s
cluster: { peers: 3, nodes: 6 }
traffic: { shop: { client: plain, processes: 20, rate: ${rate}/s, keys: 1000, reads: 80% } }
`;

async function measure(text: string, seeds: number) {
  const jobs = availableParallelism();
  const startedMs = performance.now();
  const cpuBefore = process.cpuUsage();
  const campaign = await runCampaign({
    target: { kind: 'file', name: 'bench', text },
    seedFirst: 1,
    seeds,
    milliseconds: Infinity,
    jobs,
    onResult: ({ seed, failure }) => {
      if (failure !== undefined)
        console.log(`seed ${seed}: ${failure.oracle}: ${failure.sentence}`);
    },
  });
  const seconds = (performance.now() - startedMs) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  const cpuSeconds = (user + system) / 1e6;
  const perMinute = (amount: number, over: number): number => Math.round((amount * 60) / over);
  const virtualSeconds = campaign.virtualUs / 1e6;
  return {
    threads: jobs,
    'seeds a minute': perMinute(seeds, seconds),
    'seeds a minute, with the cores for itself': perMinute(seeds * jobs, cpuSeconds),
    'events a second': Math.round(campaign.steps / seconds),
    'events a second of CPU': Math.round(campaign.steps / cpuSeconds),
    'events a seed': Math.round(campaign.steps / seeds),
    'virtual over real time': Math.round((virtualSeconds * 10) / seconds) / 10,
    'virtual over CPU time': Math.round((virtualSeconds * 10) / cpuSeconds) / 10,
    'virtual seconds a seed': Math.round((virtualSeconds * 10) / seeds) / 10,
    'faults a seed': Math.round((campaign.faults * 10) / seeds) / 10,
    failures: campaign.failures.length,
  };
}

const raftSeeds = Number(process.argv[2] ?? RAFT.seeds);
console.log('raft');
console.table(await measure(RAFT.text, raftSeeds));
for (const rate of CLUSTER_RATES) {
  console.log(`cluster, ${rate} calls a second`);
  console.table(await measure(clusterText(rate), CLUSTER_SEEDS));
}
