/**
 * Which requests share a cached response.
 *
 * The key is the name by which an application deletes responses: the URL, or the result of the
 * route's key function. The scope is the resource that was requested. A response is served only in
 * its own scope, so no key function can make routes, parameters or hosts share one.
 */
import type { FastifyRequest } from 'fastify';

export type KeyFunction = (request: FastifyRequest) => string;

export interface RequestKey {
  readonly key: string;
  readonly scope: string;
}

/** @param constraints the route's, as text: they distinguish routes that have the same URL */
export function requestKeyOf(
  request: FastifyRequest,
  keyOf: KeyFunction | undefined,
  constraints: string,
): RequestKey {
  const { url, headers } = request;
  const { key, coversQuery } =
    keyOf === undefined ? { key: url + constraints, coversQuery: true } : observe(request, keyOf);
  const resource = coversQuery ? url.split('?', 1)[0] : url;
  const route = [request.routeOptions.url, constraints, headers['accept-version']];
  return { key, scope: JSON.stringify([originOf(request), resource, ...route, keyOf && 'key']) };
}

/** Without the port on which this process listens, which differs between processes. */
function originOf({ protocol, host, socket }: FastifyRequest): string {
  const own = `:${socket.localPort}`;
  return `${protocol}://${host.endsWith(own) ? host.slice(0, -own.length) : host}`.toLowerCase();
}

/**
 * Calls a key function. One that reads the URL or the query has chosen the parameters that matter,
 * for example to ignore tracking parameters. For any other, the whole query matters.
 */
function observe(request: FastifyRequest, keyOf: KeyFunction) {
  let coversQuery = false;
  const restores = (['url', 'query'] as const).map((name) => {
    const own = Object.getOwnPropertyDescriptor(request, name);
    const value = request[name];
    const get = (): unknown => {
      coversQuery = true;
      return value;
    };
    Object.defineProperty(request, name, { configurable: true, get });
    return () =>
      own === undefined
        ? Reflect.deleteProperty(request, name)
        : Reflect.defineProperty(request, name, own);
  });
  try {
    const key = keyOf(request);
    return { key, coversQuery };
  } finally {
    for (const restore of restores) restore();
  }
}
