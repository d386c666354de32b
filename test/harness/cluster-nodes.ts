/** Cache nodes of one cluster in the test's own process, on the real network and clock. */
import { nodeIdOfName, type MapNode, type NodeId } from '../../src/model/index.ts';
import {
  TestLeader,
  tenantOf,
  namespaceOf,
  tenantsPush,
} from '../../src/node/cluster/test-support.ts';
import type { CacheNode, ClusterOptions, NodeOptions } from '../../src/node/index.ts';
import type { Address } from '../../src/base/runtime/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';
import { runNode, type RunningNode } from './cache-node.ts';
import { until } from './until.ts';

export interface ClusterNodes extends AsyncDisposable {
  readonly leader: TestLeader;
  readonly nodes: readonly CacheNode[];
  readonly ids: readonly NodeId[];
  /** The nodes as they appear in the shard map. */
  readonly known: readonly MapNode[];
}

/** The options of a small node or proxy that joins the leader at `meta`. */
export function memberOptions(
  meta: Address,
  name: string,
  options: Partial<ClusterOptions>,
  settings: NodeOptions['settings'],
): Omit<NodeOptions, 'listen'> {
  return {
    settings: { memoryBytes: 32 * 1024 ** 2, ...settings },
    cluster: {
      meta: [meta],
      name,
      zone: 'z1',
      weight: 1,
      machine: 'm1',
      announceHost: '127.0.0.1',
      replicationPort: 0,
      backlogBytesMax: 1024 ** 2,
      version: '0',
      replicaLagMsMax: 1000,
      settingsOf: () => ({ settings: {}, problems: [] }),
      ...options,
    },
  };
}

/** `count` nodes that are registered and have tenants, but no map. */
export async function startClusterNodes(
  count: number,
  options: Partial<ClusterOptions> = {},
  settings: NodeOptions['settings'] = {},
): Promise<ClusterNodes> {
  const runtime = createRuntime({ log: { level: 'error' } });
  const leader = new TestLeader(runtime, { host: '127.0.0.1', port: 0 });
  const meta = await until('the leader listens', () => leader.address ?? false);
  const names = Array.from({ length: count }, (_, index) => `n${index + 1}`);
  const running: RunningNode[] = [];
  for (const name of names) {
    running.push(await runNode(runtime, memberOptions(meta, name, options, settings)));
  }
  await until('all nodes are registered', () => leader.registered.size === count);
  leader.push(
    'tenants',
    tenantsPush(1, [tenantOf('default', 0)], [namespaceOf('default', 'default', 0)]),
  );
  return {
    leader,
    nodes: running.map(({ node }) => node),
    ids: names.map(nodeIdOfName),
    known: leader.nodes(),
    [Symbol.asyncDispose]: async () => {
      await Promise.all(running.map(async (node) => node[Symbol.asyncDispose]()));
      await new Promise<void>((resolve) => leader.close(resolve));
    },
  };
}

/** Waits until each node has the map of this epoch, and a lease. */
export async function untilServing(nodes: readonly CacheNode[], epoch: number): Promise<void> {
  const stateOf = ({ cluster }: CacheNode) => {
    cluster?.beginBatch();
    return { isOpen: cluster?.isOpen === true, epoch: cluster?.routing.map.epoch };
  };
  await until(`all nodes serve epoch ${epoch}`, () => nodes.map(stateOf), {
    isDone: (states) => states.every((state) => state.isOpen && state.epoch === epoch),
  });
}
