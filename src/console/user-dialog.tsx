/** Creates or edits a user of a tenant. */
import { useState } from 'preact/hooks';
import type { UserView } from '../meta/admin/index.ts';
import { useCluster } from './cluster-context.ts';
import { FormDialog, textOf, useAttempt } from './dialog.tsx';
import { SecretDialog } from './secret-dialog.tsx';

/** How long the old secret stays valid after a rotation. */
const OVERLAP_MS = 86_400_000;

interface Props {
  /** Undefined for a new user. */
  readonly user: UserView | undefined;
  /** The names of all tenants. */
  readonly tenants: readonly string[];
  readonly close: () => void;
}

export function UserDialog({ user, tenants, close }: Props) {
  const { api, refresh } = useCluster();
  const { error, attempt } = useAttempt();
  const [secret, setSecret] = useState<string>();
  const finish = (made?: string | null) => {
    refresh();
    if (typeof made === 'string') setSecret(made);
    else close();
  };
  const submit = attempt(async (form: FormData) => {
    const rules = textOf(form, 'rules');
    if (user === undefined) {
      const path = usersOf(textOf(form, 'tenant'));
      const body = { name: textOf(form, 'name'), rules };
      finish((await api.ask<'user.create'>('POST', path, body)).secret);
    } else {
      await api.ask<'user.update'>('PATCH', pathOf(user), { rules, ifRevision: user.revision });
      finish();
    }
  });
  const renew = attempt(async (of: UserView) => {
    const body = { overlapMs: OVERLAP_MS, ifRevision: of.revision };
    const path = `${pathOf(of)}/rotate-secret`;
    finish((await api.ask<'user.rotate-secret'>('POST', path, body)).secret);
  });
  const remove = attempt(async (of: UserView) => {
    await api.ask<'user.delete'>('DELETE', pathOf(of), { ifRevision: of.revision });
    finish();
  });
  if (secret !== undefined) return <SecretDialog {...{ secret, close }} />;
  return (
    <FormDialog
      title={user === undefined ? 'New user' : `User ${titleOf(user)}`}
      action={user === undefined ? 'Create' : 'Save'}
      {...{ error, submit, close }}
    >
      {user === undefined && (
        <>
          <label>
            Name
            <input name="name" required maxLength={63} autocomplete="off" />
          </label>
          <label>
            Tenant
            <select name="tenant">
              {tenants.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        </>
      )}
      <label>
        ACL rules, such as +@read ~sess:*
        <input name="rules" required autocomplete="off" defaultValue={user?.rules} />
      </label>
      {user !== undefined && (
        <details>
          <summary>Rotate secret or delete user</summary>
          <p>The old secret stays valid for one day.</p>
          <button type="button" onClick={() => renew(user)}>
            Rotate secret
          </button>
          <p>Its connections are closed, and it can no longer log in.</p>
          <button type="button" onClick={() => remove(user)}>
            Delete {titleOf(user)}
          </button>
        </details>
      )}
    </FormDialog>
  );
}

const usersOf = (tenant: string): string => `v1/tenants/${encodeURIComponent(tenant)}/users`;

const pathOf = ({ tenant, name }: UserView): string =>
  `${usersOf(tenant)}/${encodeURIComponent(name)}`;

/** The user's login name. */
export const titleOf = ({ tenant, name }: UserView): string => `${tenant}:${name}`;
