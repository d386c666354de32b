import type { ComponentChildren } from 'preact';

const ROWS_MAX = 1000;

interface Props {
  readonly titles: readonly string[];
  /** The first cell names the row. */
  readonly rows: ReadonlyArray<readonly ComponentChildren[]>;
}

/** A read-only table. */
export function Table({ titles, rows }: Props) {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            {titles.map((title) => (
              <th key={title} scope="col">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, ROWS_MAX).map(([first, ...cells], row) => (
            // oxlint-disable-next-line react/no-array-index-key -- rows have no state, and names can repeat
            <tr key={row}>
              <th scope="row">{first}</th>
              {cells.map((cell, column) => (
                <td key={titles[column + 1]}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > ROWS_MAX && <p class="quiet">and {rows.length - ROWS_MAX} more</p>}
    </div>
  );
}
