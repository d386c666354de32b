/**
 * A cluster of real processes under load from stock clients, while nodes are killed, frozen,
 * partitioned, added and drained, and the leader is killed. The clients' results are checked.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ClientLoad, nowUs, type LoadClient, type LossWindow } from '../harness/client-load.ts';
import { ClusterProcesses, type Part } from '../harness/cluster-processes.ts';
import { ioredisClient, nodeRedisClient } from '../harness/stock-clients.ts';
import { until } from '../harness/until.ts';

const COMMAND_MS = 4000;
/** Operations cost CPU in clients, proxy and nodes. A thousand per second are enough. */
const LOAD = { workers: 4, keysAWorker: 8, gapMs: 12 };
/** A primary acknowledges nothing after its lease expires, and the lease began before the fault. */
const LEASE_US = 900_000;
/** The maximum replication lag of an acknowledged write, unless the machine is very busy. */
const LAG_US = 1_000_000;

let cluster: ClusterProcesses;
let quorum: { tenant: string; secret: string };

beforeAll(async () => {
  cluster = await ClusterProcesses.start({
    nodes: 4,
    replicas: 1,
    nodeFlags: ['--memory', '64mb'],
    isProxied: true,
  });
  const { secret } = await cluster.ask('tenant.create', { name: 'safe', ack: 'quorum' });
  quorum = { tenant: 'safe', secret };
});

afterAll(async () => cluster?.[Symbol.asyncDispose]());

/** Both client libraries, each in a tenant that may lose writes in a failover and a quorum one. */
async function clients(): Promise<LoadClient[]> {
  const { host } = cluster;
  const ports = cluster.nodes
    .filter(({ child }) => child !== undefined && child.exitCode === null)
    .map(({ port }) => port);
  const plain = { host, ports, commandMs: COMMAND_MS };
  const safe = { ...plain, quorum };
  return [
    ioredisClient('io', plain),
    ioredisClient('io-safe', safe),
    await nodeRedisClient('nr', plain),
    await nodeRedisClient('nr-safe', safe),
  ];
}

/** Runs client load before, during and after an action, and returns the recorded results. */
async function underLoad(during: () => Promise<LossWindow[]>): Promise<ClientLoad> {
  const load = new ClientLoad(await clients(), LOAD);
  try {
    await sleep(500);
    const windows = await during();
    await sleep(500);
    await until('clients have written', () => load.counts.writes > 100);
    await load.stop();
    expect(load.faults(windows)).toEqual([]);
  } finally {
    await load[Symbol.asyncDispose]();
  }
  return load;
}

/** The loss window of a failover that starts now. */
function failover(): LossWindow {
  const at = nowUs();
  return { fromUs: at - LAG_US, toUs: at + LEASE_US };
}

async function untilLost(node: Part): Promise<void> {
  await cluster.untilNode(node, ({ primaries }) => primaries === 0);
}

/** Waits until no move is in progress, so that a new plan can be applied. */
async function untilStill(): Promise<void> {
  await until('all moves have ended', async () => cluster.ask('move.list', {}), {
    isDone: ({ moves }) => moves.every(({ phase }) => phase === 'done' || phase === 'aborted'),
  });
}

async function rebalance(...flags: readonly string[]): Promise<void> {
  await untilStill();
  const { exit, output } = await cluster.cachectl('rebalance', '--yes', ...flags);
  expect(exit, output).toBe(0);
}

/** Rebalances, so that every node serves its share again. */
async function restore(): Promise<void> {
  await cluster.untilHealthy();
  await rebalance('--wait');
  await cluster.untilHealthy();
}

async function killLeader(): Promise<Part> {
  const leader = await cluster.leader();
  await cluster.kill(leader);
  return leader;
}

describe('under load from stock clients, no write is lost outside the failover window', () => {
  test('when a primary is killed', async () => {
    const [victim] = cluster.nodes;
    await underLoad(async () => {
      const window = failover();
      await cluster.kill(victim);
      await untilLost(victim);
      await cluster.start(victim);
      return [window];
    });
    await restore();
  });

  test('when a primary is frozen for longer than its lease, and then resumes @all', async () => {
    const [, victim] = cluster.nodes;
    await underLoad(async () => {
      const window = failover();
      cluster.freeze(victim);
      await untilLost(victim);
      cluster.resume(victim);
      return [window];
    });
    await restore();
  });

  test('when a primary is partitioned from the cluster, but not from clients', async () => {
    const [, , victim] = cluster.nodes;
    await underLoad(async () => {
      const window = failover();
      cluster.cutOff(victim, { mayClientsPass: true });
      await untilLost(victim);
      cluster.network?.heal();
      return [window];
    });
    await restore();
  });

  test('when a primary is partitioned from both the cluster and clients @all', async () => {
    const [, , , victim] = cluster.nodes;
    await underLoad(async () => {
      const window = failover();
      cluster.cutOff(victim, { mayClientsPass: false });
      await untilLost(victim);
      cluster.network?.heal();
      return [window];
    });
    await restore();
  });

  test('when a primary and the leader are killed together @all', async () => {
    const [victim] = cluster.nodes;
    await underLoad(async () => {
      const window = failover();
      const [leader] = await Promise.all([killLeader(), cluster.kill(victim)]);
      await untilLost(victim);
      await Promise.all([cluster.start(leader), cluster.start(victim)]);
      return [window];
    });
    await restore();
  });
});

describe('under load from stock clients, there are no client errors @all', () => {
  const emptied: Part[] = [];

  // A node that gets no CPU for a whole lease loses it, and its clients get errors. That is caused
  // by the machine, and does not happen repeatedly.
  test('when a node is added, and another drained', async () => {
    const load = await underLoad(async () => {
      await cluster.addNode();
      await restore();
      const drained = cluster.nodes[emptied.length];
      emptied.push(drained);
      await cluster.cachectl('node', 'drain', drained.name);
      await cluster.untilNode(
        drained,
        (node) => node.primaries + node.replicas + node.learners === 0,
      );
      await cluster.untilHealthy();
      return [];
    });
    expect(load.errorMessages).toEqual({});
  });

  test('except CLUSTERDOWN, when the leader is killed while shards move', async () => {
    const load = await underLoad(async () => {
      for (const { name } of emptied) await cluster.cachectl('node', 'undrain', name);
      await rebalance('--throttle', '64kb');
      const leader = await killLeader();
      await cluster.start(leader);
      await restore();
      return [];
    });
    // On an overloaded machine, leases may expire before a new leader is elected.
    const words = Object.keys(load.errorMessages);
    expect(words.filter((text) => !text.includes('CLUSTERDOWN'))).toEqual([]);
    const { nodes: views } = await cluster.ask('node.list', {});
    expect(views.every(({ isAlive, primaries }) => isAlive && primaries > 0)).toBe(true);
  });
});
