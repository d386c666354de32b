import { expect, test } from 'vitest';
import type { WorkCall } from '../../../model/index.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

const SECRET = 'TOPSECRET';

class World extends NodeWorld {
  constructor() {
    super();
    // Commands take no time in the simulator, so log all of them as slow.
    this.execute('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  }

  execute(...words: string[]): void {
    this.request(...words);
    this.run(1);
  }

  /** What the leader knows after the next report. */
  lastWork(): WorkCall {
    this.run(5100);
    const [work] = this.leader.works.values();
    return work;
  }

  commands(): ReadonlyArray<readonly [string, string | null]> {
    return this.lastWork().slowCommands.map(({ command, key }) => [command, key]);
  }
}

test('slow commands are reported to the leader with their first key, but no values', () => {
  const world = new World();
  world.execute('SET', 'one', SECRET);
  world.execute('MSET', '{a}two', SECRET, '{a}three', SECRET);
  world.execute('OBJECT', 'FREQ', 'four');
  world.execute('EVAL', 'return ARGV[1]', '1', 'five', SECRET);
  world.execute('EVAL', 'return ARGV[1]', '0', SECRET);
  world.execute('SPUBLISH', 'channel', SECRET);
  world.execute('GET', `${'k'.repeat(63)}\u0007${'k'.repeat(99)}`);
  const work = world.lastWork();
  expect(JSON.stringify(work)).not.toContain(SECRET);
  expect(work.slowCommands.map(({ command, key }) => [command, key])).toEqual([
    ['get', `${'k'.repeat(63)}${String.raw`\x07`}`],
    ['spublish', null],
    ['eval', null],
    ['eval', 'five'],
    ['object|freq', 'four'],
    ['mset', '{a}two'],
    ['set', 'one'],
    ['config|set', null],
  ]);
  expect(work.slowCommands.map(({ isCut }) => isCut).indexOf(true)).toBe(0);
  expect(work.slowCommands[1]).toMatchObject({ tenant: 'default', isCut: false, durationUs: 0 });
});

test('only the last 20 slow commands are reported, until the log is reset', () => {
  const world = new World();
  for (let at = 0; at < 50; at++) world.execute('GET', `${at}`);
  expect(world.commands()).toEqual(Array.from({ length: 20 }, (_, at) => ['get', `${49 - at}`]));
  world.execute('CONFIG', 'SET', 'slowlog-log-slower-than', '-1');
  world.execute('SLOWLOG', 'RESET');
  expect(world.commands()).toEqual([]);
});

test('errors are reported by code, and custom script codes are grouped as "other"', () => {
  const world = new World();
  const fail = (code: string) =>
    world.execute('EVAL', `return redis.error_reply('${code} what else')`, '0');
  world.execute('INCR', 'one', 'two');
  world.execute('EVAL', 'nonsense', '0');
  fail(SECRET);
  fail('ALSO');
  const kinds = () =>
    world.lastWork().errors.map(({ code, count, lastMs }) => [code, count, lastMs]);
  const before = kinds();
  expect(before.map(([code, count]) => [code, count])).toEqual([
    ['ERR', 2],
    ['other', 2],
  ]);
  fail('OOM');
  fail('ALSO');
  const after = kinds();
  // The error that did not happen again keeps its time.
  expect(after[0]).toEqual(before[0]);
  expect(after.slice(1).map(([code, count]) => [code, count])).toEqual([
    ['other', 3],
    ['OOM', 1],
  ]);
  expect(Number(after[1][2])).toBeGreaterThan(Number(before[1][2]));
});

test('client counts are reported to the leader', () => {
  const world = new World();
  world.connect('node');
  expect(world.lastWork().clients).toEqual({
    connected: 2,
    max: 20_000,
    refused: 0,
    endedUnread: 0,
  });
});
