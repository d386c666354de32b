/**
 * Flags and reports of the commands for tenants and what belongs to them: objectives, users,
 * guardrails and usage. Flags are converted to admin API inputs, and API views to reports.
 *
 * Start with `tenant-flags.ts` and `tenant-report.ts`.
 */
