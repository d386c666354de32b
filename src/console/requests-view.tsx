/** Slow commands, errors and client connections. */
import type { ClusterStatus, NodeView } from '../meta/admin/index.ts';
import { Absent } from './absent.tsx';
import { addressOf, type Chosen } from './address.ts';
import type { LiveState } from './live.ts';
import { Share } from './share.tsx';
import { SlowCommands } from './slow-commands.tsx';
import { errorMeaning } from './error-meanings.ts';
import { clockTime, count } from './format.ts';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

interface Props {
  readonly liveState: LiveState;
  readonly status: ClusterStatus;
  /** Undefined: all nodes. */
  readonly chosen: Chosen | undefined;
}

export function RequestsView({ liveState, status, chosen }: Props) {
  const id = chosen !== undefined && 'node' in chosen ? chosen.node : undefined;
  const members = [...status.nodes, ...(status.proxies ?? [])];
  const nodes = members.filter((node) => id === undefined || node.id === id);
  const names = new Set(nodes.map(({ name }) => name));
  const slowLog = liveState.answers['v1/slowlog'];
  const silent = slowLog?.silentNodes.filter((name) => names.has(name)) ?? [];
  return (
    <>
      {id !== undefined && (
        <p>
          Showing only <strong>{nodes.at(0)?.name ?? 'a removed node'}</strong>.{' '}
          <a href="#requests">Show all nodes</a>
        </p>
      )}
      <Card title="Slow commands">
        <Absent {...{ liveState }} path="v1/slowlog" what="slow log" />
        {slowLog !== undefined && (
          <SlowCommands commands={slowLog.slowCommands.filter(({ node }) => names.has(node))} />
        )}
        {silent.length > 0 && <p class="quiet">No data from {silent.join(', ')}.</p>}
      </Card>
      <Errors {...{ nodes }} />
      <Clients {...{ nodes }} />
    </>
  );
}

interface NodesProps {
  readonly nodes: readonly NodeView[];
}

/** Grouped by error code, most recent first. */
function Errors({ nodes }: NodesProps) {
  const all = nodes.flatMap(({ name, errors = [] }) => errors.map((one) => ({ ...one, name })));
  const kinds = [...Map.groupBy(all, ({ code }) => code)]
    .map(([code, ofKind]) => ({
      code,
      count: ofKind.reduce((sum, one) => sum + one.count, 0),
      lastMs: Math.max(...ofKind.map(({ lastMs }) => lastMs)),
      names: ofKind.map(({ name }) => name).join(', '),
    }))
    .toSorted((one, other) => other.lastMs - one.lastMs);
  return (
    <Card title="Errors">
      {kinds.length === 0 ? (
        <p class="quiet">No failed requests.</p>
      ) : (
        <Table
          titles={['Error', 'Times', 'Last', 'Meaning', 'Nodes and proxies']}
          numbers={['Times']}
        >
          {kinds.map((kind) => (
            <tr key={kind.code}>
              <th scope="row">{kind.code}</th>
              <td class="number">{count(kind.count)}</td>
              <td>{clockTime(kind.lastMs)}</td>
              <td class="words">{errorMeaning(kind.code)}</td>
              <td>{kind.names}</td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}

function Clients({ nodes }: NodesProps) {
  return (
    <Card title="Clients">
      <Table
        titles={[
          'Node or proxy',
          'Connected',
          'Operations per second',
          'Refused',
          'Disconnected as slow',
        ]}
        numbers={['Operations per second', 'Refused', 'Disconnected as slow']}
      >
        {nodes.map(({ id, name, clients, opsPerSecond }) => (
          <tr key={id}>
            <th scope="row">
              <a href={addressOf({ node: id })}>{name}</a>
            </th>
            {clients === undefined ? (
              <td colSpan={4} class="quiet">
                not known
              </td>
            ) : (
              <>
                <td>
                  <Share part={clients.connected} whole={clients.max} isLimit write={count} />
                </td>
                <td class="number">{count(opsPerSecond)}</td>
                <td class="number">{count(clients.refused)}</td>
                <td class="number">{count(clients.endedUnread)}</td>
              </>
            )}
          </tr>
        ))}
      </Table>
    </Card>
  );
}
