/**
 * A follower verifies and applies a long run of effects in steps, and serves its clients in between.
 * The run may be one transaction, so the shard must never be seen half changed:
 *
 * - Nothing is applied until the whole frame has arrived, and all its effects are known to be valid.
 * - It serves no replica reads of the run's namespaces meanwhile: see `HeldShard.halfApplied`.
 * - Its position advances only at the end.
 * - A failover's seal, a lost connection or a map that changes the shard first applies the rest at
 *   once. The node sends busy notices meanwhile.
 *
 * A run of any length leaves alone the namespaces that suspended work reads in the shard: see
 * `deferred-effects.ts`. If it cannot, it waits for that work, and later frames wait behind it.
 */
import type { Domain } from '../../engine/index.ts';
import { endOfStep, isLongRun } from './effects.ts';
import type { FollowerHost } from './follower-host.ts';
import type { HeldShard } from './held-shard.ts';
import type { Steps } from './paced-frames.ts';
import { LongBlock, PIECE_BYTES } from './long-block.ts';

/** Applies the effects and advances the position; false if they are invalid, and none is applied. */
export function* applyInSteps(
  host: FollowerHost,
  held: HeldShard,
  run: Uint8Array,
  onLacking: (held: HeldShard) => void,
): Steps<boolean> {
  const isLong = isLongRun(run, 0, run.length);
  const namespaces = new Set<number>();
  for (let at = 0; at < run.length;) {
    const end = endOfStep(run, at, namespaces);
    if (end === -1 || !host.isValid(held, run, at, end)) return false;
    at = end;
    if (isLong) yield;
  }
  // The members cannot change meanwhile: such a map first finishes the frame.
  const block = run.length > PIECE_BYTES && held.isWatched ? yield* copyOf(run) : undefined;
  const domains = new Set([...namespaces].map((namespace) => host.domainOf(namespace)));
  const effects = yield* passReaders(host, held, run, domains, onLacking);
  const wasLacking = held.isLacking;
  held.halfApplied = domains;
  try {
    for (let at = 0; at < effects.length;) {
      if (isLong) yield;
      host.begin();
      const end = isLong ? endOfStep(effects, at) : effects.length;
      const isStored = isLong && (yield* host.storeInSteps(held, effects, at));
      // It would prefetch keys beyond the step, in vain.
      if (!isStored && !host.apply(held, effects.subarray(0, end), at, end)) held.lack();
      at = end;
    }
  } finally {
    held.halfApplied = undefined;
  }
  if (block !== undefined) held.backlog.appendBlock(block);
  else if (held.isWatched) held.backlog.appendFrom(run, 0, run.length);
  else held.backlog.skip(run.length);
  if (held.isLacking && !wasLacking) onLacking(held);
  return true;
}

/** Returns the effects that are not deferred, once no suspended work reads them, and leaves their `domains`. */
function* passReaders(
  { rules, readers, deferred, begin }: FollowerHost,
  held: HeldShard,
  run: Uint8Array,
  domains: Set<Domain | undefined>,
  onLacking: (held: HeldShard) => void,
): Steps<Uint8Array> {
  if (readers === undefined || !rules.awaitsReaders()) return run;
  const read = new Set(readers.domainsRead(held.id).filter((domain) => domains.has(domain)));
  if (read.size === 0) return run;
  begin();
  const others = deferred.take(held, run, read, onLacking);
  if (others !== undefined) {
    for (const domain of read) domains.delete(domain);
    return others;
  }
  held.comingTo = domains;
  try {
    while (readers.isRead(held.id, domains)) yield 'waiting';
  } finally {
    held.comingTo = undefined;
  }
  return run;
}

function* copyOf(effects: Uint8Array): Generator<undefined, LongBlock> {
  const block = new LongBlock();
  while (block.length < effects.length) {
    block.append(effects, block.length, Math.min(effects.length, block.length + PIECE_BYTES));
    yield;
  }
  return block;
}
