/** Serves clients in this process, as a cache node or a proxy, until it is asked to stop. */
import { setTimeout as sleep } from 'node:timers/promises';
import { keepCompiledCode } from '../../base/runtime/node/compiled-code.ts';
import { keepHeapSmall } from '../../base/runtime/node/heap.ts';
import type { NodeRuntimeOptions } from '../../base/runtime/node/index.ts';
import { CachectlError, isProxy } from '../../model/index.ts';
import type { NodeOptions, NodeParts } from '../../node/index.ts';
import type { Log, Network } from '../../base/runtime/index.ts';
import { address } from '../input/kinds.ts';
import { PROXIES_VARIABLE, SAVES_VARIABLE, SHUTDOWN_MESSAGES } from '../processes/local-part.ts';
import { DATA_FILE_MODE } from './data-directory.ts';
import { ignoreStreamErrors } from './last-resort.ts';
import { listenText } from './listen-error.ts';
import { nodeSettings, type NodeSettingValues } from './node-settings.ts';
import type { RunningNode } from './running-node.ts';
import type { RunningNodeHttp } from '../../observe/http/node-server.ts';
import { tlsOf } from '../tls/tls-settings.ts';
import { untilServerStopped } from './until-stopped.ts';

export interface Served {
  readonly kind: 'node' | 'proxy';
  readonly options: NodeOptions;
  readonly values: NodeSettingValues;
  readonly version: string;
  /** Logs any notices about how it was started. */
  readonly remark: (log: Log) => void;
}

/** @throws {CachectlError} if it cannot start, or its cluster refuses it */
export async function serveClients(served: Served): Promise<void> {
  const { kind, options, values, version, remark } = served;
  const { exportTraces, runNode, runNodeHttp } = await import('./running-node.ts');
  const { networkOfPart } = await import('../processes/partition.ts');
  const { network: plainNetwork } = await import('../../base/runtime/node/network.ts');
  const tls = await tlsOf(values, options.cluster === undefined);
  const log = {
    level: values['log-level'] ?? nodeSettings['log-level'].default,
    ...(values['log-format'] === undefined ? {} : { format: values['log-format'] }),
  };
  keepCompiledCode();
  const { listen: main, tlsListen = main } = options;
  const makeProxyHook =
    kind === 'proxy' ? (await import('../../proxy/index.ts')).makeProxy : undefined;
  const { 'data-dir': dataDirectory } = values;
  const runtimeOptions: NodeRuntimeOptions = {
    log,
    ...(dataDirectory === undefined ? {} : { dataDirectory, fileMode: DATA_FILE_MODE }),
    sharesPorts: options.sharesPorts ?? false,
    restUsMax: values['coalesce-us'] ?? nodeSettings['coalesce-us'].default,
    network: (ownLog) => {
      const secure = tls?.network(plainNetwork, ownLog) ?? plainNetwork;
      const network =
        values['tls-cluster'] === 'no' ? forClientsOnly(secure, plainNetwork) : secure;
      return networkOfPart(network, [main, tlsListen]);
    },
  };
  // A signal must not end the process between the load and the next save.
  const stoppedEarly = options.warmRestart && untilServerStopped();
  const savesAtShutdown =
    options.savesAtShutdown ?? (process.connected && SAVES_VARIABLE in process.env);
  const { http: listen, 'metrics-token': token, 'alt-metrics-token': altToken } = values;
  let server: RunningNodeHttp | undefined;
  let alone: RunningNode | undefined;
  let running: RunningNode;
  try {
    alone = await runNode(
      { ...options, savesAtShutdown },
      runtimeOptions,
      makeProxyHook,
      async () => {
        if (listen === undefined) return;
        const { startNodeHttp } = await import('../../observe/http/node-server.ts');
        server = await startNodeHttp({ listen, secure: tls?.http });
      },
    );
    running = await exportTraces(alone, {
      endpoint: values['otlp-endpoint'],
      url: values['otlp-traces-endpoint'],
      name: options.name ?? address.format(alone.node.address),
      version,
    });
    if (server !== undefined)
      running = await runNodeHttp(running, server, { token, altToken, version });
  } catch (error) {
    await server?.close();
    // It may have loaded its data, and deleted the file.
    await alone?.stop();
    throw error;
  }
  const { node, failed, dismissed, http, stop } = running;
  const hasTenants = node.cluster !== undefined && node.proxyHook === undefined;
  keepHeapSmall(hasTenants ? 'tenants' : 'clients', alone.warmedUp);
  ignoreStreamErrors(node.runtime.log);
  const at = listenText(node.address);
  const byTls = node.tlsAddress === undefined ? '' : `, TLS at ${address.format(node.tlsAddress)}`;
  const byHttp = http === undefined ? '' : `, and HTTP at ${address.format(http)}`;
  // Listen for signals first: a caller may send one as soon as it reads the "serves" line.
  const stopped = stoppedEarly ?? untilServerStopped();
  // The parent reports that the node serves once each child has printed that line.
  if (process.connected && options.sharesPorts === true) {
    await Promise.race([untilReady(node), stopped, failed]);
  }
  process.stdout.write(`${kind} ${options.name ?? at} serves ${at}${byTls}${byHttp}\n`);
  for (const other of node.options.alsoListens ?? []) {
    node.runtime.log.write('info', `also listening on ${listenText(other)}`);
  }
  remark(node.runtime.log);
  if (values['tls-auth-clients'] === 'yes' && options.isTlsOnly !== true) {
    const message = `clients of the plaintext port ${at} need no certificate`;
    node.runtime.log.write('warn', message, { remedy: 'remove --listen' });
  }
  void dismissed.then(({ by, isSaveWanted, keepsRunning }) => {
    const isForAll = by === 'cluster' ? !keepsRunning : options.sharesPorts === true;
    if (isForAll && process.connected)
      process.send?.(SHUTDOWN_MESSAGES[isSaveWanted ? 'save' : 'noSave']);
  });
  const dismissal = await Promise.race([stopped, dismissed, failed]);
  node.runtime.log.write('info', 'stopping', { clients: node.sessions.size });
  if (dismissal?.keepsRunning === true) {
    // The log has the error, and the save is tried again at the signal.
    await alone.stop().catch(() => undefined);
    node.runtime.log.write('info', 'the cluster is stopped: waiting for a signal');
    await whileAlive(stopped);
  }
  await stop();
  const undelivered = node.proxyHook?.undelivered ?? 0;
  if (undelivered > 0) {
    const message = `the proxy stopped with undelivered replies: ${undelivered}`;
    const hint = 'A node did not answer, or a client did not read. Popped elements may be lost.';
    throw new CachectlError('ERR_CACHECTL_FAILED', message, { hint });
  }
  node.runtime.log.write('info', 'stopped');
}

/** Listeners for signals do not keep a process alive. */
async function whileAlive(awaited: Promise<void>): Promise<void> {
  const keeper = setInterval(() => {}, 60_000);
  await awaited;
  clearInterval(keeper);
}

/** TLS on the ports for clients, and plain text between cluster members. */
function forClientsOnly(secure: Network, plain: Network): Network {
  return {
    get tls() {
      return secure.tls;
    },
    listen: (at, handler, security) =>
      (security === 'clients' ? secure : plain).listen(at, handler, security),
    connect: (to, handler) => plain.connect(to, handler),
  };
}

const READY_POLL_MS = 20;

/** A proxy must also know its siblings, or it would miss their subscribers and clients. */
async function untilReady({ proxyHook, cluster }: NodeParts): Promise<void> {
  const expected = Number(process.env[PROXIES_VARIABLE] ?? 0);
  const known = (): number => [...(cluster?.routing.nodes.values() ?? [])].filter(isProxy).length;
  while (proxyHook?.isReady === false || known() < expected) {
    await sleep(READY_POLL_MS, undefined, { ref: false });
  }
}
