/**
 * How a plain client reaches the cache: as a cluster client, or as a non-cluster client with one
 * connection to a proxy.
 */
import type { CachectlError } from '../../../model/index.ts';
import { ReplyError, type Reply } from '../../../base/resp/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import { Call } from '../../../sdk/nodes/call.ts';
import { NodeLink } from '../../../sdk/nodes/link.ts';
import { errorOf } from '../../../sdk/nodes/node-errors.ts';
import { Router } from '../../../sdk/nodes/router.ts';
import type { Workload } from './schema.ts';

export interface Transport {
  open(done: (error: CachectlError | undefined) => void): void;
  /** Calls exactly one of `resolve` and `reject`. An error reply goes to `reject`. */
  call(
    key: string,
    args: readonly string[],
    timeoutMs: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError) => void,
  ): void;
  close(done: () => void): void;
}

/** The addresses and the user of a client. */
export interface Route {
  readonly via: Workload['via'];
  /** Nodes or proxies. Proxies are tried in this order. */
  readonly addresses: readonly Address[];
  /** As in `AUTH`; `default` needs no login. */
  readonly user: string;
  /** Simulated tenants have none. */
  readonly secret?: string | undefined;
}

const CONNECT_TIMEOUT_MS = 1000;
const CALLS_MAX = 10_000;
/** The delay before a client retries. */
export const RETRY_MS = 50;

const ignore = (): void => {};

const credentialsOf = ({ user, secret = 'any' }: Route) =>
  user === 'default' ? undefined : { tenant: user, secret };

export function transportOf(runtime: Runtime, route: Route): Transport {
  if (route.via === 'proxies') return new ProxyConnection(runtime, route);
  return new Router(runtime, {
    seeds: route.addresses,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    callsPerNodeMax: CALLS_MAX,
    credentials: credentialsOf(route),
  });
}

/** Retries until the transport is open. `onFailure` is called for each failed attempt. */
export function keepOpening(
  { timers }: Runtime,
  transport: Transport,
  onOpen: () => void,
  onFailure: (error: CachectlError) => void = ignore,
): void {
  const attempt = (): void =>
    transport.open((error) => {
      if (error === undefined) {
        onOpen();
        return;
      }
      timers.after(RETRY_MS, attempt);
      onFailure(error);
    });
  attempt();
}

/**
 * One pipelined connection through a load balancer. When it breaks, the calls in flight fail, and
 * the next proxy gets the rest.
 */
class ProxyConnection implements Transport {
  readonly #runtime: Runtime;
  readonly #route: Route;
  #current = 0;
  #link: NodeLink | undefined;

  constructor(runtime: Runtime, route: Route) {
    this.#runtime = runtime;
    this.#route = route;
  }

  open(done: (error: CachectlError | undefined) => void): void {
    this.call('', ['PING'], CONNECT_TIMEOUT_MS, () => done(undefined), done);
  }

  call(
    _key: string,
    args: readonly string[],
    timeoutMs: number,
    resolve: (reply: Reply) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const { addresses } = this.#route;
    const deadlineUs = this.#runtime.clock.monotonicUs() + timeoutMs * 1000;
    const submit = (proxiesLeft: number): void => {
      const proxy = addresses[this.#current];
      const onReply = (reply: Reply): void => {
        if (reply instanceof ReplyError) reject(errorOf(reply, proxy));
        else resolve(reply);
      };
      const call = new Call(args, deadlineUs, onReply, (error) => {
        const isUnsent = error.code === 'ERR_CACHECTL_CONNECT' && !call.wasSent;
        if (isUnsent && proxiesLeft > 1) submit(proxiesLeft - 1);
        else reject(error);
      });
      (this.#link ??= this.#linkTo(proxy)).submit(call);
    };
    submit(addresses.length);
  }

  close(done: () => void): void {
    this.#link?.close();
    this.#link = undefined;
    done();
  }

  #linkTo(proxy: Address): NodeLink {
    const settings = {
      credentials: credentialsOf(this.#route),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      callsMax: CALLS_MAX,
      purpose: { role: 'primary', tracks: false },
    } as const;
    const link = new NodeLink(this.#runtime, proxy, settings, {
      onLost: () => {
        if (this.#link !== link) return;
        this.#link = undefined;
        this.#current = (this.#current + 1) % this.#route.addresses.length;
      },
      onSilent: () => true,
      onConnected: ignore,
      onPush: ignore,
      onLate: ignore,
    });
    return link;
  }
}
