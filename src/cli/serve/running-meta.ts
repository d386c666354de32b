import { accessSync, constants, mkdirSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { CachectlError, isLoopback } from '../../model/index.ts';
import { adminCalls } from '../../meta/admin/index.ts';
import {
  readStoppedState,
  restoreSnapshot,
  restoreToStore,
  type RestoreOptions,
  type Snapshot,
  type StoppedState,
} from '../../meta/snapshot/index.ts';
import {
  openMetaPeer,
  readMetaMetrics,
  type Destination,
  type MetaPeer,
  type MetaPeerOptions,
} from '../../meta/index.ts';
import { connectStore, type StoreAddress } from '../../meta/external/index.ts';
import { nameOfDestination } from '../../meta/migration/index.ts';
import { StorageError } from '../../raft/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import { keepHeapSmall } from '../../base/runtime/node/heap.ts';
import { network as plainNetwork } from '../../base/runtime/node/network.ts';
import { createRuntime, type LogOptions } from '../../base/runtime/node/index.ts';
import { AlertWebhook } from './alert-webhook.ts';
import { address } from '../input/kinds.ts';
import { networkOfPart } from '../processes/partition.ts';
import { listenError } from './listen-error.ts';
import { recordRun } from './run-record.ts';
import type { ClientIdentity } from '../admin/cluster-target.ts';
import type { RunningTls } from '../tls/running-tls.ts';
import { metaSettings, type MetaSettingValues } from './meta-settings.ts';
import { tokensOf } from './meta-tokens.ts';

/** A meta peer that serves in this process. */
export interface RunningMeta {
  readonly peer: MetaPeer;
  /** Rejects if the peer stops on a fatal error. */
  readonly failed: Promise<never>;
  /**
   * Resolves once the metadata has been migrated; the peer must then be restarted on the new store.
   * Rejects if the migration fails permanently.
   */
  readonly moved: Promise<Pick<MetaPlace, 'store'>>;
  /** Its HTTP address, if any. */
  readonly http?: Address;
  stop(): Promise<void>;
}

const DIRECTORY = 'meta';
const RETRY_MS = 100;
/** A few heartbeat intervals. */
const COMMIT_PROPAGATION_MS = 200;

const DEFAULT_LISTEN: Address = { host: '127.0.0.1', port: 7500 };

/**
 * The listen address of a peer whose announced address is given. A host name may resolve to
 * loopback here and to a router elsewhere, so with a name the peer listens on all interfaces.
 */
function listenFor({ host, port }: Address): Address {
  if (isIP(host) !== 0 || isLoopback(host)) return { host, port };
  const external = Object.values(networkInterfaces())
    .flat()
    .filter((one) => one?.internal === false);
  const isIpv6Only = external.length > 0 && external.every((one) => one?.family === 'IPv6');
  return { host: isIpv6Only ? '::' : '0.0.0.0', port };
}

/**
 * @param version the version of this program
 * @throws {CachectlError} `ERR_CACHECTL_USAGE` or `ERR_CACHECTL_VALUE` if settings conflict
 */
export function metaOptionsOf(values: MetaSettingValues, version: string): MetaPeerOptions {
  const name = values.name ?? metaSettings.name.default;
  const tokens = tokensOf(values);
  const { peers: bootstrap } = values;
  const own = bootstrap?.get(name);
  const listen = values.listen ?? (own === undefined ? DEFAULT_LISTEN : listenFor(own));
  if (bootstrap !== undefined && own === undefined) {
    const names = [...bootstrap.keys()].join(', ');
    const message = `--name is '${name}', but --peers lists ${names}`;
    const hint = `Every peer must be in --peers: add '${name}=${address.format(listen)}', or correct the name.`;
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  if (tokens.token === undefined && !isLoopback(listen.host)) {
    const message = `cannot listen on ${address.format(listen)}: without a token, a meta peer listens on loopback addresses only`;
    const hint =
      'Choose a token. Set it as CACHECTL_ADMIN_TOKEN on all peers and clients, and as CACHECTL_META_TOKEN on nodes.';
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  return {
    name,
    version,
    location: { zone: values.zone, machine: values.machine },
    listen,
    ...tokens,
    bootstrap,
    address: own,
    cluster: values.cluster ?? metaSettings.cluster.default,
    directory: undefined,
    shardCount: values.shards ?? metaSettings.shards.default,
    replicas: values.replicas ?? metaSettings.replicas.default,
    policy: values.policy ?? metaSettings.policy.default,
    initialNodes: values['initial-nodes'] ?? metaSettings['initial-nodes'].default,
    // On a busy machine, processes that start together register seconds apart.
    initialNodesMs: 10_000,
    isGuarded: values['open-to-all'] !== 'yes',
    makeCalls: adminCalls,
  };
}

/** Where a peer keeps its data: in the external store if there is one, else in the directory. */
export interface MetaPlace {
  /** With a store, this is only the destination of a migration. */
  readonly directory?: string | undefined;
  readonly store?: StoreAddress | undefined;
}

/** @throws {CachectlError} if the data is unusable, or the address cannot be bound */
export async function runMeta(
  options: MetaPeerOptions,
  { directory, store }: MetaPlace,
  log: LogOptions,
  {
    alertWebhook,
    tls,
  }: { readonly alertWebhook?: URL | undefined; readonly tls?: RunningTls | undefined } = {},
): Promise<RunningMeta> {
  if (directory !== undefined) prepare(directory);
  const runtime = createRuntime({
    ...(directory === undefined ? {} : { dataDirectory: directory }),
    log,
    network: (ownLog) => tls?.network(plainNetwork, ownLog) ?? networkOfPart(plainNetwork, []),
  });
  const alerts = alertWebhook && new AlertWebhook(alertWebhook, runtime.log);
  const failure = Promise.withResolvers<never>();
  const move = Promise.withResolvers<Destination>();
  const peer = await new Promise<MetaPeer>((resolve, reject) => {
    const onFailure = (error: Error) => failure.reject(stopped(options.name, error));
    const external = store && {
      store: connectStore(storeRuntime(runtime, options.storeNetwork), store),
    };
    const place = { external, directory: directory && DIRECTORY };
    openMetaPeer(
      runtime,
      { ...options, ...place, alerts, onFailure, onMoved: move.resolve },
      (opening) => {
        if (opening.error === undefined) resolve(opening.peer);
        else if (directory !== undefined && store === undefined)
          reject(unusable(directory, opening.error));
        else reject(new CachectlError('ERR_CACHECTL_FAILED', opening.error.message));
      },
    );
  });
  await new Promise<void>((resolve, reject) => {
    peer.listen((error) => {
      if (error === undefined) resolve();
      else peer.stop(() => reject(listenError(options.listen, error)));
    });
  });
  keepHeapSmall('meta');
  const stop = () => new Promise<void>((resolve) => peer.stop(resolve));
  // The caller may not be awaiting it yet.
  failure.promise.catch(() => undefined);
  const moved = move.promise.then(async (to) => {
    await bring(peer);
    peer.runtime.log.write('info', `the metadata has moved to ${nameOfDestination(to)}`);
    return { store: to.kind === 'store' ? to.address : undefined };
  });
  moved.catch(() => undefined);
  return { peer, failed: failure.promise, moved, stop };
}

const storeRuntime = (
  { network, timers }: Runtime,
  storeNetwork: MetaPeerOptions['storeNetwork'] = network,
) => ({ timers, network: storeNetwork });

/** Copies the metadata to the destination of a migration, and retries until that succeeds. */
async function bring(peer: MetaPeer): Promise<void> {
  const isLeader = peer.raftStatus().role === 'leader';
  let logged: string | undefined;
  for (;;) {
    const error = await new Promise<Error | undefined>((resolve) => peer.bring(resolve));
    if (error === undefined) break;
    if (error instanceof CachectlError) throw error;
    const reason = error.message;
    if (reason !== logged)
      peer.runtime.log.write('warn', 'the metadata is not at the destination yet', { reason });
    logged = reason;
    await sleep(RETRY_MS);
  }
  // Gives the followers time to learn from the leader that the migration is committed.
  if (isLeader) await sleep(COMMIT_PROPAGATION_MS);
}

function prepare(dataDirectory: string): void {
  try {
    mkdirSync(dataDirectory, { recursive: true });
    accessSync(dataDirectory, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `the data directory '${dataDirectory}' cannot be used: ${reason}`;
    const hint = 'Set --data-dir to a directory that this user can write to.';
    throw new CachectlError('ERR_CACHECTL_FAILED', message, { cause, hint });
  }
}

function unusable(dataDirectory: string, cause: Error): CachectlError {
  const message =
    cause instanceof StorageError
      ? `the data in '${dataDirectory}' cannot be used: ${cause.message}`
      : cause.message;
  return new CachectlError('ERR_CACHECTL_FAILED', message, { cause });
}

function stopped(name: string, cause: Error): CachectlError {
  const message = `meta peer ${name} has stopped: ${cause.message}`;
  const hint = 'The other peers keep running. Check the log, fix the cause, and restart this peer.';
  return new CachectlError('ERR_CACHECTL_FAILED', message, { cause, hint });
}

/**
 * Serves the admin API of a peer over HTTP, and its metrics.
 *
 * @throws {CachectlError} `ERR_CACHECTL_LISTEN`
 */
export async function runHttp(
  { peer, failed, moved, stop }: RunningMeta,
  options: {
    readonly listen: Address;
    readonly token: string | undefined;
    readonly metricsToken: string | undefined;
    readonly altMetricsToken?: string | undefined;
    readonly version: string;
    readonly secure?: RunningTls['http'] | undefined;
    /** For the key browser's connections to nodes. */
    readonly tlsCa?: string | undefined;
    readonly identity?: ClientIdentity | undefined;
  },
): Promise<RunningMeta> {
  const { startHttp } = await import('../../meta/http/index.ts');
  const { MetricsPage } = await import('../../observe/http/metrics-page.ts');
  const { NodeKeyBrowser } = await import('./key-browser.ts');
  try {
    const { version, metricsToken } = options;
    const record = await recordRun('meta', options.listen, peer.runtime.log);
    const metrics = new MetricsPage(() => readMetaMetrics(peer), {
      role: 'meta',
      version,
      token: metricsToken,
      altToken: options.altMetricsToken,
      death: record.death,
    });
    const keyBrowser = new NodeKeyBrowser(peer, options.tlsCa, options.identity);
    const http = await startHttp(peer, { ...options, metrics, keyBrowser });
    const stopBoth = async () => {
      await http.close();
      await stop();
      await record.end();
    };
    return { peer, failed, moved, http: http.address, stop: stopBoth };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Reads the state in the data directory of a stopped peer.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` if it has none, or the peer is running
 */
export async function readStopped(dataDirectory: string): Promise<StoppedState> {
  const runtime = createRuntime({ dataDirectory, log: { level: 'warn' } });
  return new Promise<StoppedState>((resolve, reject) => {
    readStoppedState(runtime, DIRECTORY, (outcome) => {
      if (outcome instanceof Error) reject(unusable(dataDirectory, outcome));
      else resolve(outcome);
    });
  });
}

/**
 * Restores a snapshot into an external store, as a new cluster.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` if the store already holds a cluster
 */
export async function restoreToStoreAt(
  at: StoreAddress,
  { cluster, storeNetwork }: Pick<MetaPeerOptions, 'cluster' | 'storeNetwork'>,
  snapshot: Snapshot,
): Promise<void> {
  const runtime = createRuntime({ log: { level: 'warn' } });
  const store = connectStore(storeRuntime(runtime, storeNetwork), at);
  await new Promise<void>((resolve, reject) => {
    restoreToStore(runtime, { store, cluster }, snapshot, (error) => {
      store.close();
      if (error === undefined) resolve();
      else reject(new CachectlError('ERR_CACHECTL_FAILED', error.message));
    });
  });
}

/**
 * Restores a snapshot into the data directory of one peer of a new cluster.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` if the directory already holds data
 */
export async function restoreInto(
  dataDirectory: string,
  options: Pick<RestoreOptions, 'cluster' | 'peers'>,
  snapshot: Snapshot,
): Promise<void> {
  prepare(dataDirectory);
  const runtime = createRuntime({ dataDirectory, log: { level: 'warn' } });
  await new Promise<void>((resolve, reject) => {
    restoreSnapshot(runtime, { ...options, directory: DIRECTORY }, snapshot, (error) => {
      if (error === undefined) resolve();
      else reject(unusable(dataDirectory, error));
    });
  });
}
