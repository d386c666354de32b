/** A read keeps a collection that a write replaces. Neither the memory limit nor a neighbor pays for that. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import type { Request } from '../../../test/harness/simulated/client.ts';
import { KEY, MB, range, WAYS, World } from '../../../test/harness/simulated/shared-node.ts';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';

const SOURCE = '{a}source';
/** A set of them takes 5 MB. */
const MEMBERS = range(4800, (at) => `${at}`.padEnd(1000));

const COPY = ['COPY', SOURCE, KEY, 'REPLACE'];
const UNION = ['SUNIONSTORE', KEY, SOURCE];
/** Deletes the key, and lets housekeeping run before it writes. */
const pausing = (writes: string): Request[] => [
  [
    'EVAL',
    `redis.call('DEL', KEYS[1]) for _ = 1, ${500 * SCRIPT_STEPS_A_MS} do end ${writes}`,
    '2',
    KEY,
    SOURCE,
  ],
];
const REPLACEMENTS: Array<[string, Request[]]> = [
  ['COPY', [COPY]],
  ['COPY in a transaction', WAYS['in a transaction'](COPY)],
  ['DEL and COPY', [['MULTI'], ['DEL', KEY], COPY, ['EXEC']]],
  ['DEL and SUNIONSTORE in a script', pausing("redis.call('SUNIONSTORE', KEYS[1], KEYS[2])")],
  [
    'DEL and SADDs in a script',
    pausing(
      "for _, it in ipairs(redis.call('SMEMBERS', KEYS[2])) do redis.call('SADD', KEYS[1], it) end",
    ),
  ],
  ...Object.keys(WAYS).map((way): [string, Request[]] => [`SUNIONSTORE ${way}`, WAYS[way](UNION)]),
];

interface Setting {
  readonly neighborMb: number;
  /** What the writer deletes after the read has begun, and before the neighbor fills the node. */
  readonly shrunkMb?: number;
}

function stalledRead(world: World, key: string): void {
  const reader = world.client('shop');
  reader.use((connection) => connection.pause());
  reader.send(['SRANDMEMBER', key, '-1000000']);
  world.run(200);
}

/** Returns whether the read goes on. */
function replace(
  world: World,
  requests: readonly Request[],
  { neighborMb, shrunkMb = 0 }: Setting,
): boolean {
  const { engine } = world.cacheNode;
  const [writer, neighbor] = ['shop', 't0'].map((name) => world.client(name));
  world.replies(writer, [
    ['SADD', SOURCE, ...MEMBERS],
    // One more, so that its size shows whether it was replaced.
    ['SADD', KEY, 'old', ...MEMBERS],
    ['SETRANGE', '{a}other', `${shrunkMb * MB}`, 'x'],
  ]);
  stalledRead(world, KEY);
  expect(engine.collections.store.snapshots.areTaken).toBe(true);
  world.replies(writer, [['DEL', '{a}other']]);
  world.fill(neighbor, neighborMb);
  const keysBefore = world.replies(neighbor, [['DBSIZE']]);

  expect(world.replies(writer, requests).join()).not.toContain('OOM');
  expect(engine.usedBytes).toBeLessThan(24 * MB * (9 / 8));
  world.run(300);
  expect(world.replies(writer, [['SCARD', KEY]])).toEqual([`${MEMBERS.length}`]);
  expect(world.replies(neighbor, [['DBSIZE']])).toEqual(keysBefore);
  return engine.collections.store.snapshots.kept.size > 0;
}

const start = (policy: 'noeviction' | 'lru') =>
  new World({ policy }, 1, 1, { maxMemoryBytes: 13 * MB });

describe.each(['noeviction', 'lru'] as const)('with %s', (policy) => {
  test.each(REPLACEMENTS)('%s ends the read on a full node', (_, requests) => {
    for (const shrunkMb of [0, 8])
      expect(replace(start(policy), requests, { neighborMb: 12, shrunkMb })).toBe(false);
  });

  test.each(REPLACEMENTS)('%s leaves it if both values fit', (_, requests) => {
    expect(replace(start(policy), requests, { neighborMb: 4 })).toBe(true);
  });
});

test.each(REPLACEMENTS)('with noeviction, %s leaves it if both fit the headroom', (_, requests) => {
  expect(replace(start('noeviction'), requests, { neighborMb: 9 })).toBe(true);
});

test('the memory that a script has freed stays withheld beside an earlier read', () => {
  const world = start('noeviction');
  const { engine } = world.cacheNode;
  const [writer, neighbor] = ['shop', 't0'].map((name) => world.client(name));
  world.replies(
    writer,
    ['{a}old', SOURCE, KEY].map((key) => ['SADD', key, ...MEMBERS]),
  );
  stalledRead(world, '{a}old');
  world.replies(writer, [['DEL', '{a}old']]);
  world.fill(neighbor, 7);
  writer.send(...pausing("return redis.call('COPY', KEYS[2], KEYS[1])"));
  world.run(100);
  expect(writer.replies).toEqual([]);
  const domain = world.cacheNode.cluster?.tenants.numbered(100) ?? assert.fail();
  expect(engine.allocator.isFreeFor(domain, 3 * MB)).toBe(false);
  world.until(() => writer.replies.length > 0);
  expect(writer.replies).toEqual(['1']);
  expect(engine.collections.store.snapshots.kept.size).toBe(1);
});
