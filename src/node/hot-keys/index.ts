/**
 * Finds the keys of a node that are used most, while it serves.
 *
 * Reading order: `sampler.ts` (which operations are looked at), `noted-uses.ts` (until they are counted),
 * `tracker.ts` with `recent-keys.ts` and `key-counters.ts` (which keys are used most), `hot-set.ts` (which
 * of them clients may keep), and `hot-keys.ts`, which ties these together. Who is told: `followers.ts`
 * (clients), `told-keys.ts` (the leader) and `session.ts` (whoever asks by `HOTKEYS`), with `key-text.ts`.
 * `workload-sample.ts` estimates each tenant's workload from the same samples.
 */
export { HotKeys } from './hot-keys.ts';
export type { HotKeySession, SessionOptions } from './session.ts';
