import type { NodeView } from '../meta/admin/index.ts';
import { lagOf, roughSize, roughTime, stateOf } from '../meta/admin/format.ts';
import { addressOf } from './address.ts';
import { CELL_PX, COLUMNS, kindOf, pathOf, type Held } from './cells.ts';
import { Mark, type MarkKind } from './mark.tsx';
import { count, counted, describeLatency } from './format.ts';

interface Props {
  readonly node: NodeView;
  readonly held: readonly Held[];
  readonly isChosen: boolean;
}

export function markOfNode(node: NodeView): MarkKind {
  const state = stateOf(node);
  if (state === 'up' || state === 'proxy') return 'well';
  if (state === 'unknown') return 'warn';
  return state === 'draining' ? 'busy' : 'bad';
}

export function NodeCard({ node, held, isChosen }: Props) {
  return (
    <a class="node" href={addressOf({ node: node.id })} aria-current={isChosen}>
      <span class="line">
        <Mark kind={markOfNode(node)} />
        <strong>{node.name}</strong>
        <span class="state">{stateOf(node)}</span>
        <span class="end">{node.isAlive && `${count(node.opsPerSecond)} ops/s`}</span>
      </span>
      <span>GET {describeLatency(node.latency?.get)}</span>
      <span>SET {describeLatency(node.latency?.set)}</span>
      <Cells {...{ held }} />
      <span class="line quiet">
        <span>
          {counted(node.primaries, 'primary', 'primaries')},{' '}
          {counted(node.replicas + node.learners, 'replica')}
        </span>
        <span class="end">
          {node.isAlive && `${roughSize(node.usedBytes)}/${roughSize(node.memoryBytes)}`}
        </span>
      </span>
      <span class="line quiet">{node.isAlive && describeLag(held)}</span>
    </a>
  );
}

function Cells({ held }: Pick<Props, 'held'>) {
  const kinds = held.map(({ copy }) => kindOf(copy));
  const height = Math.max(1, Math.ceil(held.length / COLUMNS)) * CELL_PX;
  const width = COLUMNS * CELL_PX;
  return (
    <svg class="cells" viewBox={`0 0 ${width} ${height}`} {...{ width, height }} aria-hidden="true">
      <path class="primary" d={pathOf(kinds, 'primary')} />
      <path class="replica" d={pathOf(kinds, 'replica')} />
      <path class="behind" d={pathOf(kinds, 'behind')} />
    </svg>
  );
}

function describeLag(held: readonly Held[]): string {
  const lags = held.filter(({ copy }) => copy.role === 'replica').map(({ copy }) => lagOf(copy));
  const worstMs = Math.max(0, ...held.map(({ copy }) => lagOf(copy) ?? 0));
  if (worstMs > 0) return `up to ${roughTime(worstMs)} behind`;
  return lags.includes(undefined) ? 'lag unknown' : 'up to date';
}
