/**
 * Marks a shard's replica records as outdated during a full sync. Each is kept until its
 * replacement arrives, or until it is known to have none. The marks are meaningful only during the
 * sync, once all of the shard's records have been marked.
 *
 * Replica records are in no eviction queue, so the mark uses the queue bits. Records left from when
 * this node was the shard's primary are first converted to replica records.
 */
import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';

const OUTDATED = 1;

export function markOutdated({ arena }: Engine, domain: Domain, ref: number): void {
  domain.policy.disown?.(ref);
  arena.setQueue(ref, OUTDATED);
}

export function isOutdated({ arena }: Engine, ref: number): boolean {
  return arena.isCopy(ref) && arena.queue(ref) === OUTDATED;
}

/** Clears the mark of a record that the sync has sent again. */
export function markRenewed(engine: Engine, ref: number): void {
  if (isOutdated(engine, ref)) engine.arena.setQueue(ref, 0);
}
