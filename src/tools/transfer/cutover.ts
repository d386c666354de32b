/** The checks at the end of a live copy, when the writers have stopped. */
import { CachectlError } from '../../model/index.ts';
import { ReplyError } from '../../base/resp/index.ts';
import {
  absentKeys,
  migrationsFrom,
  scan,
  volatileKeys,
  type ChangeFeed,
  type Server,
} from './servers/index.ts';
import type { ServerSource } from './sources/index.ts';
import { keyText, type Tally } from './tally.ts';
import type { Target } from './target.ts';

/** Redis counts expired keys until it removes them: up to this share of the keys with a TTL. */
const UNREAPED_SHARE = 0.25;
/** The two sides do not remove an expired key at the same moment. */
const EXPIRING_SHARE = 0.01;

/** Marks for a rescan the slots whose changes the feed may have missed. */
export async function noteUnheardSlots(server: Server, feed: ChangeFeed): Promise<void> {
  if (!feed.isComplete) server.changes.noteAll();
  for (const node of server.primaries) {
    const migrations = await migrationsFrom(server, node);
    if (migrations instanceof ReplyError) server.distrust(node);
    // An importing node has no feed until it owns a slot.
    else for (const { slots } of migrations) server.changes.noteAll((slot) => slots[slot] === 1);
  }
}

/** How many keys the target seems to lack, and to have in excess. */
export async function compareCounts(
  source: ServerSource,
  target: Target,
): Promise<{ missing: number; extra: number }> {
  // The target first: a key that expires between the two counts is then not missing.
  const found = await target.countSelected(source);
  const expected = await source.countSelected();
  let [missing, extra] = [0, 0];
  for (const database of new Set([...found.keys(), ...expected.keys()])) {
    const volatile = source.selection.hasPatterns
      ? 0
      : volatileKeys(source.infos.values(), database);
    const difference = (found.get(database) ?? 0) - (expected.get(database) ?? 0);
    missing += Math.max(0, -difference - volatile * UNREAPED_SHARE);
    extra += Math.max(0, difference - volatile * EXPIRING_SHARE);
  }
  return { missing: target.hasEvicted ? 0 : missing, extra };
}

/**
 * Fails if the target lacks a key that was copied. Counts are too rough to prove that.
 *
 * @param unchanged filters keys to those that have not changed since they were copied
 */
export async function requireAllKeys(
  source: ServerSource,
  { server }: Target,
  { skipped }: Tally,
  unchanged: (keys: Buffer[]) => Promise<Buffer[]>,
): Promise<void> {
  for (const database of source.keys.keys()) {
    for await (const page of scan(source.server, database)) {
      const copied = source.selection.filter(page).filter((key) => !skipped.has(database, key));
      const absent = await absentKeys(server, database, copied);
      if (absent.length === 0) continue;
      const expired = new Set(await source.lacks(database, absent));
      const lost = (await unchanged(absent.filter((key) => !expired.has(key)))).at(0);
      if (lost === undefined) continue;
      const message = `${server.name} still lacks keys after all were copied again, such as ${keyText(lost)}`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: 'Check that no other client deletes keys there, and that the clocks of both sides agree. --verify lists the keys.',
      });
    }
  }
}
