/**
 * Decides whether a command may run. Every command passes `Admission.admit`, however it arrives:
 * from a connection, as a retry, in a transaction or from a script.
 *
 * The checks run in a fixed order: authentication, ACL, pauses, routing, guardrails, replicas,
 * memory and quota. The way of arrival never changes the rights, and a request is charged once.
 * When rights change, blocked and subscribed clients are checked again.
 *
 * Start with `admission.ts`, then `exec/ways.ts`.
 */
export { Admission } from './admission.ts';
export { Pause } from './pause.ts';
export { reviewRights } from './review.ts';
export { TenantLimits } from './tenant-limits.ts';
