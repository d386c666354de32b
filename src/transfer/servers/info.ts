/** Replies to `INFO`. */
import { ReplyError, replyText, type Reply } from '../../resp/index.ts';
import type { DatabaseMap } from '../selection.ts';
import type { Server } from './server.ts';

export type Info = ReadonlyMap<string, string>;

export function infoOf(reply: Reply): Info {
  const fields = (replyText(reply) ?? '').matchAll(/^([^#:\s]+):(.*)$/gm);
  return new Map([...fields].map(([, name, value]) => [name, value]));
}

/** `INFO` of each primary, by its address. Command statistics are included if the server has them. */
export async function readInfos(server: Server): Promise<Map<string, Info>> {
  const [general, commands] = await Promise.all([
    server.askAll('INFO'),
    server.isCachectl ? undefined : server.askAll('INFO', 'commandstats'),
  ]);
  const infos = new Map<string, Info>();
  for (const [node, reply] of general) {
    if (reply instanceof ReplyError) throw server.errorOf(reply);
    const info = renumbered(infoOf(reply), server.endpoint.databases);
    infos.set(node, new Map([...info, ...infoOf(commands?.get(node) ?? null)]));
  }
  return infos;
}

/** With only the mapped databases, under the source's numbers. */
function renumbered(info: Info, databases: DatabaseMap | undefined): Info {
  if (databases === undefined) return info;
  const fields = new Map([...info].filter(([name]) => !/^db\d+$/.test(name)));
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
  const databases = fields.filter((name) => /^db\d+$/.test(name)).map((it) => Number(it.slice(2)));
  return new Map(
    databases.toSorted((a, b) => a - b).map((it) => [it, sumOf(infos.values(), `db${it}`)]),
  );
}
