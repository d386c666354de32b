/** Keys of every type, and a description of them that changes if any value or TTL does. */
import { createHash } from 'node:crypto';
import { elementsOf, type WireClient } from './wire-client.ts';

const DATABASES = ['5', '0'];
/** Sizes below and above the limits for compact encodings and for chunked transfer. */
const SIZES = [1, 7, 150, 2311];

const LIBRARY = "#!lua name=sample\nredis.register_function('answer', function() return 42 end)";

function requestsFor(size: number, database: string): string[][] {
  const names = Array.from({ length: size }, (_, at) => `element:${database}:${at}`);
  const key = (type: string): string => `${type}:${size}`;
  const stream = key('stream');
  return [
    ['SET', key('string'), names.join('\u00ff\0')],
    ['SET', key('number'), `${size}`, 'EX', '7200'],
    ['RPUSH', key('list'), ...names],
    ['SADD', key('set'), ...names],
    ['SADD', key('integers'), ...names.map((_, at) => `${at}`)],
    ['ZADD', key('zset'), 'inf', 'last', ...names.flatMap((name, at) => [`${at / 3}`, name])],
    ['HSET', key('hash'), 'kept', '', ...names.flatMap((name) => [name, name])],
    ['HEXPIRE', key('hash'), '7200', 'FIELDS', '1', names[size >> 1]],
    ...names.map((name, at) => ['XADD', stream, `${at + 1}-1`, 'name', name]),
    ['XGROUP', 'CREATE', stream, 'workers', '0'],
    ['XGROUP', 'CREATE', stream, 'idle', '$'],
    [
      'XREADGROUP',
      'GROUP',
      'workers',
      'one',
      'COUNT',
      `${1 + (size >> 1)}`,
      'STREAMS',
      stream,
      '>',
    ],
    ['XGROUP', 'CREATECONSUMER', stream, 'workers', 'two'],
    ['XDEL', stream, '1-1'],
    ['EXPIRE', key('list'), '7200'],
    ['EXPIRE', key('zset'), '7200'],
  ];
}

export async function writeSampleData(client: WireClient): Promise<void> {
  await client.ask('FUNCTION', 'LOAD', LIBRARY);
  for (const database of DATABASES) {
    const requests = SIZES.flatMap((size) => requestsFor(size, database));
    const replies = await client.exchange([['SELECT', database], ['SET', '', ''], ...requests]);
    const refusal = replies.map(String).find((reply) => reply.startsWith('-'));
    if (refusal !== undefined) throw new Error(`writing the data failed: ${refusal}`);
  }
}

const textsOf = (reply: Buffer): string[] =>
  elementsOf(reply).map((element) => String(element).split('\r\n')[1]);

async function readOf(client: WireClient, key: string, type: string): Promise<string[][]> {
  if (type === 'string') return [['GET', key]];
  if (type === 'list') return [['LRANGE', key, '0', '-1']];
  if (type === 'zset') return [['ZRANGE', key, '0', '-1', 'WITHSCORES']];
  if (type === 'stream') return [['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0']];
  if (type === 'set') return [['SORT_RO', key, 'ALPHA']];
  const fields = textsOf(await client.ask('HKEYS', key)).toSorted();
  return [
    ['HMGET', key, ...fields],
    ['HPEXPIRETIME', key, 'FIELDS', `${fields.length}`, ...fields],
  ];
}

/** One line for each key. */
export async function describeSampleData(client: WireClient): Promise<string[]> {
  const lines: string[] = [];
  for (const database of DATABASES) {
    await client.ask('SELECT', database);
    for (const key of textsOf(await client.ask('KEYS', '*')).toSorted()) {
      const type = String(await client.ask('TYPE', key)).slice(1, -2);
      const [expiry, encoding, ...content] = await client.exchange([
        ['PEXPIRETIME', key],
        ['OBJECT', 'ENCODING', key],
        ...(await readOf(client, key, type)),
      ]);
      if (String(content[0]).startsWith('-')) throw new Error(`${key}: ${String(content[0])}`);
      const digest = createHash('sha1').update(Buffer.concat(content)).digest('hex');
      lines.push([database, key, type, expiry, encoding, digest].join(' ').replaceAll('\r\n', ''));
    }
  }
  return lines;
}
