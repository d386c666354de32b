/**
 * Finds the zone and machine of each node, proxy and meta peer of a real cluster.
 *
 * Nodes report both. A proxy or meta peer that does not is located by a node with the same machine
 * name or host. As in shard placement, a machine name that appears in several zones is a separate
 * machine in each.
 */
import { DEFAULT_ZONE } from '../../../model/index.ts';

/** What a process says about where it runs. */
export interface Reported {
  readonly host: string;
  readonly zone?: string | undefined;
  readonly machine?: string | undefined;
}

export interface Location {
  readonly zone: string;
  /** Unique across zones. It may contain an address, so it must not be written to a scenario. */
  readonly machine: string;
  /** The zone is a guess. */
  readonly isAssumed: boolean;
  /** The `--namespace` of a proxy that has one. */
  readonly namespace?: string;
}

const at = (zone: string, machine: string, isAssumed = false): Location => ({
  zone,
  machine: `${zone} ${machine}`,
  isAssumed,
});

export const locateNode = ({ zone = DEFAULT_ZONE, machine, host }: Reported): Location =>
  at(zone, machine ?? host);

/** Locates proxies, or meta peers. Those that could be in several places are spread evenly. */
export function locateBy(nodes: readonly Reported[], others: readonly Reported[]): Location[] {
  const zones = [...new Set(nodes.map((node) => locateNode(node).zone))].toSorted();
  const machinesOf = (is: (node: Reported) => boolean): Location[] => {
    const all = nodes.filter(is).map(locateNode);
    const distinct = [...new Map(all.map((own) => [own.machine, own])).values()];
    return interleave(distinct, ({ zone }) => zone);
  };
  const guessedZones = new Map<string, string>();
  let guesses = 0;
  return others.map(({ host, machine, zone: reported }) => {
    const zone = reported === DEFAULT_ZONE ? undefined : reported;
    const byName = machinesOf((node) => machine !== undefined && node.machine === machine);
    const byHost = machinesOf((node) => node.host === host);
    // A host that several machines share, such as 127.0.0.1, says less than a machine name.
    const isHostUsable = byName.length === 0 && (byHost.length === 1 || machine === undefined);
    const candidates = (isHostUsable ? byHost : byName).filter(
      (own) => zone === undefined || own.zone === zone,
    );
    if (candidates.length === 1) return candidates[0];
    if (candidates.length > 1) {
      const isAssumed = new Set(candidates.map((own) => own.zone)).size > 1;
      return { ...candidates[guesses++ % candidates.length], isAssumed };
    }
    const own = machine ?? host;
    if (zone !== undefined) return at(zone, own);
    const guessed = guessedZones.get(own) ?? zones[guesses++ % zones.length];
    guessedZones.set(own, guessed);
    return at(guessed, own, zones.length > 1);
  });
}

/** Orders items so that each group appears once before any appears twice. */
export function interleave<T>(all: readonly T[], groupOf: (one: T) => string): T[] {
  return [...Map.groupBy(all, groupOf).values()]
    .flatMap((group) => group.map((one, round) => ({ one, round })))
    .toSorted((one, other) => one.round - other.round)
    .map(({ one }) => one);
}
