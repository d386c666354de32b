/**
 * Draws the faults of an episode from a seed. Pure.
 *
 * Machines are numbered from the meta leader's, which is 0, and the proxy's is the last. Most episodes
 * leave a complete copy of every shard that returns within the failover wait, so no write with
 * `--ack replica` or `quorum` may be lost in them.
 */
import { Stream, type Draws } from '../../src/sim/kernel/keyed-random.ts';

/** The default failover wait of 10 s, less the time to reconnect and register. */
const RETURN_MS = 7000;
/** Longer than the failover wait, and than the time after which replicas are replaced. */
const LONG_MS = 14_000;
const SHORTEST_MS = 500;

type Action =
  | { readonly kind: 'power loss'; readonly machine: number }
  | { readonly kind: 'kill'; readonly machine: number; readonly role: 'meta' | 'node' }
  | { readonly kind: 'pause'; readonly machine: number; readonly role?: 'node' }
  | {
      readonly kind: 'partition';
      readonly from: readonly number[];
      readonly to: readonly number[];
      readonly isOneWay: boolean;
    };

export type Fault = Action & { readonly atMs: number; readonly forMs: number };

export function drawEpisode(seed: number, episode: number, machines: number): Fault[] {
  const draws = new Stream(seed, 'partitions').sequence(episode);
  const count = draws.pick([0, 1, 1, 1, 1, 2, 2, 2, 3, 3]);
  const isExtreme = draws.chance([1, 8]);
  const spanMs = isExtreme || (count === 1 && draws.chance([1, 3])) ? LONG_MS : RETURN_MS;
  for (;;) {
    const faults = Array.from({ length: count }, (_, index): Fault => {
      const atMs = index === 0 ? 0 : draws.below(spanMs / 2);
      return {
        ...drawAction(draws, machines),
        atMs,
        forMs: draws.between(SHORTEST_MS, spanMs - atMs),
      };
    });
    const hit = faults.flatMap((fault) => (fault.kind === 'partition' ? [] : [fault.machine]));
    // Two faults of one machine's processes would undo each other.
    if (new Set(hit).size === hit.length && (isExtreme || !mayLoseDurableWrites(faults)))
      return faults;
  }
}

function drawAction(draws: Draws, machines: number): Action {
  const all = Array.from({ length: machines + 1 }, (_, index) => index);
  const machine = draws.chance([1, 4]) ? 0 : draws.below(machines);
  const others = all.filter((index) => index !== machine);
  const partition = (one: readonly number[], other: readonly number[]): Action => {
    const [from, to] = draws.chance([1, 2]) ? [one, other] : [other, one];
    return { kind: 'partition', from, to, isOneWay: draws.chance([1, 4]) };
  };
  const half = [machine, draws.pick(others)];
  return draws.pick<Action>([
    { kind: 'power loss', machine },
    { kind: 'power loss', machine },
    { kind: 'kill', machine, role: 'node' },
    { kind: 'kill', machine: 0, role: 'meta' },
    { kind: 'pause', machine },
    { kind: 'pause', machine, role: 'node' },
    partition([machine], others),
    partition([machine], [draws.pick(others)]),
    partition(
      half,
      all.filter((index) => !half.includes(index)),
    ),
    partition(
      half,
      all.filter((index) => !half.includes(index)),
    ),
  ]);
}

/** Whether both nodes that have a write may lose their memory, or stay away for the whole wait. */
export function mayLoseDurableWrites(faults: readonly Fault[]): boolean {
  const wiped = faults.filter(
    (it) => it.kind === 'power loss' || (it.kind === 'kill' && it.role === 'node'),
  );
  const affectsSeveral =
    faults.length > 1 ||
    faults.some((it) => it.kind === 'partition' && it.from.length > 1 && it.to.length > 1);
  return (
    wiped.length > 1 ||
    (affectsSeveral && faults.some(({ atMs, forMs }) => atMs + forMs > RETURN_MS))
  );
}
