/**
 * Authentication and authorization of HTTP requests.
 *
 * The decision depends on the route that the router has matched, never on the text of the URL,
 * which has many spellings. A route that is not listed here needs the right to view the whole
 * cluster.
 *
 * Without a cluster token only this machine is served, and no cross-origin request: a browser on
 * the operator's machine would send one for any site.
 */
import type { FastifyRequest } from 'fastify';
import { CachectlError, isLoopback, LoginAttempts, type AdminToken } from '../../model/index.ts';
import { OPERATIONS } from '../admin/index.ts';
import type { MetaPeer } from '../peer.ts';
import { isOfConsole } from './console.ts';

export type TokenSource = Pick<MetaPeer, 'runtime' | 'tokens'>;

/** The path of an operation in the router's syntax. */
export const routeOfPath = (path: string): string => path.replaceAll(/\{(\w+)\}/g, ':$1');

const PROBES: ReadonlySet<string> = new Set(['/healthz', '/livez']);
/** Their handlers call `asCaller`, since the decision depends on the input. */
const OPERATION_ROUTES: ReadonlySet<string> = new Set(
  OPERATIONS.map(({ path }) => routeOfPath(path)),
);

export class HttpAccess {
  readonly #peer: TokenSource;
  readonly #clusterToken: string | undefined;
  readonly #isMetricsToken: (authorization: string | undefined) => boolean;
  readonly #logins: LoginAttempts;
  readonly #holders = new WeakMap<FastifyRequest, AdminToken>();

  constructor(
    peer: TokenSource,
    clusterToken: string | undefined,
    isMetricsToken: (authorization: string | undefined) => boolean,
  ) {
    this.#peer = peer;
    this.#clusterToken = clusterToken;
    this.#isMetricsToken = isMetricsToken;
    this.#logins = new LoginAttempts(peer.runtime);
  }

  /** Why a request must not reach its handler. Repeated wrong tokens are answered with a delay. */
  async refusalOf(request: FastifyRequest): Promise<CachectlError | undefined> {
    const route = request.routeOptions.url;
    if (route !== undefined && (PROBES.has(route) || isOfConsole(route))) return undefined;
    if (route === '/metrics' && this.#isMetricsToken(request.headers.authorization)) {
      return undefined;
    }
    const unauthenticated = await this.#authenticate(request);
    if (unauthenticated !== undefined) return unauthenticated;
    const isDecidedLater = route === undefined || OPERATION_ROUTES.has(route);
    return isDecidedLater ? undefined : this.refusalToView(request);
  }

  /** Why the caller may not view the whole cluster at this moment. Streams ask repeatedly. */
  refusalToView(request: FastifyRequest): CachectlError | undefined {
    const asked = this.asCaller(request, 'cluster.status', {});
    return asked instanceof CachectlError ? asked : undefined;
  }

  /** The input of an operation as the caller may run it, or a `CachectlError`. */
  asCaller(request: FastifyRequest, operation: string, input: unknown): unknown {
    const holder = this.#holders.get(request);
    return holder === undefined ? input : this.#peer.tokens.asHolder(holder, operation, input);
  }

  async #authenticate(request: FastifyRequest): Promise<CachectlError | undefined> {
    const given = tokenIn(request);
    const holder = this.#peer.tokens.holderOf(given ?? '');
    if (holder !== undefined) this.#holders.set(request, holder);
    if (this.#clusterToken === undefined) {
      return holder === undefined ? refusalWithoutToken(request) : undefined;
    }
    if (given === undefined) return tokenError('this cluster requires a token');
    const isValid = holder !== undefined || this.#peer.tokens.isUnrestricted(given);
    await new Promise<void>((resolve) => {
      this.#logins.tried(request.ip, holder?.id ?? '', isValid, resolve);
    });
    return isValid ? undefined : tokenError('the token is wrong');
  }
}

function tokenError(message: string): CachectlError {
  const hint = "Send it as 'Authorization: Bearer TOKEN'.";
  return new CachectlError('ERR_CACHECTL_AUTH', message, { hint });
}

function refusalWithoutToken({ headers }: FastifyRequest): CachectlError | undefined {
  const { host = '', origin } = headers;
  const isSameOrigin =
    origin === undefined || (/^https?:\/\//.test(origin) && origin.endsWith(`//${host}`));
  if (isLoopback(hostOf(host)) && isSameOrigin) return undefined;
  const hint = 'Set a token (CACHECTL_ADMIN_TOKEN) to allow clients other than local tools.';
  const message = 'without a token, web pages and other machines are refused';
  return new CachectlError('ERR_CACHECTL_AUTH', message, { hint });
}

function tokenIn({ headers }: FastifyRequest): string | undefined {
  const [scheme, given] = (headers.authorization ?? '').split(' ');
  return scheme?.toLowerCase() === 'bearer' ? given : undefined;
}

function hostOf(text: string): string {
  return text.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
}
