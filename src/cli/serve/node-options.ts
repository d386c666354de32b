/** Converts a cache node's settings to `NodeOptions`. */
import { hostname } from 'node:os';
import {
  CachectlError,
  isLoopback,
  liveSetting,
  liveSettingFault,
  nameSchema,
  type ConfigValues,
} from '../../model/index.ts';
import {
  DOWNTIME_MS_DEFAULT,
  type ClusterOptions,
  type NodeOptions,
  type NodeSettings,
  type WarmRestartOptions,
} from '../../node/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { word, badValue } from '../input/kinds.ts';
import { checkClientCertificates } from '../tls/tls-settings.ts';
import { socketsOf } from './unix-socket.ts';
import { nodeSettings, type NodeSettingValues } from './node-settings.ts';

const clusterName = word(
  'a name of up to 63 characters from a-z, 0-9, - and _',
  /^[a-z0-9][a-z0-9_-]{0,62}$/,
);

/**
 * @param version the version of this program
 * @throws {CachectlError} if settings conflict, or one that a cluster requires is missing
 */
export function nodeOptionsOf(
  values: NodeSettingValues,
  version = '0',
  sharesPorts = false,
): NodeOptions {
  const { name: ownName, meta, 'enable-debug-command': debugCommand } = values;
  const { 'tls-listen': tlsListen } = values;
  if (tlsListen !== undefined && values['tls-cert'] === undefined) {
    const hint = 'Create a certificate with `cachectl cert create`, and pass it as --tls-cert.';
    const message = '--tls-listen requires --tls-cert';
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  checkClientCertificates(values);
  if (meta !== undefined && values['split-batches'] !== undefined) {
    const hint = 'Pass it to `cachectl proxy start`.';
    const message = '--split-batches has no effect on a node of a cluster';
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  const listen = values.listen ?? tlsListen ?? nodeSettings.listen.default;
  const isTlsOnly = values.listen === undefined && tlsListen !== undefined;
  if (isTlsOnly && meta !== undefined && values['tls-cluster'] === 'no' && !sharesPorts) {
    const hint = 'Add --listen, so that other cluster members can connect without TLS.';
    const message = '--tls-cluster no is given without a plain-text port';
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  const warmRestart = warmRestartOf(values);
  return {
    listen,
    isTlsOnly,
    alsoListens: socketsOf(values),
    ...(sharesPorts ? { sharesPorts } : {}),
    skipsWarmUp: values['jit-warm-up'] === false,
    ...(tlsListen === undefined || isTlsOnly ? {} : { tlsListen }),
    version,
    ...(ownName === undefined ? {} : { name: ownName }),
    announce: standaloneAnnouncement(values),
    ...(values.databases === undefined ? {} : { databases: values.databases }),
    ...(debugCommand === undefined ? {} : { debugCommand }),
    ...(warmRestart === undefined ? {} : { warmRestart, savesAtShutdown: true }),
    settings: liveSettingsOf(values),
    ...(meta === undefined
      ? {}
      : { cluster: clusterOptionsOf(values, meta, listen.host, version) }),
  };
}

/** @throws {CachectlError} `ERR_CACHECTL_USAGE` if `--data-dir` is missing */
export function warmRestartOf(values: NodeSettingValues): WarmRestartOptions | undefined {
  if (values['warm-restart'] !== true) return undefined;
  if (values['data-dir'] === undefined) {
    const hint = 'Pass a directory that only this node uses, such as /var/lib/cachectl-node.';
    throw new CachectlError('ERR_CACHECTL_USAGE', '--warm-restart requires --data-dir', { hint });
  }
  return { downtimeMsMax: values['max-downtime'] ?? DOWNTIME_MS_DEFAULT };
}

const ANY_HOSTS: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/** The address that a standalone node announces. Missing parts default to what each client used. */
function standaloneAnnouncement(values: NodeSettingValues): Partial<Address> {
  const { 'announce-host': host, 'announce-port': port } = values;
  return {
    ...(host === undefined || ANY_HOSTS.has(host) ? {} : { host }),
    ...(port === undefined ? {} : { port }),
  };
}

function clusterOptionsOf(
  values: NodeSettingValues,
  meta: readonly Address[],
  listenHost: string,
  version: string,
): ClusterOptions {
  const ownName = nameSchema.safeParse(values.name);
  if (!ownName.success) {
    if (values.name !== undefined) throw badValue('--name', values.name, clusterName.form);
    const hint = 'The name identifies the node across restarts, such as --name n1.';
    throw new CachectlError('ERR_CACHECTL_USAGE', '--name is missing', { hint });
  }
  const announceHost = values['announce-host'] ?? listenHost;
  if (ANY_HOSTS.has(announceHost)) {
    throw badValue('--announce-host', announceHost, 'an address that other machines can reach');
  }
  // Open a replica port by default only on loopback. Elsewhere a firewall may block it, and some
  // clients wait a long time for each unreachable address.
  const isAsItListens = announceHost === listenHost && values['announce-port'] === undefined;
  const isOpenToAll = isAsItListens && isLoopback(listenHost);
  const { 'replica-port': replicaPort, 'tls-replica-port': tlsReplicaPort } = values;
  const speaksTls = values['tls-cert'] !== undefined && values['tls-cluster'] !== 'no';
  const isTlsOnly = values.listen === undefined && values['tls-listen'] !== undefined;
  return {
    meta,
    token: values['meta-token'],
    name: ownName.data,
    zone: values.zone ?? nodeSettings.zone.default,
    weight: values.weight ?? nodeSettings.weight.default,
    machine: values.machine ?? hostname(),
    announceHost,
    announcePort: values['announce-port'],
    announceReplicationPort: values['announce-replication-port'],
    replicationPort: values['replication-port'],
    replicaPort: replicaPort ?? (isOpenToAll && !isTlsOnly ? 0 : undefined),
    tlsReplicaPort: tlsReplicaPort ?? (isOpenToAll && speaksTls ? 0 : undefined),
    announceTlsPort: values['announce-tls-port'],
    speaksTls,
    version,
    replicaLagMsMax: values['max-replica-lag'] ?? nodeSettings['max-replica-lag'].default,
    backlogBytesMax: values['replication-backlog'] ?? nodeSettings['replication-backlog'].default,
    settingsOf: pushedSettingsOf,
  };
}

/** Converts a config document to node settings. Only live settings are accepted. */
function pushedSettingsOf(given: ConfigValues): ReturnType<ClusterOptions['settingsOf']> {
  const values: Record<string, unknown> = {};
  const problems: string[] = [];
  for (const [settingName, value] of Object.entries(given)) {
    const fault = liveSettingFault(settingName, String(value));
    if (fault === undefined) values[settingName] = liveSetting(settingName)?.parse(String(value));
    else problems.push(fault.message);
  }
  return { settings: liveSettingsOf(values), problems };
}

/** The given settings that can change while a node runs. */
function liveSettingsOf(values: NodeSettingValues): Partial<NodeSettings> {
  const slowlogMs = values['slowlog-threshold'];
  const settings = {
    memoryBytes: values.memory,
    policy: values.policy,
    secret: values.secret,
    valueBytesMax: values['max-value-size'],
    keyBytesMax: values['max-key-size'],
    argumentCountMax: values['max-arguments'],
    requestBytesMax: values['max-request-size'],
    inlineBytesMax: values['max-inline-size'],
    inputBytesMax: values['max-input'],
    clientsMax: values['max-clients'],
    outputBytesMax: values['max-output'],
    unreadBytesMax: values['max-unread'],
    outputBytesPaused: values['output-pause'],
    outputTimeoutMs: values['output-timeout'],
    idleTimeoutMs: values['idle-timeout'],
    requestTimeoutMs: values['request-timeout'],
    slowlogUs: slowlogMs === undefined ? undefined : Math.round(slowlogMs * 1000),
    slowlogLength: values['slowlog-length'],
    latencyThresholdMs: values['latency-monitor-threshold'],
    keyspaceEvents: values['notify-keyspace-events'],
    trackingKeysMax: values['max-tracking-keys'],
    scriptMsMax: values['script-timeout'],
    scriptHardMsMax: values['script-hard-timeout'],
    scriptBytesMax: values['script-memory'],
    hotKeySamples: values['hot-key-samples'],
    hotKeyRate: values['hot-key-rate'],
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}
