/** The settings of a proxy: the client-facing settings of a node, and a few of its own. */
import { hostname, networkInterfaces } from 'node:os';
import { CachectlError, isLoopback } from '../../model/index.ts';
import type { NodeOptions } from '../../node/index.ts';
import { nodeSettings } from './node-settings.ts';
import { nodeOptionsOf } from './node-options.ts';
import { choice, count, word } from '../input/kinds.ts';
import { setting, type Values } from '../input/settings.ts';

/** Omits the settings about data and shards, which a proxy does not have. */
const {
  'unix-socket': _unixSocket,
  'unix-socket-mode': _unixSocketMode,
  memory: _memory,
  processes: _processes,
  policy: _policy,
  'warm-restart': _warmRestart,
  'data-dir': _dataDirectory,
  'max-downtime': _maxDowntime,
  weight: _weight,
  'jit-warm-up': _jitWarmUp,
  'announce-replication-port': _announceReplicationPort,
  'replication-port': _replicationPort,
  'replica-port': _replicaPort,
  'tls-replica-port': _tlsReplicaPort,
  'replication-backlog': _replicationBacklog,
  'max-replica-lag': _maxReplicaLag,
  'notify-keyspace-events': _notifyKeyspaceEvents,
  'script-hard-timeout': _scriptHardTimeout,
  'script-memory': _scriptMemory,
  'hot-key-samples': _hotKeySamples,
  'hot-key-rate': _hotKeyRate,
  ...ofClients
} = nodeSettings;

const portNumber = count({ min: 1, max: 65_535 });

export const proxySettings = {
  ...ofClients,
  listen: setting(
    nodeSettings.listen.kind,
    { host: '127.0.0.1', port: 7600 },
    'Address for clients.',
  ),
  name: setting(
    nodeSettings.name.kind,
    undefined,
    'Name of the proxy. Default: proxy, the host name and the port.',
  ),
  'share-port': setting(
    choice(['no', 'yes'] as const),
    'no',
    'Whether other proxies on this machine may listen on the same port (SO_REUSEPORT). The ' +
      'kernel distributes the connections.',
  ),
  namespace: setting(
    word('TENANT/NAME', /^[a-z0-9][a-z0-9_-]{0,62}\/[a-z0-9][a-z0-9_-]{0,62}$/),
    undefined,
    'Initial namespace of clients, such as default/jobs. Default: default/default.',
  ),
  'sentinel-port': setting(portNumber, undefined, 'Port on which the proxy is a Sentinel.'),
  'tls-sentinel-port': setting(portNumber, undefined, 'Like --sentinel-port, for TLS clients.'),
  'reader-port': setting(
    portNumber,
    undefined,
    'Port that reads from replicas and refuses writes; the Sentinels list it as a replica. ' +
      'Default: any free port if the Sentinel port is on a loopback address, otherwise disabled.',
  ),
  'tls-reader-port': setting(portNumber, undefined, 'Like --reader-port, for TLS clients.'),
  'sentinel-names': setting(
    word(
      'a comma-separated list of names without spaces',
      /^[\w.:@/-]{1,128}(?:,[\w.:@/-]{1,128}){0,31}$/,
    ),
    'mymaster',
    'Primary names that Sentinel clients ask for, separated by commas.',
  ),
  'sentinel-auth': setting(
    choice(['no', 'yes'] as const),
    'no',
    'Whether Sentinel clients must log in before they learn the addresses of proxies.',
  ),
  meta: { ...nodeSettings.meta, summary: 'Meta peers of the cluster.' },
  zone: { ...nodeSettings.zone, summary: 'Availability zone of the proxy.' },
  machine: { ...nodeSettings.machine, summary: 'Machine of the proxy. Default: the host name.' },
};

export type ProxySettingValues = Values<typeof proxySettings>;

/** Memory for client tracking. */
const MEMORY_BYTES = 64 * 1024 ** 2;
const ANY_HOSTS: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/** @throws {CachectlError} `ERR_CACHECTL_USAGE` if `--meta` is missing */
export function proxyOptionsOf(values: ProxySettingValues, version: string): NodeOptions {
  if (values.meta === undefined) {
    const hint =
      'Pass the addresses of the meta peers, such as --meta 10.0.0.1:7500,10.0.0.2:7500.';
    throw new CachectlError('ERR_CACHECTL_USAGE', '--meta is missing', { hint });
  }
  const { 'tls-listen': tlsListen } = values;
  const listen =
    values.listen ?? (tlsListen === undefined ? proxySettings.listen.default : undefined);
  const { host, port } = listen ?? tlsListen ?? proxySettings.listen.default;
  const announceHost = values['announce-host'] ?? (ANY_HOSTS.has(host) ? ownAddress() : host);
  const { 'split-batches': splitBatches = [], ...ofNode } = values;
  const options = nodeOptionsOf(
    {
      ...ofNode,
      ...(listen === undefined ? {} : { listen }),
      name: values.name ?? nameFor(port),
      memory: MEMORY_BYTES,
      'announce-host': announceHost,
    },
    version,
    values['share-port'] === 'yes',
  );
  const { cluster } = options;
  const [tenant, name] = values.namespace?.split('/', 2) ?? [];
  if (cluster === undefined) return options;
  const entry = tenant === undefined || name === undefined ? {} : { entry: { tenant, name } };
  const sentinel = {
    names: values['sentinel-names']?.split(','),
    needsLogin: values['sentinel-auth'] === 'yes',
    addresses: ANY_HOSTS.has(host) ? ownAddresses().map(({ address }) => address) : [host],
  };
  const proxyPorts = portsOf(values, options, isLoopback(announceHost));
  return { ...options, cluster: { ...cluster, ...entry, splitBatches, sentinel, proxyPorts } };
}

/** @param isLocal whether no firewall can be in the way of a port that is not configured */
function portsOf(
  values: ProxySettingValues,
  { isTlsOnly, tlsListen }: NodeOptions,
  isLocal: boolean,
) {
  for (const name of ['tls-sentinel-port', 'tls-reader-port'] as const) {
    if (values[name] === undefined || values['tls-listen'] !== undefined) continue;
    throw new CachectlError('ERR_CACHECTL_USAGE', `--${name} needs --tls-listen`);
  }
  const sentinel = { plain: values['sentinel-port'], tls: values['tls-sentinel-port'] };
  const free = isLocal && (sentinel.plain ?? sentinel.tls) !== undefined ? 0 : undefined;
  const reader = {
    plain: values['reader-port'] ?? (isTlsOnly === true ? undefined : free),
    tls:
      values['tls-reader-port'] ??
      (isTlsOnly === true || tlsListen !== undefined ? free : undefined),
  };
  return { sentinel, reader };
}

/** Unique in its cluster, and the same after a restart. */
function nameFor(port: number): string {
  const host = hostname()
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-');
  return `proxy-${host}`.slice(0, 56) + `-${port}`;
}

function ownAddresses() {
  const all = Object.values(networkInterfaces()).flatMap((found = []) => found);
  return all.filter(({ internal }) => !internal);
}

/** An address at which other machines can probably reach this one. */
function ownAddress(): string {
  const outer = ownAddresses().find(({ family }) => family === 'IPv4');
  return outer?.address ?? hostname();
}
