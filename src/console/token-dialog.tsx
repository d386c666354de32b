/** Creates a token, or deletes one. */
import { useState } from 'preact/hooks';
import type { AdminTokenView } from '../meta/admin/index.ts';
import { ApiError } from './api.ts';
import { useCluster } from './cluster-context.ts';
import { FormDialog, textOf, useAttempt } from './dialog.tsx';
import { SecretDialog } from './secret-dialog.tsx';

const DAY_MS = 86_400_000;

const ROLES = {
  viewer: 'viewer: read-only access',
  operator: 'operator: also operates the cluster',
  admin: 'admin: also manages access',
  join: 'join: only for nodes and proxies',
} as const;

const isRole = (text: string): text is keyof typeof ROLES => Object.hasOwn(ROLES, text);

interface Props {
  /** The token to delete; undefined to create one. */
  readonly token: AdminTokenView | undefined;
  /** The names of all tenants. */
  readonly tenants: readonly string[];
  readonly close: () => void;
}

export function TokenDialog({ token, tenants, close }: Props) {
  const { api, refresh } = useCluster();
  const { error, attempt } = useAttempt();
  const [secret, setSecret] = useState<string>();
  const submit = attempt(async (form: FormData) => {
    if (token === undefined) {
      setSecret((await api.ask<'token.create'>('POST', 'v1/tokens', inputOf(form))).secret);
    } else {
      await api.ask<'token.delete'>('DELETE', `v1/tokens/${encodeURIComponent(token.name)}`, {});
      close();
    }
    refresh();
  });
  if (secret !== undefined) return <SecretDialog {...{ secret, close }} />;
  return (
    <FormDialog
      title={token === undefined ? 'New token' : `Token ${token.name}`}
      action={token === undefined ? 'Create' : `Delete ${token.name}`}
      {...{ error, submit, close }}
    >
      {token === undefined ? (
        <Fields {...{ tenants }} />
      ) : (
        <p>Requests with this token will be rejected.</p>
      )}
    </FormDialog>
  );
}

function Fields({ tenants }: Pick<Props, 'tenants'>) {
  return (
    <>
      <label>
        Name
        <input name="name" required maxLength={63} autocomplete="off" />
      </label>
      <label>
        Role
        <select name="role">
          {Object.entries(ROLES).map(([role, title]) => (
            <option key={role} value={role}>
              {title}
            </option>
          ))}
        </select>
      </label>
      <label>
        For
        <select name="tenant">
          <option value="">the cluster</option>
          {tenants.map((name) => (
            <option key={name} value={name}>
              the tenant {name}
            </option>
          ))}
        </select>
      </label>
      <label>
        Days until it expires (empty for never)
        <input name="days" inputMode="numeric" autocomplete="off" />
      </label>
    </>
  );
}

/** @throws {ApiError} */
function inputOf(form: FormData): object {
  const [role, tenant, days] = ['role', 'tenant', 'days'].map((name) => textOf(form, name));
  if (!isRole(role)) throw new ApiError(`there is no role ${role}`, 400);
  if (!/^\d*$/.test(days)) throw new ApiError(`'${days}' is not a number of days`, 400);
  return {
    name: textOf(form, 'name'),
    role,
    ...(tenant === '' ? {} : { tenant }),
    ...(days === '' ? {} : { lifetimeMs: Number(days) * DAY_MS }),
  };
}
