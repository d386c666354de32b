/** Remedies for outages and lost writes: more members, better placement, more replicas. */
import {
  FEATURE_VERSION,
  formatDuration,
  hasFeature,
  LEASE_TIMES,
} from '../../../../model/index.ts';
import { unusedName } from '../../capture/index.ts';
import type { Raw } from '../../scenario-source.ts';
import type { ServiceFile } from '../../service/schema.ts';
import { overlay } from '../../service/service-file.ts';
import { proxiesFor, type Member } from '../../service/topology.ts';
import { FAILURES } from '../failures.ts';
import {
  domainsOf,
  layoutOf,
  majorityDomain,
  membersOf,
  widestLevel,
  type Level,
} from '../layout.ts';
import { waitsForReplicas } from '../outages.ts';
import { mapValues, proxiedTenants, workloadsOf } from '../plan.ts';
import { memoryForCopies } from './memory.ts';
import type { Fix, Trouble } from './remedy.ts';

const REBALANCE = 'cachectl rebalance --yes --wait';
/** With this many machines, nodes keep serving when one dies during a control plane outage. */
const WITNESS_MACHINES = 4;

/** @returns candidates, the least intrusive first; each is a list of fixes to apply together */
export function clusterRemedies(trouble: Trouble): Fix[][] {
  const { name, service, tenant, findings } = trouble;
  const has = (wanted: string): boolean => findings.some(({ symptom }) => symptom === wanted);
  const spreading = has('placement') ? [rebalance] : [];
  if (!has('downtime') && !has('loss')) return [spreading];
  if (name === 'control-plane-down') return [[finalizeUpgrade]];
  if (name === 'node-and-meta-down')
    return [[finalizeUpgrade, nodesIn(WITNESS_MACHINES, 'machine')]];
  const isProxied = proxiedTenants(service).includes(tenant);
  if (name === 'proxy-dies') return [[secondProxy('name', tenant)]];
  const { level = 'name', isDouble, isPartition } = FAILURES[name];
  const isSynchronous = waitsForReplicas(service, tenant);
  // Each fault takes one copy, and a synchronous write needs two that are left.
  const replicas = (isDouble ? 2 : 1) + (isSynchronous ? 1 : 0);
  const needed = (count: number, domains = count + 1): Fix[] => [
    ...(level === 'zone' ? [reportZones] : []),
    ...(isProxied && level !== 'name' && !isPartition ? [secondProxy(level, tenant)] : []),
    nodesIn(domains, level),
    ...(level === 'name' ? [] : [spreadPeers(level)]),
    moreReplicas(tenant, count),
    memoryForCopies(service),
    ...spreading,
  ];
  const roomy = needed(replicas, Math.max(3, replicas + 1) + (isDouble ? 1 : 0));
  return [
    needed(replicas),
    [...needed(replicas), defaultLease],
    [...roomy, defaultLease],
    ...(level === 'name' ? [] : [[...roomy, balanceNodes(level), defaultLease]]),
    ...(has('loss') && !isSynchronous
      ? [[...needed(replicas + 1), acknowledgeBy(tenant, 'quorum')]]
      : []),
    ...(has('downtime') && isSynchronous ? [[...needed(1), acknowledgeBy(tenant, 'primary')]] : []),
  ];
}

/** States every member's place, since a new zone would shift the round-robin defaults. */
function placing(service: ServiceFile, changed: readonly Member[]): Raw {
  const byName = Object.fromEntries(
    [...membersOf(service), ...changed].map((own) => [own.name, own]),
  );
  const { nodes, peers, proxies } = layoutOf(Object.values(byName));
  return {
    cluster: {
      ...{ nodes: nodes.length, peers: peers.length, proxies: proxies.length },
      zones: [...new Set([...service.cluster.zones, ...changed.map(({ zone }) => zone)])],
      placement: mapValues(byName, ({ zone, machine }) => ({ zone, machine })),
    },
  };
}

/**
 * Places new members, each on a new machine, in the zone that has the fewest of their kind.
 *
 * @param zonesMin new zones are added up to this number
 */
function place(
  service: ServiceFile,
  names: readonly string[],
  ofKind: readonly Member[],
  zonesMin = 1,
): Member[] {
  const zones = new Set(service.cluster.zones);
  while (zones.size < zonesMin) unusedName('new-zone', zones);
  const machines = new Set(membersOf(service).map(({ machine }) => machine));
  const placed: Member[] = [];
  for (const name of names) {
    const countIn = (zone: string): number =>
      [...ofKind, ...placed].filter((own) => own.zone === zone).length;
    const [zone] = [...zones].toSorted((one, other) => countIn(one) - countIn(other));
    placed.push({ name, zone, machine: unusedName('new-host', machines) });
  }
  return placed;
}

const numbered = (letter: string, after: number, length: number): string[] =>
  Array.from({ length }, (_, i) => `${letter}${after + i + 1}`);

const ON_NEW_MACHINE = '# on another machine';

function addNodes(service: ServiceFile, text: string, added: readonly Member[]) {
  const times = Math.round(service.captured.scale.nodes);
  const where = times > 1 ? `# on ${times} more machines` : ON_NEW_MACHINE;
  const starts = added.map(
    ({ zone }) => `cachectl node start --meta META --zone ${zone}  ${where}`,
  );
  return { text, commands: [...starts, REBALANCE], overlay: placing(service, added) };
}

const nodesIn =
  (count: number, level: Level): Fix =>
  (service) => {
    const { nodes } = layoutOf(membersOf(service));
    const missing = count - domainsOf(nodes, level).length;
    if (missing <= 0) return false;
    const names = numbered('n', nodes.length, missing);
    const text = {
      name: `${count} nodes`,
      machine: `nodes on ${count} machines`,
      zone: `${count} zones`,
    }[level];
    return addNodes(service, text, place(service, names, nodes, level === 'zone' ? count : 1));
  };

/** If one domain has all nodes but one, the survivor cannot prove that they have stopped. */
const balanceNodes =
  (level: 'zone' | 'machine'): Fix =>
  (service) => {
    const { nodes } = layoutOf(membersOf(service));
    const missing = 2 * domainsOf(nodes, level)[0].length - nodes.length;
    if (missing <= 0) return false;
    const added = place(service, numbered('n', nodes.length, missing), nodes);
    return addNodes(service, `at most half of the nodes in one ${level}`, added);
  };

const secondProxy =
  (lost: Level, tenant: string): Fix =>
  (service) => {
    const proxies = workloadsOf(service)
      .filter((workload) => workload.tenant === tenant && workload.via === 'proxies')
      .map((workload) => proxiesFor(service, workload))
      .find((own) => domainsOf(own, lost).length === 1);
    if (proxies === undefined) return false;
    const added = place(service, numbered('x', service.cluster.proxies, 1), proxies);
    const { namespace = null } = service.cluster.placement[proxies[0].name] ?? {};
    const flag = namespace === null ? '' : ` --namespace ${namespace}`;
    const where = widestLevel(service) === 'zone' ? 'in another zone' : 'on another machine';
    return {
      text: `${proxies.length === 1 ? 'a second proxy' : 'a proxy'} ${where}`,
      commands: [
        `cachectl proxy start --meta META --zone ${added[0].zone}${flag}  ${ON_NEW_MACHINE}`,
        "# Add the new proxy to the clients' load balancer.",
      ],
      overlay: overlay(placing(service, added), {
        cluster: { placement: { [added[0].name]: { namespace } } },
      }),
    };
  };

/** Losing the majority of the meta peers matters only if a node is lost with it. */
const spreadPeers =
  (lost: 'zone' | 'machine'): Fix =>
  (service) => {
    const { nodes, peers } = layoutOf(membersOf(service));
    const critical = majorityDomain(peers, lost);
    if (!nodes.some((node) => node[lost] === critical)) return false;
    const level = widestLevel(service);
    const count = Math.max(3, peers.length);
    const kept = domainsOf(peers, level).flatMap((own) => own.slice(0, (count - 1) / 2));
    const moved = peers.filter((peer) => !kept.includes(peer));
    const names = [
      ...moved.map(({ name }) => name),
      ...numbered('m', peers.length, count - peers.length),
    ];
    const added = place(service, names, kept, level === 'zone' ? 3 : 1);
    // Peers with an external store join by themselves, and need no majority.
    const { externalStore } = service.captured;
    const storage = externalStore ? '--store STORE' : '--data-dir DIRECTORY';
    const isSpread = level === 'machine' || service.cluster.zones.length >= 3;
    const spread = level === 'zone' ? 'in 3 zones' : 'on separate machines';
    return {
      text: peers.length === 1 && isSpread ? '3 meta peers' : `${count} meta peers ${spread}`,
      commands: [
        ...added.flatMap(({ zone }) => [
          `cachectl meta start --name NAME --listen ADDRESS ${storage} --zone ${zone}  ${ON_NEW_MACHINE}`,
          ...(externalStore ? [] : ['cachectl meta add NAME ADDRESS']),
        ]),
        ...(externalStore ? [] : moved).map(
          ({ zone }) => `cachectl meta remove OLD_NAME --yes  # a peer in zone ${zone}`,
        ),
      ],
      overlay: placing(service, added),
    };
  };

const moreReplicas =
  (tenant: string, replicas: number): Fix =>
  ({ cluster }) =>
    cluster.replicas < replicas && {
      text: `replicas: ${replicas}`,
      commands: [`cachectl tenant update ${tenant} --replicas ${replicas}`],
      overlay: { cluster: { replicas } },
    };

const acknowledgeBy =
  (tenant: string, ack: 'primary' | 'quorum'): Fix =>
  () => ({
    text:
      ack === 'quorum'
        ? 'ack: quorum'
        : 'ack: primary without max-unreplicated-time, which can lose recent writes',
    commands: [
      `cachectl tenant update ${tenant} --ack ${ack}${ack === 'primary' ? ' --max-unreplicated-time none' : ''}`,
    ],
    overlay: { tenants: { [tenant]: { ack, maxUnreplicated: null } } },
  });

const rebalance: Fix = () => ({
  text: 'cachectl rebalance',
  commands: [REBALANCE],
  overlay: { captured: { unspread: null } },
});

const reportZones: Fix = ({ cluster }) =>
  !cluster.tellsZones && {
    text: '--zone on every node',
    commands: ['# Restart each node with --zone ZONE, one at a time.', REBALANCE],
    overlay: { cluster: { tellsZones: true } },
  };

const defaultLease: Fix = ({ cluster }) => {
  const lease = formatDuration(LEASE_TIMES.leaseMs);
  return (
    (cluster.lease ?? 0) > LEASE_TIMES.leaseMs && {
      text: `a lease of ${lease}`,
      commands: [`cachectl meta set-lease ${lease}`],
      overlay: { cluster: { lease: null } },
    }
  );
};

const finalizeUpgrade: Fix = ({ cluster }) =>
  !hasFeature(cluster.featureVersion, 'witnesses') && {
    text: 'cachectl upgrade finalize',
    commands: ['cachectl upgrade finalize --yes'],
    overlay: { cluster: { featureVersion: FEATURE_VERSION } },
  };
