/** The failure domains of a scenario: which processes fail together. */
import { plural } from '../../../model/index.ts';
import { isMetaPeer, isNode, isProxy } from '../../worlds/cluster/scenario.ts';
import type { Raw } from '../scenario-source.ts';
import type { ServiceFile } from '../service/schema.ts';
import { members, type Member } from '../service/topology.ts';

/** The field of a member by which members fail together. `name`: each one by itself. */
export type Level = keyof Member;

export interface Layout {
  readonly nodes: readonly Member[];
  readonly peers: readonly Member[];
  readonly proxies: readonly Member[];
}

export const membersOf = ({ cluster }: ServiceFile): Member[] => members({ cluster, timeline: [] });

export function layoutOf(all: readonly Member[]): Layout {
  return {
    nodes: all.filter(({ name }) => isNode(name)),
    peers: all.filter(({ name }) => isMetaPeer(name)),
    proxies: all.filter(({ name }) => isProxy(name)),
  };
}

/** The members of each domain, the largest domain first. */
export const domainsOf = (all: readonly Member[], level: Level): Member[][] =>
  [...Map.groupBy(all, (member) => member[level]).values()].toSorted(
    (one, other) => other.length - one.length,
  );

/** The largest failure domain of which the cluster has several. */
export const widestLevel = (service: ServiceFile): 'zone' | 'machine' =>
  domainsOf(membersOf(service), 'zone').length > 1 ? 'zone' : 'machine';

/** The domain whose loss leaves no majority of the meta peers, if there is one. */
export function majorityDomain(peers: readonly Member[], level: Level): string | undefined {
  const [largest] = domainsOf(peers, level);
  return 2 * largest.length > peers.length ? largest[0][level] : undefined;
}

/** Such as `1 meta peer, 2 nodes`. */
export function contentsOf(all: readonly Member[]): string {
  const { nodes, peers, proxies } = layoutOf(all);
  return [
    peers.length > 0 && plural(peers.length, 'meta peer'),
    nodes.length > 0 && plural(nodes.length, 'node'),
    proxies.length > 0 && plural(proxies.length, 'proxy', 'proxies'),
  ]
    .filter(Boolean)
    .join(', ');
}

/**
 * Puts each meta peer without a stated machine on that of the node with its number, as
 * `cachectl init` does.
 *
 * @returns entries for `cluster.placement`
 */
export function sharedMachines(service: ServiceFile): Raw {
  const { nodes, peers } = layoutOf(membersOf(service));
  return Object.fromEntries(
    peers.flatMap(({ name, zone }, i) => {
      const node = nodes.at(i);
      const isStated = service.cluster.placement[name]?.machine !== undefined;
      return isStated || node?.zone !== zone ? [] : [[name, { machine: node.machine }]];
    }),
  );
}
