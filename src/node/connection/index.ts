/**
 * Client connections: reading requests, executing them in order, and sending the replies.
 *
 * Input from all ready clients is gathered during an event loop turn, executed at its end, and
 * answered in one pass, with fair queueing between tenants. Clients share the output buffers.
 *
 * Each client gets its replies in request order. A reply is held while it depends on replicas, on
 * another node, or on an expired lease; if its outcome is unknown, the client is disconnected.
 * Input and output are limited, and an exception closes only the connection that caused it.
 *
 * Start with `turn.ts`, `session.ts`, `session-state.ts` and `session-output.ts`.
 */
export { BlockedClients } from './blocked-clients.ts';
export { ClientMemory } from './client-memory.ts';
export { ClientPorts } from './client-ports.ts';
export { Clients } from './clients.ts';
export { IdleClients } from './idle-clients.ts';
export { Outputs } from './outputs.ts';
export { RequestTimes } from './request-times.ts';
export type { Session } from './session.ts';
export { Turn } from './turn.ts';
