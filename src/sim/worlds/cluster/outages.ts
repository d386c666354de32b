/** Generates control-plane outages, during which nodes serve on their witnesses' promises. */
import type { Fault } from '../../faults/index.ts';
import { Stream, type Draws } from '../../kernel/keyed-random.ts';

interface Cast {
  readonly peers: readonly string[];
  readonly nodes: readonly string[];
  readonly faultsMs: number;
}

/** The start of an id range that no other fault uses. */
const OUTAGE_ID = 700_000;
/** The signals for each phase of a move and of a failover. */
const PHASES = [
  ...['copyingLeader', 'switchingLeader', 'frozen', 'droppingLeader', 'doneLeader'],
  ...['nodeDown', 'failover'],
];

const between = (some: readonly string[], others: readonly string[]): string[] =>
  some.flatMap((one) => others.map((other) => `${one}~${other}`));

/** Returns no faults in half of the runs. */
export function drawOutages(seed: number, cast: Cast): Fault[] {
  const stream = new Stream(seed, 'cluster: outages');
  if (stream.chance([1, 2], 0)) return [];
  return Array.from({ length: stream.between(1, 2, 1) }, (_, i) =>
    drawOutage(stream.sequence(2, i), cast),
  )
    .flat()
    .map((fault, i) => ({ ...fault, id: OUTAGE_ID + i }));
}

function drawOutage(draws: Draws, { peers, nodes, faultsMs }: Cast): Fault[] {
  const forMs = draws.between(1500, faultsMs);
  const when = draws.chance([1, 2])
    ? { id: 0, atMs: draws.between(0, faultsMs - 2000) }
    : { id: 0, atMs: draws.between(0, 20), on: draws.pick(PHASES) };
  const first = draws.below(nodes.length);
  const rotated = [...nodes.slice(first), ...nodes.slice(0, first)];
  const island = rotated.slice(0, draws.between(1, nodes.length));
  const rest = rotated.slice(island.length);
  const cut = { ...when, kind: 'cut', forMs } as const;
  switch (draws.pick(['down', 'unreachable', 'island', 'island', 'unheard'] as const)) {
    case 'down': {
      const crash = { kind: 'crash', how: 'kill', unsynced: 'keep', effects: 0 } as const;
      return [{ ...when, ...crash, peers: peers.slice(draws.below(2)), restartMs: forMs }];
    }
    case 'unreachable':
      return [{ ...cut, links: between(nodes, peers) }];
    // Isolates primaries together with their replicas.
    case 'island':
      return [{ ...cut, links: between(island, [...peers, ...rest]) }];
    // The nodes can still reach the witnesses that the leader fences.
    case 'unheard':
      return [{ ...cut, links: between(island, peers) }];
  }
}

/** When to raise the feature version, or undefined if the run starts at the newest one. */
export function drawFinalizeMs(seed: number): number | undefined {
  const draws = new Stream(seed, 'cluster: finalize').sequence(0);
  return draws.chance([1, 6]) ? draws.between(0, 2000) : undefined;
}
