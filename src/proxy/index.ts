/**
 * The proxy: one address for clients that do not support Redis Cluster.
 *
 * A proxy is a node without shards (`../node/proxy-hook.ts`): clients connect, log in and subscribe as
 * at any node. Keyed requests are forwarded to the primaries, and replies are relayed without being
 * decoded. Commands for several shards or nodes are fanned out and their replies merged. Blocking
 * commands and `WATCH` use dedicated connections. Hot keys are served from a near cache.
 * Proxies also act as Sentinels for each other: see `sentinel.ts`. Reads from replicas have key
 * spaces of their own: see `replica-choice.ts`.
 *
 * - A client gets one reply for each request, in order.
 * - Clients share connections only within one database of one namespace.
 * - While a shard is unavailable, its requests wait. One that cannot be answered closes its client's
 *   connection, as a failing Redis would. No client gets the cluster's own errors.
 * - A write that may have executed is never retried.
 *
 * Because connections are shared, a request is forwarded only when it is complete, and a node returns
 * it instead of blocking. Otherwise one slow client or one moving shard would stall all clients.
 *
 * Start with `cluster-proxy.ts`, which dispatches on the `proxy` field of each command's spec, and
 * `key-space.ts`.
 */
import type { MakeProxyHook } from '../node/index.ts';
import { ClusterProxy } from './cluster-proxy.ts';

/** To be given to a node as its `proxyHook`. */
export const makeProxy: MakeProxyHook = (node) => new ClusterProxy(node);
