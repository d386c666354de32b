import type { CopyView } from '../meta/admin/index.ts';
import { copyState, lagOf, roughTime } from '../meta/admin/format.ts';

interface Row {
  /** The node's name or the shard's number. */
  readonly name: string | number;
  readonly address: string;
  readonly copy: CopyView;
}

/** The copies of a shard by node, or the copies on a node by shard. */
export function CopiesTable({ by, rows }: { readonly by: string; readonly rows: readonly Row[] }) {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th scope="col">{by}</th>
            <th scope="col">Role</th>
            <th scope="col">State</th>
            <th scope="col" class="number">
              Lag
            </th>
          </tr>
        </thead>
        <tbody>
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
        </tbody>
      </table>
    </div>
  );
}

const formatLag = (lagMs: number | undefined): string =>
  lagMs === undefined ? '' : roughTime(lagMs);
