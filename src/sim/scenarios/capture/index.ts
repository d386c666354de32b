/**
 * Scenarios of real clusters: from measurements (`cachectl sim capture`), and with the changes of a
 * manifest. Nothing here does I/O.
 *
 * An `Observation` of the admin API becomes one traffic profile per tenant and a sample of the
 * cluster's members, and both are scaled down to a scenario. Guarantees:
 * - A captured scenario is valid, within the simulator's limits, and small enough to drill.
 * - Its traffic is the demand, including rejected calls, and its placement is the real one.
 * - It has only settings, rates and averages, so it cannot contain a key, value, secret or address.
 * - It states its scale, and everything that was assumed instead of measured.
 *
 * Start with `capture.ts` and `observation.ts`.
 */
export { ASSUMED_ORIGIN, captureScenario, TENANTS_MAX } from './capture.ts';
export { interleave } from './locations.ts';
export {
  applyManifest,
  capturedTenant,
  dataBytesOf,
  dataOf,
  manifestPathOf,
  usedBytesOf,
} from './manifest.ts';
export { unusedName } from './names.ts';
export type { Counter, ObservedPeer, Sample, Violations } from './observation.ts';
export { evictsAnyKey } from './rejections.ts';
export { hottestShare } from './skew.ts';
