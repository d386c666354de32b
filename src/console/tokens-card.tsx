/** The admin tokens. Only admins can see them. */
import { useState } from 'preact/hooks';
import type { AdminTokenView } from '../meta/admin/index.ts';
import { dateAndTime } from './format.ts';
import type { LiveState } from './live.ts';
import { TokenDialog } from './token-dialog.tsx';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

export function TokensCard({ liveState: { answers, absent } }: { readonly liveState: LiveState }) {
  const [opened, setOpened] = useState<AdminTokenView | 'new'>();
  if (absent.has('v1/tokens')) return null;
  const tokens = answers['v1/tokens']?.tokens ?? [];
  const tenants = answers['v1/tenants']?.tenants.map(({ name }) => name) ?? [];
  return (
    <Card
      title="Tokens"
      controls={
        <button type="button" class="primary end" onClick={() => setOpened('new')}>
          New token
        </button>
      }
    >
      {tokens.length === 0 ? (
        <p class="quiet">
          No tokens have been created. Those in the meta peers' settings are not listed.
        </p>
      ) : (
        <Table titles={['Name', 'Role', 'Scope', 'Expires']} hasActions>
          {tokens.map((token) => (
            <tr key={token.id}>
              <th scope="row">{token.name}</th>
              <td>{token.role}</td>
              <td>{token.tenant ?? 'the cluster'}</td>
              <td>{token.endsAtMs === undefined ? 'never' : dateAndTime(token.endsAtMs)}</td>
              <td class="pinned">
                <button
                  type="button"
                  aria-label={`Delete the token ${token.name}`}
                  onClick={() => setOpened(token)}
                >
                  Delete
                </button>
              </td>
            </tr>
          ))}
        </Table>
      )}
      {opened !== undefined && (
        <TokenDialog
          token={opened === 'new' ? undefined : opened}
          {...{ tenants }}
          close={() => setOpened(undefined)}
        />
      )}
    </Card>
  );
}
