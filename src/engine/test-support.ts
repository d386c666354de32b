/** Shared helpers of the engine's tests. */
import type { Random } from '../base/runtime/index.ts';
import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';

/** A seeded generator, which is the engine's only source of randomness. */
export function sequence(seed: number): Random {
  let state = seed | 0;
  const uint32 = (): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    return (state ^ (state >>> 15)) >>> 0;
  };
  return { uint32, bytes: (length) => Uint8Array.from({ length }, () => uint32() & 255) };
}

/** 0 if many draws find no unexpired record. */
export function randomRecord(engine: Engine, domain: Domain): number {
  for (let left = 1000; left > 0; left--) {
    const ref = engine.drawRecord(domain);
    if (ref !== 0) return ref;
  }
  return 0;
}

/** Sets a string, by default without an expiry. @returns whether it was stored */
export function store(
  engine: Engine,
  domain: Domain,
  key: string | Buffer,
  value: Uint8Array,
  deadlineMs = 0,
): boolean {
  const bytes = Buffer.from(key);
  return engine.set(domain, bytes, 0, bytes.length, value, 0, value.length, deadlineMs) !== 0;
}
