/**
 * Flags and reports of the commands for tenants, objectives and users.
 *
 * Reading order: `tenant-flags.ts` and `tenant-report.ts` with `quota-refusals.ts`, `objective-flags.ts` and `objective-report.ts`,
 * `user-report.ts` with `acl-file.ts`, `guardrail-report.ts`, `bill-report.ts` (usage by day),
 * `curve-report.ts` (hit rate by memory).
 */
