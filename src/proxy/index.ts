/**
 * The proxy: one address for programs that know nothing of clusters.
 *
 * A proxy is a node without shards (`../node/front.ts`): clients connect to it, log in and subscribe as at any
 * node. What they ask about keys goes to the nodes, and replies come back as the bytes that they are.
 *
 * - A client's replies come in the order of its requests, one for each.
 * - Clients share connections, but only those that are in the same database of the same namespace.
 * - While a shard has no primary, requests for it wait, for a bounded time and in bounded number.
 *
 * Reading order:
 * - `cluster-proxy.ts` takes requests, from when there is a map (`first-map.ts`) until `draining.ts` lets clients go; `handling.ts` says what is done with each command, `key-places.ts`
 *   where its keys are, and `errors.ts` what clients are told.
 * - The way to a node and back: `request.ts`, `key-spaces.ts` and `key-space.ts` (which connection),
 *   `held-shard.ts` (while there is none), `link.ts` with `sent-requests.ts` (the connection itself), `stalls.ts`
 *   (when a slow command holds it up) and
 *   `outlive.ts` (what throws).
 * - What is for several nodes: `shard-parts.ts` (keys), `everywhere.ts` with `node-links.ts` (all that there
 *   is), `scan.ts` with `scan-cursor.ts`, `config.ts` with `memory-sizes.ts`, `joined-reply.ts` and
 *   `joined-info.ts` (one reply of many).
 * - Which shards are served, for health checks: `node-probes.ts`.
 * - What is for several proxies: `other-proxies.ts` with `answer-here.ts`, and `redirects.ts`.
 * - Keys that are read most: `near-caches.ts` and `near-cache.ts`.
 * - What clients are told unasked: `client-reply.ts`, `feeds.ts` with `feed.ts`.
 * - What needs more than a request and a reply: `transactions.ts` with `transaction-plan.ts`, `own-links.ts` and
 *   `latest-ids.ts`; `batches.ts` (transactions that are split); `scripts.ts` with `script-texts.ts`.
 */
import type { MakeFront } from '../node/index.ts';
import { ClusterProxy } from './cluster-proxy.ts';

/** To be given to a node as its `front`. */
export const makeProxy: MakeFront = (node) => new ClusterProxy(node);
