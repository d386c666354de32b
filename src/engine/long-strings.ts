/**
 * Stores a long string in steps. Most of the time goes to page faults in the record's fresh memory,
 * one to three milliseconds for each megabyte.
 */
import { copyBytes } from '../base/runtime/index.ts';
import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';

const STEP_BYTES = 256 * 1024;
/** An expiry time in the past, which hides the record while a part of it is uninitialized. */
const LONG_AGO = 1;

interface SetOptions {
  readonly deadlineMs: number;
  /** Whether it is replicated from a primary. */
  readonly isCopy: boolean;
  /** Called once the old value is gone. */
  readonly onBegin?: () => void;
}

/**
 * Like `Engine.set`. Until it ends, nothing may read or write the key. The domain must be locked
 * between the steps, unless the record is a replica's.
 *
 * @returns the record; 0 if out of memory, or if the domain was removed meanwhile
 */
export function* setInSteps(
  engine: Engine,
  domain: Domain,
  key: Uint8Array,
  value: Uint8Array,
  { deadlineMs, isCopy, onBegin }: SetOptions,
): Generator<undefined, number> {
  const { arena } = engine;
  let ref: number;
  engine.isApplying = isCopy;
  try {
    ref = engine.setUninitialized(domain, key, value.length, deadlineMs);
  } finally {
    engine.isApplying = false;
  }
  if (ref === 0) return 0;
  engine.setDeadline(domain, ref, LONG_AGO);
  onBegin?.();
  for (let at = 0; at < value.length && ref !== 0; at += STEP_BYTES) {
    yield;
    ref = domain.isLeaving ? 0 : engine.findCopy(domain, key, 0, key.length);
    const count = Math.min(STEP_BYTES, value.length - at);
    if (ref !== 0) copyBytes(value, at, arena.octets(ref), arena.valueStart(ref) + at, count);
  }
  if (ref !== 0) engine.setDeadline(domain, ref, deadlineMs);
  return ref;
}
