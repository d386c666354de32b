/** Finds the repetitions among a request's keys. */
import { HashIndex, type KeyHash } from '../../engine/index.ts';
import type { Arguments } from './request.ts';

/** Returns a function that indexes an argument, and returns the first indexed one with its bytes. */
export function firstMentions(
  request: Arguments,
  hash: KeyHash,
  index = new HashIndex(request.count),
): (at: number) => number {
  return (at) => {
    const code = hash.of(request.bytes, request.starts[at], request.length(at));
    return index.findOrAdd(code, at, (other) => request.isSameKey(at, other)) ?? at;
  };
}
