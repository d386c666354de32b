/** Which elements a key may have after some of a transaction's commands: see `result-sizes.ts`. */
import { TYPE, type Domain } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { bytesOfArguments } from './growth.ts';
import { STEP_ITEMS, type Work } from './work.ts';

/** A key as it is before the transaction. Its name is `source[start, end)`. */
interface Origin {
  readonly domain: Domain;
  readonly source: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly bytes: number;
  /** Set once its elements have been looked at. */
  elementBytesMax?: number;
}

/** Bounds on some elements: all of them, and the largest. */
export interface Elements {
  readonly bytes: number;
  readonly elementBytesMax: number;
}

export interface Content {
  /** The key that its other elements come from: itself, unless it was renamed or copied. */
  origin: Origin;
  /** The elements that are not in `origin`, or not in the same place. */
  changed: Elements;
  /** Set by any write that may remove an element, since that may be the last. */
  mayBeMissing: boolean;
  /** Whether a range of unknown size has been counted as all of its present elements. */
  isCountedWhole: boolean;
}

export const NO_ELEMENTS: Elements = { bytes: 0, elementBytesMax: 0 };

export const joined = (one: Elements, other: Elements): Elements => ({
  bytes: one.bytes + other.bytes,
  elementBytesMax: Math.max(one.elementBytesMax, other.elementBytesMax),
});

/** The elements that a write names after its key. */
export function elementsIn({ starts, ends, count }: Call): Elements {
  let lengthMax = 0;
  for (let at = 2; at < count; at++) lengthMax = Math.max(lengthMax, ends[at] - starts[at]);
  const bytes = bytesOfArguments(ends[count - 1] - ends[1], (count - 2) / 4);
  return { bytes, elementBytesMax: bytesOfArguments(lengthMax, 1) };
}

/**
 * All its elements.
 *
 * @param pause yields, and keeps the request in `call`. Without it, the origin counts as one element.
 */
export function* elementsOf(
  call: Call,
  { origin, changed }: Content,
  pause?: () => Work,
): Work<Elements> {
  if (pause !== undefined) origin.elementBytesMax ??= yield* largestIn(call, origin, pause);
  const { bytes, elementBytesMax = bytes } = origin;
  return joined(changed, { bytes, elementBytesMax });
}

function* largestIn(
  call: Call,
  { domain, source, start, end, bytes }: Origin,
  pause: () => Work,
): Work<number> {
  let lengthMax = 0;
  for (let rank = 0; ; rank += STEP_ITEMS, yield* pause()) {
    const { arena, collections } = call.engine;
    const ref = call.engine.pin(domain, source, start, end - start);
    if (ref === 0 || !arena.isCollection(ref)) return bytes;
    const type = collections.typeOf(ref);
    if (type === TYPE.hash || type === TYPE.stream) return bytes;
    const collection = collections.of(type);
    collection.open(ref);
    collection.walk(
      rank,
      STEP_ITEMS,
      1,
      () => (lengthMax = Math.max(lengthMax, collection.nameLength)),
    );
    if (rank + STEP_ITEMS >= collection.count) return bytesOfArguments(lengthMax, 1);
  }
}
