/**
 * Detects that a source has restarted, was flushed, or is a stale replica. Its keys are then no longer those that the user
 * meant to move, and following it would empty the target too.
 */
import { CachectlError } from '../../cluster/index.ts';
import { keysByDatabase, sumOf, type Info } from '../servers/index.ts';

const WIPING_COMMANDS = ['flushall', 'flushdb', 'swapdb'];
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
  readonly covers: (database: number) => boolean;
}

/** @throws {CachectlError} */
export function guardSource(name: string, observation: Observation): void {
  for (const info of observation.now.values()) {
    if (info.get('role') !== 'slave' || info.get('master_link_status') === 'up') continue;
    const message = `${name} is a replica that is not in sync with its primary`;
    throw new CachectlError('ERR_CACHECTL_FAILED', message, {
      hint: 'Use the primary, or wait for master_link_status:up. To copy the replica as it is, promote it with REPLICAOF NO ONE.',
    });
  }
  const event = eventIn(observation);
  if (event === undefined) return;
  throw new CachectlError('ERR_CACHECTL_FAILED', `${name} ${event}`, {
    hint: 'The target keeps what was copied. If the source has the right data, run the command again.',
  });
}

function eventIn({ before, now, wasInvalidated, covers }: Observation): string | undefined {
  for (const [node, info] of now) {
    const old = before.get(node);
    if (old === undefined) continue;
    const growth = (field: string): number => sumOf([info], field) - sumOf([old], field);
    const isOther = ['run_id', 'process_id'].some((field) => info.get(field) !== old.get(field));
    if (isOther || growth('uptime_in_seconds') < -1) return `has restarted (node ${node})`;
    const command = WIPING_COMMANDS.find((it) => growth(`cmdstat_${it}`) > 0);
    if (command !== undefined) return `has executed ${command.toUpperCase()}`;
  }
  const hasStatistics = [...now.values()].some((info) => info.has('cmdstat_info'));
  // While a primary is being replaced, its keys are not counted.
  const hasAllNodes = [...before.keys()].every((node) => now.has(node));
  if ((hasStatistics && !wasInvalidated) || !hasAllNodes) return undefined;
  const keys = keysByDatabase(now);
  for (const [database, count] of keysByDatabase(before)) {
    const hasShrunk = covers(database) && (keys.get(database) ?? 0) < count * FLUSHED_SHARE;
    if (hasShrunk && (wasInvalidated || count >= FLUSHED_KEYS_MIN)) {
      return `was flushed (database ${database})`;
    }
  }
  return undefined;
}
