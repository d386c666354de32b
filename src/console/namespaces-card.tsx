/** The namespaces of one tenant at a time, as the API lists them. */
import { useEffect, useState } from 'preact/hooks';
import type { NamespaceView } from '../meta/admin/index.ts';
import { roughSize } from '../meta/admin/format.ts';
import { useCluster } from './cluster-context.ts';
import { Fault } from './dialog.tsx';
import type { LiveState } from './live.ts';
import { NamespaceDialog } from './namespace-dialog.tsx';
import { PlainTable } from './table.tsx';
import { Card } from './card.tsx';

export function NamespacesCard({ liveState: { answers } }: { readonly liveState: LiveState }) {
  const { api } = useCluster();
  const tenants = answers['v1/tenants']?.tenants.map(({ name }) => name) ?? [];
  const [chosen, setChosen] = useState('');
  const tenant = tenants.includes(chosen) ? chosen : 'default';
  const [found, setFound] = useState<{ namespaces?: readonly NamespaceView[]; error?: unknown }>(
    {},
  );
  const total = answers['v1/status']?.namespaces;
  const [edits, setEdits] = useState(0);
  useEffect(() => {
    let isCurrent = true;
    void api
      .ask<'namespace.list'>('GET', `v1/tenants/${tenant}/namespaces`)
      .catch((error: unknown) => ({ error }))
      .then((answer) => isCurrent && setFound(answer));
    return () => {
      isCurrent = false;
    };
  }, [api, tenant, total, edits]);
  return (
    <Card
      title="Namespaces"
      controls={
        <select
          aria-label="Namespaces of"
          value={tenant}
          onChange={({ currentTarget }) => setChosen(currentTarget.value)}
        >
          {tenants.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      }
    >
      {found.error !== undefined && <Fault error={found.error} />}
      <NamespaceTable namespaces={found.namespaces ?? []} onEdited={() => setEdits(edits + 1)} />
    </Card>
  );
}

interface TableProps {
  readonly namespaces: readonly NamespaceView[];
  onEdited(): void;
}

export function NamespaceTable({ namespaces, onEdited }: TableProps) {
  const [edited, setEdited] = useState<NamespaceView>();
  const close = () => {
    setEdited(undefined);
    onEdited();
  };
  const rows = namespaces.map((namespace) => {
    const { tenant, name, maxMemoryBytes, slot } = namespace;
    const label = `Change the limit of ${tenant}/${name}`;
    return [
      `${tenant}/${name}`,
      maxMemoryBytes === undefined ? "the tenant's quota" : roughSize(maxMemoryBytes),
      slot === undefined ? 'all shards' : 'one shard',
      <button key={name} type="button" aria-label={label} onClick={() => setEdited(namespace)}>
        Change the limit
      </button>,
    ];
  });
  return (
    <>
      <PlainTable titles={['Name', 'Memory limit', 'Keys are in', 'Actions']} {...{ rows }} />
      {edited !== undefined && <NamespaceDialog namespace={edited} {...{ close }} />}
    </>
  );
}
