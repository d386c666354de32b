/** `--match`, `--exclude` and `--map-db` with a shared Redis, and how a transfer connects to it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { testFiles } from '../../../src/base/runtime/node/tls/test-support.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { EFFORT, IS_CAMPAIGN } from '../../harness/effort.ts';
import { freePort, redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { clientOf, contentsOf, fill, send, type Words } from './data.ts';
import { at, startLive, urlOf } from './run.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const DATABASES = [0, 1, 2, 3];
/** Each run starts servers and commands, and all must fit into the timeout of one test. */
const RUNS = Math.min(EFFORT, 12);
const directory = suiteDirectory();

const choices = fc.record({
  match: fc.subarray(['string:*', 'h?sh:*', '*:[1-3]*', '*t:*'], { minLength: 1, maxLength: 2 }),
  exclude: fc.subarray(['*5', '*:2?', 'list*'], { maxLength: 2 }),
  from: fc.shuffledSubarray(DATABASES, { minLength: 2, maxLength: 2 }),
  to: fc.shuffledSubarray(DATABASES, { minLength: 2, maxLength: 2 }),
});
type Choice = typeof choices extends fc.Arbitrary<infer Value> ? Value : never;

const reversed = (choice: Choice): Choice => ({ ...choice, from: choice.to, to: choice.from });

const flagsOf = ({ match, exclude, from, to }: Choice): string[] => [
  ...match.flatMap((pattern) => ['--match', pattern]),
  ...exclude.flatMap((pattern) => ['--exclude', pattern]),
  ...from.flatMap((database, index) => ['--map-db', `${database}=${to[index]}`]),
];

/** Both sides use the same names, with other values and some names of their own. */
async function populate(port: number, mark: string, count: number): Promise<void> {
  using client = clientOf(port);
  for (const database of DATABASES) {
    await client.select(database);
    await fill(client, count + database);
    const names = ['string:7', 'string:15', 'text:4', 'text:12', `string:1${mark}`, `set:1${mark}`];
    await send(
      client,
      names.map((name): Words => ['SET', name, `${mark} ${database}`]),
    );
  }
}

/** A server's contents, split by its own `KEYS`. Selected keys are named by database index. */
async function split(port: number, { match, exclude, from }: Choice) {
  using client = clientOf(port);
  const others = await contentsOf(port);
  const selected: Record<string, unknown> = {};
  for (const [index, database] of from.entries()) {
    await client.select(database);
    const keysOf = async (patterns: string[]) =>
      new Set((await Promise.all(patterns.map((pattern) => client.keys(pattern)))).flat());
    const excluded = await keysOf(exclude);
    for (const key of await keysOf(match)) {
      if (excluded.has(key)) continue;
      selected[`${index} ${key}`] = others[`${database} ${key}`];
      Reflect.deleteProperty(others, `${database} ${key}`);
    }
  }
  return { selected, others };
}

async function change(port: number, mark: string): Promise<void> {
  using client = clientOf(port);
  for (const database of DATABASES) {
    await client.select(database);
    await client.del('string:7', 'string:15', 'hash:1', 'list:3', 'counter:42');
    await client.mset(`string:2${mark}`, database, `text:3${mark}`, database, mark, database);
  }
}

describe.skipIf(redisServerIsMissing())('a shared Redis', () => {
  test.each(['rdb', 'aof'])('only the selected keys of an %s file are imported', async (kind) => {
    const property = fc.asyncProperty(choices, async (choice) => {
      const own = mkdtempSync(join(directory, kind));
      await using redis = await startRedisServer('--dir', own, '--appendonly', 'yes');
      await using node = await startCacheNode();
      await populate(redis.port, 'redis', 60);
      await populate(node.port, 'node', 40);
      using client = clientOf(redis.port);
      await client.save();
      const args = [
        'import',
        join(own, kind === 'rdb' ? 'dump.rdb' : 'appendonlydir'),
        ...flagsOf(choice),
      ];
      const source = await split(redis.port, choice);
      const before = await split(node.port, reversed(choice));
      const imported = await cachectl([...args, '--yes'], at(node));
      expect(imported.exit, imported.output).toBe(0);
      expect(imported.output).toMatch(/keys of database \d, \d are left out/);
      expect(await split(node.port, reversed(choice))).toEqual({
        selected: { ...before.selected, ...source.selected },
        others: before.others,
      });
      if (kind === 'aof' && !IS_CAMPAIGN) return;
      const surplus = Object.keys(before.selected).filter((name) => !(name in source.selected));
      const { data } = JSON.parse((await cachectl([...args, '--verify', '--json'], at(node))).out);
      const differences = [{ reason: 'only on the target', count: surplus.length }];
      expect(data.differences).toMatchObject(surplus.length === 0 ? [] : differences);
    });
    await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
  });

  test('a live copy in either direction touches only the selection @all', async () => {
    const property = fc.asyncProperty(choices, async (choice) => {
      await using redis = await startRedisServer();
      await using node = await startCacheNode();
      await populate(redis.port, 'redis', 60);
      await populate(node.port, 'node', 58);
      for (const [command, source, target, own] of [
        ['import', redis, node, choice],
        ['export', node, redis, reversed(choice)],
      ] as const) {
        const args = [command, urlOf(redis), ...flagsOf(own)];
        const { others } = await split(target.port, reversed(own));
        await using live = startLive([...args, '--yes'], at(node));
        await live.untilInSync();
        await change(source.port, command);
        const contents = await contentsOf(source.port);
        const ended = await live.cutOver();
        expect(ended.exit, ended.output).toBe(0);
        expect(await contentsOf(source.port)).toEqual(contents);
        const { selected } = await split(source.port, own);
        expect(await split(target.port, reversed(own))).toEqual({ selected, others });
        expect((await cachectl([...args, '--verify'], at(node))).output).toContain(
          'no differences',
        );
      }
      const { selected } = await split(redis.port, choice);
      const checked = await cachectl([
        'import',
        urlOf(redis),
        '--check',
        '--json',
        ...flagsOf(choice),
      ]);
      expect(JSON.parse(checked.out).data.keys).toBe(Object.keys(selected).length);
    });
    await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
  });

  test("another application's keys and libraries are neither read nor replaced @all", async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode();
    using shared = clientOf(redis.port);
    const library = (text: string): string =>
      `#!lua name=greet\nredis.register_function('hi', function() return '${text}' end)`;
    const rules = '~shop:* +@read +@connection +info +function|list'.split(' ');
    await shared.call('ACL', 'SETUSER', 'shop', 'on', '>secret', ...rules);
    await shared.call('FUNCTION', 'LOAD', library('old'));
    await shared.mset('shop:1', 1, 'shop:2', 2);
    await fill(shared, 3000);
    const url = urlOf(redis).replace('//', '//shop:secret@');
    await using live = startLive(['import', url, '--match', 'shop:*'], at(node));
    await live.untilInSync();
    // Nearly all keys of the database disappear, but none that is selected.
    await shared.del(await shared.keys('[^s]*'));
    await shared.del(await shared.keys('s[^h]*'));
    await shared.mset('shop:3', 3, 'blog:1', 1);
    const ended = await live.cutOver();
    expect(ended.exit, ended.output).toBe(0);
    expect(ended.output).toContain('select 2 of 3,002 keys');
    expect(Object.keys(await contentsOf(node.port)).toSorted()).toEqual([
      '0 shop:1',
      '0 shop:2',
      '0 shop:3',
    ]);
    await shared.call('FUNCTION', 'LOAD', 'REPLACE', library('new'));
    await fill(shared, 1000);
    await using back = startLive(['export', urlOf(redis), '--match', 'shop:*', '--yes'], at(node));
    await back.untilInSync();
    await shared.del(await shared.keys('[^sb]*'));
    const contents = await contentsOf(redis.port);
    const { exit, output } = await back.cutOver();
    expect([exit, output]).toEqual([0, expect.stringContaining("library 'greet' is left out")]);
    expect(await contentsOf(redis.port)).toEqual(contents);
    expect(await shared.call('FCALL', 'hi', 0)).toBe('new');
  });

  test('a failed command of an AOF is reported only within the selection', async () => {
    await using node = await startCacheNode();
    const file = join(directory, 'modules.aof');
    const commands = [
      ['SET', 'shop:1', 'a'],
      ['JSON.SET', 'blog:1', '$', '1'],
    ];
    const encoded = commands.map(
      (words) => `*${words.length}\r\n${words.map((it) => `$${it.length}\r\n${it}\r\n`).join('')}`,
    );
    writeFileSync(file, encoded.join(''));
    expect(await cachectl(['import', file, '--match', 'shop:*'], at(node))).toMatchObject({
      exit: 0,
    });
    expect(await cachectl(['import', file, '--match', 'blog:*'], at(node))).toMatchObject({
      exit: 5,
    });
  });

  test('a lone name in the URL is a password or a user, also after a failed save @all', async () => {
    const own = mkdtempSync(join(directory, 'gone'));
    await using redis = await startRedisServer('--dir', own, '--save', '3600 1');
    await using node = await startCacheNode();
    using client = clientOf(redis.port);
    await client.set('key', 1);
    await client.call('ACL', 'SETUSER', 'open', 'on', 'nopass', '~*', '+@all');
    rmSync(own, { recursive: true });
    await client.bgsave();
    await until('the save has failed', async () =>
      (await client.info()).includes('bgsave_status:err'),
    );
    const importAs = (login: string) =>
      cachectl(['import', urlOf(redis).replace('//', `//${login}`), '--yes'], at(node));
    const first = await importAs('');
    await client.config('SET', 'save', '', 'requirepass', 'hunter2');
    expect(first.output).toMatch(/Copied 1 key[^]*policy noeviction, but the target .* evicts/);
    expect(await importAs('hunter2@')).toMatchObject({ exit: 0 });
    expect(await client.call('ACL', 'LOG')).toEqual([]);
    expect(await importAs('open@')).toMatchObject({ exit: 0 });
  });

  test("a node that announces its address may have a certificate for the URL's host @all", async () => {
    const { ca, cert, key, renew } = await testFiles({ hosts: ['localhost'] });
    const [port, bus] = [await freePort(), await freePort()];
    await using redis = await startRedisServer(
      ...['--tls-port', `${port}`, '--tls-ca-cert-file', ca, '--tls-cert-file', cert],
      ...['--tls-key-file', key, '--tls-auth-clients', 'no', '--tls-cluster', 'yes'],
      ...[
        '--cluster-enabled',
        'yes',
        '--cluster-port',
        `${bus}`,
        '--cluster-announce-ip',
        '127.0.0.1',
      ],
      ...['--dir', mkdtempSync(join(directory, 'cluster'))],
    );
    await using node = await startCacheNode();
    using client = clientOf(redis.port);
    await client.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
    await until('it serves', () => client.set('key', 1));
    const args = [
      'import',
      `rediss://localhost:${port}`,
      '--redis-ca',
      ca,
      '--timeout',
      '1s',
      '--yes',
    ];
    expect((await cachectl(args, at(node))).output).toContain('Copied 1 key');
    await renew({ hosts: ['other.example'] });
    await client.config('SET', 'tls-session-cache-size', '1');
    expect(await cachectl(args, at(node))).toMatchObject({ exit: 4 });
  });
});
