/** The tenants, and their usage compared with their quotas. */
import { useState } from 'preact/hooks';
import type { LossView, TenantLoadView, TenantView } from '../meta/admin/index.ts';
import { describeAdvice, refusalsByQuota, roughSize } from '../meta/admin/format.ts';
import { tenantAddress } from './address.ts';
import { GuardrailsCard } from './guardrails-card.tsx';
import type { LiveState } from './live.ts';
import { Mark } from './mark.tsx';
import { NamespacesCard } from './namespaces-card.tsx';
import { Share } from './share.tsx';
import { TenantDialog } from './tenant-dialog.tsx';
import { count } from './format.ts';
import { TokensCard } from './tokens-card.tsx';
import { UsersCard } from './users-card.tsx';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

/** The maximum number of rows shown; the filter finds the others. */
const ROWS_MAX = 200;
const ADVICE_MAX = 10;

export function TenantsView({ liveState }: { readonly liveState: LiveState }) {
  const [part, setPart] = useState('');
  const [opened, setOpened] = useState<TenantView | 'new'>();
  const { answers } = liveState;
  const tenants = answers['v1/tenants']?.tenants ?? [];
  const loads = new Map(answers['v1/usage']?.tenants.map((load) => [load.tenant, load]));
  const losses = answers['v1/status']?.losses ?? [];
  const found = tenants.filter(({ name }) => name.includes(part));
  return (
    <>
      <Card
        title="Tenants"
        controls={
          <>
            <input
              type="search"
              aria-label="Filter by name"
              placeholder="Filter by name"
              value={part}
              onInput={({ currentTarget }) => setPart(currentTarget.value)}
            />
            <button type="button" class="primary end" onClick={() => setOpened('new')}>
              New tenant
            </button>
          </>
        }
      >
        <Table
          titles={[
            'Name',
            'Memory',
            'Operations per second',
            'Connections',
            'Bytes per second',
            'CPU cores',
            'Refused in the last minute',
            'Eviction',
            'Secret',
          ]}
          hasActions
        >
          {found.slice(0, ROWS_MAX).map((tenant) => (
            <Row
              key={tenant.name}
              {...{ tenant }}
              load={loads.get(tenant.name)}
              losses={losses.filter((loss) => loss.tenant === tenant.name)}
              onEdit={() => setOpened(tenant)}
            />
          ))}
        </Table>
        {found.length > ROWS_MAX && <p class="quiet">and {found.length - ROWS_MAX} more</p>}
        {answers['v1/tenants']?.isMore === true && (
          <p class="quiet">Not all tenants are shown: see cachectl tenant list.</p>
        )}
        {opened !== undefined && (
          <TenantDialog
            tenant={opened === 'new' ? undefined : opened}
            close={() => setOpened(undefined)}
          />
        )}
      </Card>
      <AdviceCard {...{ liveState }} />
      <NamespacesCard {...{ liveState }} />
      <GuardrailsCard {...{ liveState }} />
      <UsersCard {...{ liveState }} />
      <TokensCard {...{ liveState }} />
    </>
  );
}

/** Which tenants could release memory, and which need more. */
function AdviceCard({ liveState: { answers } }: { readonly liveState: LiveState }) {
  const advice = answers['v1/advice']?.advice ?? [];
  if (advice.length === 0) return null;
  return (
    <Card title="Advice">
      <ul>
        {advice.slice(0, ADVICE_MAX).map((one) => (
          <li key={`${one.tenant} ${one.kind}`}>{describeAdvice(one)}</li>
        ))}
      </ul>
      {advice.length > ADVICE_MAX && <p class="quiet">and {advice.length - ADVICE_MAX} more</p>}
    </Card>
  );
}

const cores = (value: number): string => String(Number(value.toFixed(3)));

interface RowProps {
  readonly tenant: TenantView;
  readonly load: TenantLoadView | undefined;
  readonly losses: readonly LossView[];
  onEdit(): void;
}

function Row({ tenant, load, losses, onEdit }: RowProps) {
  const { name, maxMemoryBytes, maxQps, maxConnections, maxBandwidthBytes } = tenant;
  return (
    <tr>
      <th scope="row">
        <a href={tenantAddress(name)}>{name}</a>
        {tenant.oneShard === true && <span class="quiet"> (one shard)</span>}
        {losses.map(({ kind, words: message }) => (
          <span key={kind} title={message}>
            {' '}
            <Mark kind="warn" /> lost data
          </span>
        ))}
      </th>
      <td>
        <Share part={load?.bytes ?? 0} whole={maxMemoryBytes} write={roughSize} isLimit />
      </td>
      <td>
        <Share part={load?.opsPerSecond ?? 0} whole={maxQps} write={count} isLimit />
      </td>
      <td>
        <Share part={load?.connections ?? 0} whole={maxConnections} write={count} isLimit />
      </td>
      <td>
        <Share
          part={load?.bandwidthPerSecond ?? 0}
          whole={maxBandwidthBytes}
          write={roughSize}
          isLimit
        />
      </td>
      <td>
        <Share
          part={(load?.processorUsPerSecond ?? 0) / 1e6}
          whole={tenant.maxCpu}
          write={cores}
          isLimit
        />
      </td>
      <td>
        {load?.refused === undefined ? (
          '–'
        ) : (
          <>
            <Mark kind="warn" /> {refusalsByQuota(load.refused)}
          </>
        )}
      </td>
      <td>{tenant.policy}</td>
      <td>{tenant.hasSecret ? 'yes' : 'none'}</td>
      <td class="pinned">
        <button type="button" aria-label={`Edit ${name}`} onClick={onEdit}>
          Edit
        </button>
      </td>
    </tr>
  );
}
