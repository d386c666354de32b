/**
 * The nodes: who serves a key, and how a call gets there and back.
 *
 * Read `router.ts` (brings a call to its node) with `topology.ts` (which node that is),
 * `map-refresh.ts` (how that stays true) and `hot-reads.ts` (who else may answer). `link.ts` has the
 * connection to one node: `dialer.ts` makes it, `breaker.ts` leaves a slow node alone, `call.ts` is what
 * travels, and `fifo.ts`, `key-bytes.ts` and `node-errors.ts` are its tools.
 * Every call goes through `attempts.ts`, which tries again within the call's time; `budget.ts` and
 * `latencies.ts` say how often. `gate.ts` has bursts of reads wait for their turn.
 */
export { Attempts } from './attempts.ts';
export type { Argument } from './call.ts';
export { changesValue, READS } from './call.ts';
export { Dialer } from './dialer.ts';
export { Gates } from './gate.ts';
export { nameOf } from './node-errors.ts';
export { type NodeStatus, Router } from './router.ts';
export { isArray } from './topology.ts';
export { wireKey } from './key-bytes.ts';
