/** One tenant's page. It reads only what a token restricted to that tenant may read. */
import { useState } from 'preact/hooks';
import { refusalsByQuota } from '../meta/admin/format.ts';
import type { OperationOutput, TenantView } from '../meta/admin/index.ts';
import { CurvePlot } from './curve-plot.tsx';
import { Fault } from './dialog.tsx';
import { counted } from './format.ts';
import { Mark } from './mark.tsx';
import { NamespaceTable } from './namespaces-card.tsx';
import { usePolled } from './polled.ts';
import { SlowCommands } from './slow-commands.tsx';
import { TenantDialog } from './tenant-dialog.tsx';
import { TenantPlots } from './tenant-plots.tsx';
import { Card } from './card.tsx';

const POLL_MS = 3000;

interface Props {
  readonly name: string;
  /** The token is restricted to this tenant. */
  readonly isRestricted: boolean;
}

export function TenantPage({ name, isRestricted }: Props) {
  /** The tenant as it was when its dialog opened, so that a concurrent change is detected. */
  const [edited, setEdited] = useState<TenantView>();
  const [edits, setEdits] = useState(0);
  const reload = () => setEdits(edits + 1);
  const { answer, error } = usePolled<'tenant.show'>(`v1/tenants/${name}`, POLL_MS, edits);
  const fault = error !== undefined && <Fault {...{ error }} />;
  if (answer === undefined) return fault || <p class="waiting">Loading …</p>;
  const { tenant, usage, replicas, namespaces } = answer;
  const close = () => {
    setEdited(undefined);
    reload();
  };
  return (
    <>
      {fault}
      <div class="line heading">
        <h2>Tenant {name}</h2>
        <p class="facts">
          <span>{counted(usage.keys, 'key')}</span>
          <span>policy {tenant.policy}</span>
          <span>{counted(replicas, 'replica')}</span>
          <span>ack {tenant.ack}</span>
        </p>
        {!isRestricted && (
          <button type="button" class="end" onClick={() => setEdited(tenant)}>
            Edit
          </button>
        )}
      </div>
      <Notices {...answer} />
      <TenantPlots {...{ tenant, isRestricted }} />
      <SlowCard {...{ name }} />
      <Card title="Namespaces">
        <NamespaceTable {...{ namespaces }} onEdited={reload} />
      </Card>
      {!isRestricted && (
        <div class="card curve-card">
          <CurvePlot {...{ name }} />
        </div>
      )}
      {edited !== undefined && <TenantDialog tenant={edited} {...{ close }} />}
    </>
  );
}

function Notices({ usage: { refused }, losses }: OperationOutput<'tenant.show'>) {
  const notices = [
    ...(refused === undefined ? [] : [`Refused in the last minute: ${refusalsByQuota(refused)}`]),
    ...(losses ?? []).map(({ words: message }) => message),
  ];
  if (notices.length === 0) return null;
  return (
    <ul class="problems" aria-label="Current status">
      {notices.map((message) => (
        <li key={message}>
          <Mark kind="warn" /> {message}
        </li>
      ))}
    </ul>
  );
}

function SlowCard({ name }: { readonly name: string }) {
  const { answer } = usePolled<'slowlog.list'>(`v1/slowlog?tenant=${name}`, POLL_MS);
  if (answer === undefined) return null;
  const { slowCommands, silentNodes } = answer;
  return (
    <Card title="Slow commands">
      <SlowCommands commands={slowCommands} />
      {silentNodes.length > 0 && <p class="quiet">No data from {silentNodes.join(', ')}.</p>}
    </Card>
  );
}
