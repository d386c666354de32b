import { useRef, useState } from 'preact/hooks';
import { formatAddress } from '../model/quantities.ts';
import type { ClusterStatus } from '../meta/admin/index.ts';
import { roughTime, stateOf } from '../meta/admin/format.ts';
import { addressOf, type Chosen } from './address.ts';
import type { Held } from './cells.ts';
import { useCluster } from './cluster-context.ts';
import { Mark } from './mark.tsx';
import { markOfNode, NodeCard } from './node-card.tsx';
import { PlanDialog } from './plan-dialog.tsx';
import { count, counted } from './format.ts';

interface Props {
  readonly status: ClusterStatus;
  readonly held: ReadonlyMap<string, readonly Held[]>;
  readonly chosen: Chosen | undefined;
}

/** Zones are sorted by name, so that the layout is stable. */
export function ClusterMap({ status, held, chosen }: Props) {
  const { api } = useCluster();
  const [isBalancing, setIsBalancing] = useState(false);
  const zones = [...Map.groupBy(status.nodes, ({ zone }) => zone)].toSorted(([one], [other]) =>
    one.localeCompare(other, 'en', { numeric: true }),
  );
  return (
    <section class="map" aria-labelledby="map-title">
      <div class="line">
        <h2 id="map-title">
          {counted(status.nodes.length, 'node')}, {counted(status.shards.total, 'shard')}
        </h2>
        <Finder {...{ status }} />
        <button type="button" onClick={() => setIsBalancing(true)}>
          Rebalance …
        </button>
      </div>
      {isBalancing && (
        <PlanDialog
          title="Rebalance"
          action="Start these moves"
          nothing="The shards are already balanced."
          isForNothing={false}
          close={() => setIsBalancing(false)}
          make={async () => api.ask<'rebalance.plan'>('GET', 'v1/rebalance')}
          apply={async ({ plan }) => api.ask<'rebalance.apply'>('POST', 'v1/rebalance', { plan })}
        />
      )}
      <Legend />
      <div class="zones">
        {zones.map(([zone, nodes]) => (
          <section
            key={zone}
            class="zone"
            style={{ '--nodes': nodes.length }}
            aria-label={`Zone ${zone}`}
          >
            <h3>{zone}</h3>
            <div class="nodes">
              {nodes.map((node) => (
                <NodeCard
                  key={node.id}
                  {...{ node }}
                  held={held.get(node.id) ?? NOTHING}
                  isChosen={chosen !== undefined && 'node' in chosen && chosen.node === node.id}
                />
              ))}
            </div>
          </section>
        ))}
      </div>
      <Proxies {...status} />
      <Peers {...status} />
    </section>
  );
}

const NOTHING: readonly Held[] = [];

/** Opens a node by its name, or a shard by its number. */
function Finder({ status }: Pick<Props, 'status'>) {
  const field = useRef<HTMLInputElement>(null);
  const find = (event: Event) => {
    event.preventDefault();
    const text = field.current?.value.trim() ?? '';
    const node = status.nodes.find(({ name }) => name === text);
    const isShard = /^\d+$/.test(text) && Number(text) < status.shards.total;
    const message = `There is no node or shard ${text}.`;
    field.current?.setCustomValidity(node === undefined && !isShard ? message : '');
    if (node !== undefined) location.hash = addressOf({ node: node.id });
    else if (isShard) location.hash = addressOf({ shard: Number(text) });
    else field.current?.reportValidity();
  };
  return (
    <form class="end" noValidate onSubmit={find}>
      <input
        ref={field}
        type="search"
        list="nodes"
        aria-label="Open a node or a shard"
        placeholder="Node or shard"
        onInput={({ currentTarget }) => currentTarget.setCustomValidity('')}
      />
      <datalist id="nodes">
        {status.nodes.map(({ id, name }) => (
          <option key={id}>{name}</option>
        ))}
      </datalist>
    </form>
  );
}

const LEGEND = [
  { kind: 'primary', path: 'M1 1h7v7h-7z', label: 'primary' },
  { kind: 'replica', path: 'M1.5 1.5h6v6h-6z', label: 'replica' },
  { kind: 'behind', path: 'M2 2l5 5m0-5l-5 5', label: 'lagging or down' },
];

function Legend() {
  return (
    <ul class="legend" aria-label="Legend">
      {LEGEND.map(({ kind, path, label }) => (
        <li key={kind}>
          <svg viewBox="0 0 9 9" class="cells" aria-hidden="true">
            <path class={kind} d={path} />
          </svg>
          {label}
        </li>
      ))}
    </ul>
  );
}

function Proxies({ proxies }: Pick<ClusterStatus, 'proxies'>) {
  if (proxies === undefined) return null;
  return (
    <section aria-label="Proxies">
      <h3>Proxies</h3>
      <ul class="peers">
        {proxies.map((proxy) => (
          <li key={proxy.id}>
            <Mark kind={markOfNode(proxy)} /> <strong>{proxy.name}</strong>{' '}
            {proxy.isAlive
              ? `at ${formatAddress(proxy)}, ${count(proxy.opsPerSecond)} ops/s`
              : stateOf(proxy)}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Peers({ peers, leaderSyncMs }: Pick<ClusterStatus, 'peers' | 'leaderSyncMs'>) {
  return (
    <section aria-label="Meta peers">
      <h3>Meta peers</h3>
      <ul class="peers">
        {peers.map(({ name, role, isReachable, behind }) => (
          <li key={name}>
            <Mark kind={isReachable ? 'well' : 'bad'} /> <strong>{name}</strong>{' '}
            {isReachable
              ? role === 'leader'
                ? `leader, log sync ${roughTime(leaderSyncMs)}`
                : role
              : 'unreachable'}
            {isReachable && behind > 0 && `, ${counted(behind, 'entry', 'entries')} behind`}
          </li>
        ))}
      </ul>
    </section>
  );
}
