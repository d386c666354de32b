/** Splits batches into portions, to limit concurrent calls. Each call has its own timeout. */
import type { ClientRuntime } from '../base/runtime/index.ts';

export const PORTION_MAX = 1_000;

/** The results, in the order of the items. */
export async function inPortions<Item, Result>(
  items: readonly Item[],
  size: number,
  run: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  if (items.length <= size) return Promise.all(items.map(run));
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += size) {
    for (const result of await Promise.all(items.slice(at, at + size).map(run))) {
      results.push(result);
    }
  }
  return results;
}

/** Like `inPortions`, for local work. Yields to the event loop between portions. */
export async function inPieces<Item, Result>(
  timers: ClientRuntime['timers'],
  items: readonly Item[],
  run: (item: Item) => Promise<Result> | Result,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += PORTION_MAX) {
    if (at > 0) await new Promise<void>((resolve) => timers.defer(resolve));
    for (const result of await Promise.all(items.slice(at, at + PORTION_MAX).map(run))) {
      results.push(result);
    }
  }
  return results;
}
