import type { CopyView } from '../meta/admin/index.ts';
import { copyState, lagOf, roughTime } from '../meta/admin/format.ts';
import { Table } from './table.tsx';

interface Row {
  /** The node's name or the shard's number. */
  readonly name: string | number;
  readonly address: string;
  readonly copy: CopyView;
}

/** The copies of a shard by node, or the copies on a node by shard. */
export function CopiesTable({ by, rows }: { readonly by: string; readonly rows: readonly Row[] }) {
  return (
    <Table titles={[by, 'Role', 'State', 'Lag']} numbers={['Lag']}>
      {rows.map(({ name, address, copy }) => (
        <tr key={address}>
          <td>
            <a href={address}>{name}</a>
          </td>
          <td>{copy.role}</td>
          <td>{copyState(copy)}</td>
          <td class="number">{formatLag(lagOf(copy))}</td>
        </tr>
      ))}
    </Table>
  );
}

const formatLag = (lagMs: number | undefined): string =>
  lagMs === undefined ? '' : roughTime(lagMs);
