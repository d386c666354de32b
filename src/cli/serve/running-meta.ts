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
import { listenError } from './listen-error.ts';
import { recordRun } from './run-record.ts';
import type { RunningTls } from '../tls/running-tls.ts';
import { metaSettings, type MetaSettingValues } from './meta-settings.ts';

/** A meta peer that serves in this process. */
export interface RunningMeta {
  readonly peer: MetaPeer;
  /** Rejects when the peer has to stop by itself. */
  readonly failed: Promise<never>;
  /**
   * Resolves once the metadata were brought to another place: the peer is to be run there. Rejects where it
   * cannot go there.
   */
  readonly moved: Promise<Pick<MetaPlace, 'store'>>;
  /** Where it serves HTTP, if it does. */
  readonly http?: Address;
  stop(): Promise<void>;
}

const DIRECTORY = 'meta';
const AGAIN_MS = 100;
/** Some heartbeats. */
const TELL_OTHERS_MS = 200;

const DEFAULT_LISTEN: Address = { host: '127.0.0.1', port: 7500 };

/**
 * Where a peer listens that others reach at `own`. A host name may stand for a loopback address here
 * and for a router's elsewhere, so the peer listens on all interfaces.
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
 * @param version of this program
 * @throws {CachectlError} `ERR_CACHECTL_USAGE` or `ERR_CACHECTL_VALUE` where they do not go together
 */
export function metaOptionsOf(values: MetaSettingValues, version: string): MetaPeerOptions {
  const name = values.name ?? metaSettings.name.default;
  const token = values['admin-token'];
  const { peers: bootstrap } = values;
  const own = bootstrap?.get(name);
  const listen = values.listen ?? (own === undefined ? DEFAULT_LISTEN : listenFor(own));
  if (bootstrap !== undefined && own === undefined) {
    const names = [...bootstrap.keys()].join(', ');
    const words = `--name is '${name}', but --peers lists ${names}`;
    const hint = `Every peer must be in --peers: add '${name}=${address.format(listen)}', or correct the name.`;
    throw new CachectlError('ERR_CACHECTL_USAGE', words, { hint });
  }
  if (token === undefined && !isLoopback(listen.host)) {
    const words = `cannot listen on ${address.format(listen)}: without a token, a meta peer listens on loopback addresses only`;
    const hint =
      'Choose a token. Set it as CACHECTL_ADMIN_TOKEN on all peers and clients, and as CACHECTL_META_TOKEN on nodes.';
    throw new CachectlError('ERR_CACHECTL_USAGE', words, { hint });
  }
  const joinToken = values['join-token'];
  if (joinToken !== undefined && (token === undefined || token === joinToken)) {
    const message = 'CACHECTL_JOIN_TOKEN requires a different token in CACHECTL_ADMIN_TOKEN';
    throw new CachectlError('ERR_CACHECTL_USAGE', message);
  }
  return {
    name,
    version,
    listen,
    token,
    joinToken,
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

/** Where a peer has its data: in the store, where one is named. */
export interface MetaPlace {
  /** Where they may come to from the store. */
  readonly directory?: string | undefined;
  readonly store?: StoreAddress | undefined;
}

/**
 * @throws {CachectlError} where the data cannot be used, or the address not be listened on
 */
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
    ...(tls === undefined ? {} : { network: (ownLog) => tls.network(plainNetwork, ownLog) }),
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
  keepHeapSmall();
  const stop = () => new Promise<void>((resolve) => peer.stop(resolve));
  // Whoever starts a peer may not be waiting yet.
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

/** Brings the metadata to where they have moved, however often that takes. */
async function bring(peer: MetaPeer): Promise<void> {
  const isLeader = peer.raftStatus().role === 'leader';
  let told: string | undefined;
  for (;;) {
    const error = await new Promise<Error | undefined>((resolve) => peer.bring(resolve));
    if (error === undefined) break;
    if (error instanceof CachectlError) throw error;
    const reason = error.message;
    if (reason !== told)
      peer.runtime.log.write('warn', 'the metadata is not at the destination yet', { reason });
    told = reason;
    await sleep(AGAIN_MS);
  }
  // The others hear from the leader that it is decided.
  if (isLeader) await sleep(TELL_OTHERS_MS);
}

function prepare(dataDirectory: string): void {
  try {
    mkdirSync(dataDirectory, { recursive: true });
    accessSync(dataDirectory, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const words = `the data directory '${dataDirectory}' cannot be used: ${reason}`;
    const hint = 'Set --data-dir to a directory that this user can write to.';
    throw new CachectlError('ERR_CACHECTL_FAILED', words, { cause, hint });
  }
}

function unusable(dataDirectory: string, cause: Error): CachectlError {
  const words =
    cause instanceof StorageError
      ? `the data in '${dataDirectory}' cannot be used: ${cause.message}`
      : cause.message;
  return new CachectlError('ERR_CACHECTL_FAILED', words, { cause });
}

function stopped(name: string, cause: Error): CachectlError {
  const words = `meta peer ${name} has stopped: ${cause.message}`;
  const hint = 'The other peers keep running. Check the log, fix the cause, and restart this peer.';
  return new CachectlError('ERR_CACHECTL_FAILED', words, { cause, hint });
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
    readonly version: string;
    readonly secure?: RunningTls['http'] | undefined;
    /** For the key browser's connections to nodes. */
    readonly tlsCa?: string | undefined;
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
      death: record.death,
    });
    const keyBrowser = new NodeKeyBrowser(peer, options.tlsCa);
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
 * Reads what the data directory of a stopped peer has.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` where it has none, or the peer runs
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
 * Makes the data of a new cluster in a store.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` where that has the data of one already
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
 * Makes the data of a peer of a new cluster.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED` where the directory holds data already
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
