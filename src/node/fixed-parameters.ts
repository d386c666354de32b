/**
 * Redis parameters that tools read but that cannot change at run time. Each reports the value that
 * is true of this node, and says what to do instead of setting it. Parameters of features that a
 * node lacks have Redis's defaults.
 */
import { DEFAULT_TENANT, LEASE_TIMES } from '../model/index.ts';
import { isSocketPath, type ListenAddress } from '../base/runtime/index.ts';
import { LATENCY_PERCENTILES } from './stats/latency-histogram.ts';
import type { NodeParts } from './node-parts.ts';

export interface FixedParameter {
  readonly name: string;
  read(node: NodeParts): string;
  /** What to do instead of setting it, or why there is nothing to set. */
  readonly instead: string;
}

type Value = string | ((node: NodeParts) => string);

function group(instead: string, values: Readonly<Record<string, Value>>): FixedParameter[] {
  return Object.entries(values).map(([name, value]) => ({
    name,
    read: (node) => (typeof value === 'string' ? value : value(node)),
    instead,
  }));
}

const flag = (name: string) => `pass --${name} when starting the node`;

const yesOrNo = (isOn: boolean): string => (isOn ? 'yes' : 'no');
const membersUseTls = ({ cluster }: NodeParts): string =>
  yesOrNo(cluster?.options.speaksTls === true);

const addressesOf = ({ address, options }: NodeParts): ListenAddress[] => [
  { ...options.listen, ...address },
  ...(options.alsoListens ?? []),
];
const tcpAddresses = (node: NodeParts) => addressesOf(node).filter((at) => !isSocketPath(at.host));
const socketOf = (node: NodeParts) => addressesOf(node).find(({ host }) => isSocketPath(host));

function outputLimit({ settings }: NodeParts): string {
  const { outputBytesMax, outputBytesPaused, outputTimeoutMs } = settings;
  return `normal ${outputBytesMax} ${outputBytesPaused} ${Math.floor(outputTimeoutMs / 1000)}`;
}

/** Redis replies `BUSY` after this long; a node stops the script instead. */
const scriptMsMax = ({ settings }: NodeParts): string => `${settings.scriptMsMax}`;

const replicasNeeded = ({ cluster }: NodeParts): string =>
  `${cluster?.durability.replicasNeeded(cluster.tenants.default.tenant.record.ack) ?? 0}`;

export const FIXED_PARAMETERS: readonly FixedParameter[] = [
  ...group(flag('listen'), {
    port: ({ address, options }) => `${options.isTlsOnly === true ? 0 : address.port}`,
    bind: (node) => [...new Set(tcpAddresses(node).map(({ host }) => host))].join(' '),
  }),
  ...group(flag('databases'), { databases: (node) => `${node.databases.count}` }),
  ...group(flag('replication-backlog'), {
    'repl-backlog-size': ({ cluster }) => `${cluster?.options.backlogBytesMax ?? 0}`,
  }),
  ...group(flag('enable-debug-command'), {
    'enable-debug-command': ({ options }) => options.debugCommand ?? 'no',
  }),
  ...group(flag('meta'), {
    'cluster-enabled': ({ cluster, proxyHook }) =>
      yesOrNo(cluster !== undefined && proxyHook === undefined),
  }),
  ...group('use output-max, output-pause and output-timeout', {
    'client-output-buffer-limit': outputLimit,
  }),
  ...group('use the setting max-request-size', {
    'client-query-buffer-limit': ({ settings }) => `${settings.requestBytesMax}`,
  }),
  ...group('clients never receive BUSY: script-timeout limits how long a script runs', {
    'lua-time-limit': scriptMsMax,
    'busy-reply-threshold': scriptMsMax,
  }),
  ...group(`it is set per tenant: cachectl tenant update ${DEFAULT_TENANT} --ack replica`, {
    'min-replicas-to-write': replicasNeeded,
    'min-slaves-to-write': replicasNeeded,
  }),
  ...group('the meta peers control failover', {
    'cluster-node-timeout': ({ cluster }) => `${cluster?.leaseMs ?? LEASE_TIMES.leaseMs}`,
    'cluster-require-full-coverage': 'no',
    replicaof: '',
    slaveof: '',
    'replica-read-only': 'yes',
    'slave-read-only': 'yes',
    'replica-priority': '100',
    'slave-priority': '100',
  }),
  ...group('there are no snapshots and no AOF', {
    save: '',
    appendonly: 'no',
    appendfsync: 'no',
    'stop-writes-on-bgsave-error': 'no',
    rdbcompression: 'no',
    dbfilename: '',
    dir: '',
  }),
  ...group('TLS is configured with the --tls-* flags', {
    'tls-port': ({ tlsAddress }) => `${tlsAddress?.port ?? 0}`,
    'tls-cluster': membersUseTls,
    'tls-replication': membersUseTls,
  }),
  ...group(flag('unix-socket'), {
    unixsocket: (node) => socketOf(node)?.host ?? '',
    unixsocketperm: (node) => (socketOf(node)?.mode ?? 0).toString(8),
  }),
  ...group('tenants are the users: cachectl tenant create', { aclfile: '' }),
  ...group('set a secret', {
    'protected-mode': ({ options }) => yesOrNo(options.isProtected === true),
  }),
  ...group('a node runs in the foreground and logs to standard error', {
    daemonize: 'no',
    supervised: 'no',
    pidfile: '',
    logfile: '',
  }),
  ...group('the encodings of values are fixed', {
    'hll-sparse-max-bytes': '3000',
    'list-compress-depth': '0',
  }),
  ...group('it would have no effect', {
    hz: '10',
    'io-threads': '1',
    'tcp-keepalive': '300',
    'maxmemory-samples': '5',
    'lazyfree-lazy-eviction': 'no',
    'lazyfree-lazy-expire': 'no',
    'lazyfree-lazy-server-del': 'no',
    'lazyfree-lazy-user-del': 'no',
    'lazyfree-lazy-user-flush': 'yes',
    'latency-tracking': 'yes',
    'latency-tracking-info-percentiles': LATENCY_PERCENTILES.join(' '),
  }),
];
