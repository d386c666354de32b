/**
 * `cachectl/fastify`: a Fastify plugin that exposes the client as `app.cache`, closes it with the
 * application, and caches the responses of routes:
 *
 *     await app.register(cachePlugin, { cache: await connect({ seeds: ['127.0.0.1:7400'] }) });
 *     app.get('/rates', { config: { cache: { ttl: '10s' } } }, () => db.rates());
 *
 * The cache replaces only the route's handler, so all hooks, including authentication, run for
 * every request. One request runs the handler for all concurrent ones, across processes. So a route
 * with `cache` must answer all admitted callers alike, or separate them by `key` or `Vary`.
 *
 * The handler's payload and headers are stored. The headers that are finally sent decide whether
 * they may be shared: see `http-caching.ts`.
 */
import { createHash, randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteHandlerMethod } from 'fastify';
import type { CacheClient } from './client.ts';
import { codecs } from './codecs.ts';
import { type RequestKey, requestKeyOf } from './fastify-keys.ts';
import {
  changedHeaders,
  type HeaderValues,
  isShareable,
  matches,
  type Variant,
  variantFor,
  variantOf,
} from './http-caching.ts';
import type { CacheNamespace, FillDefaults } from './namespace.ts';
import { withResolvers } from './promises.ts';
import type { ReadFacts } from './reads/index.ts';
import type { StandardSchema } from './reads/read-options.ts';
import { checkFunction, refuse } from './values.ts';

export interface CachePluginOptions {
  /** Closed with the application. */
  readonly cache: CacheClient;
}

/** A route's `config.cache`: how long its responses are cached, and under which key. */
export interface RouteCacheOptions extends FillDefaults {
  /**
   * Returns the cache key of a request. Default: the URL with its query. Requests for different
   * hosts or paths never share a response, nor do different queries unless this function reads
   * `url` or `query`.
   */
  readonly key?: (request: FastifyRequest) => string;
}

declare module 'fastify' {
  interface FastifyInstance {
    cache: CacheClient;
  }
  interface FastifyContextConfig {
    cache?: RouteCacheOptions;
  }
}

interface Answer {
  readonly status: number;
  readonly headers: HeaderValues;
  readonly payload: string | Uint8Array;
  readonly variant: Variant;
  /** See `fastify-keys.ts`. Responses that earlier releases stored have none. */
  readonly scope?: string;
  /** Part of the keys of the other variants, so that deleting this response's key ends them all. */
  readonly id: string;
}

type Found = ReadFacts & { readonly value: Answer };

/** Takes the payload of a request that runs the handler for others. */
type PayloadReceiver = (payload: unknown) => void;

const codec = codecs.v8<Answer>();
const NOT_SHARED = 'the response is not cacheable';
const NOT_MODIFIED = 304;
const STEPS_MAX = 2;

/** Responses that earlier releases stored have no variant, and may be personal. */
const schema: StandardSchema = {
  '~standard': {
    version: 1,
    vendor: 'cachectl',
    validate: (value) => ('variant' in Object(value) ? { value } : { issues: ['no variant'] }),
  },
};

const payloadReceivers = new WeakMap<FastifyRequest, PayloadReceiver>();

async function plugin(app: FastifyInstance, options: CachePluginOptions): Promise<void> {
  const { cache } = options;
  if (typeof cache?.namespace !== 'function') {
    throw refuse('cache', cache, 'a client returned by connect()');
  }
  app.decorate('cache', cache);
  app.addHook('onClose', () => cache.close());
  const answers = cache.namespace('routes');
  /** The `config.cache` of the routes whose handlers are wrapped. */
  const wrapped = new WeakSet<RouteCacheOptions>();
  app.addHook('onRoute', (route) => {
    const { config, method, constraints = {} } = route;
    if (config?.cache === undefined) return;
    const own = { ...config.cache };
    const { key, ...fill } = own;
    if (key !== undefined) checkFunction('config.cache.key', key);
    // Validate the options now, not at the first request.
    answers.namespace('', fill);
    if (![method].flat().every((name) => name === 'GET' || name === 'HEAD')) {
      throw refuse('config.cache', method, 'for GET, the only method that can be cached');
    }
    wrapped.add(own);
    route.config = { ...config, cache: own };
    route.handler = withCache(answers, own, route.handler, constraints);
  });
  // Fastify calls no onRoute hook for routes that were declared before the plugin was loaded.
  app.addHook('onRequest', (request, _reply, done) => {
    const context = contextOf(request);
    const own = context?.config.cache;
    if (context !== undefined && own !== undefined && !wrapped.has(own)) {
      context.config.cache = { ...own };
      wrapped.add(context.config.cache);
      context.handler = withCache(answers, own, context.handler, {});
    }
    done();
  });
  app.addHook('onSend', async (request, _reply, payload) => {
    payloadReceivers.get(request)?.(payload);
  });
}

interface RouteContext {
  handler: RouteHandlerMethod;
  readonly config: { cache?: RouteCacheOptions };
}

let contextSymbol: symbol | undefined;

/** Fastify's internal record of the route; without it such a route is not cached. */
function contextOf(request: FastifyRequest): RouteContext | undefined {
  contextSymbol ??= Object.getOwnPropertySymbols(request).find(
    ({ description }) => description === 'fastify.context',
  );
  // oxlint-disable-next-line typescript/no-unsafe-return -- Fastify has no type for it
  return contextSymbol === undefined ? undefined : Reflect.get(request, contextSymbol);
}

/** @param constraints distinguish routes that have the same URL */
function withCache(
  answers: CacheNamespace,
  { key, ...fill }: RouteCacheOptions,
  handler: RouteHandlerMethod,
  constraints: Readonly<Record<string, unknown>>,
): RouteHandlerMethod {
  const suffix = Object.entries(constraints).map(([name, value]) => ` ${name}=${String(value)}`);
  return async function cached(this: FastifyInstance, request, reply) {
    if (request.method === 'GET') {
      const name = requestKeyOf(request, key, suffix.join(''));
      const found = await findVariant(answers, name, fill, reply);
      if (found !== undefined) return send(reply, found);
    }
    const result: unknown = handler.call(this, request, reply);
    // A synchronous handler that returns nothing sends its response itself, perhaps later.
    return result === undefined ? reply : result;
  };
}

/**
 * The first response is stored under the key. Those for other scopes or `Vary` headers are stored
 * under keys that contain its id, so that deleting the key invalidates them all.
 */
async function findVariant(
  answers: CacheNamespace,
  name: RequestKey,
  fill: FillDefaults,
  reply: FastifyReply,
): Promise<Found | undefined> {
  const { headers } = reply.request;
  const { key, scope } = name;
  let found = await find(answers, name, fill, reply);
  // One step finds the scope's own first response, and another its variant.
  for (let step = 0; found !== undefined; step++) {
    const { id, variant } = found.value;
    const isInScope = found.value.scope === scope;
    if (isInScope && matches(variant, headers)) return found;
    if (step === STEPS_MAX) break;
    const names = isInScope ? variant.map(([header]) => header) : [];
    const identity = JSON.stringify([id, scope, variantFor(names, headers)]);
    const hash = createHash('sha256').update(identity).digest('base64url');
    found = await find(answers, { key: `${key} ${hash}`, scope }, fill, reply);
  }
  return undefined;
}

/** Undefined if this request must run the handler. */
function find(
  answers: CacheNamespace,
  { key, scope }: RequestKey,
  fill: FillDefaults,
  reply: FastifyReply,
): Promise<Found | undefined> {
  const begun = withResolvers<undefined>();
  const reading = answers.read<Answer>({
    ...fill,
    key,
    codec,
    schema,
    // The handler runs outside this loader, and may itself need a slot for a load.
    limitLoad: false,
    load: async ({ skip }) => {
      begun.resolve(undefined);
      const answer = await record(reply, scope);
      if (answer.status >= 400) skip();
      return answer;
    },
  });
  // A request that has waited for a response which may not be shared runs the handler itself.
  return Promise.race([begun.promise, reading.catch(() => undefined)]);
}

/** The response of the handler that is about to run; rejects where it may not be shared. */
function record(reply: FastifyReply, scope: string): Promise<Answer> {
  const { request, raw } = reply;
  const { promise, resolve, reject } = withResolvers<Answer>();
  const fromHooks = structuredClone(reply.getHeaders());
  let made: Pick<Answer, 'status' | 'headers' | 'payload'> | undefined;
  payloadReceivers.set(request, (payload) => {
    payloadReceivers.delete(request);
    if (typeof payload !== 'string' && !(payload instanceof Uint8Array)) return;
    const headers = changedHeaders(fromHooks, reply.getHeaders());
    made = { status: reply.statusCode, headers, payload };
  });
  const decide = (): void => {
    const sent = reply.getHeaders();
    // A later hook may have failed, or have answered a conditional request.
    const isAsMade = raw.statusCode === made?.status || raw.statusCode === NOT_MODIFIED;
    if (made === undefined || !isAsMade || !isShareable(made.status, sent)) {
      reject(new Error(NOT_SHARED));
      return;
    }
    const isEncoded = made.headers['content-encoding'] !== undefined;
    const variant = variantOf(sent['vary'], request.headers, isEncoded);
    resolve({ ...made, variant, scope, id: randomUUID() });
  };
  // No hook is certain to be the last before the headers are sent, and onResponse waits for a slow client.
  const writeHead = raw.writeHead.bind(raw);
  raw.writeHead = (...args: unknown[]) => {
    Reflect.apply(writeHead, raw, args);
    decide();
    return raw;
  };
  raw.once('close', () => reject(new Error(NOT_SHARED)));
  return promise;
}

function send(reply: FastifyReply, { value, from, freshMs }: Found): FastifyReply {
  const ttl = freshMs === undefined ? '' : `; ttl=${Math.floor(freshMs / 1000)}`;
  const status = from === 'cache' ? `cachectl; hit${ttl}` : 'cachectl; fwd=miss; collapsed';
  for (const [name, header] of Object.entries(value.headers)) {
    void (header === undefined ? reply.removeHeader(name) : reply.header(name, header));
  }
  return reply.code(value.status).header('cache-status', status).send(value.payload);
}

/**
 * The Fastify plugin. It is not encapsulated, so `app.cache` is available in the whole application.
 */
export const cachePlugin = Object.assign(plugin, {
  [Symbol.for('skip-override')]: true,
  [Symbol.for('fastify.display-name')]: 'cachectl',
});
