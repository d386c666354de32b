/** What faults do to the disk of a process beyond what disks do by themselves. */
import type { DiskCallKind } from '../kernel/disk.ts';

export class DiskTrouble {
  /** The next so many calls of a kind fail. */
  failing: Array<{ readonly call: DiskCallKind | 'any'; times: number }> = [];
  /** Nothing is answered before. */
  stalledUntilUs = 0;

  /** Whether this call fails, which counts. */
  fails(kind: DiskCallKind): boolean {
    const failing = this.failing.find(
      ({ call, times }) => times > 0 && (call === 'any' || call === kind),
    );
    if (failing === undefined) return false;
    failing.times -= 1;
    return true;
  }
}
