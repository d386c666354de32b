/**
 * The config files and tokens of one machine. Pure.
 *
 * Paths of certificates are relative, so that the same files work
 * in the machine's folder and in /etc/cachectl.
 */
import { isIP } from 'node:net';
import { stringify } from 'yaml';
import { isLoopback } from '../../model/loopback.ts';
import { formatAddress } from '../../model/quantities.ts';
import {
  defaultShards,
  folderOf,
  nodeProcessesOf,
  type Machine,
  type ProcessRole,
} from './inventory.ts';
import { environmentOf, type Tokens } from './tokens.ts';

export const PORTS = Object.freeze({
  meta: { main: 7500, http: 7580 },
  node: { main: 7400, http: 7480 },
  proxy: { main: 7600, http: 7680, sentinel: 7601, reader: 7602 },
});

/** The consecutive HTTP ports of many processes would reach the port of the meta peer. */
const httpPortOf = ({ processes = 1 }: Machine, role: ProcessRole): number =>
  role === 'node' && PORTS.node.http + processes > PORTS.meta.main ? 7700 : PORTS[role].http;

export type Settings = Readonly<Record<string, unknown>>;

export interface ClusterLayout {
  /** All of them, including those that are being added. */
  readonly machines: readonly Machine[];
  /** False: the cluster exists, so a meta peer waits for `meta add`. */
  readonly isNew: boolean;
  /** Of a new cluster. Default: enough for its processes. */
  readonly shards?: number | undefined;
  readonly tokens: Tokens;
}

export const addressOf = ({ host }: Machine, role: ProcessRole): string =>
  formatAddress({ host, port: PORTS[role].main });

export const metaAddresses = (machines: readonly Machine[]): string[] =>
  machines.filter(({ meta }) => meta !== undefined).map((one) => addressOf(one, 'meta'));

/**
 * The files of one role, by name.
 *
 * @param edits settings that override the generated ones
 */
export function roleFiles(
  machine: Machine,
  role: ProcessRole,
  layout: ClusterLayout,
  edits: Settings = {},
): Map<string, string> {
  const settings = { ...settingsOf(machine, role, layout), ...edits };
  const tail = role === 'node' && !('warm-restart' in settings) ? WARM_RESTART : '';
  return new Map([
    [
      `${role}.yaml`,
      `# All settings: cachectl ${role} start --help\n${stringify(settings)}${tail}`,
    ],
    [`${role}.env`, environmentOf(role, layout.tokens)],
  ]);
}

/** On the machine itself, its name often resolves to a loopback address. `::` accepts IPv4 too. */
export const listenHostOf = ({ host }: Machine): string =>
  isIP(host) !== 0 || isLoopback(host) ? host : '::';

export function settingsOf(machine: Machine, role: ProcessRole, layout: ClusterLayout): Settings {
  const { host, memory, processes, zone } = machine;
  const listenHost = listenHostOf(machine);
  const listen = formatAddress({ host: listenHost, port: PORTS[role].main });
  const member = {
    'tls-listen': listen,
    'announce-host': host,
    meta: metaAddresses(layout.machines),
  };
  const own = {
    meta: {
      listen,
      'data-dir': '/var/lib/cachectl',
      ...(layout.isNew && bootstrapSettings(layout)),
    },
    node: { ...member, memory, processes, machine: host, zone },
    proxy: {
      ...member,
      namespace: machine.namespace,
      'tls-sentinel-port': PORTS.proxy.sentinel,
      'tls-reader-port': PORTS.proxy.reader,
    },
  };
  return {
    name: machine[role],
    ...own[role],
    http: formatAddress({ host: listenHost, port: httpPortOf(machine, role) }),
    'tls-cert': `${folderOf(machine)}.crt`,
    'tls-key': `${folderOf(machine)}.key`,
    'tls-ca': 'ca.crt',
    'tls-mode': 'require',
    'log-format': 'json',
  };
}

/** The directory is the `StateDirectory` of the systemd unit. */
const WARM_RESTART = `# To keep the data over a planned restart:
# warm-restart: yes
# data-dir: /var/lib/cachectl-node
`;

function bootstrapSettings({ machines, shards = defaultShards(machines) }: ClusterLayout): object {
  const peers = machines.filter(({ meta }) => meta !== undefined);
  const nodes = machines.filter(({ node }) => node !== undefined).length;
  return {
    peers: peers.map((peer) => `${peer.meta}=${addressOf(peer, 'meta')}`),
    'initial-nodes': nodeProcessesOf(machines),
    shards,
    replicas: Math.min(1, nodes - 1),
  };
}
