/**
 * The admin API over HTTP, on any meta peer. Routes, input parsing and status codes all come from
 * the table of operations. It runs only in real processes, and uses the same handlers as the RPC.
 */
import type { Server } from 'node:http';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { CachectlError, ERRORS, formatAddress, formatSize, isLoopback } from '../../model/index.ts';
import type { RpcOutcome } from '../../rpc/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { bindHostOf } from '../../base/runtime/node/bind-host.ts';
import { ADMIN_TIMEOUT_MS, OPERATIONS, type Operation } from '../admin/index.ts';
import { httpShapeOf, openApiDocument, type HttpShape } from '../admin/openapi.ts';
import type { MetadataStore } from '../store/index.ts';
import { HttpAccess, routeOfPath, type TokenSource } from './access.ts';
import { serveConsole } from './console.ts';
import { serveKeys, type KeyBrowser } from './key-routes.ts';
import { takeJsonBodies } from './request-bodies.ts';
import { headOfChanges, streamChanges } from './watch-stream.ts';
import { isObject } from '../../base/runtime/json.ts';

/** Request body limit. A config document with a thousand settings takes a tenth of it. */
const BODY_BYTES_MAX = 1024 * 1024;
const TOO_LARGE = 413;
/** Extra time for forwarding a call to the leader. */
const FORWARD_MS = 1000;

/** What the HTTP server needs from the meta peer. */
export interface HttpPeer extends TokenSource {
  readonly name: string;
  readonly isLeading: boolean;
  readonly leaderAddress: Address | undefined;
  /** Why the peer is not part of a working group. */
  readonly problem: string | undefined;
  readonly store: MetadataStore;
  call(method: string, body: unknown, timeoutMs: number, done: (outcome: RpcOutcome) => void): void;
}

/** What `/metrics` answers. */
export interface MetricsSource {
  /** Whether an `Authorization` header has the metrics-only token. */
  admits(authorization: string | undefined): boolean;
  /** @param accept the request's `Accept` header */
  answer(
    accept: string | undefined,
  ): Promise<{ readonly contentType: string; readonly text: string }>;
}

export interface HttpOptions {
  readonly listen: Address;
  /** The cluster token. If it is set, requests need a token that the peer accepts. */
  readonly token: string | undefined;
  readonly metrics: MetricsSource;
  /** Version of cachectl. */
  readonly version: string;
  readonly keyBrowser?: KeyBrowser | undefined;
  /** Enables HTTPS on the server. */
  readonly secure?: ((server: Server) => void) | undefined;
}

export interface RunningHttp {
  readonly address: Address;
  close(): Promise<void>;
}

/** @throws {CachectlError} `ERR_CACHECTL_LISTEN` */
export async function startHttp(peer: HttpPeer, options: HttpOptions): Promise<RunningHttp> {
  const { listen, token, metrics } = options;
  if (token === undefined && !isLoopback(listen.host)) {
    const message = `without a token, the HTTP API listens on loopback addresses only, and not on ${listen.host}`;
    throw new CachectlError('ERR_CACHECTL_LISTEN', message, {
      hint: 'Set a token (CACHECTL_ADMIN_TOKEN), or listen on 127.0.0.1.',
    });
  }
  const server = fastify({
    bodyLimit: BODY_BYTES_MAX,
    forceCloseConnections: true,
    requestTimeout: 30_000,
    routerOptions: { maxParamLength: 300 },
  });
  takeJsonBodies(server);
  const access = new HttpAccess(peer, token, (header) => metrics.admits(header));
  server.setErrorHandler(async (thrown, _request, reply) => answerError(reply, toError(thrown)));
  server.setNotFoundHandler(async (request, reply) => refuseUnknown(server, request, reply));
  server.addHook('onRequest', async (request, reply) => {
    const refusal = await access.refusalOf(request);
    if (refusal !== undefined) await answerError(reply, refusal);
  });
  serveConsole(server);
  if (options.keyBrowser !== undefined) serveKeys(server, options.keyBrowser);
  for (const operation of OPERATIONS) addRoute(server, peer, operation, access);
  let document: ReturnType<typeof openApiDocument> | undefined;
  server.get('/openapi.json', async () => (document ??= openApiDocument(options.version)));
  server.get('/livez', async () => ({ status: 'ok' }));
  server.get('/healthz', async (_request, reply) => {
    const isWell = peer.isLeading || peer.leaderAddress !== undefined;
    const status = isWell ? 'ok' : 'no leader';
    const { name, isLeading, problem } = peer;
    const more = isWell || problem === undefined ? {} : { problem };
    return reply.code(isWell ? 200 : 503).send({ status, peer: name, isLeading, ...more });
  });
  server.get('/metrics', async (request, reply) => {
    const { contentType, text } = await metrics.answer(request.headers.accept);
    return reply.type(contentType).send(text);
  });
  const watch = '/v1/watch';
  server.head(watch, (request, reply) => headOfChanges(peer.store, request, reply));
  server.get(watch, { exposeHeadRoute: false }, (request, reply) =>
    streamChanges(peer.store, request, reply, () => access.refusalToView(request) === undefined),
  );
  options.secure?.(server.server);
  try {
    await server.listen({ host: bindHostOf(listen.host), port: listen.port });
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `cannot listen on ${formatAddress(listen)}: ${reason}`;
    throw new CachectlError('ERR_CACHECTL_LISTEN', message, { cause });
  }
  server.server.on('error', (error) => {
    peer.runtime.log.write('error', `cannot accept HTTP connections: ${error.message}`);
  });
  const bound = server.server.address();
  const port = typeof bound === 'object' && bound !== null ? bound.port : listen.port;
  return {
    address: { host: listen.host, port },
    close: async () => server.close(),
  };
}

function addRoute(
  server: FastifyInstance,
  peer: HttpPeer,
  operation: Operation,
  access: HttpAccess,
): void {
  // Built lazily: building all shapes would take a fifth of a peer's start-up time.
  let shape: HttpShape | undefined;
  server.route({
    method: operation.method,
    url: routeOfPath(operation.path),
    handler: async (request, reply) => {
      shape ??= httpShapeOf(operation);
      const body = access.asCaller(request, operation.name, inputOf(request, operation, shape));
      if (body instanceof CachectlError) return answerError(reply, body);
      const timeoutMs = ADMIN_TIMEOUT_MS + FORWARD_MS;
      const outcome = await new Promise<RpcOutcome>((resolve) => {
        peer.call(operation.name, body, timeoutMs, resolve);
      });
      if (!outcome.ok) return answerError(reply, outcome.error);
      return reply.code(shape.successStatus).send(outcome.body);
    },
  });
}

/** Merges the path parameters, the query and the body into one input object. */
function inputOf(
  request: FastifyRequest,
  { isWrite }: Operation,
  { parameters, body: bodySchema }: HttpShape,
): Readonly<Record<string, unknown>> {
  const input: Record<string, unknown> = {};
  if (bodySchema !== undefined && request.body !== undefined && request.body !== null) {
    const { body } = request;
    if (!isObject(body)) throw badValue('the body is not a JSON object');
    Object.assign(input, body);
  }
  const inQuery = Object.entries(isObject(request.query) ? request.query : {});
  const inPath = Object.entries(isObject(request.params) ? request.params : {});
  for (const [name, text] of inQuery) {
    const parameter = parameters.get(name);
    if (parameter?.in !== 'query') throw badValue(`the query has an unknown field '${name}'`);
    if (typeof text !== 'string') throw badValue(`the query has the field '${name}' twice`);
    input[name] = parameter.schema['type'] === 'string' ? text : parsed(name, text);
  }
  for (const [name, text] of inPath) {
    if (Object.hasOwn(input, name)) throw badValue(`'${name}' is part of the path`);
    const type = parameters.get(name)?.schema['type'];
    input[name] = type === 'string' ? text : parsed(name, String(text));
  }
  const actor = request.headers['x-cachectl-actor'];
  if (isWrite) input['actor'] ??= typeof actor === 'string' ? actor : `http ${request.ip}`;
  return input;
}

/** Parses a parameter that is not a string: an integer or a boolean. */
function parsed(name: string, text: string): unknown {
  if (/^-?\d{1,16}$/.test(text)) return Number(text);
  if (text === 'true' || text === 'false') return text === 'true';
  throw badValue(`${name} is '${text}', which is not an integer, true or false`);
}

function badValue(message: string): CachectlError {
  const hint = 'GET /openapi.json describes what each operation takes.';
  return new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
}

/** Answers 405 if the path exists for another method, and otherwise 404. */
async function refuseUnknown(
  server: FastifyInstance,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const [path] = request.url.split('?');
  const url = routeOf(path);
  const allowed = METHODS.filter(
    (method) => url !== undefined && server.findRoute({ method, url }) !== null,
  );
  if (allowed.length === 0) {
    const hint = 'GET /openapi.json lists the paths.';
    const error = new CachectlError('ERR_CACHECTL_NOT_FOUND', `no path ${path}`, { hint });
    return answerError(reply, error);
  }
  const message = `${path} does not support ${request.method}; use ${allowed.join(', ')}`;
  void reply.header('allow', allowed.join(', '));
  return answerError(reply, new CachectlError('ERR_CACHECTL_USAGE', message), 405);
}

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'] as const;
const ROUTES = [
  '/',
  '/openapi.json',
  '/healthz',
  '/livez',
  '/metrics',
  '/v1/watch',
  ...OPERATIONS.map(({ path }) => path),
];

/** The registered route that matches the path. */
function routeOf(path: string): string | undefined {
  const route = ROUTES.find((one) => {
    const pattern = one.replaceAll('.', '\\.').replaceAll(/\{\w+\}/g, '[^/]+');
    return new RegExp(`^${pattern}$`).test(path);
  });
  return route === undefined ? undefined : routeOfPath(route);
}

/** Fastify's statuses that are kept, because they are more specific than the error code's. */
const STATUSES: ReadonlySet<number> = new Set([400, 408, 413, 414, 415, 431]);

class HttpError extends CachectlError {
  readonly status: number;

  constructor(message: string, status: number) {
    super('ERR_CACHECTL_VALUE', message);
    this.status = status;
  }
}

function toError(thrown: unknown): CachectlError {
  if (thrown instanceof CachectlError) return thrown;
  if (!(thrown instanceof Error)) return new CachectlError('ERR_CACHECTL_FAILED', String(thrown));
  const status = 'statusCode' in thrown ? thrown.statusCode : undefined;
  if (typeof status === 'number' && STATUSES.has(status)) {
    const tooLarge = `the request body is too large: the limit is ${formatSize(BODY_BYTES_MAX)}`;
    return new HttpError(status === TOO_LARGE ? tooLarge : thrown.message, status);
  }
  return new CachectlError('ERR_CACHECTL_FAILED', thrown.message, { cause: thrown });
}

async function answerError(
  reply: FastifyReply,
  error: CachectlError,
  status = error instanceof HttpError ? error.status : error.httpStatus,
): Promise<FastifyReply> {
  const { code, message, details } = error;
  const hint = error.hint ?? ERRORS[code].remedy;
  if (status === 401) void reply.header('www-authenticate', 'Bearer');
  const shown = { code, message, hint, ...(details === undefined ? {} : { details }) };
  return reply.code(status).send({ error: shown });
}
