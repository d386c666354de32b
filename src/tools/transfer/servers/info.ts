/** Reads and parses `INFO`. */
import { CachectlError, formatAddress } from '../../../model/index.ts';
import { ReplyError, replyText, type Reply } from '../../../base/resp/index.ts';
import type { DatabaseMap } from '../selection.ts';
import { indexesBelow } from './batch.ts';
import { isTransient } from './retry.ts';
import type { Server } from './server.ts';

export type Info = ReadonlyMap<string, string>;

const LOADING = new ReplyError('LOADING it is still loading its data');
/** A synthetic field that holds the reason why the keys could not be counted. */
const UNCOUNTED = 'keys uncounted';
const DATABASES_MAX = 1024;

const isDatabase = (field: string): boolean => /^db\d+$/.test(field);

export function infoOf(reply: Reply): Info {
  const fields = (replyText(reply) ?? '').matchAll(/^([^#:\s]+):(.*)$/gm);
  return new Map([...fields].map(([, name, value]) => [name, value]));
}

/** `standalone`, `cluster` or `sentinel`. */
export const modeOf = (info: Info): string | undefined =>
  info.get('redis_mode') ?? info.get('server_mode');

/**
 * `INFO` of each primary, by its address, with command statistics if the server has them. It waits for a
 * server that is loading, whose counts are incomplete, and updates the server's `ReadBudget`.
 */
export async function readInfos(server: Server): Promise<Map<string, Info>> {
  const retry = server.retry();
  for (let loadedBytes = 0; ;) {
    const infos = await readOnce(server);
    if (sumOf(infos.values(), 'loading') === 0) {
      server.budget.observe(infos.values());
      return infos;
    }
    const before = loadedBytes;
    loadedBytes = sumOf(infos.values(), 'loading_loaded_bytes');
    if (loadedBytes !== before) retry.progressed();
    await retry.after(LOADING);
  }
}

async function readOnce(server: Server): Promise<Map<string, Info>> {
  const [general, commands] = await Promise.all([
    server.askAll('INFO'),
    server.askAll('INFO', 'commandstats', ...(server.isCachectl ? ['dataset'] : [])),
  ]);
  const infos = new Map<string, Info>();
  for (const [node, reply] of general) {
    if (reply instanceof ReplyError) throw server.errorOf(reply);
    const own = infoOf(reply);
    const info = renumbered(own, server.endpoint.databases);
    const hasSection = /^# Keyspace/im.test(replyText(reply) ?? '');
    // cachectl leaves the section empty for a user who may not count keys.
    const hasCounts = [...own.keys()].some(isDatabase) || (hasSection && !server.isCachectl);
    const counts = hasCounts ? [] : await countKeys(server, node, hasSection);
    if (counts === undefined) return readOnce(server);
    infos.set(node, new Map([...info, ...counts, ...infoOf(commands.get(node) ?? null)]));
  }
  return infos;
}

/**
 * Builds the keyspace section from `DBSIZE`. Undefined if the node has failed or is no primary any more.
 *
 * @param isProbablyEmpty if true, stops at the first empty database
 */
async function countKeys(
  server: Server,
  name: string,
  isProbablyEmpty: boolean,
): Promise<Info | undefined> {
  const fields = new Map<string, string>();
  const node = server.primaries.find((it) => formatAddress(it) === name);
  if (node === undefined) return undefined;
  for (const database of server.endpoint.databases?.keys() ?? indexesBelow(DATABASES_MAX)) {
    const reply = await server.ask(node, database, ['DBSIZE']).catch((error: unknown) => {
      const isBeyondLast = /refuses database \d+: ERR/.test(String(error));
      if (isBeyondLast) return undefined;
      throw error;
    });
    if (reply instanceof ReplyError && isTransient(reply)) return undefined;
    if (reply instanceof ReplyError) return fields.set(UNCOUNTED, reply.text);
    if (typeof reply !== 'number' || (isProbablyEmpty && reply === 0)) break;
    if (reply > 0) fields.set(`db${database}`, `keys=${reply}`);
  }
  return fields;
}

/** Fails if the server does not report its key counts: a missing count does not mean zero keys. */
export function requireCounts(server: Server, infos: ReadonlyMap<string, Info>): void {
  const refusal = [...infos.values()].find((info) => info.has(UNCOUNTED))?.get(UNCOUNTED);
  if (refusal === undefined) return;
  const message = `cannot tell which databases of ${server.name} have keys: ${refusal}`;
  throw new CachectlError('ERR_CACHECTL_SERVER', message, {
    hint: `Allow DBSIZE for this user${server.isCachectl ? ', which needs access to all keys (~*)' : ''}.`,
  });
}

/** Keeps only the mapped databases, under the source's numbers. */
function renumbered(info: Info, databases: DatabaseMap | undefined): Info {
  if (databases === undefined) return info;
  const fields = new Map([...info].filter(([name]) => !isDatabase(name)));
  for (const [source, own] of databases) {
    const counts = info.get(`db${own}`);
    if (counts !== undefined) fields.set(`db${source}`, counts);
  }
  return fields;
}

/** Adds up a field. Of a field such as `calls=3,usec=40`, it takes the first number. */
export function sumOf(infos: Iterable<Info>, field: string): number {
  let sum = 0;
  for (const info of infos) sum += Number(/\d+/.exec(info.get(field) ?? '')?.[0] ?? 0);
  return sum;
}

/** It changes whenever cachectl may have lost keys, except by counted evictions. Undefined: unknown. */
export function datasetIdIn(infos: ReadonlyMap<string, Info>): number | undefined {
  const isKnown = [...infos.values()].every((info) => info.has('dataset_id'));
  const id = sumOf(infos.values(), 'dataset_id');
  return isKnown && id > 0 ? id : undefined;
}

/** The number of keys that have a TTL. */
export function volatileKeys(infos: Iterable<Info>, database: number): number {
  let sum = 0;
  for (const info of infos)
    sum += Number(/expires=(\d+)/.exec(info.get(`db${database}`) ?? '')?.[1] ?? 0);
  return sum;
}

/** The number of keys in each database that has any, in ascending order. */
export function keysByDatabase(infos: ReadonlyMap<string, Info>): Map<number, number> {
  const fields = [...infos.values()].flatMap((info) => [...info.keys()]);
  const databases = fields.filter(isDatabase).map((it) => Number(it.slice(2)));
  return new Map(
    databases.toSorted((a, b) => a - b).map((it) => [it, sumOf(infos.values(), `db${it}`)]),
  );
}

export const totalOf = (counts: ReadonlyMap<number, number>): number =>
  [...counts.values()].reduce((sum, count) => sum + count, 0);

/** How much a counter has grown on the nodes that are in both samples. */
export function growthOf(
  before: ReadonlyMap<string, Info>,
  now: ReadonlyMap<string, Info>,
  field: string,
): number {
  let growth = 0;
  for (const [node, info] of now) {
    growth += Math.max(0, sumOf([info], field) - sumOf([before.get(node) ?? info], field));
  }
  return growth;
}

/** The calls of commands that empty or replace a database. cachectl counts those of all tenants. */
export function wipesIn(before: ReadonlyMap<string, Info>, now: ReadonlyMap<string, Info>): number {
  return ['flushall', 'flushdb', 'swapdb'].reduce(
    (sum, command) => sum + growthOf(before, now, `cmdstat_${command}`),
    0,
  );
}
