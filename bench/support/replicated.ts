/** Primaries with one replica each, to compare checkouts in the shape of production. */
import { join } from 'node:path';
import { installed, setup as buildPackage } from '../../scripts/test-program.ts';
import { ClusterProcesses } from '../../test/harness/cluster-processes.ts';
import { CostClient } from './cost-cluster.ts';
import { builtCheckout, stopAll } from './peers.ts';
import { CLIENT_CORE, type Contender, MEMORY, pin, SERVER_CORE } from './redis-servers.ts';

/** Ours first. The primaries share the servers' core, and all other processes run on the client's. */
export async function startReplicated(checkout: string): Promise<readonly Contender[]> {
  await buildPackage();
  const packages = [{ folder: installed, name: 'cachectl' }, await builtCheckout(checkout)];
  const contenders: Contender[] = [];
  try {
    for (const { folder, name } of packages) contenders.push(await startPrimary(folder, name));
    return contenders;
  } catch (error) {
    await stopAll(contenders);
    throw error;
  }
}

async function startPrimary(folder: string, name: string): Promise<Contender> {
  const cluster = await ClusterProcesses.start({
    nodes: 2,
    replicas: 1,
    metaPeers: 1,
    metaFlags: ['--shards', '1'],
    nodeFlags: ['--memory', MEMORY],
    program: join(folder, 'bin/cachectl.js'),
  });
  for (const { child } of [...cluster.metas, ...cluster.nodes]) pin(child?.pid, CLIENT_CORE);
  using client = new CostClient(cluster.nodes[0].port);
  const isFirst = (await client.send([['GET', 'key']])) === '';
  const { port, child } = cluster.nodes[isFirst ? 0 : 1];
  pin(child?.pid, SERVER_CORE);
  return { name, port, pid: Number(child?.pid), stop: () => cluster[Symbol.asyncDispose]() };
}
