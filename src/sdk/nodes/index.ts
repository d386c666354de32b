/**
 * Routing and transport. A call passes through retries and hedging, is routed by its key's slot,
 * and is pipelined on the one connection to that node. Every call settles by its deadline, and
 * every queue is bounded.
 *
 * Start with `router.ts`, then `link.ts` and `attempts.ts`.
 */
export { Attempts } from './attempts.ts';
export type { Argument } from './call.ts';
export { changesValue, READS } from './call.ts';
export { Dialer } from './dialer.ts';
export { Gates } from './gate.ts';
export { nameOf } from './node-errors.ts';
export { type NodeStatus, Router } from './router.ts';
export { wireKey } from './key-bytes.ts';
