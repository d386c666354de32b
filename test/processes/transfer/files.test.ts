/** `import` of files and `export` to a file, against a real `redis-server`. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openInput } from '../../../src/cli/transfer/files.ts';
import { encodeRequest } from '../../../src/base/resp/index.ts';
import { OutputBuffer } from '../../../src/base/runtime/index.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { clientOf, contentsOf, FAR_MS, fill, send, type Words } from './data.ts';
import { at } from './run.ts';
import { runs } from '../../harness/effort.ts';

const directory = fs.mkdtempSync(join(tmpdir(), 'cachectl-transfer-'));
const newDirectory = (): string => fs.mkdtempSync(join(directory, 'with space-'));
afterAll(() => fs.rmSync(directory, { recursive: true }));

function fileOf(content: Uint8Array | string): string {
  const path = join(newDirectory(), 'input');
  fs.writeFileSync(path, content);
  return path;
}

function aofOf(...commands: string[]): Buffer {
  const out = new OutputBuffer();
  for (const command of commands) encodeRequest(out, command.split(' '));
  return Buffer.from(out.view());
}

/** Values large enough to be written in chunks, and unusual keys. */
function unusualKeys(): Words[] {
  const items = Array.from({ length: 1300 }, (_, index) => `${index} `.padEnd(1000, 'x'));
  return [
    ['SET', Buffer.of(0, 255, 13, 10), Buffer.of(254, 0)],
    ['SET', '', ''],
    ['SET', 'large string', items.join('')],
    ['RPUSH', 'large list', ...items],
    ['PEXPIREAT', 'large list', FAR_MS],
    ['SADD', 'large set', ...items],
    ['HSET', 'large hash', ...items.flatMap((item, index) => [index, item])],
    ['ZADD', 'large zset', 'inf', 'top', ...items.flatMap((item, index) => [index / 3, item])],
    ...items.map((item, index): Words => ['XADD', 'large stream', `${index + 1}-1`, 'item', item]),
    ['XGROUP', 'CREATE', 'large stream', 'workers', 0],
    ['XREADGROUP', 'GROUP', 'workers', 'first', 'COUNT', 5, 'STREAMS', 'large stream', '>'],
    ['XDEL', 'large stream', '2-1', '1300-1'],
    ['XGROUP', 'CREATE', 'empty stream', 'workers', '$', 'MKSTREAM'],
    ['SELECT', 9],
    ['SET', 'string:7', 'in another database'],
  ];
}

describe.skipIf(redisServerIsMissing())('files', () => {
  const dump = join(newDirectory(), 'dump.rdb');
  let expected: Record<string, unknown>;

  beforeAll(async () => {
    await using redis = await startRedisServer('--dir', join(dump, '..'));
    using client = clientOf(redis.port);
    await fill(client, runs(1500));
    await send(client, [...unusualKeys(), ['SAVE']]);
    expected = await contentsOf(redis.port);
  });

  test('an RDB file is imported, verified, and exported to one that Redis loads', async () => {
    await using node = await startCacheNode();
    const imported = await cachectl(['import', dump, '--json'], at(node));
    expect(imported).toMatchObject({ exit: 0 });
    expect(JSON.parse(imported.out).data.keys).toBe(Object.keys(expected).length);
    expect(await contentsOf(node.port)).toEqual(expected);

    const exported = join(newDirectory(), 'dump.rdb');
    expect(await cachectl(['export', exported], at(node))).toMatchObject({ exit: 0 });
    await using redis = await startRedisServer('--dir', join(exported, '..'));
    expect(await contentsOf(redis.port)).toEqual(expected);

    using client = clientOf(node.port);
    await send(client, [
      ['DEL', 'hash:1'],
      ['SET', 'surplus', 1],
      ['LSET', 'large list', 700, 'other'],
      ['ZINCRBY', 'zset:6', 1e-9, 'member 0'],
      ['XGROUP', 'DELCONSUMER', 'stream:50', 'workers', 'first'],
      ['PERSIST', 'list:3'],
      ['SET', 'set:5', 'a string'],
    ]);
    const verified = await cachectl(['import', dump, '--verify', '-o', 'name'], at(node));
    expect(verified.exit).toBe(5);
    expect(verified.out.trim().split('\n').toSorted().join()).toBe(
      'hash:1,large list,list:3,set:5,stream:50,surplus,zset:6',
    );
    const refused = await cachectl(['import', dump], at(node));
    expect([refused.exit, await client.exists('hash:1')]).toEqual([7, 0]);
  });

  test('a multi-part AOF is replayed, with TTLs that were renewed after they had passed @all', async () => {
    const home = newDirectory();
    await using redis = await startRedisServer('--dir', home, '--appendonly', 'yes');
    await using node = await startCacheNode();
    using client = clientOf(redis.port);
    await fill(client, 200);
    await client.bgrewriteaof();
    await until('the base is written', async () =>
      (await client.info('persistence')).includes('aof_rewrite_in_progress:0'),
    );
    await send(client, [
      ['RENAME', 'hash:1', 'renamed'],
      ['SPOP', 'set:5'],
      ['XADD', 'stream:50', '*', 'event', 1],
      ['XREADGROUP', 'GROUP', 'workers', 'second', 'STREAMS', 'stream:50', '>'],
      ['XADD', 'stream:50', '*', 'event', 2],
      ['XAUTOCLAIM', 'stream:50', 'workers', 'third', 0, 0],
      ['XADD', 'stream:50', '*', 'event', 3],
      ['EVAL', "redis.call('INCR', 'a') redis.call('SELECT', 2) redis.call('INCR', 'b')", 0],
      ['MULTI'],
      ['SET', 'renewed', 1, 'PX', 1],
      ['PERSIST', 'renewed'],
      ['EXEC'],
    ]);
    const contents = await contentsOf(redis.port);
    expect(await cachectl(['import', home], at(node))).toMatchObject({ exit: 0 });
    expect(await contentsOf(node.port)).toEqual(contents);
    using copy = clientOf(node.port);
    const [groups, copied] = [client, copy].map(async (it) => it.xinfo('GROUPS', 'stream:50'));
    expect(await copied).toEqual(await groups);

    await client.save();
    expect(() => openInput(home, new DisposableStack())).toThrow('both an AOF and an RDB file');
    const parts = join(home, 'appendonlydir');
    fs.rmSync(fs.globSync(join(parts, '*.base.rdb')).toSorted().at(-1) ?? '');
    expect(() => openInput(parts, new DisposableStack())).toThrow('the AOF is incomplete');
  });

  test('an AOF reports its torn end and its unknown commands, and keeps the rest', async () => {
    await using node = await startCacheNode();
    const commands = aofOf(
      ...[
        'SET kept 1 EX 1000',
        'SET expired 1 PXAT 1500000000000',
        'SET json 1',
        'JSON.SET json $ 2',
      ],
      ...['MULTI', 'SET kept 2', 'EXEC'],
    );
    const path = fileOf(Buffer.concat([Buffer.from('#TS:1\r\n'), commands.subarray(0, -3)]));
    const { exit, output } = await cachectl(['import', path], at(node));
    expect(exit).toBe(5);
    expect(output).toMatch(/JSON\.SET failed.*\n +json\n.*truncated/);
    using client = clientOf(node.port);
    expect([await client.keys('*'), await client.get('kept')]).toEqual([['kept'], '1']);
    expect(await client.ttl('kept')).toBeGreaterThan(500);
  });

  test('no command of an AOF makes the import wait', async () => {
    await using node = await startCacheNode();
    const commands = aofOf(
      ...['SELECT 1', 'RPUSH list a b c', 'BLPOP list 0', 'XGROUP CREATE s g $ MKSTREAM'],
      ...['blpop no 0', 'BRPOP no 0', 'BRPOPLPUSH no to 0', 'BLMOVE no to LEFT LEFT 0'],
      ...['BLMPOP 0 1 no LEFT', 'BZPOPMIN no 0', 'BZPOPMAX no 0', 'BZMPOP 0 1 no MIN'],
      ...['XREAD BLOCK 0 STREAMS s $', 'XREADGROUP GROUP g c BLOCK 0 STREAMS s >'],
      ...['WAIT 1 0', 'CLIENT REPLY OFF', 'SUBSCRIBE one two', 'QUIT', 'RPUSH list d'],
    );
    const { exit, output } = await cachectl(['import', fileOf(commands)], at(node));
    expect([exit, output.match(/\w+(?= failed)/g)?.sort()]).toEqual([
      5,
      ['CLIENT', 'QUIT', 'SUBSCRIBE'],
    ]);
    using client = clientOf(node.port);
    await client.select(1);
    expect(await client.lrange('list', 0, -1)).toEqual(['b', 'c', 'd']);
  });

  test('a bad file is refused before anything is written', async () => {
    await using node = await startCacheNode();
    const bytes = fs.readFileSync(dump);
    const flipped = Buffer.from(bytes);
    flipped[bytes.indexOf('in another database')] ^= 1;
    const start = Buffer.from('REDIS0010\0\x01k\x01v');
    const files: Array<[Uint8Array | string, RegExp]> = [
      [bytes.subarray(0, -20), /truncated/],
      [flipped, /checksum is wrong/],
      [Buffer.concat([start, Buffer.from('00016b817fffffffffffffff', 'hex')]), /beyond its end/],
      [Buffer.concat([start, Buffer.from('63016b00', 'hex')]), /unknown type 99 at byte 14/],
      [Buffer.concat([aofOf('SET a 1'), Buffer.from('*2\r\n!')]), /byte 27 is invalid/],
      ['key,value\n', /neither an RDB file nor an AOF/],
    ];
    for (const [content, message] of files) {
      const { exit, output } = await cachectl(['import', fileOf(content)], at(node));
      expect([exit, output]).toEqual([1, expect.stringMatching(message)]);
    }
    expect(await contentsOf(node.port)).toEqual({});
  });

  test.each([
    ['noeviction', /is full: OOM.* Copied [\d,]+ of 1,5\d\d keys/],
    ['lru', /is full, and has evicted keys\. Copied /],
  ] as const)('a full target with the policy %s ends the import @all', async (policy, message) => {
    await using node = await startCacheNode({ memoryBytes: 6 * 1024 ** 2, policy });
    const { exit, output } = await cachectl(['import', dump], at(node));
    expect([exit, output]).toEqual([1, expect.stringMatching(message)]);
  });

  test('field TTLs are exported in formats that support them, and reported otherwise @all', async () => {
    await using node = await startCacheNode();
    using client = clientOf(node.port);
    await send(client, [
      ['HSET', 'timed', 'a', 1, 'b', 2, 'c', 3],
      ['HPEXPIREAT', 'timed', FAR_MS, 'FIELDS', 1, 'a'],
      ['HPEXPIREAT', 'timed', FAR_MS + 5, 'FIELDS', 1, 'c'],
    ]);
    const path = join(newDirectory(), 'timed.rdb');
    const { exit, output } = await cachectl(['export', path], at(node));
    expect([exit, output]).toEqual([5, expect.stringMatching(/field TTLs.*\n +timed/)]);
    const backup = ['export', `${path}.tar`, '--all-namespaces'];
    expect(await cachectl(backup, at(node))).toMatchObject({ exit: 0 });
    for (const format of ['redis-7.4', 'valkey-9']) {
      await using other = await startCacheNode();
      await cachectl(['export', path, '--format', format, '--yes'], at(node));
      expect(await cachectl(['import', path], at(other))).toMatchObject({ exit: 0 });
      expect(await contentsOf(other.port)).toEqual(await contentsOf(node.port));
    }
  });
});
