/**
 * Creates or edits a tenant. An empty field means no limit. A new secret is shown once, in place of
 * the form.
 */
import { useState } from 'preact/hooks';
import {
  CORES_FORM,
  DURATION_FORM,
  formatDuration,
  formatSize,
  parseCores,
  parseDurationMs,
  parseSize,
  SIZE_FORM,
} from '../model/quantities.ts';
import type { TenantView } from '../meta/admin/index.ts';
import { ApiError } from './api.ts';
import { useCluster } from './cluster-context.ts';
import { FormDialog, SavedDialog, textOf, useAttempt } from './dialog.tsx';
import { SecretDialog } from './secret-dialog.tsx';

const POLICIES = [
  ...(['tinylfu', 'lru', 'lfu', 'noeviction', 'allkeys-lru', 'allkeys-lfu'] as const),
  ...(['allkeys-random', 'volatile-lru', 'volatile-lfu', 'volatile-random'] as const),
  'volatile-ttl',
] satisfies ReadonlyArray<TenantView['policy']>;

const SIZE = { form: SIZE_FORM, parse: parseSize, format: formatSize };
const DURATION = { form: DURATION_FORM, parse: parseDurationMs, format: formatDuration };
const CORES = { form: CORES_FORM, parse: parseCores, format: String };
const COUNT = {
  form: 'a whole number',
  parse: (text: string) => (/^\d+$/.test(text) ? Number(text) : undefined),
  format: String,
};

const LIMITS = {
  maxMemoryBytes: { title: 'Memory, such as 64mb', kind: SIZE },
  maxQps: { title: 'Operations per second', kind: COUNT },
  maxConnections: { title: 'Connections', kind: COUNT },
  maxBandwidthBytes: { title: 'Bytes per second, such as 10mb', kind: SIZE },
  maxCpu: { title: 'CPU cores, such as 0.5', kind: CORES },
  scriptTimeoutMs: { title: "Script timeout, instead of the nodes'", kind: DURATION },
  scriptHardTimeoutMs: { title: "Script hard timeout, instead of the nodes'", kind: DURATION },
} as const;

type Limit = keyof typeof LIMITS;

const limits = Object.keys(LIMITS).filter((name): name is Limit => Object.hasOwn(LIMITS, name));

interface Props {
  /** Undefined for a new tenant. */
  readonly tenant: TenantView | undefined;
  readonly close: () => void;
}

export function TenantDialog({ tenant, close }: Props) {
  const { api, refresh } = useCluster();
  const { error, attempt } = useAttempt();
  const [secret, setSecret] = useState<string>();
  /** The warnings returned by the last save. */
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const renew = attempt(async ({ name, revision }: TenantView) => {
    const path = `v1/tenants/${encodeURIComponent(name)}/rotate-secret`;
    const body = { ifRevision: revision };
    setSecret((await api.ask<'tenant.rotate-secret'>('POST', path, body)).secret);
    refresh();
  });
  const submit = attempt(async (form: FormData) => {
    if (tenant === undefined) {
      const layout = form.has('oneShard') ? { oneShard: true } : {};
      const body = { name: textOf(form, 'name'), ...settingsOf(form, tenant), ...layout };
      const made = await api.ask<'tenant.create'>('POST', 'v1/tenants', body);
      setWarnings(made.warnings ?? []);
      setSecret(made.secret);
    } else {
      const path = `v1/tenants/${encodeURIComponent(tenant.name)}`;
      const body = { ...settingsOf(form, tenant), ifRevision: tenant.revision };
      const changed = await api.ask<'tenant.update'>('PATCH', path, body);
      if (changed.warnings.length === 0) close();
      else setWarnings(changed.warnings);
    }
    refresh();
  });
  if (secret !== undefined) return <SecretDialog {...{ secret, warnings, close }} />;
  if (warnings.length > 0) return <SavedDialog {...{ warnings, close }} />;
  return (
    <FormDialog
      title={tenant === undefined ? 'New tenant' : `Tenant ${tenant.name}`}
      action={tenant === undefined ? 'Create' : 'Save'}
      {...{ error, submit, close }}
    >
      {tenant === undefined && (
        <label>
          Name
          <input name="name" required maxLength={63} autocomplete="off" />
        </label>
      )}
      <label>
        Eviction policy
        <select name="policy">
          {POLICIES.map((policy) => (
            <option key={policy} selected={policy === tenant?.policy}>
              {policy}
            </option>
          ))}
        </select>
      </label>
      <label>
        <input
          type="checkbox"
          name="oneShard"
          defaultChecked={tenant?.oneShard === true}
          disabled={tenant !== undefined}
        />
        One shard, like a single Redis (cannot be changed later)
      </label>
      <label>
        Replicas (shards are shared, so the highest count of all tenants applies)
        <input
          name="replicas"
          type="number"
          min={0}
          max={8}
          defaultValue={String(tenant?.replicas ?? '')}
        />
      </label>
      <fieldset>
        <legend>Limits (empty for unlimited)</legend>
        {limits.map((name) => (
          <label key={name}>
            {LIMITS[name].title}
            <input {...{ name }} autocomplete="off" defaultValue={shown(name, tenant?.[name])} />
          </label>
        ))}
      </fieldset>
      {tenant !== undefined && (
        <details>
          <summary>New secret</summary>
          <p>
            {tenant.hasSecret
              ? 'Clients that use the old secret will be rejected.'
              : 'Clients without the secret will be rejected.'}
          </p>
          <button type="button" onClick={() => renew(tenant)}>
            Rotate secret
          </button>
        </details>
      )}
    </FormDialog>
  );
}

const shown = (name: Limit, value: number | undefined): string =>
  value === undefined ? '' : LIMITS[name].kind.format(value);

function settingsOf(form: FormData, tenant: TenantView | undefined): object {
  // null removes a limit, and a new tenant omits it.
  const none = tenant === undefined ? undefined : null;
  const settings: Record<string, unknown> = { policy: textOf(form, 'policy') };
  const replicas = textOf(form, 'replicas');
  // An unchanged count is not sent, because any request can change the replicas of all tenants.
  if (replicas !== '' && Number(replicas) !== tenant?.replicas)
    settings['replicas'] = Number(replicas);
  for (const name of limits) {
    const text = textOf(form, name);
    settings[name] = text === '' ? none : numberOf(name, text);
  }
  return settings;
}

/** @throws {ApiError} for invalid text; it is parsed here because the API takes only numbers */
function numberOf(name: Limit, text: string): number {
  const { title, kind } = LIMITS[name];
  const value = kind.parse(text);
  if (value !== undefined) return value;
  throw new ApiError(`${title.split(',')[0]} is '${text}', which is not ${kind.form}`, 400);
}
