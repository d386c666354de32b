/**
 * Scenarios of real clusters: from measurements (`cachectl sim capture`), and with the changes of a
 * manifest. Nothing here does I/O.
 *
 * What it guarantees:
 * - A captured scenario is valid, within the simulator's limits, and small enough to drill in seconds.
 * - It is made of settings, rates and averages, so it cannot contain a key, a value or a secret.
 * - It states its scale, and everything that was assumed instead of measured.
 *
 * Reading order:
 * - Measurements: `observation.ts`, with `skew.ts`.
 * - The scenario: `capture.ts`, with `topology.ts`, `scale.ts`, `traffic.ts` and `names.ts`.
 * - Tenant settings, live or declared: `tenant-settings.ts`, `manifest.ts`.
 */
export { captureScenario, TENANTS_MAX } from './capture.ts';
export { applyManifest, capturedTenant, manifestPathOf } from './manifest.ts';
export type { Sample } from './observation.ts';
export { unusedName } from './names.ts';
export { hottestShare } from './skew.ts';
