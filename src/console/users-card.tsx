/** The ACL users of all tenants, and their rules. */
import { useState } from 'preact/hooks';
import type { UserView } from '../meta/admin/index.ts';
import type { LiveState } from './live.ts';
import { titleOf, UserDialog } from './user-dialog.tsx';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

const ROWS_MAX = 200;

export function UsersCard({ liveState: { answers, absent } }: { readonly liveState: LiveState }) {
  const [opened, setOpened] = useState<UserView | 'new'>();
  if (absent.has('v1/users')) return null;
  const users = answers['v1/users']?.users ?? [];
  const tenants = answers['v1/tenants']?.tenants.map(({ name }) => name) ?? [];
  return (
    <Card
      title="Users"
      controls={
        <button type="button" class="primary end" onClick={() => setOpened('new')}>
          New user
        </button>
      }
    >
      {users.length === 0 ? (
        <p class="quiet">The tenant's secret grants full access to the tenant.</p>
      ) : (
        <Table titles={['Name', 'Rules', 'Secrets']} hasActions>
          {users.slice(0, ROWS_MAX).map((user) => (
            <tr key={titleOf(user)}>
              <th scope="row">{titleOf(user)}</th>
              <td>{user.isOn ? <code>{user.rules}</code> : 'disabled'}</td>
              <td>{user.isOpen === true ? 'none needed' : user.secrets}</td>
              <td class="pinned">
                <button
                  type="button"
                  aria-label={`Edit ${titleOf(user)}`}
                  onClick={() => setOpened(user)}
                >
                  Edit
                </button>
              </td>
            </tr>
          ))}
        </Table>
      )}
      {users.length > ROWS_MAX && <p class="quiet">and {users.length - ROWS_MAX} more</p>}
      {opened !== undefined && (
        <UserDialog
          user={opened === 'new' ? undefined : opened}
          {...{ tenants }}
          close={() => setOpened(undefined)}
        />
      )}
    </Card>
  );
}
