/** The kinds of planned work, as an operator does them to a cluster of real processes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { slotOfKey } from '../../src/model/index.ts';
import type { ClusterProcesses, Part } from './cluster-processes.ts';
import { until } from './until.ts';

export const PLANNED_WORK = [
  ...['proxy stop', 'node stop', 'drain', 'switchover'],
  ...['split', 'rolling restart', 'cluster stop'],
] as const;
export type PlannedWork = (typeof PLANNED_WORK)[number];

/** The shard of a one-shard namespace, such as `app/default`. */
export async function homeOf(
  cluster: ClusterProcesses,
  namespace: string,
): Promise<{ readonly shard: number; readonly primary: Part }> {
  const slot = slotOfKey(Buffer.from(namespace), 0, namespace.length);
  const { shards } = await cluster.ask('shard.list', {});
  const shard = shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
  const primary = shard?.copies.find(({ role }) => role === 'primary')?.name ?? assert.fail();
  return { shard: shard?.id ?? assert.fail(), primary: cluster.node(primary) };
}

/** Stops all nodes, which need `--warm-restart`, and starts them again. */
export async function stopCluster(cluster: ClusterProcesses, forMs: number): Promise<void> {
  await until('the stop is accepted', async () => cluster.ask('cluster.stop', { waitMs: 120_000 }));
  await Promise.all(cluster.nodes.map(async ({ started }) => started?.ended()));
  await sleep(forMs);
  await cluster.start(...cluster.nodes);
}

/** Does the work where it affects this one-shard namespace, and waits until the cluster is healthy. */
export async function doPlannedWork(
  work: PlannedWork,
  cluster: ClusterProcesses,
  proxies: readonly Part[],
  namespace: string,
): Promise<void> {
  const { shard, primary } = await homeOf(cluster, namespace);
  const restart = async (...parts: readonly Part[]): Promise<void> => {
    for (const part of parts) {
      await cluster.stop(part);
      assert.equal(part.child?.exitCode, 0, part.started?.log ?? '');
      await cluster.start(part);
      await cluster.untilHealthy();
    }
  };
  const untilMoved = async (): Promise<boolean> =>
    until(
      'the shard has moved',
      async () => (await homeOf(cluster, namespace)).primary !== primary,
    );
  const steps: Record<PlannedWork, () => Promise<unknown>> = {
    'proxy stop': async () => restart(...proxies),
    'node stop': async () => restart(primary),
    drain: async () => {
      await cluster.ask('node.drain', { node: primary.name });
      await untilMoved();
      await cluster.ask('node.undrain', { node: primary.name });
    },
    switchover: async () =>
      until('it is accepted', async () => cluster.ask('shard.failover', { shard })),
    split: async () => until('it is accepted', async () => cluster.ask('shard.split', { shard })),
    'rolling restart': async () => restart(...cluster.nodes),
    'cluster stop': async () => stopCluster(cluster, 0),
  };
  await steps[work]();
  await cluster.untilHealthy();
}
