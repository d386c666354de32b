/** Checks which commands and values each side of a transfer supports. */
import { CachectlError } from '../../model/index.ts';
import { dumpString, type RdbEntry } from '../../base/rdb/index.ts';
import { ReplyError } from '../../base/resp/index.ts';
import { EXPIRING_MS, type Source } from './contracts.ts';
import {
  Batch,
  datasetIdIn,
  isUnavailableCommand,
  sumOf,
  type Request,
  type Server,
} from './servers/index.ts';
import { ServerSource } from './sources/index.ts';
import type { Tally } from './tally.ts';

const CLOCK_SKEW_MS_MAX = 10_000;

/**
 * Fails unless the target executes the commands that a copy needs. Its version is no proof, because
 * commands can be disabled. The probes store nothing: their key does not exist, and their TTL has
 * passed.
 */
export async function requireAbilities(
  source: Source,
  server: Server,
  tally: Tally,
  isLive: boolean,
): Promise<void> {
  const [database = 0] = source.selection.databases?.keys() ?? [];
  const trial = (command: string, ...rest: Request) => refusalOf(server, database, command, rest);
  const refusal =
    (await trial('SET', '', 'PXAT', '1', 'XX')) ?? (isLive ? await trial('DEL') : undefined);
  if (refusal !== undefined) throw incapable(server, refusal);
  const noRestore = await trial('RESTORE', '1', dumpString(Buffer.of(), 0, 0), 'ABSTTL');
  if (noRestore !== undefined) {
    await requireStrings(source, incapable(server, noRestore));
    tally.warnings.add(`${server.name} refuses ${noRestore}. Only strings can be copied`);
  }
  server.warnUnlessYielding(tally.warnings);
  if (source instanceof ServerSource) warnOfClocks(source.server, server, tally);
}

/**
 * Why the target may have the last copy of a key that the source lacks at the start.
 *
 * @param allowsDeletion if true, only a type that the source lacks counts as a reason
 */
export function whyNotHeld(
  source: ServerSource,
  entry: RdbEntry,
  allowsEviction: boolean,
  allowsDeletion: boolean,
): string | undefined {
  const { server, infos, keys, imported } = source;
  const typeReason = whyNotStored(source, entry, undefined);
  if (typeReason !== undefined || allowsDeletion || !server.isCachectl) return typeReason;
  if (!keys.has(entry.database)) return 'in a database that is empty on the source';
  if (!allowsEviction && sumOf(infos.values(), 'evicted_keys') > 0) return 'possibly evicted';
  const nowMs = server.endpoint.runtime.clock.wallUs() / 1000;
  if (entry.deadlineMs !== 0 && entry.deadlineMs <= nowMs + EXPIRING_MS) return undefined;
  if (imported === undefined) return 'this machine has no record that an import has copied it';
  if (!imported.wasCopied(entry.database, entry.keyBytes())) return 'not copied by the last import';
  const datasetId = datasetIdIn(infos);
  if (datasetId === undefined)
    return 'possibly lost: a node or proxy is too old or does not answer';
  return datasetId === imported.datasetId
    ? undefined
    : 'possibly lost in a restart, failover, move or flush since the import';
}

/**
 * Why the source may have refused this value of the target.
 *
 * @param bytesMax a size limit in addition to the source's; `undefined` checks only the type
 */
export function whyNotStored(
  { server, infos }: ServerSource,
  entry: RdbEntry,
  bytesMax: number | undefined,
): string | undefined {
  if (entry.type === 'unsupported') {
    const isUnread = /^too large|^unreadable/.test(entry.description);
    return isUnread ? `the value on the target is ${entry.description}` : entry.description;
  }
  if (entry.type === 'timed hash' && !hasFieldTtls(server)) return 'hash with field TTLs';
  if (bytesMax === undefined) return undefined;
  // A node that does not report its limits may have refused any key.
  const limit = (field: string) =>
    Math.min(...[...infos.values()].map((info) => sumOf([info], field)));
  const fits =
    entry.keyBytes().length <= limit('max_key_size') &&
    entry.size <= Math.min(limit('max_value_size'), bytesMax);
  return fits ? undefined : 'possibly refused for its size';
}

export const reportsLimits = ({ infos }: ServerSource): boolean =>
  [...infos.values()].every((info) => info.has('max_value_size'));

function hasFieldTtls({ isCachectl, info }: Server): boolean {
  const valkey = info.get('valkey_version');
  if (valkey !== undefined) return Number.parseInt(valkey, 10) >= 9;
  return isCachectl || Number.parseFloat(info.get('redis_version') ?? '') >= 7.4;
}

/** Probes a command. Returns its name and error, unless it succeeds or fails only for this key. */
async function refusalOf(
  server: Server,
  database: number,
  command: string,
  rest: Request,
): Promise<string | undefined> {
  const key = Buffer.from(`cachectl-trial-${server.endpoint.runtime.random.uint32()}`);
  const batch = new Batch(database, 256).add(command, key, rest);
  const node = server.ownerOf(batch.slotAt(0)) ?? server.primaries[0];
  const [first] = await server.runOnce(node, batch);
  // Deletions can free memory on a full target, and an ACL user may be limited to some keys.
  if (!(first instanceof ReplyError) || /^OOM|^NOPERM .*\bkeys?\b/.test(first.text))
    return undefined;
  const [reply] = first.code === 'NOPERM' ? [first] : await server.run(batch);
  if (!(reply instanceof ReplyError)) return undefined;
  const isGeneral =
    isUnavailableCommand(reply) || /^NOPERM|syntax|payload version/.test(reply.text);
  return isGeneral ? `${command}: ${reply.text.replace(/,? with args .*/s, '')}` : undefined;
}

function incapable({ name }: Server, refusal: string): CachectlError {
  const code = refusal.includes('NOPERM') ? 'ERR_CACHECTL_AUTH' : 'ERR_CACHECTL_SERVER';
  return new CachectlError(code, `nothing was changed, because ${name} refuses ${refusal}`, {
    hint: 'A target must be cachectl, Valkey, or Redis 7.0 or later, and allow SET, RESTORE and DEL.',
  });
}

async function requireStrings(source: Source, error: CachectlError): Promise<void> {
  const sink = {
    put({ type }: RdbEntry): void {
      if (type !== 'string' && type !== 'unsupported') throw error;
    },
    remove(): void {},
    backPressure(): undefined {},
    async flush(): Promise<void> {},
  };
  for await (const _ of source.read(sink)) await sink.flush();
}

/** TTLs are copied as absolute times. */
function warnOfClocks(source: Server, target: Server, { warnings }: Tally): void {
  const aheadMs = target.clockOffsetMs - source.clockOffsetMs;
  if (!(Math.abs(aheadMs) > CLOCK_SKEW_MS_MAX)) return;
  const seconds = Math.round(Math.abs(aheadMs) / 1000);
  warnings.add(
    `the clocks of the two sides differ, so keys expire ${seconds} s too ${aheadMs > 0 ? 'early' : 'late'} on the target`,
  );
}
