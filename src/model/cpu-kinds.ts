/** How a tenant's CPU quota and script timeouts are written in flags and manifests. */
import { CORES_FORM, parseCores } from './quantities.ts';
import { duration, type Kind } from './setting-kinds.ts';

/** In cores. */
export const CPU_MIN = 0.001;
export const CPU_MAX = 1024;
export const SCRIPT_TIMEOUT_MS_MAX = 60_000;
export const SCRIPT_HARD_TIMEOUT_MS_MAX = 600_000;

export const cpuQuota: Kind<number> = {
  label: '<cores>',
  form: `${CORES_FORM}, from ${CPU_MIN} to ${CPU_MAX}`,
  parse: (text) => {
    const cores = parseCores(text);
    return cores !== undefined && cores >= CPU_MIN && cores <= CPU_MAX ? cores : undefined;
  },
  format: String,
};

export const scriptTimeout = duration({ min: 1, max: SCRIPT_TIMEOUT_MS_MAX });
export const scriptHardTimeout = duration({ min: 1, max: SCRIPT_HARD_TIMEOUT_MS_MAX });
