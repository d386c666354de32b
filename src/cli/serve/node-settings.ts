/** The user-facing settings of a cache node. */
import { availableParallelism } from 'node:os';
import { DEFAULT_ZONE, LIVE_SETTINGS } from '../../model/index.ts';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN, POLICY_NAMES } from '../../engine/index.ts';
import {
  DATABASES_DEFAULT,
  DATABASES_MAX,
  DOWNTIME_MS_DEFAULT,
  NODE_SETTINGS,
} from '../../node/index.ts';
import {
  address,
  addresses,
  choice,
  count,
  duration,
  filePath,
  size,
  webAddress,
  word,
  yesOrNo,
  type Kind,
  namespaceList,
} from '../input/kinds.ts';
import { setting, type Values } from '../input/settings.ts';
import { clientCertificateSettings, tlsSettings } from '../tls/tls-settings.ts';
import {
  logSettings,
  machineName,
  memberName,
  metricsSettings,
  zoneName,
} from './role-settings.ts';
import { socketSettings } from './unix-socket.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const SIZE_MAX = 2 ** 40;

const limit = <T>(kind: Kind<T>, fallback: T, summary: string) => ({
  ...setting(kind, fallback, summary),
  group: 'LIMIT',
});
const cluster = <T, Default extends T | undefined>(
  kind: Kind<T>,
  fallback: Default,
  summary: string,
) => ({
  ...setting(kind, fallback, summary),
  group: 'CLUSTER',
});

/** More than the cores of a typical machine. */
const PROCESSES_MAX = 256;
const processNumber = count({ min: 1, max: PROCESSES_MAX });
const processCount: Kind<number> = {
  label: '<count|auto>',
  form: `${processNumber.form}, or auto`,
  parse: (text) =>
    text.trim().toLowerCase() === 'auto' ? availableParallelism() : processNumber.parse(text),
  format: processNumber.format,
};

/** The part of `memory` that one process can have. */
export const processMemory = size({ min: MEMORY_BYTES_MIN, max: MEMORY_BYTES_MAX });

export const nodeSettings = {
  listen: setting(address, { host: '127.0.0.1', port: 7400 }, 'Address for clients.'),
  ...socketSettings,
  'tls-listen': {
    ...setting(
      address,
      undefined,
      'Address for TLS clients. If --listen is omitted, only TLS clients are accepted.',
    ),
    group: 'TLS',
  },
  ...tlsSettings,
  ...clientCertificateSettings,
  'tls-cluster': {
    ...setting(
      choice(['yes', 'no'] as const),
      'yes',
      'Whether the certificate is also used for connections within the cluster. With `no` it serves clients only.',
    ),
    group: 'TLS',
  },
  http: setting(
    address,
    undefined,
    'HTTP address for metrics and health checks. Default: disabled.',
  ),
  ...metricsSettings,
  'otlp-endpoint': setting(
    webAddress,
    undefined,
    'OpenTelemetry collector. Spans are sent over HTTP to /v1/traces under this URL. Default: tracing is disabled.',
  ),
  'otlp-traces-endpoint': setting(
    webAddress,
    undefined,
    'Full URL for spans. Overrides --otlp-endpoint.',
  ),
  name: setting(memberName, undefined, 'Name of the node. Default: its address.'),
  memory: setting(
    size({ min: MEMORY_BYTES_MIN, max: MEMORY_BYTES_MAX * PROCESSES_MAX }),
    NODE_SETTINGS.memoryBytes,
    'Memory for keys, values and the index: at most 15.5gb for each process. The default is lower on machines with little memory.',
  ),
  processes: setting(
    processCount,
    1,
    'Number of processes that serve as one node, each with a core and a share of the memory. auto: one per core.',
  ),
  'split-batches': setting(
    namespaceList,
    undefined,
    'Tenants and namespaces, or * for all, in which a transaction that only sets and deletes keys may span shards, and is then not atomic. For proxies, and standalone nodes with several processes.',
  ),
  policy: setting(
    choice(POLICY_NAMES),
    NODE_SETTINGS.policy,
    'Eviction policy. noeviction rejects writes when memory is full.',
  ),
  secret: {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Password that clients send with AUTH.',
    ),
    secret: true,
  },
  'warm-restart': {
    ...setting(
      yesOrNo,
      false,
      'Save the data in --data-dir at a clean stop, and load it at the next start.',
    ),
    isSwitch: true,
    group: 'WARM RESTART',
  },
  'data-dir': {
    ...setting(
      { ...filePath, label: '<directory>' },
      undefined,
      'Directory for --warm-restart. Without that flag, saved data in it is discarded.',
    ),
    group: 'WARM RESTART',
  },
  'max-downtime': {
    ...setting(
      duration({ max: 3650 * DAY_MS }),
      DOWNTIME_MS_DEFAULT,
      'Discard saved data that is older than this. 0: no limit.',
    ),
    group: 'WARM RESTART',
  },
  meta: cluster(
    addresses,
    undefined,
    'Meta peers of the cluster to join. Default: standalone mode.',
  ),
  'meta-token': {
    ...cluster(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Join token, or the admin token of the meta peers.',
    ),
    secret: true,
  },
  zone: cluster(
    zoneName,
    DEFAULT_ZONE,
    "Availability zone of the node. A shard's primary and replicas are placed in different zones.",
  ),
  weight: cluster(
    count({ min: 0, max: 1000 }),
    1,
    'Placement weight: shards per unit of memory, relative to other nodes. 0: no shards.',
  ),
  'jit-warm-up': {
    ...cluster(
      yesOrNo,
      true,
      'Compile the code for shard moves and scripts at startup, which takes about a second of CPU. Without it, the first ones delay clients longer.',
    ),
    isSwitch: true,
  },
  machine: cluster(
    machineName,
    undefined,
    "Machine of the node. A shard's primary and replicas are placed on different machines. Default: the host name.",
  ),
  'announce-host': cluster(
    word('a host name or address', /^[\w.:%-]{1,255}$/),
    undefined,
    'Host announced to clients and other nodes. Default: the host of --listen.',
  ),
  'announce-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Port announced to clients. Default: the port of --listen.',
  ),
  'announce-tls-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Port announced to TLS clients. Default: the port of --tls-listen.',
  ),
  'announce-replication-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Port announced to other nodes. Default: --replication-port.',
  ),
  'replication-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Port for replication between nodes. Default: the port of --listen plus 10000.',
  ),
  'replica-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Port for replica reads. Default: any free port on a loopback address, otherwise disabled.',
  ),
  'tls-replica-port': cluster(
    count({ min: 1, max: 65_535 }),
    undefined,
    'Like --replica-port, for TLS clients.',
  ),
  'replication-backlog': cluster(
    size({ min: 64 * 1024, max: SIZE_MAX }),
    32 * 1024 ** 2,
    'Size of the replication backlog. A replica that falls further behind needs a full sync.',
  ),
  'max-replica-lag': cluster(
    duration({ max: DAY_MS }),
    1000,
    'Maximum replication lag for replica reads. A replica with more lag rejects them.',
  ),
  databases: limit(
    count({ min: 1, max: DATABASES_MAX }),
    DATABASES_DEFAULT,
    'Number of databases available to SELECT.',
  ),
  'max-value-size': limit(
    LIVE_SETTINGS['max-value-size'],
    NODE_SETTINGS.valueBytesMax,
    'Maximum size of a value.',
  ),
  'max-key-size': limit(
    LIVE_SETTINGS['max-key-size'],
    NODE_SETTINGS.keyBytesMax,
    'Maximum size of a key.',
  ),
  'max-arguments': limit(
    LIVE_SETTINGS['max-arguments'],
    NODE_SETTINGS.argumentCountMax,
    'Maximum number of arguments in a command.',
  ),
  'max-request-size': limit(
    LIVE_SETTINGS['max-request-size'],
    NODE_SETTINGS.requestBytesMax,
    'Maximum size of a command, including its arguments.',
  ),
  'max-inline-size': limit(
    LIVE_SETTINGS['max-inline-size'],
    NODE_SETTINGS.inlineBytesMax,
    'Maximum size of an inline command.',
  ),
  'max-input': limit(
    LIVE_SETTINGS['max-input'],
    NODE_SETTINGS.inputBytesMax,
    "Maximum total size of all clients' incomplete and waiting requests. Above it, clients with large ones are disconnected.",
  ),
  'max-clients': limit(
    LIVE_SETTINGS['max-clients'],
    NODE_SETTINGS.clientsMax,
    'Maximum number of client connections.',
  ),
  'max-output': limit(
    LIVE_SETTINGS['max-output'],
    NODE_SETTINGS.outputBytesMax,
    'Maximum output buffer of one client. Above it, the client is disconnected.',
  ),
  'max-unread': {
    ...setting(
      LIVE_SETTINGS['max-unread'],
      undefined,
      "Maximum total size of all clients' output buffers. Above it, the client with the " +
        'largest is disconnected. Default: the same as --memory; 256mb at a proxy.',
    ),
    group: 'LIMIT',
  },
  'output-pause': limit(
    LIVE_SETTINGS['output-pause'],
    NODE_SETTINGS.outputBytesPaused,
    "Output buffer size at which the node stops reading a client's commands.",
  ),
  'output-timeout': limit(
    LIVE_SETTINGS['output-timeout'],
    NODE_SETTINGS.outputTimeoutMs,
    'Disconnect a client that has not read its replies for this long. 0: never.',
  ),
  'idle-timeout': limit(
    LIVE_SETTINGS['idle-timeout'],
    NODE_SETTINGS.idleTimeoutMs,
    'Disconnect a client that is idle for this long. 0: never.',
  ),
  'request-timeout': limit(
    LIVE_SETTINGS['request-timeout'],
    NODE_SETTINGS.requestTimeoutMs,
    'Disconnect a client that stalls for this long in the middle of a command. 0: never.',
  ),
  'slowlog-threshold': limit(
    LIVE_SETTINGS['slowlog-threshold'],
    NODE_SETTINGS.slowlogUs / 1000,
    'Minimum execution time of commands recorded in the slow log.',
  ),
  'slowlog-length': limit(
    LIVE_SETTINGS['slowlog-length'],
    NODE_SETTINGS.slowlogLength,
    'Maximum number of entries in the slow log.',
  ),
  'latency-monitor-threshold': limit(
    LIVE_SETTINGS['latency-monitor-threshold'],
    NODE_SETTINGS.latencyThresholdMs,
    'Minimum duration of events recorded for LATENCY. 0: disabled.',
  ),
  'notify-keyspace-events': limit(
    LIVE_SETTINGS['notify-keyspace-events'],
    NODE_SETTINGS.keyspaceEvents,
    "Keyspace notifications to publish, with Redis' flags: Ex for expired keys, KEA for all events.",
  ),
  'max-tracking-keys': limit(
    LIVE_SETTINGS['max-tracking-keys'],
    NODE_SETTINGS.trackingKeysMax,
    'Maximum number of keys tracked for client-side caching. They use at most a quarter of --memory.',
  ),
  'script-timeout': limit(
    LIVE_SETTINGS['script-timeout'],
    NODE_SETTINGS.scriptMsMax,
    'CPU time after which a transaction or Lua script is stopped, unless it has written.',
  ),
  'script-hard-timeout': limit(
    LIVE_SETTINGS['script-hard-timeout'],
    NODE_SETTINGS.scriptHardMsMax,
    'CPU time after which a transaction or Lua script is stopped even if it has written.',
  ),
  'script-memory': limit(
    LIVE_SETTINGS['script-memory'],
    NODE_SETTINGS.scriptBytesMax,
    "Maximum memory for one tenant's Lua scripts.",
  ),
  'hot-key-samples': limit(
    LIVE_SETTINGS['hot-key-samples'],
    NODE_SETTINGS.hotKeySamples,
    'Commands sampled per second to detect hot keys. 0: disabled.',
  ),
  'hot-key-rate': limit(
    LIVE_SETTINGS['hot-key-rate'],
    NODE_SETTINGS.hotKeyRate,
    'Reads per second that make a key hot, so that clients may cache it. 0: disabled.',
  ),
  'enable-debug-command': setting(
    choice(['no', 'local', 'yes'] as const),
    'no',
    'Which clients may run DEBUG SLEEP: none, local clients, or all.',
  ),
  'coalesce-us': limit(
    count({ min: 0, max: 1000 }),
    50,
    'Microseconds to wait for more requests to batch when the node is falling behind. Saves CPU. 0: disabled.',
  ),
  ...logSettings,
};

export type NodeSettingValues = Values<typeof nodeSettings>;
