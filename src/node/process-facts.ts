/** Process details for `INFO`. Simulated processes have no real ones. */
export interface ProcessFacts {
  pid: number;
  residentBytes: number;
  userCpuUs: number;
  systemCpuUs: number;
  version: string;
  /** Such as `Linux 6.1.0 x86_64`. */
  os?: string;
  executable?: string;
  /** Memory of the machine. */
  systemMemoryBytes?: number;
}
