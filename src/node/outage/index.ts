/**
 * What members do for each other while there is no meta leader.
 *
 * The first nodes of the shard map are _stand-ins_. A stand-in divides the connection quotas again, and
 * relays what the leader has pushed to a proxy that has started since. It changes no metadata and grants
 * no node a lease, so it has no part in the rules against split-brain.
 *
 * Reading order: `protocol.ts`, `stand-in.ts` (the server) with `connection-shares.ts` and
 * `relayed-state.ts`, then `outage.ts` (the client) with `stand-in-link.ts`.
 */
export { Outage } from './outage.ts';
export { knownNodesSchema, type KnownNodes, type KnownNodesStore } from './protocol.ts';
