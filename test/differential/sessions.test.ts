/**
 * The commands that frameworks use to store sessions and cached values in hashes, taken from their
 * sources. They are sent in order to a node and to `redis-server`.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { WireClient, type Request } from '../harness/wire-client.ts';
import { Pair } from './pair.ts';

/** A serialized Java object, which is not valid text. */
const SERIALIZED = Buffer.from('aced0005737200116a6176612e6c616e672e4c6f6e67', 'hex');
const TICKS = '638712345678901234';
const FAR_MS = '4102444800000';
const SESSION = 'spring:session:sessions:7e8383a4';
const EXPIRES = 'spring:session:sessions:expires:7e8383a4';
const MINUTE = 'spring:session:expirations:1766404800000';

const created = (key: string): Request => [
  ...['HMSET', key, 'creationTime', SERIALIZED, 'maxInactiveInterval', SERIALIZED],
  ...['lastAccessedTime', SERIALIZED, 'sessionAttr:user', SERIALIZED],
];

const FLOWS: Readonly<Record<string, readonly Request[]>> = {
  'IDistributedCache of .NET': [
    ['HMGET', 'instance:key', 'absexp', 'sldexp', 'data'],
    [
      ...['HMSET', 'instance:key', 'absexp', '-1', 'sldexp', TICKS],
      ...['data', Buffer.alloc(100_000, 7)],
    ],
    ['EXPIRE', 'instance:key', '1200'],
    ['HMGET', 'instance:key', 'absexp', 'sldexp', 'data'],
    ['EXPIRE', 'instance:key', '1200'],
    ['HMGET', 'instance:key', 'absexp', 'sldexp'],
    ['TTL', 'instance:key'],
    ['DEL', 'instance:key'],
    ['HMGET', 'instance:key', 'absexp', 'sldexp', 'data'],
  ],
  'output cache of .NET, with tags': [
    ['SET', '__MSOCV_page', SERIALIZED, 'EX', '60'],
    ['ZADD', '__MSOCT', 'GT', FAR_MS, 'tag'],
    ['ZADD', '__MSOCT', 'GT', '1', 'tag'],
    ['ZADD', '__MSOCT_tag', FAR_MS, 'page'],
    ['ZSCORE', '__MSOCT', 'tag'],
    ['ZSCAN', '__MSOCT_tag', '0'],
    ['DEL', '__MSOCV_page'],
    ['ZREM', '__MSOCT_tag', 'page'],
    ['ZREMRANGEBYSCORE', '__MSOCT', '-inf', FAR_MS],
    ['EXISTS', '__MSOCT', '__MSOCT_tag'],
  ],
  'Spring Session': [
    created(SESSION),
    ['PEXPIREAT', SESSION, FAR_MS],
    ['EXISTS', SESSION],
    ['RENAME', SESSION, `${SESSION}:2`],
    ['HMSET', `${SESSION}:2`, 'lastAccessedTime', SERIALIZED, 'sessionAttr:user', ''],
    ['PEXPIREAT', `${SESSION}:2`, FAR_MS],
    ['PEXPIRETIME', `${SESSION}:2`],
    ['HGETALL', `${SESSION}:2`],
    ['DEL', `${SESSION}:2`],
    ['HGETALL', `${SESSION}:2`],
  ],
  'Spring Session with an index': [
    ['CONFIG', 'SET', 'notify-keyspace-events', 'Egx'],
    created(SESSION),
    ['SADD', 'spring:session:index:PRINCIPAL_NAME_INDEX_NAME:user', SERIALIZED],
    ['SADD', MINUTE, SERIALIZED],
    ['EXPIRE', MINUTE, '2100'],
    ['APPEND', EXPIRES, ''],
    ['EXPIRE', EXPIRES, '1800'],
    ['EXPIRE', SESSION, '2100'],
    ['PUBLISH', 'spring:session:event:0:created:7e8383a4', SERIALIZED],
    ['SREM', MINUTE, SERIALIZED],
    ['SADD', MINUTE, SERIALIZED],
    ['APPEND', EXPIRES, ''],
    ['TTL', EXPIRES],
    ['SMEMBERS', MINUTE],
    ['DEL', MINUTE],
    ['EXISTS', EXPIRES],
    ['HGETALL', SESSION],
    ['SREM', 'spring:session:index:PRINCIPAL_NAME_INDEX_NAME:user', SERIALIZED],
    ['DEL', EXPIRES],
    ['PERSIST', SESSION],
    ['TTL', SESSION],
  ],
};

describe.skipIf(redisServerIsMissing())('frameworks', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => {
    await pair[Symbol.asyncDispose]();
  });

  it.each(Object.entries(FLOWS))('%s gets the same replies as from Redis', async (_, requests) => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const [theirs, own] = await Promise.all(
      [redis, ours].map((client) => client.exchange([['FLUSHALL'], ...requests])),
    );
    expect(own.map(String)).toEqual(theirs.map(String));
    expect(own.map(String).filter((reply) => reply.startsWith('-'))).toEqual([]);
  });
});
