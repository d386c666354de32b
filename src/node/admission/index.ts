/**
 * Whether a command may run. Every command passes `Admission.admit`, however it arrives.
 *
 * Reading order: `ways.ts` (how a command can arrive), `admission.ts` (the checks, in order), `rights.ts`
 * (identity, ACL, admin-only commands), `refuse.ts`, `review.ts` (what a change of rights does to blocked
 * and subscribed clients).
 */
export { Admission } from './admission.ts';
export { reviewRights } from './review.ts';
export { wayOf, wayOfQueued, WAYS, type Way } from './ways.ts';
