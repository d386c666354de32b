/** A tenant's CPU quota and script timeouts in a scenario. */
import { z } from 'zod';
import { CPU_MAX, CPU_MIN } from '../../../model/cpu-kinds.ts';
import type { TenantSettings } from '../../../model/index.ts';

export const cores = z.number().min(CPU_MIN).max(CPU_MAX);

interface CpuLimits {
  readonly maxCpu?: number | undefined;
  readonly scriptTimeout?: number | undefined;
  readonly scriptHardTimeout?: number | undefined;
}

/** Those that are set, under the names of the admin API. */
export function cpuLimitsOf({
  maxCpu,
  scriptTimeout,
  scriptHardTimeout,
}: CpuLimits): Pick<TenantSettings, 'maxCpu' | 'scriptTimeoutMs' | 'scriptHardTimeoutMs'> {
  return {
    ...(maxCpu !== undefined && { maxCpu }),
    ...(scriptTimeout !== undefined && { scriptTimeoutMs: scriptTimeout }),
    ...(scriptHardTimeout !== undefined && { scriptHardTimeoutMs: scriptHardTimeout }),
  };
}
