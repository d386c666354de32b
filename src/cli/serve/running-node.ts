import { machine, release, totalmem, type } from 'node:os';
import {
  CacheNode,
  NODE_SETTINGS,
  NodeMetrics,
  WarmUp,
  type MakeProxyHook,
  type MakeNode,
  type NodeOptions,
  type ProcessFacts,
  knownNodesSchema,
  type KnownNodes,
  type KnownNodesStore,
} from '../../node/index.ts';
import type { Address, Log } from '../../base/runtime/index.ts';
import { createRuntime, type NodeRuntimeOptions } from '../../base/runtime/node/index.ts';
import { filesLeft } from '../../base/runtime/node/machine.ts';
import { connectionsFor } from './machine-fit.ts';
import { holdAddresses } from './held-address.ts';
import type { RunningNodeHttp } from '../../observe/http/node-server.ts';
import { hash } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { formatAddress } from '../../model/index.ts';
import { statePath } from '../../base/runtime/node/run-record.ts';
import { listenError } from './listen-error.ts';
import { recordRun } from './run-record.ts';

const FOR_NODES =
  'This is the replication port. Stop the process that uses it, or set --replication-port.';
const FOR_READERS =
  'This is the port for replica reads. Stop the process that uses it, or set another --replica-port.';
const FOR_PROXIES =
  'Stop the process that uses it, or set another --tls-listen, --sentinel-port or --reader-port.';

/** A cache node that serves in this process. */
export interface RunningNode {
  readonly node: CacheNode;
  /** Rejects if the cluster refuses the node. */
  readonly failed: Promise<never>;
  /** Resolves when a client asks the node to stop, or `cluster stop` does. */
  readonly dismissed: Promise<Dismissal>;
  /** Resolves when the JIT warm-up has ended, or at once without one. */
  readonly warmedUp: Promise<void>;
  /** Its HTTP address, if any. */
  readonly http?: Address;
  /**
   * Stops accepting clients, flushes pending replies, closes, and saves for a warm restart. Calling
   * it again retries a failed save.
   *
   * @throws {CachectlError} `ERR_CACHECTL_DATA_DIR`
   */
  stop(): Promise<void>;
}

interface Dismissal {
  readonly by: 'client' | 'cluster';
  readonly isSaveWanted: boolean;
  /** Whether the process should stay alive until it gets a signal. */
  readonly keepsRunning: boolean;
}

/** A step of a warm restart, as a promise. */
function finished(step: (done: (error: Error | undefined) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => step((error) => (error ? reject(error) : resolve())));
}

/** Redis's default `maxclients`. With default settings, only a limit below it causes a warning. */
const CLIENTS_EXPECTED = 10_000;

/**
 * @param makeProxyHook makes it a proxy
 * @param beforeStart runs once the node has its address, and before it loads data or joins a cluster
 * @throws {CachectlError} `ERR_CACHECTL_LISTEN`
 */
export async function runNode(
  options: NodeOptions,
  runtimeOptions: NodeRuntimeOptions,
  makeProxyHook?: MakeProxyHook,
  beforeStart?: () => Promise<void>,
): Promise<RunningNode> {
  const { runtime, alsoListens } = await holdAddresses(createRuntime(runtimeOptions), options);
  await beforeStart?.();
  const files = filesLeft();
  const connectionsMax = files === undefined ? Infinity : connectionsFor(files);
  const failure = Promise.withResolvers<never>();
  // The caller may not be awaiting it yet.
  failure.promise.catch(() => undefined);
  const dismissal = Promise.withResolvers<Dismissal>();
  let isSaveDue = true;
  const onShutdown = (isSaveWanted: boolean): void => {
    isSaveDue &&= isSaveWanted;
    dismissal.resolve({ by: 'client', isSaveWanted, keepsRunning: false });
  };
  const onStopOrdered = (keepsRunning: boolean): void =>
    dismissal.resolve({ by: 'cluster', isSaveWanted: true, keepsRunning });
  // A proxy of `node start --processes` never outlives its meta peer.
  const isPart = process.connected && options.sharesPorts === true;
  const needsNodes = makeProxyHook !== undefined && !isPart;
  const cluster = options.cluster && {
    ...options.cluster,
    knownNodes: needsNodes ? await openKnownNodes(options.cluster.meta, runtime.log) : undefined,
    onRefused: failure.reject,
    onStopOrdered,
  };
  const node = new CacheNode(
    runtime,
    {
      ...options,
      ...(cluster === undefined ? {} : { cluster }),
      alsoListens,
      connectionsMax,
      onShutdown,
    },
    processFacts,
    makeProxyHook,
  );
  const { warmRestart } = node;
  if (warmRestart !== undefined) await finished((done) => warmRestart.open(done));
  await new Promise<void>((resolve, reject) => {
    node.start((error, address) => {
      if (error === undefined) {
        resolve();
        return;
      }
      const fail = (): void => reject(listenError(address, error, purposeOf(address, options)));
      if (warmRestart === undefined) fail();
      else node.stop(() => warmRestart.save(fail));
    });
  });
  const wanted = options.settings?.clientsMax ?? NODE_SETTINGS.clientsMax;
  const { clientsMax } = node.settings;
  const isAskedFor = options.settings?.clientsMax !== undefined;
  if (clientsMax < (isAskedFor ? wanted : CLIENTS_EXPECTED)) {
    const message = `max-clients reduced from ${wanted} to ${clientsMax} because of the open file limit`;
    runtime.log.write('warn', message, { hint: 'ulimit -n' });
  }
  // Released when it ends, so that the memory of its scratch nodes is freed.
  let warmUp: WarmUp | undefined;
  const warmedUp = Promise.withResolvers<void>();
  if (
    options.cluster !== undefined &&
    makeProxyHook === undefined &&
    options.skipsWarmUp !== true
  ) {
    const makeNode: MakeNode = (...given) => new CacheNode(...given);
    node.scripts.warmUp();
    const onEnd = (): void => warmedUp.resolve((warmUp = undefined));
    warmUp = new WarmUp(runtime, makeNode, onEnd, () => node.suspensions.isUsed);
  } else {
    warmedUp.resolve();
  }
  let closed: Promise<void> | undefined;
  return {
    node,
    failed: failure.promise,
    dismissed: dismissal.promise,
    warmedUp: warmedUp.promise,
    stop: async () => {
      warmUp?.stop();
      await (closed ??= new Promise<void>((resolve) => node.stop(resolve)));
      if (warmRestart === undefined || !isSaveDue) return;
      await finished((done) => warmRestart.save(done));
      isSaveDue = false;
    },
  };
}

/** Serves a node's metrics and health on an HTTP server that already listens. */
export async function runNodeHttp(
  running: RunningNode,
  http: RunningNodeHttp,
  options: {
    readonly token: string | undefined;
    readonly altToken?: string | undefined;
    readonly version: string;
  },
): Promise<RunningNode> {
  const { MetricsPage } = await import('../../observe/http/metrics-page.ts');
  const { node } = running;
  const source = new NodeMetrics(node);
  const record = await recordRun('node', node.address, node.runtime.log);
  const { death } = record;
  const metrics = new MetricsPage(() => source.read(), { role: 'node', death, ...options });
  // The first scrape is the slowest, so do it now instead of while clients wait.
  await metrics.answer(undefined);
  http.serve({ metrics, source });
  node.cluster?.reportDetails({ httpPort: http.address.port });
  const stopBoth = async () => {
    await http.close();
    try {
      await running.stop();
    } finally {
      await record.end();
    }
  };
  return { ...running, http: http.address, stop: stopBoth };
}

/** Exports the spans of traced commands to an OpenTelemetry collector, if one is configured. */
export async function exportTraces(
  running: RunningNode,
  options: {
    /** The collector's base URL. */
    readonly endpoint: string | undefined;
    /** The full URL for spans, which overrides `endpoint`. */
    readonly url: string | undefined;
    readonly name: string;
    readonly version: string;
  },
): Promise<RunningNode> {
  const { endpoint, url, name, version } = options;
  if (endpoint === undefined && url === undefined) return running;
  const { TraceExporter, tracesUrl } = await import('../../observe/http/trace-exporter.ts');
  const { node } = running;
  const { host, port } = node.address;
  const { announceHost = host, announcePort = port } = node.cluster?.options ?? {};
  const exporter = new TraceExporter({
    url: url ?? tracesUrl(endpoint ?? ''),
    address: { host: announceHost, port: announcePort },
    name,
    version,
  });
  running.node.traces.sink = exporter;
  const stopBoth = async () => {
    try {
      await running.stop();
    } finally {
      await exporter.close();
    }
  };
  return { ...running, stop: stopBoth };
}

/** The hint for a port that could not be bound; undefined for the `--listen` address itself. */
function purposeOf(address: Address, { listen, cluster }: NodeOptions): string | undefined {
  if (address === listen || cluster === undefined) return undefined;
  if (cluster.proxyPorts !== undefined) return FOR_PROXIES;
  return address.port === cluster.replicaPort ? FOR_READERS : FOR_NODES;
}

const OS = `${type()} ${release()} ${machine()}`;

function processFacts(): ProcessFacts {
  const { user, system } = process.cpuUsage();
  return {
    pid: process.pid,
    residentBytes: process.memoryUsage.rss(),
    userCpuUs: user,
    systemCpuUs: system,
    version: process.version,
    os: OS,
    executable: process.execPath,
    systemMemoryBytes: totalmem(),
  };
}

/** The file in which the proxies of a machine keep the addresses of their cluster's nodes. */
async function openKnownNodes(meta: readonly Address[], log: Log): Promise<KnownNodesStore> {
  const key = hash('sha256', meta.map(formatAddress).toSorted().join()).slice(0, 16);
  const path = statePath(`nodes-${key}.json`);
  const atStart = await readFile(path, 'utf8')
    .then((text) => knownNodesSchema.parse(JSON.parse(text)))
    .catch(() => undefined);
  const write = async (known: KnownNodes): Promise<void> => {
    const partial = `${path}.${process.pid}`;
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(partial, JSON.stringify(known), { mode: 0o600, flush: true });
      await rename(partial, path);
    } catch (error) {
      const message = `cannot write ${path}, so this proxy cannot restart without a meta leader`;
      log.write('warn', message, { reason: String(error) });
    }
  };
  let written = Promise.resolve();
  return { atStart, save: (known) => void (written = written.then(async () => write(known))) };
}
