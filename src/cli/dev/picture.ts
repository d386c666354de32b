/** Renders the live view of `cachectl dev` as terminal lines. */
import { plural } from '../../model/few.ts';
import type { MoveView, NodeView } from '../../meta/admin/index.ts';
import { lagOf, roughSize, roughTime, stateOf } from '../admin/admin-views.ts';
import { chalk } from '../output/colours.ts';
import type { LocalPart } from '../processes/local-part.ts';
import { HEALTH_COLOURS } from '../output/paint.ts';
import { table } from '../output/output.ts';
import type { ClusterView } from './admin-line.ts';
import { wrap } from '../output/wrap.ts';
import type { TrafficRates } from './sample-traffic.ts';
import type { StoryLine } from './story.ts';

export interface Frame {
  readonly metas: readonly LocalPart[];
  readonly nodes: readonly LocalPart[];
  /** Undefined until the first successful poll. */
  readonly view: ClusterView | undefined;
  /** False during start-up, when missing replicas are not shown as a problem. */
  readonly hasStarted: boolean;
  /** Why the last poll failed. */
  readonly trouble: string | undefined;
  readonly traffic: TrafficRates | undefined;
  readonly story: readonly StoryLine[];
}

const MOVES_SHOWN = 4;
const BAR_WIDTH = 20;

/** The width of a timestamp and the gap after it. */
const STORY_INDENT = 10;

/** The event log is cut to the rows that the rest leaves free. */
export function picture(
  frame: Frame,
  { rows, columns }: { readonly rows: number; readonly columns: number },
): string[] {
  const { view, trouble, story } = frame;
  const cluster = [
    '',
    ...(trouble === undefined ? [] : [chalk.red(`! ${trouble}`)]),
    ...(view === undefined ? ['waiting for the cluster'] : clusterLines(view, frame.hasStarted)),
    metaLine(frame.metas, view),
    trafficLine(frame.traffic),
    '',
    ...nodeLines(frame.nodes, view),
    '',
    ...(view === undefined ? [] : moveLines(view.moves)),
  ];
  const end = ['', keysLine()];
  const rowsLeft = Math.max(1, rows - cluster.length - end.length);
  const happened = story
    .flatMap(({ atMs, message }) => {
      const [first, ...others] = wrap(message, Math.max(1, columns - STORY_INDENT));
      const indented = others.map((line) => ' '.repeat(STORY_INDENT) + line);
      return [`${chalk.dim(clockTime(atMs))}  ${first}`, ...indented];
    })
    .slice(-rowsLeft);
  return [...cluster, ...happened, ...end];
}

function clusterLines({ status, moves }: ClusterView, hasStarted: boolean): string[] {
  const { health, shards, epoch } = status;
  if (!hasStarted)
    return [`cluster  starting, epoch ${epoch}`, `shards   ${shards.total}: syncing`];
  const part = (colour: 'green' | 'yellow' | 'red', count: number, word: string) =>
    count === 0 ? `0 ${word}` : chalk[colour](`${count} ${word}`);
  const counts = [
    part('green', shards.healthy, 'healthy'),
    part('yellow', shards.degraded, 'degraded'),
    part('red', shards.down, 'down'),
  ];
  return [
    `cluster  ${chalk[HEALTH_COLOURS[health]](health)}, epoch ${epoch}, ${status.opsPerSecond} ops/s`,
    `shards   ${shards.total}: ${counts.join(', ')}; ${plural(moves.length, 'move')} in progress`,
  ];
}

function metaLine(metas: readonly LocalPart[], view: ClusterView | undefined): string {
  const leader = view?.status.leader;
  const parts = metas.map(({ name, state }) => {
    if (name === leader) return `${name} leads`;
    return state === 'running' ? name : chalk.red(`${name} ${state}`);
  });
  return `meta     ${parts.join(', ')}`;
}

function trafficLine(rates: TrafficRates | undefined): string {
  if (rates === undefined) return 'traffic  none';
  const { opsPerSecond, failuresPerSecond, writesWaiting } = rates;
  const failed = `${failuresPerSecond}/s failed`;
  const waiting = writesWaiting === 0 ? '' : `, retrying ${plural(writesWaiting, 'write')}`;
  const bad = failuresPerSecond === 0 ? failed : chalk.red(failed + waiting);
  return `traffic  ${opsPerSecond}/s done, ${bad}`;
}

function nodeLines(parts: readonly LocalPart[], view: ClusterView | undefined): string[] {
  const seen = new Map(view?.status.nodes.map((node) => [node.name, node]));
  const rows = parts.map((part) => {
    const node = seen.get(part.name);
    const state = nodeState(part, node);
    const port = part.plan.address.split(':')[1];
    if (node === undefined) return [part.name, state, port];
    const known = [part.name, state, port, node.primaries, node.replicas];
    // The last report of a dead node is stale.
    if (!node.isAlive) return [...known, '', '', '', part.pid === 0 ? '' : part.pid];
    const lagMs = view === undefined ? undefined : longestLag(part.name, view);
    return [
      ...known,
      `${roughSize(node.usedBytes)}/${roughSize(node.memoryBytes)}`,
      node.opsPerSecond,
      lagMs === undefined ? undefined : roughTime(lagMs),
      part.pid === 0 ? undefined : part.pid,
    ];
  });
  const columns = [
    { title: 'node' },
    { title: 'state' },
    ...['port', 'primaries', 'replicas', 'memory', 'ops/s', 'lag', 'pid'].map((title) => ({
      title,
      align: 'right' as const,
    })),
  ];
  return table(columns, rows, false).trimEnd().split('\n');
}

/** The state that the cluster reports, and any fault injected here. */
function nodeState(part: LocalPart, node: NodeView | undefined): string {
  const seen = node === undefined ? 'unknown' : stateOf(node);
  const colour = seen === 'up' ? 'green' : seen.startsWith('down') ? 'red' : 'yellow';
  if (part.state === 'running') return chalk[colour](seen);
  return `${chalk[colour](seen)}, ${chalk.yellow(part.state)}`;
}

/** The largest lag among the node's replicas. */
function longestLag(name: string, { shards }: ClusterView): number | undefined {
  const lags = shards
    .flatMap(({ copies }) => copies)
    .flatMap((copy) => (copy.name === name ? (lagOf(copy) ?? []) : []));
  return lags.length === 0 ? undefined : Math.max(...lags);
}

function moveLines(moves: readonly MoveView[]): string[] {
  if (moves.length === 0) return [];
  const begun = moves.toSorted((one, other) => other.copiedBytes - one.copiedBytes);
  const lines = begun.slice(0, MOVES_SHOWN).map((move) => {
    const { shard, fromName, toName, phase, copiedBytes, totalBytes, etaMs } = move;
    const part = totalBytes === 0 ? 0 : Math.min(1, copiedBytes / totalBytes);
    const full = Math.round(part * BAR_WIDTH);
    const bar = `${'█'.repeat(full)}${'░'.repeat(BAR_WIDTH - full)}`;
    const eta = etaMs === null ? '' : `, ${roughTime(etaMs)} left`;
    const way = `${fromName ?? '-'} → ${toName ?? '-'}`;
    const amount = totalBytes === 0 ? '' : ` ${roughSize(copiedBytes)} of ${roughSize(totalBytes)}`;
    return `move     shard ${String(shard).padStart(2)}  ${way}  ${bar} ${phase}${amount}${eta}`;
  });
  const more = moves.length - lines.length;
  return [...lines, ...(more > 0 ? [`         and ${more} more`] : []), ''];
}

const clockTime = (atMs: number) => new Date(atMs).toTimeString().slice(0, 8);

function keysLine(): string {
  const keys = [
    ['k', 'kill'],
    ['p', 'partition'],
    ['f', 'freeze'],
    ['a', 'add a node'],
    ['r', 'restart'],
    ['t', 'traffic'],
    ['q', 'quit'],
  ];
  return keys.map(([key, message]) => `${chalk.bold(key)} ${message}`).join('  ');
}
