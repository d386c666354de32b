import type { ComponentChildren } from 'preact';

const ROWS_MAX = 1000;

interface Columns {
  readonly titles: readonly string[];
  /** The titles of the columns that hold numbers. */
  readonly numbers?: readonly string[];
  /** Adds a last column for buttons, which stays in view. */
  readonly hasActions?: boolean;
}

export function TableHead({ titles, numbers, hasActions = false }: Columns) {
  return (
    <thead>
      <tr>
        {titles.map((title) => (
          <th key={title} scope="col" class={numbers?.includes(title) ? 'number' : undefined}>
            {title}
          </th>
        ))}
        {hasActions && (
          <th scope="col" class="pinned">
            <span class="unseen">Actions</span>
          </th>
        )}
      </tr>
    </thead>
  );
}

/** A table that scrolls sideways. Its children are its rows. */
export function Table({
  children,
  ...columns
}: Columns & { readonly children: ComponentChildren }) {
  return (
    <div class="scroll">
      <table>
        <TableHead {...columns} />
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

interface Props extends Pick<Columns, 'titles'> {
  /** The first cell names the row. */
  readonly rows: ReadonlyArray<readonly ComponentChildren[]>;
}

/** A table whose cells need no attributes. */
export function PlainTable({ titles, rows }: Props) {
  return (
    <>
      <Table {...{ titles }}>
        {rows.slice(0, ROWS_MAX).map(([first, ...cells], row) => (
          // oxlint-disable-next-line react/no-array-index-key -- rows have no state, and names can repeat
          <tr key={row}>
            <th scope="row">{first}</th>
            {cells.map((cell, column) => (
              <td key={titles[column + 1]}>{cell}</td>
            ))}
          </tr>
        ))}
      </Table>
      {rows.length > ROWS_MAX && <p class="quiet">and {rows.length - ROWS_MAX} more</p>}
    </>
  );
}
