/** Changes the memory quota of a namespace. */
import { useState } from 'preact/hooks';
import type { NamespaceView } from '../meta/admin/index.ts';
import { formatSize, parseSize, SIZE_FORM } from '../model/quantities.ts';
import { ApiError } from './api.ts';
import { useCluster } from './cluster-context.ts';
import { FormDialog, SavedDialog, textOf, useAttempt } from './dialog.tsx';

interface Props {
  readonly namespace: NamespaceView;
  readonly close: () => void;
}

export function NamespaceDialog({ namespace, close }: Props) {
  const { tenant, name, maxMemoryBytes: before, revision } = namespace;
  const { api } = useCluster();
  const { error, attempt } = useAttempt();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const submit = attempt(async (form: FormData) => {
    const text = textOf(form, 'memory');
    const maxMemoryBytes = text === '' ? null : parseSize(text);
    if (maxMemoryBytes === undefined) {
      throw new ApiError(`Memory is '${text}', which is not ${SIZE_FORM}`, 400);
    }
    const path = `v1/tenants/${tenant}/namespaces/${name}`;
    const body = { maxMemoryBytes, ifRevision: revision };
    const changed = await api.ask<'namespace.update'>('PATCH', path, body);
    if (changed.warnings.length === 0) close();
    else setWarnings(changed.warnings);
  });
  if (warnings.length > 0) return <SavedDialog {...{ warnings, close }} />;
  return (
    <FormDialog title={`Namespace ${tenant}/${name}`} action="Save" {...{ error, submit, close }}>
      <label>
        Memory, such as 64mb (empty for the quota of the tenant)
        <input
          name="memory"
          autocomplete="off"
          defaultValue={before === undefined ? '' : formatSize(before)}
        />
      </label>
    </FormDialog>
  );
}
