/** Counts the selected keys of a server. With patterns, that takes a scan of all key names. */
import type { Selection } from '../selection.ts';
import { scan } from './scan.ts';
import type { Server } from './server.ts';

/**
 * Approximate, because a scan can repeat a key. Databases without a selected key are omitted.
 *
 * @param totals the number of keys in each selected database, by `INFO`
 */
export async function countSelected(
  server: Server,
  totals: ReadonlyMap<number, number>,
  selection: Selection,
): Promise<ReadonlyMap<number, number>> {
  if (!selection.hasPatterns) return totals;
  const counts = new Map<number, number>();
  for (const database of totals.keys()) {
    let count = 0;
    for await (const keys of scan(server, database)) count += selection.filter(keys).length;
    if (count > 0) counts.set(database, count);
  }
  return counts;
}
