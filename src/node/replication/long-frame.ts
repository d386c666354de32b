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
 * A run of any length first waits for suspended work that reads one of its namespaces in the shard.
 * Later frames wait behind it.
 */
import type { Domain } from '../../engine/index.ts';
import { EffectReader } from './effects.ts';
import type { FollowerHost } from './follower-host.ts';
import type { HeldShard } from './held-shard.ts';
import type { Steps } from './paced-frames.ts';
import { LongBlock, PIECE_BYTES } from './long-block.ts';

const STEP_BYTES = 8 * 1024;

const reader = new EffectReader();

/** Applies the effects and advances the position; false if they are invalid, and none is applied. */
export function* applyInSteps(
  host: FollowerHost,
  held: HeldShard,
  effects: Uint8Array,
): Steps<boolean> {
  const { length } = effects;
  const namespaces = new Set<number>();
  for (let at = 0; at < length;) {
    const end = endOfStep(effects, at, namespaces);
    if (end === -1 || !host.isValid(held, effects, at, end)) return false;
    at = end;
    yield;
  }
  // The members cannot change meanwhile: such a map first finishes the frame.
  const block = held.isWatched ? yield* copyOf(effects) : undefined;
  yield* awaitReaders(host, held, namespaces);
  held.halfApplied = domainsOf(host, namespaces);
  try {
    for (let at = 0; at < length;) {
      yield;
      host.begin();
      const end = endOfStep(effects, at);
      const isStored = end - at > PIECE_BYTES && (yield* host.storeInSteps(held, effects, at));
      if (!isStored && !host.apply(held, effects, at, end)) held.lack();
      at = end;
    }
  } finally {
    held.halfApplied = undefined;
  }
  if (block === undefined) held.backlog.skip(length);
  else held.backlog.appendBlock(block);
  return true;
}

/** The numbers of the namespaces in a short run of effects. */
export function namespacesIn(effects: Uint8Array): Set<number> {
  const namespaces = new Set<number>();
  for (let at = 0; at !== -1 && at < effects.length;) at = endOfStep(effects, at, namespaces);
  return namespaces;
}

/** Waits until no suspended work reads the namespaces with these numbers in the shard. */
export function* awaitReaders(host: FollowerHost, { id }: HeldShard, of: Set<number>): Steps<void> {
  const domains = domainsOf(host, of);
  while (host.rules.awaitsReaders() && host.readers?.isRead(id, domains) === true) yield 'waiting';
}

const domainsOf = (host: FollowerHost, namespaces: Set<number>): Set<Domain | undefined> =>
  new Set([...namespaces].map((namespace) => host.domainOf(namespace)));

function* copyOf(effects: Uint8Array): Generator<undefined, LongBlock> {
  const block = new LongBlock();
  while (block.length < effects.length) {
    block.append(effects, block.length, Math.min(effects.length, block.length + PIECE_BYTES));
    yield;
  }
  return block;
}

/** The end of the step that begins at `start`; -1 if it is malformed. A long effect is a step. */
function endOfStep(effects: Uint8Array, start: number, namespaces?: Set<number>): number {
  let at = start;
  while (at < effects.length && at - start < STEP_BYTES) {
    const next = reader.next(effects, at, effects.length);
    if (next === -1) return -1;
    if (at > start && next - at > STEP_BYTES) break;
    namespaces?.add(reader.namespace);
    at = next;
  }
  return at;
}
