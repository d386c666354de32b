import { useState } from 'preact/hooks';
import { formatAddress } from '../model/quantities.ts';
import type { ClusterStatus, NodeView } from '../meta/admin/index.ts';
import { roughSize, roughTime, stateOf } from '../meta/admin/format.ts';
import { addressOf } from './address.ts';
import type { Held } from './cells.ts';
import { useCluster } from './cluster-context.ts';
import { CopiesTable } from './copies-table.tsx';
import { markOfNode } from './node-card.tsx';
import { Facts, Panel } from './panel.tsx';
import { PlanDialog } from './plan-dialog.tsx';
import { count, describeLatency } from './format.ts';

interface Props {
  readonly id: string;
  readonly status: ClusterStatus;
  readonly held: ReadonlyMap<string, readonly Held[]>;
  readonly close: () => void;
}

export function NodePanel({ id, status, held, close }: Props) {
  const { api, execute } = useCluster();
  const [isDraining, setIsDraining] = useState(false);
  const node = [...status.nodes, ...(status.proxies ?? [])].find((one) => one.id === id);
  if (node === undefined) {
    return (
      <Panel title="Node" mark="bad" state="removed" {...{ close }}>
        <p>This node is no longer in the cluster.</p>
      </Panel>
    );
  }
  const shards = held.get(id) ?? [];
  const path = `v1/nodes/${node.id}`;
  const { heardAgoMs } = node;
  return (
    <Panel title={`Node ${node.name}`} mark={markOfNode(node)} state={stateOf(node)} {...{ close }}>
      <Facts
        rows={[
          ['zone', node.zone],
          ['address', formatAddress(node)],
          ['memory', `${roughSize(node.usedBytes)} of ${roughSize(node.memoryBytes)}`],
          ['operations', `${count(node.opsPerSecond)} per second`],
          ['GET', describeLatency(node.latency?.get)],
          ['SET', describeLatency(node.latency?.set)],
          ['clients', describeClients(node)],
          ['errors', describeErrors(node)],
          ['last heartbeat', heardAgoMs === null ? 'never' : `${roughTime(heardAgoMs)} ago`],
          ['version', node.version],
        ]}
      />
      <p>
        <a href={`#requests/node/${id}`}>Slow commands, errors and clients</a>
      </p>
      <div class="actions">
        {node.isDraining ? (
          <button
            type="button"
            onClick={() =>
              execute(async () => api.ask<'node.undrain'>('POST', `${path}/undrain`, {}))
            }
          >
            Stop draining
          </button>
        ) : (
          <button type="button" onClick={() => setIsDraining(true)}>
            Drain …
          </button>
        )}
      </div>
      {isDraining && (
        <PlanDialog
          title={`Drain ${node.name}`}
          action={`Drain ${node.name}`}
          nothing="It has no shards that can be moved. No new shards will be assigned to it."
          isForNothing
          close={() => setIsDraining(false)}
          make={async () => api.ask<'node.plan-drain'>('GET', `${path}/drain`)}
          apply={async ({ revision }) =>
            api.ask<'node.drain'>('POST', `${path}/drain`, { ifRevision: revision })
          }
        />
      )}
      <CopiesTable
        by="Shard"
        rows={shards.map(({ shard: { id: shard }, copy }) => ({
          name: shard,
          address: addressOf({ shard }),
          copy,
        }))}
      />
    </Panel>
  );
}

function describeClients({ clients }: NodeView): string {
  return clients === undefined ? '–' : `${count(clients.connected)} of ${count(clients.max)}`;
}

function describeErrors({ errors }: NodeView): string {
  if (errors === undefined) return '–';
  const kinds = errors.map((one) => `${count(one.count)} ${one.code}`);
  return kinds.length === 0 ? 'none' : kinds.join(', ');
}
