/**
 * RPC over RESP between the parts of a cluster. Nodes, proxies and the CLI call the meta peers,
 * which reply in any order and also send pushes.
 *
 * Guarantees:
 * - Each call has one outcome, by its deadline. If a server may have executed it without replying,
 *   the error's `details.maybeApplied` is true.
 * - A call is executed at most once, unless its caller marks it as idempotent.
 * - Pushes on one connection arrive in order and without gaps.
 * - Memory is bounded on both sides, and invalid input affects only its own connection.
 *
 * Start with `messages.ts` (the wire format), `server.ts` and `client.ts`.
 */
export { encodePush, type RpcOutcome } from './messages.ts';
export { RpcServer, type RpcHandler, type RpcServerOptions } from './server.ts';
export type { RpcSession } from './server-session.ts';
export { TLS_REQUIRED } from './client-link.ts';
export { GROUP_TOPIC, type ServerGroup } from './server-group.ts';
export { RpcClient, type RpcClientOptions, type RpcClientState } from './client.ts';
export { isSameToken } from './token.ts';
