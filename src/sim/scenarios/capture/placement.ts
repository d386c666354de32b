/**
 * Chooses the nodes, proxies and meta peers that stand for a cluster in its scenario.
 *
 * A large cluster is reduced to a sample that keeps its weak points: zones keep their proportions,
 * and a zone or machine with half of the meta peers keeps a majority of them.
 */
import type { Raw } from '../scenario-source.ts';
import { LIMITS } from '../service/limits.ts';
import { interleave, type Location } from './locations.ts';

export interface Located {
  readonly nodes: readonly Location[];
  readonly peers: readonly Location[];
  readonly proxies: readonly Location[];
}

/** The cost of a run grows with these, so they are below the simulator's limits. */
const NODES_MAX = 6;
const PROXIES_MAX = 3;
/** Zones whose numbers of nodes differ by less than this factor are simulated as equal. */
const BALANCED = 1.5;

const zoneOf = ({ zone }: Location): string => zone;
const machineOf = ({ machine }: Location): string => machine;
const spread = (all: readonly Location[]): Location[] =>
  interleave(interleave(all, machineOf), zoneOf);
const largestFirst = (all: readonly Location[], groupOf: typeof zoneOf): Location[][] =>
  [...Map.groupBy(all, groupOf).values()].toSorted((one, other) => other.length - one.length);

/** @param copies of each shard, for which there must be enough nodes */
export function sampleOf(real: Located, copies: number): Located {
  const { nodes, peers, proxies } = withinZoneLimit(real);
  const voters = samplePeers(peers);
  // Proxies with different namespaces cannot replace each other, so each kind has its own sample.
  const kinds = [...Map.groupBy(proxies, ({ namespace }) => namespace).values()];
  const each = Math.max(2, Math.floor(PROXIES_MAX / kinds.length));
  const chosenProxies = kinds.flatMap((own) => spread(own).slice(0, each)).slice(0, LIMITS.proxies);
  const shared = new Set([...voters, ...chosenProxies].map(machineOf));
  const sharedFirst = nodes.toSorted(
    (one, other) => Number(shared.has(other.machine)) - Number(shared.has(one.machine)),
  );
  return { nodes: sampleNodes(sharedFirst, copies), peers: voters, proxies: chosenProxies };
}

/** Merges the smallest zones into the others, if there are more than a scenario can have. */
function withinZoneLimit({ nodes, peers, proxies }: Located): Located {
  const zones = [
    ...new Set([...largestFirst(nodes, zoneOf).flat(), ...peers, ...proxies].map(zoneOf)),
  ];
  const move = (own: Location): Location => ({
    ...own,
    zone: zones[zones.indexOf(own.zone) % LIMITS.zones],
  });
  return { nodes: nodes.map(move), peers: peers.map(move), proxies: proxies.map(move) };
}

function samplePeers(peers: readonly Location[]): Location[] {
  const count = peers.length >= 5 ? 5 : peers.length >= 3 ? 3 : 1;
  const critical = [machineOf, zoneOf]
    .map((groupOf) => largestFirst(peers, groupOf)[0])
    .find((group) => 2 * group.length >= peers.length);
  const inside = spread(critical ?? []);
  const outside = spread(peers.filter((own) => !inside.includes(own)));
  return inside.toSpliced((count + 1) / 2, 0, ...outside).slice(0, count);
}

function sampleNodes(nodes: readonly Location[], copies: number): Location[] {
  const zones = largestFirst(nodes, zoneOf).map((own) => interleave(own, machineOf));
  if (nodes.length <= NODES_MAX) return interleave(zones.flat(), zoneOf);
  if (zones[0].length < BALANCED * zones[zones.length - 1].length) {
    const count = Math.max(copies, NODES_MAX - (NODES_MAX % zones.length));
    return interleave(zones.flat(), zoneOf).slice(0, count);
  }
  // Each zone gets one node, and the rest go by the Sainte-Laguë method.
  const ranked = zones.flatMap((own) =>
    own.map((node, i) => ({ node, rank: i === 0 ? 0 : (2 * i + 1) / own.length })),
  );
  const chosen = ranked.toSorted((one, other) => one.rank - other.rank).slice(0, NODES_MAX);
  return interleave(
    chosen.map(({ node }) => node),
    zoneOf,
  );
}

/** The `zones` and `placement` of a scenario, in which machines are named h1, h2 and so on. */
export function placementOf({ nodes, peers, proxies }: Located) {
  const named = Object.entries({ n: nodes, m: peers, x: proxies }).flatMap(([letter, own]) =>
    own.map((location, i) => ({ ...location, name: `${letter}${i + 1}` })),
  );
  const machines = [...new Set(named.map(machineOf))];
  const placement: Raw = Object.fromEntries(
    named.map(({ name, zone, machine, namespace }) => [
      name,
      {
        zone,
        machine: `h${machines.indexOf(machine) + 1}`,
        ...(namespace !== undefined && { namespace }),
      },
    ]),
  );
  return {
    zones: [...new Set(named.map(zoneOf))],
    placement,
    unlocated: named.filter(({ isAssumed }) => isAssumed).map(({ name }) => name),
  };
}
