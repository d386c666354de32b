/** A replica applies short effects in steps too, if they can take long. */
import assert from 'node:assert/strict';
import { describe, expect, test, vi } from 'vitest';
import {
  FIRST,
  isApplying,
  SECOND,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { Parts } from '../../../../engine/collections/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { EffectReader } from '../../../../node/replication/effects.ts';

const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 128 * 1024 ** 2, scriptMsMax: 60_000 },
});
const ranksOf = (count: number): Request => [
  ...['ZADD', '{t}source'],
  ...range(count, (at) => [`${at}`, `${at}`.padEnd(200)]).flat(),
];
const HUGE = ['SADD', '{t}source', 'x'.repeat(1_000_000)];
const EDITS = range(100, (at) => [at % 2 === 0 ? 'SADD' : 'SREM', '{t}source', `${at >> 1}`]);

const CHANGES: Record<string, readonly [setUp: Request[], change: Request[]]> = {
  'a large copy': [[ranksOf(20_000)], [['COPY', '{t}source', '{t}copy']]],
  'a copy of large elements': [
    range(24, () => ['RPUSH', '{t}source', 'x'.repeat(200_000)]),
    [['COPY', '{t}source', '{t}copy']],
  ],
  'a long trim': [
    range(20, () => ['RPUSH', '{t}source', ...range(1000, () => 'x'.repeat(300))]),
    [['LTRIM', '{t}source', '-1000', '-1']],
  ],
  'many copies': [[ranksOf(400)], range(20, () => ['COPY', '{t}source', '{t}copy', 'REPLACE'])],
  'extended strings': [
    range(20, (at) => ['SET', `{t}${at}`, 'x'.repeat(70_000)]),
    range(20, (at) => ['SETRANGE', `{t}${at}`, '500000', 'y']),
  ],
};

/** Sends the change as a transaction, and returns once the replica has applied a part or all of it. */
function begin(setUp: Request[], change: Request[]) {
  const world = new World(roomy, 1000);
  const { cluster } = world;
  const writer = world.connect('slow');
  world.ask(writer, ...setUp);
  world.untilReplicated();
  cluster.run(200);
  const replica = world.node(cluster.nodeOf(FIRST, 'replica'));
  const held = replica.cluster?.replication.held(cluster.shardOf(FIRST).id) ?? assert.fail();
  const start = held.backlog.end;
  writer.send(['MULTI'], ['SET', FIRST, '1'], ...change, ['SET', SECOND, '1'], ['EXEC']);
  for (let events = 0; !isApplying(replica) && held.backlog.end === start; events++) {
    assert(events < 100_000);
    cluster.simulation.queue.runNext();
  }
  return { world, replica };
}

describe.each(Object.entries(CHANGES))('%s @all', (_, [setUp, change]) => {
  test('the replica pauses, and ends equal', () => {
    const { world, replica } = begin(setUp, change);
    expect(isApplying(replica)).toBe(true);
    expect(world.watch(500)).toEqual([]);
    world.untilReplicated();
    world.expectReplicated();
  });

  test('a failover meanwhile keeps all of it', () => {
    const { world } = begin(setUp, change);
    world.cluster.process(world.primary).kill();
    world.cluster.untilFailover(FIRST);
    expect(world.ask(world.connect('slow', 'x1'), ['MGET', FIRST, SECOND])).toBe('1,1');
  });
});

test('edits beside a huge element do not copy it, on the primary or the replica @all', () => {
  using copies = vi.spyOn(Parts.prototype, 'willCopy');
  const { world, replica } = begin([HUGE], EDITS);
  expect(isApplying(replica)).toBe(false);
  world.untilReplicated();
  world.expectReplicated();
  // Each of them has stored it.
  expect(copies.mock.calls.filter(([bytes]) => bytes >= HUGE[2].length)).toHaveLength(2);
});

test('a copy first frees the value that it replaces, so that it needs no room for both @all', () => {
  const copy = ['COPY', '{t}source', '{t}copy', 'REPLACE'];
  const { world, replica } = begin([ranksOf(20_000), copy], [copy]);
  const domain = replica.cluster?.tenants.numbered(1) ?? assert.fail();
  const key = Buffer.from('{t}copy');
  world.cluster.stepUntil(1, () => replica.engine.findCopy(domain, key, 0, key.length) === 0);
  world.untilReplicated();
  world.expectReplicated();
});

test('the removal of the value that a copy replaces is an effect, so that replicas of 0.2.0 free it too', () => {
  const world = new World(roomy);
  const writer = world.connect('slow');
  const copy = ['COPY', '{t}source', '{t}copy', 'REPLACE'];
  world.ask(writer, ranksOf(1000));
  world.untilReplicated();
  const { replication } = world.node().cluster ?? assert.fail();
  const blocks = vi.spyOn(replication.writer, 'endAtomic');
  const { backlog } = replication.held(world.cluster.shardOf(FIRST).id) ?? assert.fail();
  const effectsOfCopy = (): string[] => {
    const [start, reader, effects] = [backlog.end, new EffectReader(), [] as string[]];
    world.ask(writer, copy);
    expect(blocks).toHaveLastReturnedWith(backlog.end - start);
    assert(backlog.read(start));
    for (let at = backlog.readStart; at < backlog.readEnd;) {
      at = reader.next(backlog.readBytes, at, backlog.readEnd);
      effects.push(reader.isRemoval ? 'removal' : 'edit');
    }
    return effects;
  };
  expect([effectsOfCopy(), effectsOfCopy()]).toEqual([['edit'], ['removal', 'edit']]);
});

test('a copy whose tenant is deleted meanwhile leaves no memory behind @all', () => {
  const { world, replica } = begin([ranksOf(40_000)], [['COPY', '{t}source', '{t}copy']]);
  const { tenants } = replica.cluster ?? assert.fail();
  const domain = tenants.numbered(1) ?? assert.fail();
  const { arena } = replica.engine;
  const bytes = arena.bytesLive - arena.bytesOfKeptCopies;
  const bytesSoFar = arena.bytesLive;
  world.cluster.stepUntil(1, () => arena.bytesLive > bytesSoFar + 100_000);
  expect(arena.bytesOfKeptCopies).toBe(arena.bytesLive - bytes);
  world.cluster.atLeader((it) => it.call('tenant.delete', { name: 'slow' }, 20_000, () => {}));
  world.cluster.stepUntil(1, () => domain.isLeaving);
  expect(isApplying(replica)).toBe(true);
  expect(arena.bytesLive).toBeLessThan(1.5 * bytes);
  world.cluster.run(5000);
  expect([arena.bytesLive, arena.bytesOfKeptCopies]).toEqual([0, 0]);
});

test('a switchover blocks no tenant while its target applies a long change @all', () => {
  const copies = range(12, () => ['COPY', '{t}source', '{t}copy', 'REPLACE']);
  const { world, replica } = begin([ranksOf(20_000)], copies);
  const { cluster } = world;
  const { id } = cluster.shardOf(FIRST);
  const held = world.node().cluster?.replication.held(id) ?? assert.fail();
  cluster.atLeader((it) => it.call('shard.failover', { shard: id }, 20_000, () => {}));
  let ms = 0;
  for (; isApplying(replica); ms += 10) {
    expect(held.isFrozen).toBe(false);
    cluster.run(10);
  }
  expect(ms).toBeGreaterThan(200);
  cluster.until(() => cluster.nodeOf(FIRST) !== world.primary);
});

test("a switchover's target that is behind redirects replica reads at once @all", () => {
  const copies = range(12, () => ['COPY', '{t}source', '{t}copy', 'REPLACE']);
  const { world, replica } = begin([ranksOf(20_000)], copies);
  const { cluster } = world;
  const reader = world.connect('slow', cluster.nodeOf(FIRST, 'replica'));
  world.ask(reader, ['READONLY']);
  const { id } = cluster.shardOf(FIRST);
  cluster.atLeader((it) => it.call('shard.failover', { shard: id }, 20_000, () => {}));
  let reads = 0;
  for (; isApplying(replica); reads++) {
    reader.send(['GET', FIRST]);
    expect(cluster.until(() => reader.replies.length > reads)).toBeLessThan(100);
  }
  expect(reader.replies.filter((it) => it.startsWith('MOVED')).length).toBeGreaterThan(5);
});

test('a short batch beside a huge element is applied without a pause @all', () => {
  const { replica } = begin([HUGE], EDITS.slice(0, 12));
  expect(isApplying(replica)).toBe(false);
});
