/**
 * A script that has written cannot be refused. So if its next write lacks memory only because the keys to
 * evict are locked, it waits for that lock. Of two that would wait for each other, the second fails.
 */
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { bytesOfArguments, growthOf, sizeAt } from './growth.ts';
import { MARGIN_BYTES } from './memory-check.ts';
import type { WorkHost } from './work-host.ts';

export interface Waiter extends Pick<WorkHost, 'atomic' | 'engine'> {
  readonly suspensions: Pick<WorkHost['suspensions'], 'hasOthers' | 'awaitOthers'>;
}

/** If true, the script must yield, and gets its next slice when another lock has been released. */
export function awaitsLock(
  { atomic, engine, suspensions }: Waiter,
  call: Call,
  command: Command,
): boolean {
  if (!command.mayGrow || !suspensions.hasOthers(atomic) || !atomic.budget.hasWritten) return false;
  if (atomic.abortedWith !== undefined || !atomic.canPause(call)) return false;
  call.domain = call.session.domain;
  const isShort = engine.allocator.lacksForLocks(call.domain, needOf(call, command) + MARGIN_BYTES);
  return isShort && suspensions.awaitOthers(atomic);
}

/** Unlike `growthOf`, this includes what a command reserves by itself. */
function needOf(call: Call, command: Command): number {
  let bytes = growthOf(call, command);
  if (!command.reservesExtra && command.spec.storesResult !== true) return bytes;
  const keys = command.keysOf(call);
  for (let key = 0; key < keys.count; key++) bytes += sizeAt(call, keys.at(key));
  return 2 * bytes + bytesOfArguments(call.ends[call.count - 1] - call.starts[0], call.count);
}
