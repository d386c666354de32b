/** Lets a namespace's keys expire at the end of its lock, for a part of the time that its work has taken. */
import { expirePostponed } from '../../engine/index.ts';
import type { Keyspace } from './followers-turns.ts';
import type { SuspendedWork } from './suspended-work.ts';
import type { Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

const TIME_SHARE = 1 / 4;
const SLICE_US = 2000;
/** The limit of a slice if the clock stands still, as in the simulator. */
const SLICE_STEPS = 32;

/** Yields between slices. It ends after one that has removed nothing of this namespace. */
export function* expireLate(node: WorkHost, keyspace: Keyspace, work: SuspendedWork): Work {
  // On a replica, the deferred effects may renew a key.
  if (work.isOnReplica) return;
  const { clock } = node.runtime;
  const steps = expirePostponed(node.engine);
  const countExpired = (): number =>
    [...keyspace.values()].reduce((sum, it) => sum + it.expired + it.expiredFields, 0);
  for (let leftUs = work.tookUs * TIME_SHARE; work.atomic.mayPause; yield) {
    node.beginBatch();
    const [countBefore, startUs] = [countExpired(), clock.monotonicUs()];
    let tookUs = 0;
    for (let left = SLICE_STEPS; left > 0 && tookUs < SLICE_US; left--) {
      if (steps.next().done === true) return;
      tookUs = clock.monotonicUs() - startUs;
    }
    leftUs -= Math.max(tookUs, SLICE_US);
    if (leftUs <= 0 || countExpired() === countBefore) return;
  }
}
