/** What `cachectl init` has written, and what to do next. */
import { join } from 'node:path';
import { few, plural } from '../../model/few.ts';
import { isLoopback } from '../../model/loopback.ts';
import { formatAddress } from '../../model/quantities.ts';
import type { Report } from '../output/output.ts';
import type { ClusterDirectory } from './cluster-directory.ts';
import {
  nodeProcessesOf,
  rolesOf,
  SHARDS_PER_PROCESS_MIN,
  type Machine,
  type MachineOrder,
} from './inventory.ts';
import { addressOf, metaAddresses, PORTS } from './machine-files.ts';

export function machineReport(machines: readonly Machine[], directory: ClusterDirectory): Report {
  const data = machines.map((machine) => {
    const { host, meta = null, node = null, proxy = null } = machine;
    return { host, meta, node, proxy, folder: directory.folderOf(machine) };
  });
  return {
    kind: 'MachineList',
    data,
    view: {
      columns: ['host', 'meta peer', 'node', 'proxy', 'folder'].map((title) => ({ title })),
      rows: data.map((row) => Object.values(row).map((cell) => cell ?? undefined)),
    },
    names: data.map(({ folder }) => folder),
  };
}

/** @param shards the number that was asked for, if any */
export function weaknessesOf(machines: readonly Machine[], shards = Infinity): string[] {
  const nodes = machines.filter(({ node }) => node !== undefined);
  const hostsOf = (some: readonly Machine[]): string => few(some.map(({ host }) => host));
  const local = machines.filter(({ host }) => isLoopback(host));
  const zoneless = nodes.filter(({ zone }) => zone === undefined);
  const peers = metaAddresses(machines).length;
  const processes = nodeProcessesOf(machines);
  const crowded = crowdedZoneOf(machines);
  return [
    ...(nodes.length < 2 ? ['a single node has no replicas: a restart loses all keys'] : []),
    ...(nodes.length === 2 || nodes.length === 3
      ? [
          'with nodes on fewer than four machines, losing one while there is no meta leader stops the whole cache',
        ]
      : []),
    ...(shards < SHARDS_PER_PROCESS_MIN * processes
      ? [
          `${plural(shards, 'shard')} cannot balance the load of ${processes} node processes: use at least ${SHARDS_PER_PROCESS_MIN * processes}`,
        ]
      : []),
    ...(crowded === undefined
      ? []
      : [
          `losing the zone ${crowded} stops failovers, because it has half or more of the meta peers: put them in three zones`,
        ]),
    ...(peers < 3 ? ['with fewer than three meta peers, failovers stop when one is down'] : []),
    ...(local.length > 0 && local.length < machines.length
      ? [`the other machines cannot reach a loopback address: ${hostsOf(local)}`]
      : []),
    ...(zoneless.length > 0 && zoneless.length < nodes.length
      ? [`only some nodes have a zone: set \`zone\` in node.yaml of ${hostsOf(zoneless)}`]
      : []),
  ];
}

/** How the tenant of `--one-shard` differs from the single Redis that it replaces. */
export function oneShardWarnings({ processes = 1 }: Pick<MachineOrder, 'processes'>): string[] {
  const evicts =
    'unlike Redis, the tenant app evicts keys when memory is full. For queues, locks or ' +
    'sessions, set policy: noeviction in cluster.yaml';
  const isDivided = `the tenant app can use at most 1/${processes} of --memory: a one-shard tenant must fit in one of a node's ${processes} processes`;
  return processes === 1 ? [evicts] : [evicts, isDivided];
}

/** A zone without which the meta peers have no quorum, if the machines are in several. */
function crowdedZoneOf(machines: readonly Machine[]): string | undefined {
  const zones = [...new Set(machines.flatMap(({ zone }) => zone ?? []))];
  const peers = machines.filter(({ meta }) => meta !== undefined);
  if (zones.length < 2 || peers.length < 3) return undefined;
  return zones.find(
    (zone) => 2 * peers.filter((peer) => peer.zone === zone).length >= peers.length,
  );
}

/** @param machines only their new roles */
export function startSteps(machines: readonly Machine[], existing: readonly Machine[]): string[] {
  const extended = machines.filter(({ host }) => existing.some((one) => one.host === host));
  return [
    '1. Install cachectl on each machine, copy its folder there, and run: sudo ./install.sh',
    ...(extended.length < machines.length ? ['   Without systemd: ./start.sh'] : []),
    ...extended.map(
      (one) => `   Without systemd, on ${one.host}: ./start.sh ${rolesOf(one).join(' ')}`,
    ),
  ];
}

const INSTALL_AGAIN =
  "Copy each machine's folder there again, and run: sudo ./install.sh. It restarts nothing.";

export const RENEWED = `\n${INSTALL_AGAIN}\nThe processes reload their certificates within ten seconds.`;

/** @param updated the machines whose config files list other meta peers now */
export function removalSteps(
  gone: Machine,
  archive: string,
  updated: readonly Machine[],
): string[] {
  const hosts = few(updated.map(({ host }) => host));
  return [
    `If ${gone.host} still runs, stop it: sudo systemctl disable --now ${rolesOf(gone)
      .map((role) => `cachectl-${role}`)
      .join(' ')}`,
    `Its folder is now ${archive}.`,
    ...(updated.length === 0
      ? []
      : [
          '',
          `The config files of ${hosts} now list the current meta peers. Running processes know them, but a restarted one needs at least one in its file. So before you replace another peer:`,
          INSTALL_AGAIN,
        ]),
  ];
}

/**
 * @param machines only their new roles
 * @param context the flag that selects the cluster, if it needs one
 */
export function nextSteps(
  machines: readonly Machine[],
  directory: ClusterDirectory,
  { existing, context }: { readonly existing: readonly Machine[]; readonly context: string },
): string[] {
  const isNew = existing.length === 0;
  const peers = machines.filter(({ meta }) => meta !== undefined);
  const node = machines.find((machine) => machine.node !== undefined);
  const fileAt = (name: string) => join(directory.path, name);
  const commands = [
    ...(isNew
      ? [`apply -f ${fileAt('cluster.yaml')}`]
      : peers.map((peer) => `meta add ${peer.meta} ${addressOf(peer, 'meta')}`)),
    ...(node === undefined ? [] : ['rebalance --yes --wait']),
    'status',
  ];
  const steps = [
    ...startSteps(machines, existing),
    '2. Then run here:',
    ...commands.map((command) => `   cachectl ${command}${context}`),
  ];
  if (!isNew || node === undefined) return steps;
  const web = formatAddress({ host: peers[0].host, port: PORTS.meta.http });
  const proxies = machines.filter(({ namespace }) => namespace !== undefined);
  const tls = `--tls --cacert ${directory.caFile}`;
  const connecting =
    proxies.length === 0
      ? [`   redis-cli -c -h ${node.host} -p ${PORTS.node.main} ${tls} --user app --askpass`]
      : [
          `   redis-cli -h ${proxies[0].host} -p ${PORTS.proxy.main} ${tls} --askpass`,
          `   For failover, give clients the proxies as their Sentinels: ${few(proxies.map(({ host }) => formatAddress({ host, port: PORTS.proxy.sentinel })))}`,
        ];
  return [
    ...steps,
    `3. Connect as the tenant app, with the secret in ${fileAt('secrets/app')}:`,
    ...connecting,
    `   The console is at https://${web}/, with the token in ${fileAt('secrets/admin-token')}.`,
    '',
    `Commit ${fileAt('cluster.yaml')}. Git ignores secrets/, certs/ and machines/: back them up securely.`,
  ];
}
