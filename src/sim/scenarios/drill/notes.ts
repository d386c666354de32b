/** What a drill reports besides its table: single points of failure, assumptions and remedies. */
import { plural } from '../../../model/index.ts';
import type { ServiceFile } from '../service/schema.ts';
import type { ReadServiceFile } from '../service/service-file.ts';
import { namespaceOfProxy, proxiesFor, type Member } from '../service/topology.ts';
import { domainsOf, layoutOf, majorityDomain, membersOf, sharedMachines } from './layout.ts';
import { originLimitOf } from './origin.ts';
import { hasOrigin, proxiedTenants, tenantsOf, workloadsOf } from './plan.ts';
import { isUnjudged, type Row } from './rows.ts';

const inOne = (all: readonly Member[], level: 'zone' | 'machine'): boolean =>
  domainsOf(all, level).length === 1;

/** They follow from the layout alone, so they are reported whichever failures run. */
export function singlePointsOf(service: ServiceFile): string[] {
  const { nodes, peers, proxies } = layoutOf(membersOf(service));
  const isOneZone = domainsOf(nodes, 'zone').length === 1;
  const proxyPointOf = (own: readonly Member[]): string | false => {
    const point =
      own.length === 1
        ? 'one proxy'
        : inOne(own, 'machine')
          ? 'proxies on one machine'
          : !isOneZone && inOne(own, 'zone') && `proxies in one zone (${own[0].zone})`;
    if (point === false || own.length === proxies.length) return point;
    return `${point}, since no other has --namespace ${namespaceOfProxy(service, own[0].name)}`;
  };
  // A captured workload stands for all namespaces of its tenant.
  const bound = proxies.map(({ name }) => namespaceOfProxy(service, name).split('/'));
  const spaces = [
    ...workloadsOf(service).filter(({ via }) => via === 'proxies'),
    ...bound.map(([tenant, namespace]) => ({ tenant, namespace })),
  ].filter(({ tenant }) => proxiedTenants(service).includes(tenant));
  const proxyPoints = [...Map.groupBy(spaces, (space) => proxyPointOf(proxiesFor(service, space)))];
  const zone = isOneZone ? undefined : majorityDomain(peers, 'zone');
  const peerPoint =
    peers.length === 1
      ? 'one meta peer'
      : majorityDomain(peers, 'machine') !== undefined
        ? 'a majority of the meta peers on one machine'
        : zone !== undefined && `a majority of the meta peers in one zone (${zone})`;
  return [
    service.cluster.replicas === 0 && 'shards have no replicas, so a node that dies loses its keys',
    inOne(nodes, 'machine') &&
      (nodes.length === 1 ? 'there is one node' : 'all nodes are on one machine'),
    isOneZone && `all nodes are in one zone (${nodes[0].zone}), so its loss stops the cluster`,
    peerPoint !== false && `${peerPoint}, without which no shard can fail over`,
    ...proxyPoints.map(
      ([point, own]) =>
        point !== false && `the traffic of ${tenantsOf(own).join(', ')} depends on ${point}`,
    ),
  ]
    .filter((text) => text !== false)
    .map((text) => `single point of failure: ${text}`);
}

export function assumptionsOf(read: ReadServiceFile, rows: readonly Row[]): string[] {
  const { service } = read;
  const shared = Object.keys(sharedMachines(service));
  const usesOrigin = Object.values(service.traffic).some(hasOrigin);
  return [
    ...service.captured.assumptions,
    shared.length > 0 &&
      `Each meta peer (${shared.join(', ')}) shares a machine with the node of its number. If not, set cluster.placement.`,
    usesOrigin &&
      originLimitOf(read) === undefined &&
      "The origin's capacity is unknown, so its load is not judged. Set origin.capacity and origin.latency, or drill.originLoad.",
    service.drill.faults < 2 &&
      rows.some(({ failure }) => failure === 'two-nodes-die' || failure === 'node-and-meta-down') &&
      'The cluster has to tolerate one fault at a time. Set drill.faults: 2 to judge double faults, and get remedies for them.',
    rows.some(({ notJudged }) => notJudged.includes('lost writes')) &&
      'With ack: primary, a partition may lose writes. Set drill.lostWrites to judge them.',
    'Commands take no CPU time, so latency and overloaded nodes are not judged.',
  ].filter((text) => text !== false);
}

/** The distinct remedies, with the rows that each one cures. */
export function remediesOf(rows: readonly Row[]) {
  const cured = rows.filter(({ remedy }) => remedy !== null);
  return [...Map.groupBy(cured, (row) => row.remedyCommands.join('\n')).values()].map((own) => {
    const distinct = (of: (row: Row) => string | null): string =>
      [...new Set(own.map(of))].join(', ');
    const title = `${own[0].remedy} (${distinct(({ failure }) => failure)}; ${distinct(({ tenant }) => tenant)})`;
    return { title, commands: own[0].remedyCommands };
  });
}

/** Such as `2 failed, 9 ok, 3 not judged`. */
export function tallyOf(rows: readonly Row[]): string {
  const count = (result: Row['result']): number =>
    rows.filter((row) => row.result === result).length;
  const runs = Math.max(...rows.map((row) => row.runs));
  const worst = runs > 1 ? ` Each row is the worst of up to ${plural(runs, 'run')}.` : '';
  return `${count('failed')} failed, ${count('passed')} ok, ${rows.filter(isUnjudged).length} not judged.${worst}`;
}
