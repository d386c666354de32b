/**
 * Gives each instance its own pool of HTTP connections, for `node:http` and `fetch`.
 *
 * `fetch` itself is not replaced, so a test's stubs and interceptors stay in front of it. Only its
 * last step is: the default dispatcher of undici, whose pool and timers all instances would share.
 */
import http, { ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import { pipeline, Readable } from 'node:stream';
import { fieldOf, invoke, objectOf, type Patches } from './context.ts';
import { hasInterceptor } from './interceptors.ts';
import { hostOf } from './sockets.ts';
import type { Sandbox } from './sandbox.ts';

const DISPATCHERS = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`));
/** Others, such as undici's `MockAgent`, are the test's own. */
const DEFAULT_DISPATCHER = /^(?:EnvHttpProxy)?Agent$/;
/** Those of the global agents. */
const AGENT_OPTIONS = { keepAlive: true, scheduling: 'lifo', timeout: 5000 } as const;
/** A client closes an idle connection before a server with Node's defaults does. */
const FETCH_IDLE_MS = 4000;

const pools = new WeakMap<Sandbox, Record<'http' | 'https' | 'fetch', http.Agent>>();

function poolsOf(sandbox: Sandbox) {
  const own = pools.get(sandbox) ?? {
    http: new http.Agent(AGENT_OPTIONS),
    https: new https.Agent(AGENT_OPTIONS),
    fetch: new http.Agent({ ...AGENT_OPTIONS, timeout: FETCH_IDLE_MS }),
  };
  pools.set(sandbox, own);
  return own;
}

export function patchHttp(patches: Patches): void {
  const addRequest = fieldOf(http.Agent.prototype, 'addRequest');
  patches.intercept(http.Agent.prototype, 'addRequest', ({ sandbox, args, self, real }) => {
    if (self !== http.globalAgent && self !== https.globalAgent) return real();
    const agent = poolsOf(sandbox)[self === http.globalAgent ? 'http' : 'https'];
    Object.assign(objectOf(args[0]), { agent });
    return invoke(addRequest, args, agent);
  });
  // Node.js loads undici, and creates its dispatcher, on first use.
  void new Headers();
  for (const dispatcher of new Set(DISPATCHERS.map((name) => fieldOf(globalThis, name)))) {
    const { name } = objectOf(dispatcher).constructor;
    if (!DEFAULT_DISPATCHER.test(name)) continue;
    patches.intercept(objectOf(dispatcher), 'dispatch', ({ sandbox, args: [request, handler] }) => {
      dispatch(sandbox, request, handler);
      return true;
    });
  }
}

function dispatch(sandbox: Sandbox, options: unknown, handler: unknown): void {
  const [origin, path, method] = ['origin', 'path', 'method'].map((name) =>
    String(fieldOf(options, name)),
  );
  const url = new URL(origin);
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  if (hostOf(sandbox, url.hostname, port) === undefined && !hasInterceptor()) {
    throw sandbox.escape(`fetch(${url.origin}${path})`, 'Stub `fetch`, or use msw or nock');
  }
  const request = new ClientRequest({
    ...{ protocol: url.protocol, host: url.hostname, port, path, method },
    agent: poolsOf(sandbox)[url.protocol === 'https:' ? 'https' : 'fetch'],
    headers: { host: url.host, ...headersOf(fieldOf(options, 'headers')) },
  });
  const events = new DispatchEvents(handler, request);
  request.on('response', (response) => events.respond(response));
  request.on('error', (error) => events.fail(error));
  const body = fieldOf(options, 'body') ?? undefined;
  if (body === undefined || typeof body === 'string' || body instanceof Uint8Array)
    request.end(body);
  else if (isIterable(body)) pipeline(Readable.from(body), request, () => {});
  else request.destroy(new TypeError('this kind of request body is not simulated'));
}

const isIterable = (body: unknown): body is AsyncIterable<unknown> =>
  Symbol.asyncIterator in objectOf(body);

/** @param given an object, or a list of names and values in turn */
function headersOf(given: unknown): OutgoingHttpHeaders {
  const flat: unknown[] = Array.isArray(given) ? given : Object.entries(objectOf(given)).flat();
  return Object.fromEntries(
    flat.flatMap((name, i) => (i % 2 === 0 ? [[String(name), String(flat[i + 1])]] : [])),
  );
}

/** Calls a handler of undici in either of its interfaces: Node.js 24 has the older one. */
class DispatchEvents {
  /** The controller that the newer interface passes to each method. */
  rawHeaders: Buffer[] = [];
  readonly #handler: unknown;
  readonly #request: ClientRequest;
  #isOver = false;

  constructor(handler: unknown, request: ClientRequest) {
    this.#handler = handler;
    this.#request = request;
    this.#call('onRequestStart', [{}], 'onConnect', [(reason: Error) => this.abort(reason)]);
  }

  /** The simulated socket has no flow control, so neither has the response. */
  pause(): void {}

  resume(): void {}

  abort(reason: Error): void {
    if (this.#isOver) return;
    this.fail(reason);
    this.#request.destroy();
  }

  respond(response: IncomingMessage): void {
    const { statusCode: status, statusMessage: text, headers } = response;
    this.rawHeaders = response.rawHeaders.map((word) => Buffer.from(word, 'latin1'));
    const older = [status, this.rawHeaders, () => {}, text];
    this.#call('onResponseStart', [status, headers, text], 'onHeaders', older);
    response.on('data', (chunk) => this.#call('onResponseData', [chunk], 'onData', [chunk]));
    response.on('error', (error) => this.fail(error));
    response.on('end', () => {
      this.#call('onResponseEnd', [{}], 'onComplete', [[]]);
      this.#isOver = true;
    });
  }

  fail(error: Error): void {
    const wasOver = this.#isOver;
    this.#isOver = true;
    if (!wasOver) this.#invoke('onResponseError', [error], 'onError', [error]);
  }

  #call(name: string, args: unknown[], olderName: string, olderArgs: unknown[]): void {
    if (!this.#isOver) this.#invoke(name, args, olderName, olderArgs);
  }

  #invoke(name: string, args: unknown[], olderName: string, olderArgs: unknown[]): void {
    const handler = this.#handler;
    if ('onRequestStart' in objectOf(handler))
      invoke(fieldOf(handler, name), [this, ...args], handler);
    else invoke(fieldOf(handler, olderName), olderArgs, handler);
  }
}
