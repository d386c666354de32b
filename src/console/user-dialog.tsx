/** Creates or edits a user of a tenant. */
import { useState } from 'preact/hooks';
import type { UserView } from '../meta/admin/index.ts';
import { useCluster } from './cluster-context.ts';
import { Dialog, Fault, textOf } from './dialog.tsx';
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
  const [error, setError] = useState<unknown>();
  const [secret, setSecret] = useState<string>();
  const attempt = async (change: () => Promise<string | null | undefined>) => {
    setError(undefined);
    try {
      const made = await change();
      refresh();
      if (typeof made === 'string') setSecret(made);
      else close();
    } catch (fault) {
      setError(fault);
    }
  };
  const save = async (form: FormData) => {
    const rules = textOf(form, 'rules');
    if (user === undefined) {
      const path = usersOf(textOf(form, 'tenant'));
      const body = { name: textOf(form, 'name'), rules };
      return (await api.ask<'user.create'>('POST', path, body)).secret;
    }
    await api.ask<'user.update'>('PATCH', pathOf(user), { rules, ifRevision: user.revision });
    return undefined;
  };
  const renew = async (of: UserView) => {
    const body = { overlapMs: OVERLAP_MS, ifRevision: of.revision };
    const path = `${pathOf(of)}/rotate-secret`;
    return (await api.ask<'user.rotate-secret'>('POST', path, body)).secret;
  };
  const remove = async (of: UserView) => {
    await api.ask<'user.delete'>('DELETE', pathOf(of), { ifRevision: of.revision });
    return undefined;
  };
  if (secret !== undefined) return <SecretDialog {...{ secret, close }} />;
  return (
    <Dialog title={user === undefined ? 'New user' : `User ${titleOf(user)}`} {...{ close }}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          const form = new FormData(event.currentTarget);
          void attempt(async () => save(form));
        }}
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
            <button type="button" onClick={() => void attempt(async () => renew(user))}>
              Rotate secret
            </button>
            <p>Its connections are closed, and it can no longer log in.</p>
            <button type="button" onClick={() => void attempt(async () => remove(user))}>
              Delete {titleOf(user)}
            </button>
          </details>
        )}
        {error !== undefined && <Fault {...{ error }} />}
        <div class="actions">
          <button type="submit" class="primary">
            {user === undefined ? 'Create' : 'Save'}
          </button>
          <button type="button" onClick={close}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}

const usersOf = (tenant: string): string => `v1/tenants/${encodeURIComponent(tenant)}/users`;

const pathOf = ({ tenant, name }: UserView): string =>
  `${usersOf(tenant)}/${encodeURIComponent(name)}`;

/** The user's login name. */
export const titleOf = ({ tenant, name }: UserView): string => `${tenant}:${name}`;
