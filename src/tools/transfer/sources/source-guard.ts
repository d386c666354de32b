/**
 * Decides from two samples of `INFO` whether a source still has the data that the user meant to
 * move. After a restart or a flush it certainly does not. After a failover it may not.
 */
import { CachectlError } from '../../../model/index.ts';
import type { Selection } from '../selection.ts';
import { growthOf, keysByDatabase, sumOf, type Info } from '../servers/index.ts';

/** A database that shrinks to this share during a flush or swap is taken to be the one affected. */
const HIT_SHARE = 0.5;
/** Without command statistics, a database that shrinks to this share in one step counts as flushed. */
const FLUSHED_SHARE = 0.1;
/** Without an invalidation of all keys either, it must have had this many. */
const FLUSHED_KEYS_MIN = 1000;

type Infos = ReadonlyMap<string, Info>;

export interface Observation {
  readonly before: Infos;
  readonly now: Infos;
  /** Whether the change feed has invalidated all keys in between. */
  readonly wasInvalidated: boolean;
  readonly selection: Selection;
}

/** @throws {CachectlError} if the source has restarted, or a selected database was flushed or swapped */
export function guardSource(name: string, observation: Observation): void {
  const event = restartIn(observation) ?? wipeIn(observation);
  if (event === undefined) return;
  throw new CachectlError('ERR_CACHECTL_FAILED', `${name} ${event}`, {
    hint: 'The target keeps what was copied. If the source has the right data, run the command again.',
  });
}

/** A primary that is gone, unless its successor is known to have all writes that it had reported. */
export function lostPrimaryIn({ before, now }: Observation): string | undefined {
  const lost = [...before].find(
    ([node, old]) => !now.has(node) && ![...now.values()].some((info) => continues(info, old)),
  );
  return lost?.[0];
}

/** A promoted replica keeps the replication ID of its former primary, and the offset where it took over. */
function continues(successor: Info, old: Info): boolean {
  const [id, offset] = [old.get('master_replid'), Number(old.get('master_repl_offset'))];
  if (id === undefined) return false;
  if (id === successor.get('master_replid2'))
    return Number(successor.get('second_repl_offset')) > offset;
  return (
    id === successor.get('master_replid') && Number(successor.get('master_repl_offset')) >= offset
  );
}

function restartIn({ before, now }: Observation): string | undefined {
  for (const [node, info] of now) {
    const old = before.get(node) ?? info;
    const isOther = ['run_id', 'process_id'].some((field) => info.get(field) !== old.get(field));
    const isYounger = sumOf([info], 'uptime_in_seconds') < sumOf([old], 'uptime_in_seconds') - 1;
    if (isOther || isYounger)
      return `has restarted, or another server has taken its address (node ${node})`;
  }
  return undefined;
}

function wipeIn({ before, now, wasInvalidated, selection }: Observation): string | undefined {
  // While a primary is being replaced, its keys are not counted.
  const keys = [...before.keys()].every((node) => now.has(node)) ? keysByDatabase(now) : undefined;
  const shrunkTo = (share: number, countMin = 0, expired = 0): number | undefined =>
    [...keysByDatabase(before)].find(
      ([database, count]) =>
        selection.covers(database) &&
        count >= countMin &&
        keys !== undefined &&
        (keys.get(database) ?? 0) + expired < count * share,
    )?.[0];
  const hasStatistics = [...now.values()].some(
    (info) => info.has('cmdstat_info') && info.get('server_name') !== 'cachectl',
  );
  if (hasStatistics) {
    const hasRun = (command: string): boolean => growthOf(before, now, `cmdstat_${command}`) > 0;
    if (hasRun('flushall')) return 'has executed FLUSHALL';
    const expired = growthOf(before, now, 'expired_keys');
    const hit = shrunkTo(HIT_SHARE, 0, expired);
    const command = ['flushdb', 'swapdb'].find((it) => hasRun(it));
    if (command !== undefined && hit !== undefined)
      return `has executed ${command.toUpperCase()} (database ${hit})`;
    if (hasRun('swapdb') && selection.databases === undefined) return 'has executed SWAPDB';
    // In a cluster, the flush of one node can leave most keys of its database.
    if (hasRun('flushdb') && now.size > 1) return 'has executed FLUSHDB (database 0)';
    if (!wasInvalidated) return undefined;
  }
  const database = shrunkTo(FLUSHED_SHARE, wasInvalidated ? 0 : FLUSHED_KEYS_MIN);
  return database === undefined ? undefined : `was flushed (database ${database})`;
}
