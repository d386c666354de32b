/** Large changes, requests and replies are handled in steps, and nothing sees a part of them. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  isApplying,
  SECOND,
  spin,
  WAIT_MS_MAX,
  WORK,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: {
    ...options.settings,
    memoryBytes: 128 * 1024 ** 2,
    scriptMsMax: 60_000,
    scriptHardMsMax: 60_000,
  },
});
const heldOn = (world: World, name: string) =>
  world.node(name).cluster?.replication.held(world.cluster.shardOf(FIRST).id) ?? assert.fail();

function expectCaughtUp(world: World): void {
  const { cluster } = world;
  const endOn = (role: 'primary' | 'replica') =>
    heldOn(world, cluster.nodeOf(FIRST, role)).backlog.end;
  cluster.until(() => endOn('replica') === endOn('primary'));
  world.expectReplicated();
}

describe('a change of megabytes @all', () => {
  const value = range(900_000, (at) => at).join('');
  const requests = [
    ['MULTI'],
    ['SET', FIRST, '1'],
    ['SET', '{t}long', value],
    ['SET', SECOND, '1'],
    ['EXEC'],
  ];
  const stateOf = (world: World): string => {
    const client = world.connect('slow', 'x1');
    const isWhole = world.ask(client, ['GET', '{t}long']) === value;
    return `${world.ask(client, ['MGET', FIRST, SECOND])},${isWhole}`;
  };
  const crash = ({ cluster, primary }: World): void => {
    cluster.process(primary).kill();
    cluster.untilFailover(FIRST);
  };
  const switchOver = ({ cluster }: World): void =>
    void cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id });
  const reconnect = ({ cluster, primary }: World): void => {
    const heal = cluster.cutOff(primary, [cluster.nodeOf(FIRST, 'replica')]);
    cluster.run(2600);
    heal();
  };

  test.each([
    ['a crash', 'sent', crash, 'other,other,false'],
    ['a crash', 'applied', crash, '1,1,true'],
    ['a switchover', 'sent', switchOver, '1,1,true'],
    ['a lost connection', 'sent', reconnect, '1,1,true'],
  ])('is all or nothing after %s while it is being %s', (_, phase, act, expected) => {
    const world = new World(roomy, 1000);
    const { cluster } = world;
    const replica = cluster.nodeOf(FIRST, 'replica');
    const start = heldOn(world, replica).backlog.end;
    world.begin(requests);
    const hasBegun = (): boolean =>
      phase === 'sent'
        ? heldOn(world, world.primary).backlog.end > start
        : isApplying(world.node(replica));
    // Event by event, because sending takes no simulated time.
    for (let events = 0; !hasBegun(); events++) {
      assert(events < 100_000);
      cluster.simulation.queue.runNext();
    }
    expect(heldOn(world, replica).backlog.end).toBe(start);
    act(world);
    expect(world.watch(1000)).toEqual([]);
    expect(stateOf(world)).toBe(expected);
    if (act !== crash) expectCaughtUp(world);
  });
});

test('a script that changes many keys again and again leaves its replica equal @all', () => {
  const world = new World(roomy, 600);
  const script = `for i = 1, 12000 do
    local key, other = '{t}' .. i * 7 % 1500, '{t}' .. i * 11 % 1500
    local size = i % 97 == 0 and 70000 or i % 13 == 0 and 2000 or 5
    local text = string.rep(i % 10, size)
    redis.pcall(unpack(({{'RPUSH', key, text}, {'SET', key, text}, {'RPUSH', key, i}, {'DEL', key},
      {'APPEND', key, i}, {'RENAME', key, other}, {'LPOP', key}, {'COPY', key, other, 'REPLACE'},
      {'EXPIRE', key, 9000 + i}, {'HSET', key, i, text}, {'RPUSH', other, text}})[i % 11 + 1]))
  end return 1`;
  expect(world.ask(world.connect('slow'), evalOf(script))).toBe('1');
  expectCaughtUp(world);
  expect(heldOn(world, world.cluster.nodeOf(FIRST, 'replica')).isLacking).toBe(false);
});

describe('a long script on a replica', () => {
  const read = "redis.call('GET', KEYS[1])";
  const script = `local before = ${read} ${spin(600)} return {before, ${read}}`;

  function reading(change?: (options: NodeOptions) => NodeOptions) {
    const world = new World(change);
    const { cluster } = world;
    const replica = cluster.nodeOf(FIRST, 'replica');
    const [writer, reader] = [world.connect('slow'), world.connect('slow', replica)];
    world.ask(writer, ['SET', FIRST, 'old'], ['WAIT', '1', '0']);
    world.ask(reader, ['READONLY']);
    reader.send(['EVAL_RO', script, '1', FIRST]);
    cluster.until(() => world.node(replica).suspensions.isUsed);
    const resultAfterWrite = (act = (): void => {}): string[] => {
      world.ask(writer, ['SET', FIRST, 'new']);
      cluster.run(50);
      act();
      cluster.until(() => reader.replies.length > 0);
      return reader.replies;
    };
    return { world, replica, reader, resultAfterWrite };
  }

  test('sees no later write, while other tenants are served and replicated', () => {
    const { world, replica, resultAfterWrite } = reading();
    const [local, remote] = [world.connect('other', replica), world.connect('other')];
    local.send(['PING']);
    expect(world.cluster.until(() => local.replies.length > 0)).toBeLessThanOrEqual(WAIT_MS_MAX);
    expect(world.ask(remote, ['SET', FIRST, 'x'], ['WAIT', '1', '200'])).toBe('1');
    expect(world.node(replica).suspensions.isUsed).toBe(true);
    expect(resultAfterWrite()).toEqual(['old,old']);
    expectCaughtUp(world);
  });

  test('ends before the replica takes over, with the write that was waiting @all', () => {
    const { world, replica, resultAfterWrite } = reading();
    const { id, epoch } = world.cluster.shardOf(FIRST);
    const seal = (name: string) => world.node(name).cluster?.replication.seal([id], epoch);
    const positions: unknown[] = [];
    const fence = (): void => {
      // Unlike the `SET`, a rename of a large collection is not deferred.
      const push = ['RPUSH', SECOND, 'a'.repeat(100_000)];
      world.ask(world.connect('slow'), push, ['RENAME', SECOND, '{t}list']);
      world.cluster.run(50);
      world.cluster.process(replica).schedule(0, 'test', () => {
        positions.push(seal(replica), seal(world.primary), world.node(replica).suspensions.isUsed);
      });
    };
    expect(resultAfterWrite(fence)).toEqual(['old,old']);
    expect(positions).toEqual([positions[1], positions[1], false]);
    world.expectReplicated();
  });

  test('lets the next one see all writes that have arrived meanwhile @all', () => {
    const { world, reader } = reading();
    const writer = world.connect('slow');
    reader.send(['EVAL_RO', script, '1', FIRST]);
    for (const value of ['1', '2', '3', '4']) world.ask(writer, ['SET', FIRST, value]);
    expect(reader.replies).toEqual([]);
    world.cluster.until(() => reader.replies.length === 2);
    expect(reader.replies).toEqual(['old,old', '4,4']);
  });

  test('catches a mutant whose stream does not wait', () => {
    const replicationRules = { awaitsReaders: () => false };
    const { resultAfterWrite } = reading((options) => ({
      ...options,
      cluster: { ...(options.cluster ?? assert.fail()), replicationRules },
    }));
    expect(resultAfterWrite()).toEqual(['old,new']);
  });
});

test.each([1, 2])('a script stays suspended while its shard is split %i times @all', (times) => {
  const world = new World();
  const runner = world.begin(WORK.script(3000));
  for (let left = times; left > 0; left--) {
    const { id, slotFirst, slotLast } = world.cluster.shardOf(FIRST);
    expect(world.cluster.call('shard.split', { shard: id })).toMatchObject({ ok: true });
    world.cluster.run(300);
    expect(world.cluster.shardOf(FIRST)).not.toMatchObject({ slotFirst, slotLast });
  }
  expect([world.node().suspensions.isUsed, runner.replies]).toEqual([true, []]);
  expect(world.watch(3500)).toEqual([]);
  expect(runner.replies).toEqual(['1']);
  expectCaughtUp(world);
});

test('a client can watch or block on very many keys @all', () => {
  const world = new World();
  const client = world.connect('slow');
  const keys = range(12_000, (at) => `{t}${at}`);
  const transaction = [['MULTI'], ['INCR', FIRST], ['EXEC']];
  expect(world.ask(client, ['BLPOP', ...keys, '0.01'])).toBe('other');
  const ids = keys.map(() => '$');
  expect(world.ask(client, ['XREAD', 'BLOCK', '1', 'STREAMS', ...keys, ...ids])).toBe('other');
  expect(world.ask(client, ['WATCH', ...keys], ['WATCH', SECOND], ...transaction)).toBe('1');
  world.ask(client, ['RPUSH', SECOND, 'a']);
  expect(world.ask(client, ['BLPOP', ...keys, SECOND, '0'])).toBe(`${SECOND},a`);
});

describe('suspended work gives the reply of the same work in one turn @all', () => {
  const missing = range(5000, (at) => `{t}missing${at}`);
  const among = (...keys: string[]): string[] => [keys[0], ...missing, ...keys.slice(1)];
  const few = (...keys: string[]): string[] => [keys[0], missing[4999], ...keys.slice(1)];
  const sketches = range(200, (at) => `{t}sketch${at}`);
  // Lua hashes every third character of such a string.
  const long = range(60_000, (at) => `${at}`.replaceAll(/./g, '$&$&$&').padStart(90, '.'));
  const source = `local x = 0 ${'x = x + 1 '.repeat(9000)}`;
  const load: Request[] = [
    ['SADD', '{t}a', '1', '2'],
    ['SADD', '{t}b', '2', '3'],
    ['RPUSH', '{t}twice', 'a', 'a'],
    ['XADD', '{t}log', '1-1', 'f', 'v'],
    ['SET', '{t}x', 'ab'.repeat(2_500_000)],
    ['SET', '{t}y', 'cde'.repeat(1_000_000)],
    ['RPUSH', '{t}list', ...long],
    ['ZADD', '{t}ranks', ...long.flatMap((member, at) => [`${at % 977}`, member])],
    ...sketches.map((key, at) => ['PFADD', key, `${at}`, 'common']),
  ];
  const weighted = (keys: string[]): Request => [
    ...['ZUNION', `${keys.length}`, ...keys, 'AGGREGATE', 'SUM', 'WEIGHTS'],
    ...keys.map((key) => (key === '{t}b' ? '5' : '2')),
    'WITHSCORES',
  ];
  const streams = (keys: string[], id = '0'): Request => [
    'XREAD',
    'STREAMS',
    ...keys,
    ...keys.map((key) => (key === missing[4999] ? id : '0')),
  ];
  const onSources: Array<(keysOf: typeof few) => Request> = [
    (keysOf) => ['SUNION', ...keysOf('{t}a', '{t}b')],
    (keysOf) => ['SINTER', ...keysOf('{t}a', '{t}b')],
    (keysOf) => ['SINTER', ...keysOf('{t}a', '{t}x')],
    (keysOf) => ['SDIFFSTORE', '{t}made', ...keysOf('{t}a', '{t}b')],
    (keysOf) => weighted(keysOf('{t}a', '{t}b', '{t}a')),
    (keysOf) => streams(keysOf('{t}none', '{t}log')),
    (keysOf) => streams(keysOf('{t}log'), 'bad'),
    (keysOf) => [
      'LMPOP',
      `${keysOf('{t}none', '{t}twice').length}`,
      ...keysOf('{t}none', '{t}twice'),
      'LEFT',
    ],
    (keysOf) => ['PFCOUNT', ...keysOf(sketches[0], sketches[1])],
  ];
  const inTransaction = (request: Request): Request[] => [['MULTI'], request, ['EXEC']];
  const table = 'local t = {} for i = 1, 40000 do t[i] = {i, {map = {[i] = {i}}}} end';
  const text = (byte: (at: number) => number): string =>
    Buffer.from(range(6, (at) => byte(2_999_997 + at))).toString();
  const cases: Array<readonly [Request[], string | RegExp]> = [
    [[['PFCOUNT', ...sketches]], /^(19|20)\d$/],
    [
      [
        ['PFMERGE', '{t}all', ...sketches],
        ['PFCOUNT', '{t}all'],
      ],
      /^(19|20)\d$/,
    ],
    [
      [
        ['BITOP', 'OR', '{t}bits', '{t}x', '{t}y'],
        ['GETRANGE', '{t}bits', '2999997', '3000002'],
      ],
      text((at) => (97 + (at % 2)) | (at < 3_000_000 ? 99 + (at % 3) : 0)),
    ],
    [inTransaction(['LRANGE', '{t}list', '0', '-1']), long.join()],
    [[evalOf("return redis.call('LRANGE', '{t}list', 0, -1)")], long.join()],
    [[evalOf(`${table} return t`)], range(40_000, (at) => range(3, () => at + 1)).join()],
    [
      [...inTransaction(['COPY', '{t}list', '{t}copy']), ['LRANGE', '{t}copy', '0', '-1']],
      long.join(),
    ],
    [
      [
        ...inTransaction(['COPY', '{t}ranks', '{t}copy', 'REPLACE']),
        ['DEL', '{t}ranks'],
        ['ZSCORE', '{t}copy', long[59_999]],
      ],
      `${59_999 % 977}`,
    ],
    [[evalOf(`${source} return {x, KEYS[2]}`)], `9000,${SECOND}`],
    [
      [evalOf(`${source} return )`)],
      /^ERR Error compiling script \(new function\): user_script:1: /,
    ],
    [
      [evalOf(`${source} error('bad')`)],
      /^ERR user_script:1: bad script: \w{40}, on @user_script:1\.$/,
    ],
    [[['SCRIPT', 'LOAD', `${source} return 1`]], /^[\da-f]{40}$/],
    [
      [[...evalOf('return {#ARGV, ARGV[60000], KEYS[1]}'), ...long]],
      `60000,${long[59_999]},${FIRST}`,
    ],
  ];

  test('with very many source keys, large values, long replies and long scripts', () => {
    const world = new World(roomy, 500);
    const [slow, other] = [world.connect('slow'), world.connect('other')];
    world.ask(slow, ...load);
    const expected = onSources.map((requestOf) => world.ask(slow, requestOf(few)));
    const sourceCases = onSources.map(
      (requestOf, at) => [[requestOf(among)], expected[at]] as const,
    );
    for (const [requests, reply] of [...sourceCases, ...cases]) {
      const title = requests.map((request) => request.slice(0, 2).join(' ').slice(-50)).join();
      expect(() => world.begin(requests, slow), title).not.toThrow();
      // Another tenant uses the same buffers in between.
      world.ask(
        other,
        ['SET', FIRST, 'zz'],
        ['BITOP', 'NOT', SECOND, FIRST],
        ['PFADD', '{t}p', 'a'],
        ['PFCOUNT', '{t}p', '{t}q'],
      );
      world.cluster.until(title, () => slow.replies.length >= requests.length);
      const last = slow.replies.splice(0).at(-1) ?? '';
      assert(
        typeof reply === 'string' ? last === reply : reply.test(last),
        `${title}: ${last.slice(0, 200)}`,
      );
      expectCaughtUp(world);
    }
  });
});
