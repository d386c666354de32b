/** Checks and counts the keys of a server. Counting with patterns scans all key names. */
import { ReplyError } from '../../../base/resp/index.ts';
import type { Selection } from '../selection.ts';
import { Batch } from './batch.ts';
import { scan } from './scan.ts';
import type { Server } from './server.ts';

const EXISTS = Batch.head('EXISTS', 0);

/** The given keys that do not exist on the server. */
export async function absentKeys(
  server: Server,
  database: number,
  keys: readonly Buffer[],
): Promise<Buffer[]> {
  const batch = new Batch(database);
  for (const key of keys) batch.begin(EXISTS, key);
  const replies = await server.run(batch);
  const error = replies.find((reply) => reply instanceof ReplyError);
  if (error !== undefined) throw server.errorOf(error);
  return keys.filter((_, at) => replies[at] === 0);
}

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
