/** Slow commands, grouped by tenant and command. The group that took longest in total is first. */
import { useState } from 'preact/hooks';
import { roughLatency } from '../meta/admin/format.ts';
import type { SlowCommandView } from '../meta/admin/index.ts';
import { clockTime } from './format.ts';
import { TableHead } from './table.tsx';

interface Props {
  readonly commands: readonly SlowCommandView[];
}

const totalUs = (commands: Props['commands']): number =>
  commands.reduce((sum, { durationUs }) => sum + durationUs, 0);

export function SlowCommands({ commands }: Props) {
  if (commands.length === 0) return <p class="quiet">No slow commands.</p>;
  const groups = [...Map.groupBy(commands, ({ tenant, command }) => `${tenant} ${command}`)];
  return (
    <div class="scroll">
      <table>
        <TableHead
          titles={[
            'Calls',
            'Last',
            'Total',
            'Slowest',
            'Command',
            'Key of the slowest',
            'Tenant',
            'Nodes',
          ]}
          numbers={['Total', 'Slowest']}
        />
        {groups
          .toSorted(([, one], [, other]) => totalUs(other) - totalUs(one))
          .map(([name, group]) => (
            <Group key={name} commands={group} />
          ))}
      </table>
    </div>
  );
}

function Group({ commands }: Props) {
  const [isOpen, setOpen] = useState(false);
  const slowest = commands.reduce((one, other) =>
    other.durationUs > one.durationUs ? other : one,
  );
  const nodes = [...new Set(commands.map(({ node }) => node))].toSorted().join(', ');
  return (
    <tbody>
      <tr>
        <td>
          <button
            type="button"
            class="toggle"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {commands.length}
          </button>
        </td>
        <td>{clockTime(Math.max(...commands.map(({ atMs }) => atMs)))}</td>
        <td class="number">{roughLatency(totalUs(commands))}</td>
        <Cells call={{ ...slowest, node: nodes }} />
      </tr>
      {isOpen &&
        commands.map((one, at) => (
          // oxlint-disable-next-line react/no-array-index-key -- rows have no state, and can be equal
          <tr key={at} class="quiet">
            <td>1</td>
            <td colSpan={2}>{clockTime(one.atMs)}</td>
            <Cells call={one} />
          </tr>
        ))}
    </tbody>
  );
}

function Cells({ call }: { readonly call: SlowCommandView }) {
  return (
    <>
      <td class="number">{roughLatency(call.durationUs)}</td>
      <td>{call.command.replace('|', ' ').toUpperCase()}</td>
      <td class="key">
        {call.key ?? '–'}
        {call.isCut && <span class="quiet"> … cut</span>}
      </td>
      <td>{call.tenant}</td>
      <td>{call.node}</td>
    </>
  );
}
