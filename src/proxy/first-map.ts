/**
 * Blocks requests that arrive before the first shard map, for as long as others wait for a shard.
 */
import type { Call } from '../node/index.ts';
import { HOLD_MS } from './held-shard.ts';

/** Blocks the client until there is a map. Returns false if its wait has timed out. */
export function waitsForMap(call: Call): boolean {
  const { session } = call;
  if (session.overdue === 'map') return false;
  session.block({ reason: 'map', request: call.keep(), timeoutMs: HOLD_MS });
  return true;
}
