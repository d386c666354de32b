/** The shape of each tenant's traffic, from the nodes' last reports. */
import {
  isProxy,
  mergeWorkloads,
  METADATA_KEYS,
  nodeRecordSchema,
  type Workload,
} from '../../model/index.ts';
import type { ReadHandlers } from './handlers.ts';

export const workloadReads = {
  'workload.list': ({ draft, fleet, host, revision }) => {
    const parts: Workload[] = [];
    const silentNodes: string[] = [];
    const proxied = new Map<string, number>();
    for (const { value: node } of draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema)) {
      if (!isProxy(node)) {
        const reported = host.accountOf(node.id)?.workloads;
        if (reported === undefined) silentNodes.push(node.name);
        else parts.push(...reported.tenants);
      } else if (fleet.mayHoldLease(node.id)) {
        const { tenants = [] } = fleet.members.get(node.id)?.heartbeat ?? {};
        for (const { tenant, opsPerSecond } of tenants) {
          proxied.set(tenant, (proxied.get(tenant) ?? 0) + opsPerSecond);
        }
      }
    }
    const workloads = [...Map.groupBy(parts, ({ tenant }) => tenant)]
      .filter(([tenant]) => draft.get(METADATA_KEYS.tenant(tenant)) !== undefined)
      .map(([tenant, own]) => ({
        ...mergeWorkloads(own, 'nodes'),
        proxiedPerSecond: proxied.get(tenant) ?? 0,
      }));
    return { workloads, silentNodes, revision };
  },
} satisfies Partial<ReadHandlers>;
