/**
 * Lease renewal without a meta leader (docs/one-primary.md).
 *
 * A node whose heartbeat is unanswered asks the witnesses for promises, and a quorum of them renews
 * its lease. Before a failover, the leader fences the node at enough witnesses to overlap every
 * such quorum (`model/witnesses.ts`). A fenced witness gives the node no more promises, and
 * confirms the fence only after its last one has expired. So the old primary stops first.
 *
 * Start with `witness.ts` (giving promises) and `promises.ts` (collecting them). `absences.ts`
 * uses the same request to check that a dead node is gone.
 */
export { Promises } from './promises.ts';
export { WITNESS_RULES, type WitnessRules } from './rules.ts';
export { Witness } from './witness.ts';
