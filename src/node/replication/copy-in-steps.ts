/** A follower copies a collection in steps, as its primary has done. */
import { JournalReader, type Domain, type Engine } from '../../engine/index.ts';
import { PIECE_BYTES } from './long-block.ts';

const RECORD_BYTES = 4096;

/**
 * Nothing of the same stream may be applied meanwhile.
 *
 * @param edit names the source
 * @returns the new record; 0 if the source is missing, memory is short or the domain was removed
 */
export function* copyInSteps(
  engine: Engine,
  domain: Domain,
  key: Uint8Array,
  edit: Uint8Array,
  deadlineMs: number,
): Generator<undefined, number> {
  const { arena, collections } = engine;
  const source = new JournalReader();
  source.begin(edit, 0, edit.length);
  const find = (): number => engine.findCopy(domain, edit, source.nameStart, source.nameLength);
  const hasRoom = (): boolean =>
    asReplica(engine, () => engine.reserveParts(domain, PIECE_BYTES) && find() !== 0);
  if (!source.next() || find() === 0 || !arena.isCollection(find())) return 0;
  if (!hasRoom()) return 0;
  let ref = 0;
  function* copy(): Generator<undefined, void> {
    const trees = yield* collections.copyParts(find());
    asReplica(engine, () => {
      if (engine.reserve(domain, key.length, RECORD_BYTES))
        ref = collections.copyRecord(domain, find(), key, 0, key.length);
      if (ref === 0) return trees.drop();
      collections.attach(domain, ref, trees);
      engine.setDeadline(domain, ref, deadlineMs);
    });
  }
  // Parts without a record would count as this node's own data, and cause evictions.
  let [counted, bytesBefore] = [0, arena.bytesLive];
  try {
    for (const _ of copy()) {
      counted += arena.bytesLive - bytesBefore;
      arena.bytesOfKeptCopies += arena.bytesLive - bytesBefore;
      yield;
      if (domain.isLeaving || !hasRoom()) break;
      bytesBefore = arena.bytesLive;
    }
  } finally {
    arena.bytesOfKeptCopies -= counted;
  }
  return ref;
}

function asReplica<Result>(engine: Engine, act: () => Result): Result {
  engine.isApplying = true;
  try {
    return act();
  } finally {
    engine.isApplying = false;
  }
}
