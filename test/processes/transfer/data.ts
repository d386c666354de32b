/** Data for transfers, and a view of a server's contents that shares no code with them. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';

export type Words = [command: string, ...rest: Array<string | number | Buffer>];

/** 2100-01-01, so that no key expires during a test. */
export const FAR_MS = 4_102_444_800_000;
const PIPELINE_KEYS = 2000;

type Login = Pick<RedisOptions, 'username' | 'password' | 'tls'>;

export function clientOf(port: number, options: Login = {}): Redis & Disposable {
  const client = new Redis({ ...options, port, host: '127.0.0.1', protocol: 2 });
  client.on('error', () => {});
  return Object.assign(client, { [Symbol.dispose]: () => client.disconnect() });
}

/** Sends commands in one pipeline, and throws the first error. */
export async function send(client: Redis, commands: readonly Words[]): Promise<void> {
  const pipeline = client.pipeline();
  for (const [command, ...rest] of commands) pipeline.call(command, ...rest);
  const error = (await pipeline.exec())?.find(([failure]) => failure !== null)?.[0];
  if (error) throw error;
}

export const COLLECTIONS = ['list', 'set', 'hash', 'zset', 'stream'] as const;

/** Incompressible items of 1,000 bytes. A collection of over about 1,050 is written in chunks. */
export const itemsOf = (count: number): string[] =>
  Array.from({ length: count }, (_, index) =>
    createHash('shake128', { outputLength: 750 }).update(`${index}`).digest('base64'),
  );

export function collectionOf(
  type: (typeof COLLECTIONS)[number],
  key: string,
  items: readonly string[],
): Words[] {
  return items.map((item, index): Words => {
    if (type === 'list') return ['RPUSH', key, item];
    if (type === 'set') return ['SADD', key, item];
    if (type === 'hash') return ['HSET', key, index, item];
    if (type === 'zset') return ['ZADD', key, index, item];
    return ['XADD', key, `${index + 1}-1`, 'item', item];
  });
}

/** One collection of each type, large enough to be written in chunks. */
export const largeCollections = (): Words[] =>
  COLLECTIONS.flatMap((type) => collectionOf(type, `large ${type}`, itemsOf(1300)));

const KINDS = ['string', 'hash', 'counter', 'list', 'text', 'set', 'zset', 'string'] as const;
/** One key in this many is a stream, and another a HyperLogLog. */
const RARE = 50;

function kindOf(index: number) {
  if (index % RARE === 0) return 'stream';
  return index % RARE === 25 ? 'sketch' : KINDS[index % KINDS.length];
}

const keyOf = (index: number): string => `${kindOf(index)}:${index}`;

/** Writes to the key with this number, whether it exists or not. */
function writeOf(index: number, turn: number): Words {
  const key = keyOf(index);
  const kind = kindOf(index);
  if (kind === 'hash') return ['HSET', key, 'name', `user ${index}`, `field ${turn % 5}`, turn];
  if (kind === 'counter') return ['INCRBY', key, index - 1000];
  if (kind === 'list') return ['RPUSH', key, turn, `item ${index}`, ''];
  if (kind === 'set') return ['SADD', key, turn, index % 3 === 0 ? index : `member ${index}`];
  if (kind === 'zset') return ['ZADD', key, turn / 7, `member ${turn % 5}`, '-inf', index];
  if (kind === 'stream') return ['XADD', key, '*', 'event', turn, 'source', index];
  if (kind === 'sketch') return ['PFADD', key, turn, index];
  if (kind === 'text') return ['SET', key, `compressible ${turn} `.repeat(8)];
  return ['SET', key, `${index.toString(36)}-${Math.imul(index + turn, 0x9e37_79b1)}`];
}

/** Writes `count` small keys of all types. A third of them have a TTL, and streams have a group. */
export async function fill(client: Redis, count: number): Promise<void> {
  for (let first = 0; first < count; first += PIPELINE_KEYS) {
    const commands: Words[] = [];
    for (let index = first; index < Math.min(count, first + PIPELINE_KEYS); index++) {
      const key = keyOf(index);
      commands.push(writeOf(index, 0));
      if (index % 3 === 0) commands.push(['PEXPIREAT', key, FAR_MS + index]);
      if (kindOf(index) !== 'stream') continue;
      commands.push(['XGROUP', 'CREATE', key, 'workers', 0]);
      commands.push(['XREADGROUP', 'GROUP', 'workers', 'first', 'STREAMS', key, '>']);
    }
    await send(client, commands);
  }
}

/** Modifies, deletes, creates and expires keys of `fill` until disposed. Only counts errors. */
export function keepWriting(client: Redis, count: number, perSecond: number) {
  const state = { writes: 0, errors: 0, isOn: true };
  const startMs = performance.now();
  const next = (turn: number): Words => {
    const index = (Math.imul(turn, 0x9e37_79b1) >>> 0) % Math.ceil(count * 1.1);
    const key = keyOf(index);
    if (turn % 11 === 0) return ['DEL', key];
    if (turn % 13 === 0) return ['PEXPIREAT', key, FAR_MS + turn];
    if (turn % 17 === 0) return ['PERSIST', key];
    if (turn % 19 === 0) return ['PEXPIRE', key, 1];
    if (kindOf(index) !== 'stream' || turn % 3 !== 0) return writeOf(index, turn);
    return ['XREADGROUP', 'GROUP', 'workers', 'second', 'STREAMS', key, '>'];
  };
  const loop = (async () => {
    while (state.isOn) {
      const due = ((performance.now() - startMs) * perSecond) / 1000 - state.writes;
      const length = Math.min(due, perSecond);
      const commands = Array.from({ length }, () => next(++state.writes));
      await send(client, commands).catch(() => state.errors++);
      await sleep(10);
    }
  })();
  return Object.assign(state, {
    async [Symbol.asyncDispose]() {
      state.isOn = false;
      await loop;
    },
  });
}

type Text = string | Text[];

const textOf = (reply: unknown): Text =>
  Array.isArray(reply)
    ? reply.map((item) => textOf(item))
    : Buffer.isBuffer(reply)
      ? reply.toString('latin1')
      : JSON.stringify(reply);

const listOf = (text: Text): Text[] => (Array.isArray(text) ? text : []);

function pairsOf(text: Text): Array<[string, Text]> {
  const items = listOf(text);
  return items.flatMap((name, at) =>
    at % 2 === 0 ? [[String(name), items[at + 1]] as const] : [],
  );
}

type Ask = (...words: Words) => Promise<Text>;

async function valueOf(ask: Ask, key: Buffer, type: Text): Promise<unknown> {
  if (type === 'string') return ask('GET', key);
  if (type === 'list') return ask('LRANGE', key, 0, -1);
  if (type === 'set')
    return listOf(await ask('SMEMBERS', key))
      .map(String)
      .toSorted();
  if (type === 'zset') {
    const pairs = pairsOf(await ask('ZRANGE', key, 0, -1, 'WITHSCORES'));
    return pairs.map(([name, score]) => [
      name,
      Number(String(score).replace('inf', 'Infinity')) + 0,
    ]);
  }
  if (type === 'hash') {
    const fields = pairsOf(await ask('HGETALL', key)).toSorted(([a], [b]) => (a < b ? -1 : 1));
    const names = fields.map(([name]) => Buffer.from(name, 'latin1'));
    // Redis 7.0 has no field TTLs.
    const deadlines = await ask('HPEXPIRETIME', key, 'FIELDS', names.length, ...names).catch(
      () => [],
    );
    return fields.map((field, at) => [...field, deadlines.at(at) ?? '-1']);
  }
  if (type !== 'stream') return type;
  const groups = listOf(await ask('XINFO', 'GROUPS', key)).map(async (text) => {
    const group = Object.fromEntries(pairsOf(text));
    const name = Buffer.from(String(group['name']), 'latin1');
    const pending = listOf(await ask('XPENDING', key, name, '-', '+', 1e6));
    const withoutIdleTime = pending.map((entry) => listOf(entry).toSpliced(2, 1));
    return [group['name'], group['consumers'], group['last-delivered-id'], withoutIdleTime];
  });
  const info = Object.fromEntries(pairsOf(await ask('XINFO', 'STREAM', key)));
  return [await ask('XRANGE', key, '-', '+'), info['last-generated-id'], await Promise.all(groups)];
}

/** The type, value and expiry time of every key, by database and name. */
export async function contentsOf(port: number) {
  using client = clientOf(port);
  const ask: Ask = async (command, ...rest) => textOf(await client.callBuffer(command, ...rest));
  const contents: Record<string, unknown> = {};
  for (const [, database] of (await client.info('keyspace')).matchAll(/^db(\d+):/gm)) {
    await client.select(database);
    const reading = (await client.keysBuffer('*')).map(async (key) => {
      const type = await ask('TYPE', key);
      const value = [type, await valueOf(ask, key, type), await ask('PEXPIRETIME', key)];
      contents[`${database} ${key.toString('latin1')}`] = value;
    });
    await Promise.all(reading);
  }
  return contents;
}
