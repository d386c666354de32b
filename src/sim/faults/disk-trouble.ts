/** The injected faults that currently affect the disk of one process. */
import type { DiskCallKind } from '../kernel/disk.ts';

export class DiskTrouble {
  /** The next `times` calls of each listed kind fail. */
  failing: Array<{ readonly call: DiskCallKind | 'any'; times: number }> = [];
  /** No call completes before this time. */
  stalledUntilUs = 0;

  /** Whether this call fails. If so, it uses up one of the pending failures. */
  fails(kind: DiskCallKind): boolean {
    const failing = this.failing.find(
      ({ call, times }) => times > 0 && (call === 'any' || call === kind),
    );
    if (failing === undefined) return false;
    failing.times -= 1;
    return true;
  }
}
