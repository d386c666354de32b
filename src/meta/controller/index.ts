/**
 * What is done about the cluster, by the peer that leads.
 *
 * Reading order: `../rules.ts` (what keeps two primaries apart), `../fleet/` (what is known),
 * `../change/` (how a decision is written down), `controller.ts`, `confirmations.ts` (whether it
 * still leads), `loops.ts` (who decides, and in which order). Then a folder for each job: `nodes/`, `failover/`, `moves/`, `settings/`, `restore/`. `hot-keys.ts`,
 * `losses.ts`, `interruptions.ts` and `guardrails.ts` write down what nodes tell.
 */
export { Controller, type NodeAccount } from './controller.ts';
export { NODE_METHODS } from './nodes/index.ts';
