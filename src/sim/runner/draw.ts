/**
 * Generates the environment of a scenario: peers and their clocks, network, disk and faults.
 *
 * This is swarm testing: the seed enables each kind of fault and picks its intensity, because a run
 * with every fault enabled hides bugs that a run with few finds. Each draw is keyed by its purpose,
 * so adding a kind of fault does not change the others.
 */
import { FAULTS_A_SHAPE_MAX, type AnyRow } from '../faults/kind.ts';
import { fault, rowOf, type Fault, type FaultKind } from '../faults/index.ts';
import { NEVER, type Draws, type Ratio, Stream } from '../kernel/keyed-random.ts';
import type { Latency } from '../kernel/latency.ts';
import type { DiskSettings, PeerSettings, Scenario } from './scenario.ts';

/** The faults that may be generated for a world. */
export interface FaultProfile {
  readonly peers: readonly PeerSettings[];
  readonly faultsMs: number;
  readonly faultsMax: number;
  /** Kinds that the system promises to survive. */
  readonly kinds: readonly FaultKind[];
  /** The world's signals that can trigger faults. */
  readonly signals: readonly string[];
  /** The maximum duration of a fault. */
  readonly lengthMsMax: number;
}

/** The maximum number of draws for a kind that has its own stream (`firstId`). */
const SEPARATE_DRAWS_MAX = 2;

export function drawPeers(seed: number, names: readonly string[], zones: number): PeerSettings[] {
  const stream = new Stream(seed, 'swarm: peers');
  const drift = stream.chance([1, 2], 0) ? stream.between(1, 5000, 1) : 0;
  const lateness = stream.chance([1, 3], 2) ? stream.between(100, 20_000, 3) : 0;
  return names.map((name, i) => ({
    name,
    zone: `z${(i % zones) + 1}`,
    driftPpm: drift === 0 ? 0 : stream.between(-drift, drift, 4, i),
    clockOffsetUs: stream.between(0, 1_000_000_000, 5, i),
    timerLatenessUsMax: lateness,
  }));
}

/** The lease margin covers a drift of 10% in either direction. */
export const DRIFT_PPM_MAX = 95_000;

/** Except in the `unchanged` share of runs, clocks drift almost as much as leases must tolerate. */
export function withMaxDrift(
  peers: PeerSettings[],
  stream: Stream,
  unchanged: Ratio,
): PeerSettings[] {
  if (stream.chance(unchanged, 0)) return peers;
  return peers.map((peer, i) => ({
    ...peer,
    driftPpm: stream.pick([-DRIFT_PPM_MAX, 0, DRIFT_PPM_MAX], 1, i),
  }));
}

function drawLatency(draws: Draws, minUsMax: number, spreadUsMax: number): Latency {
  return {
    shape: draws.pick(['uniform', 'exponential', 'bimodal'] as const),
    minUs: draws.between(10, minUsMax),
    spreadUs: draws.between(0, spreadUsMax),
  };
}

/** Zero in half of all runs; otherwise up to `max[0]` in `max[1]`. */
function drawChance(draws: Draws, max: Ratio): Ratio {
  const isOn = draws.chance([1, 2]);
  const of = draws.between(1, max[0]);
  return isOn ? [of, max[1]] : NEVER;
}

export function drawNetwork(seed: number): Scenario['network'] {
  const draws = new Stream(seed, 'swarm: network').sequence(0);
  const isQuick = draws.chance([2, 3]);
  return {
    latency: isQuick ? drawLatency(draws, 500, 2000) : drawLatency(draws, 5000, 15_000),
    loss: drawChance(draws, [30, 1000]),
    reset: drawChance(draws, [5, 1000]),
    split: drawChance(draws, [200, 1000]),
    bitFlip: drawChance(draws, [5, 1000]),
    replay: drawChance(draws, [900, 1000]),
    giveUpUs: draws.between(2000, 8000) * 1000,
  };
}

export function drawDisk(seed: number): DiskSettings {
  const draws = new Stream(seed, 'swarm: disk').sequence(0);
  const isQuick = draws.chance([2, 3]);
  return {
    latency: drawLatency(draws, 50, 100),
    syncLatency: isQuick ? drawLatency(draws, 200, 1000) : drawLatency(draws, 2000, 10_000),
    slow: drawChance(draws, [5, 1000]),
  };
}

/** Up to `profile.faultsMax` draws of the kinds that the seed enables, plus the separate kinds. */
export function drawFaults(seed: number, profile: FaultProfile): Fault[] {
  const rows = profile.kinds.map(rowOf);
  return [
    ...drawSwarm(
      seed,
      rows.filter(({ firstId }) => firstId === undefined),
      profile,
    ),
    ...rows.flatMap((row) => drawSeparately(seed, row, profile)),
  ];
}

function drawSeparately(seed: number, row: AnyRow, profile: FaultProfile): Fault[] {
  const { kind, firstId, draw } = row;
  const stream = new Stream(seed, `faults: ${kind}`);
  if (firstId === undefined || stream.chance([2, 3], 0)) return [];
  return Array.from({ length: stream.between(1, SEPARATE_DRAWS_MAX, 1) }, (_, i) =>
    drawShape(row, stream.pick(draw, 3, i), stream.sequence(2, i), profile),
  )
    .flat()
    .map((one, i) => ({ ...one, id: firstId + i }));
}

function drawSwarm(seed: number, rows: readonly AnyRow[], profile: FaultProfile): Fault[] {
  const swarm = new Stream(seed, 'swarm: faults');
  const shapes = rows
    .filter((_, i) => swarm.chance([1, 2], 1, i))
    .flatMap((row) => row.draw.map((shape) => ({ row, shape })));
  if (shapes.length === 0) return [];
  const stream = new Stream(seed, 'faults: shapes');
  const many = swarm.between(0, profile.faultsMax, 2);
  return Array.from({ length: many }, (_, i) => {
    const draws = stream.sequence(i);
    const { row, shape } = draws.pick(shapes);
    return drawShape(row, shape, draws, profile)
      .slice(0, FAULTS_A_SHAPE_MAX)
      .map((one, j) => ({ ...one, id: i * FAULTS_A_SHAPE_MAX + j }));
  }).flat();
}

function drawShape(
  { kind }: AnyRow,
  shape: AnyRow['draw'][number],
  draws: Draws,
  { peers, faultsMs, signals, lengthMsMax }: FaultProfile,
): Fault[] {
  const names = peers.map(({ name }) => name);
  // Usually short, sometimes up to the maximum.
  const forMs = draws.between(1, draws.chance([2, 3]) ? Math.ceil(lengthMsMax / 4) : lengthMsMax);
  const isTriggered = signals.length > 0 && draws.chance([1, 4]);
  const atMs = draws.between(0, faultsMs);
  const when = isTriggered
    ? { id: 0, atMs: draws.between(0, 50), on: draws.pick(signals), nth: draws.between(1, 4) }
    : { id: 0, atMs };
  const peer = isTriggered && draws.chance([2, 3]) ? '@subject' : drawSelector(draws, names);
  const drawn = shape({ draws, peers, names, lengthMsMax, atMs: when.atMs, forMs, peer });
  return drawn
    .map((fields) => fault.parse({ ...when, kind, ...fields }))
    .filter((one) => !('links' in one) || one.links.length > 0);
}

function drawSelector(draws: Draws, names: readonly string[]): string {
  return draws.pick(['@leader', '@leader', '@follower', '@any', draws.pick(names)]);
}
