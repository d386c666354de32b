/** The nodes' addresses. Every meta peer answers from its own state, so no leader is needed. */
import type { ClusterState } from './fleet/index.ts';

export const DIRECTORY_METHOD = 'meta.directory';

export interface Directory {
  readonly clusterId: string;
  /** Without proxies. */
  readonly nodes: ReadonlyArray<{
    readonly name: string;
    readonly host: string;
    readonly port: number;
    readonly tlsPort?: number | undefined;
  }>;
}

export function directoryOf({ settings, nodes }: ClusterState): Directory {
  const withShards = [...nodes.values()].filter(({ memoryBytes }) => memoryBytes > 0);
  return {
    clusterId: settings?.id ?? '',
    nodes: withShards.map(({ name, host, port }) => ({ name, host, port })),
  };
}
