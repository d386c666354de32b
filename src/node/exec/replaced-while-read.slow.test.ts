/** A read keeps a collection that a write replaces. Neither the memory limit nor a neighbor pays for that. */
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

/** Returns whether the read goes on. */
function replace(world: World, requests: readonly Request[], neighborMb: number): boolean {
  const { engine } = world.cacheNode;
  const [writer, reader, neighbor] = ['shop', 'shop', 't0'].map((name) => world.client(name));
  world.replies(writer, [
    ['SADD', SOURCE, ...MEMBERS],
    ['SADD', KEY, ...MEMBERS],
  ]);
  world.fill(neighbor, neighborMb);
  const keysBefore = world.replies(neighbor, [['DBSIZE']]);
  reader.use((connection) => connection.pause());
  reader.send(['SRANDMEMBER', KEY, '-1000000']);
  world.run(200);
  expect(engine.collections.store.snapshots.areTaken).toBe(true);

  expect(world.replies(writer, requests).join()).not.toContain('OOM');
  expect(engine.usedBytes).toBeLessThan(25 * MB);
  world.run(300);
  expect(world.replies(writer, [['SCARD', KEY]])).toEqual([`${MEMBERS.length}`]);
  expect(world.replies(neighbor, [['DBSIZE']])).toEqual(keysBefore);
  return engine.collections.store.snapshots.kept.size > 0;
}

describe.each(['noeviction', 'lru'] as const)('with %s', (policy) => {
  const start = () => new World({ policy }, 1, 1, { maxMemoryBytes: 13 * MB });

  test.each(REPLACEMENTS)('%s ends the read on a full node', (_, requests) => {
    expect(replace(start(), requests, 11)).toBe(false);
  });

  test.each(REPLACEMENTS)('%s leaves it if both values fit', (_, requests) => {
    expect(replace(start(), requests, 4)).toBe(true);
  });
});
