/** A node's read-only HTTP endpoints: metrics, liveness and readiness. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { CachectlError, formatAddress, isLoopback, type ServingHealth } from '../../model/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { bindHostOf } from '../../base/runtime/node/bind-host.ts';
import type { MetricsPage } from './metrics-page.ts';

const CONNECTIONS_MAX = 100;
const REQUEST_MS = 10_000;
const READINESS_PATHS = ['/readyz', '/readyz/copies'];
const PLAIN = { 'content-type': 'text/plain; charset=utf-8' };

export interface NodeHttpOptions {
  readonly listen: Address;
  /** Enables HTTPS on the server. */
  readonly secure?: ((server: Server) => void) | undefined;
}

interface ServedNode {
  readonly metrics: MetricsPage;
  readonly source: { readonly health: ServingHealth; readonly hasHadCopies: boolean };
}

export interface RunningNodeHttp {
  readonly address: Address;
  /** Called once the node has started. Until then it is alive but not ready. */
  serve(node: ServedNode): void;
  close(): Promise<void>;
}

/** @throws {CachectlError} `ERR_CACHECTL_LISTEN` */
export async function startNodeHttp(options: NodeHttpOptions): Promise<RunningNodeHttp> {
  const { listen } = options;
  let served: ServedNode | undefined;
  const server = createServer({ requestTimeout: REQUEST_MS }, (request, response) => {
    answer(request, response, served).catch((error: unknown) => {
      response.writeHead(500, PLAIN).end(`${String(error)}\n`);
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  options.secure?.(server);
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) => {
      const message = `cannot listen on ${formatAddress(listen)}: ${cause.message}`;
      const hint =
        'This is the --http address. Stop the process that uses the port, or choose another.';
      reject(new CachectlError('ERR_CACHECTL_LISTEN', message, { cause, hint }));
    });
    server.listen({ host: bindHostOf(listen.host), port: listen.port }, resolve);
  });
  const bound = server.address();
  const port = typeof bound === 'object' && bound !== null ? bound.port : listen.port;
  return {
    address: { host: listen.host, port },
    serve: (node) => void (served = node),
    close: async () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  served: ServedNode | undefined,
): Promise<void> {
  const [path] = (request.url ?? '').split('?');
  const respond = (
    status: number,
    text: string,
    headers: Readonly<Record<string, string>> = {},
  ) => {
    response.writeHead(status, { ...PLAIN, ...headers }).end(text);
  };
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    respond(405, `method ${request.method} is not allowed\n`, { allow: 'GET, HEAD' });
  } else if (path === '/healthz') {
    respond(200, 'ok\n');
  } else if (served === undefined) {
    respond(503, 'the node is starting, or loading its saved data\n');
  } else if (READINESS_PATHS.includes(path)) {
    respond(...readiness(path, served.source));
  } else if (path !== '/metrics') {
    respond(404, `there are /metrics, /healthz, ${READINESS_PATHS.join(', ')}\n`);
  } else if (!mayRead(request, served.metrics)) {
    const message = served.metrics.isGuarded
      ? "send the token as 'Authorization: Bearer TOKEN'"
      : 'without CACHECTL_METRICS_TOKEN, metrics are served only to local clients';
    respond(401, `${message}\n`, { 'www-authenticate': 'Bearer' });
  } else {
    const { contentType, text } = await served.metrics.answer(request.headers.accept);
    respond(200, text, { 'content-type': contentType });
  }
}

/**
 * A process is ready while it serves any shard, with or without a meta leader: otherwise one
 * unavailable shard would take every proxy out of its load balancer. The text names any problem.
 */
function readiness(
  path: string,
  { health: { state, problem }, hasHadCopies }: ServedNode['source'],
): [status: number, text: string] {
  if (state === 'partial' && path === '/readyz') return [200, `degraded: ${problem}\n`];
  if (state !== 'serving') return [503, `${problem}\n`];
  if (path === '/readyz/copies' && !hasHadCopies) return [503, 'shards are under-replicated\n'];
  return [200, problem === '' ? 'ok\n' : `ok: serving, but ${problem}\n`];
}

function mayRead(request: IncomingMessage, metrics: MetricsPage): boolean {
  return metrics.isGuarded ? metrics.admits(request.headers.authorization) : isLocal(request);
}

/** Whether the client is local. Checking `Host` as well prevents DNS rebinding. */
function isLocal({ socket, headers }: IncomingMessage): boolean {
  const host = (headers.host ?? '').replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  return isLoopback(socket.remoteAddress ?? '') && isLoopback(host);
}
