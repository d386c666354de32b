import { copyBytes } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';

/**
 * Copies to a replacement record as much of the value as fits, the expiry time, the eviction queue
 * position and the access bits.
 */
export function inherit(arena: Arena, from: number, to: number): void {
  const length = Math.min(arena.valueLength(from), arena.valueLength(to));
  copyBytes(
    arena.octets(from),
    arena.valueStart(from),
    arena.octets(to),
    arena.valueStart(to),
    length,
  );
  const deadline = arena.deadline(from);
  if (deadline !== 0) arena.setDeadline(to, deadline);
  arena.setOlder(to, arena.older(from));
  arena.setNewer(to, arena.newer(from));
  arena.setQueue(to, arena.queue(from));
  arena.setAccessBits(to, arena.accessBits(from));
}
