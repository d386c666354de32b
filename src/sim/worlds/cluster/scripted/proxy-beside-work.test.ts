/** A proxy's clients keep their order, their replies and their watches beside suspended work. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  besideLargest,
  keysOf,
  MIB,
  roomy,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { slotOfText } from '../parts.ts';

const withHotKeys = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, hotKeyRate: 100 },
});

/** Puts `FIRST` into the proxy's near cache, and returns the function that refills it. */
function heat(world: World): () => void {
  const { cluster } = world;
  const reader = world.connect('slow', 'x1');
  const read = (ms: number): void => {
    for (let at = 0; at < ms; at += 10, cluster.run(10))
      reader.send(...Array.from({ length: 10 }, () => ['GET', FIRST]));
  };
  world.ask(reader, ['SET', FIRST, '0']);
  read(5000);
  expect(world.node('x1').proxyHook?.counts.nearReads).toBeGreaterThan(0);
  return () => read(1200);
}

test.each(['the near cache', 'a replica'])('a read after WATCH does not come from %s', (source) => {
  const world = new World(withHotKeys);
  const { cluster } = world;
  const [watcher, direct] = [world.connect('slow', 'x1'), world.connect('slow')];
  const refill = source === 'a replica' ? () => cluster.run(100) : heat(world);
  if (source === 'a replica') world.ask(watcher, ['SET', FIRST, '0'], ['READONLY']);
  let increments = 0;
  for (let round = 0; round < 12; round++) {
    refill();
    world.begin([evalOf(spin(30))]);
    direct.send(['INCR', FIRST]);
    cluster.run(1);
    const seen = Number(world.ask(watcher, ['WATCH', FIRST], ['GET', FIRST]));
    const reply = world.ask(watcher, ['MULTI'], ['SET', FIRST, `${seen + 1}`], ['EXEC']);
    increments += reply === 'OK' ? 2 : 1;
  }
  expect(increments).toBeGreaterThan(12);
  expect(world.ask(world.connect('slow'), ['GET', FIRST])).toBe(`${increments}`);
});

test('a client reads what its script has written in another database', () => {
  const world = new World(withHotKeys, undefined, { slot: slotOfText(FIRST) });
  const [refill, client] = [heat(world), world.connect('slow', 'x1')];
  const script = evalOf("redis.call('SELECT', 0) return redis.call('INCR', KEYS[1])");
  for (let round = 1; round <= 8; round++) {
    refill();
    expect(world.ask(client, ['SELECT', '1'], script, ['SELECT', '0'], ['GET', FIRST])).toBe(
      `${round}`,
    );
  }
});

/** `key` is in another shard than `FIRST`, with the same primary. */
function withTwoShards() {
  const world = new World(roomy);
  const { cluster, primary } = world;
  const whole = cluster.shardOf(FIRST);
  cluster.atLeader((it) => it.call('shard.split', { shard: whole.id }, 20_000, () => {}));
  cluster.until(() => cluster.shardOf(FIRST).epoch > whole.epoch);
  cluster.run(2500);
  const key = Array.from({ length: 100 }, (_, at) => `key${at}`).find(
    (it) => cluster.nodeOf(it) === primary && cluster.shardOf(it).id !== cluster.shardOf(FIRST).id,
  );
  assert(key);
  const shard = cluster.shardOf(key).id;
  const switchOver = (): void =>
    cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
  const freeze = (): void => {
    switchOver();
    cluster.stepUntil(0.05, () => world.node().cluster?.replication.held(shard)?.isFrozen === true);
  };
  return { world, cluster, key, switchOver, freeze };
}

test.each([60, 150, 300])(
  'writes around a long script keep their order if the map is %d ms late',
  (ms) => {
    const { world, cluster, key, freeze } = withTwoShards();
    const [client, other] = [world.connect('slow', 'x1'), world.connect('slow', 'x1')];
    world.ask(client, ['GET', key]);
    const heal = cluster.cutOff('x1', ['m1']);
    freeze();
    client.send(['RPUSH', key, 'first'], evalOf(spin(450)), ['RPUSH', key, 'second']);
    cluster.run(2);
    other.send(['GET', FIRST]);
    cluster.run(ms);
    heal();
    cluster.until(() => client.replies.length === 3);
    expect(world.ask(world.connect('slow', 'x1'), ['LRANGE', key, '0', '-1'])).toBe('first,second');
  },
);

test("requests that wait for a lock on their shard's old primary are not given up", () => {
  const { world, cluster, key, switchOver, freeze } = withTwoShards();
  const [first, second, late] = [0, 1, 2].map(() => world.connect('slow', 'x1'));
  const direct = world.connect('slow');
  // The script must arrive between two requests that the frozen shard returns.
  for (let trial = 0; trial < 25; trial++) {
    world.ask(world.connect('slow', 'x1'), ['GET', key]);
    freeze();
    first.send(['GET', key]);
    cluster.run(0.25);
    second.send(['GET', key]);
    cluster.run(0.1);
    direct.send(evalOf(spin(5000)));
    cluster.run(200);
    late.send(['GET', key]);
    cluster.run(50);
    if (late.replies.pop() === undefined) break;
    world.ask(world.connect('slow'), ['SCRIPT', 'KILL']);
    cluster.run(500);
    switchOver();
    cluster.until(() => cluster.nodeOf(key) === world.primary);
    cluster.run(500);
  }
  expect(cluster.until(() => late.replies.length > 0)).toBeGreaterThan(3000);
  expect(late.replies).toEqual(['other']);
});

test.each([800, 2500])('a script of %d ms is answered although a later write is lost', (ms) => {
  const world = new World(roomy);
  const { cluster } = world;
  const copies = [world.primary, cluster.nodeOf(FIRST, 'replica')];
  const key = keysOf(50)
    .map((it) => it.slice(3))
    .find((it) => !copies.includes(cluster.nodeOf(it)));
  assert(key);
  const [client, victim] = [world.connect('slow', 'x1'), cluster.process(cluster.nodeOf(key))];
  world.ask(client, ['GET', key]);
  victim.starve();
  client.send(evalOf(`redis.call('INCR', KEYS[1]) ${spin(ms)} return 'done'`), ['SET', key, '1']);
  cluster.run(100);
  victim.kill();
  cluster.until(() => client.replies.includes('closed'));
  expect(client.replies).toEqual(['done', 'closed']);
});

test("a transaction that waits for another tenant's lock delays no read", () => {
  const { world } = besideLargest(false);
  const { cluster } = world;
  update(world, 'other', { policy: 'noeviction', maxMemoryBytes: 20 * MIB });
  const [writer, reader] = [world.connect('other', 'x1'), world.connect('other', 'x1')];
  const small = 'v'.repeat(200);
  world
    .connect('other')
    .send(
      ...keysOf(49).map((key) => ['SET', `${key}large`, VALUE]),
      ...keysOf(4000).map((key) => ['SET', `${key}small`, small]),
    );
  cluster.run(700);
  writer.send(['MULTI'], ['SET', '{t}new', small], ['EXEC']);
  cluster.run(20);
  reader.send(['GET', FIRST]);
  expect(cluster.until(() => reader.replies.length > 0)).toBeLessThan(300);
  expect(writer.replies).not.toHaveLength(3);
  cluster.until(() => writer.replies.length === 3);
  expect(writer.replies[2]).toBe('OK');
});

test("another tenant's scripts do not prolong the hold of a shard that is split under a request", () => {
  const { world, cluster, key: inShard } = withTwoShards();
  const whole = cluster.shardOf(inShard);
  const key = Array.from({ length: 2000 }, (_, at) => `key${at}`).find(
    (it) => slotOfText(it) <= whole.slotLast && slotOfText(it) > whole.slotLast - 300,
  );
  assert(key);
  const [client, neighbour] = [world.connect('slow', 'x1'), world.connect('other', 'x1')];
  const script = (ms: number) => evalOf(`redis.call('INCR', KEYS[1]) ${spin(ms)}`);
  world.ask(client, ['GET', key]);
  world.begin([script(2500)]);
  client.send(['INCR', key]);
  cluster.run(10);
  cluster.atLeader((it) => it.call('shard.split', { shard: whole.id }, 20_000, () => {}));
  cluster.until(() => cluster.shardOf(key).id !== whole.id);
  cluster.run(1200);
  const shard = cluster.shardOf(key).id;
  cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
  cluster.untilFailover(key);
  world.connect('other').send(...Array.from({ length: 6 }, () => script(2000)));
  for (let round = 0; round < 35; round++, cluster.run(200)) neighbour.send(['GET', FIRST]);
  const reader = world.connect('slow', 'x1');
  reader.send(['EXISTS', key]);
  expect(cluster.until(() => reader.replies.length > 0)).toBeLessThan(100);
  expect(reader.replies).toEqual([expect.stringMatching(/^[01]$/)]);
});

const SPLIT_CASES = ['its own', "another client's"].flatMap((whose) =>
  ([['upper'], ['lower'], ['upper', 'lower']] as const).map((moved) => ({ whose, moved })),
);

/** Sends requests for both halves of a shard behind a script, and then splits it. */
function splitUnder(
  { whose, moved }: (typeof SPLIT_CASES)[number],
  requestsFor: (lower: string, upper: string) => string[][],
) {
  const { world, cluster, key: inShard } = withTwoShards();
  const whole = cluster.shardOf(inShard);
  const keyNear = (first: number): string =>
    Array.from({ length: 2000 }, (_, at) => `key${at}`).find(
      (it) => slotOfText(it) >= first && slotOfText(it) < first + 300,
    ) ?? assert.fail();
  const keys = { lower: keyNear(whole.slotFirst), upper: keyNear(whole.slotLast - 299) };
  const client = world.connect('slow', 'x1');
  world.ask(client, ['GET', inShard]);
  const script = evalOf(`redis.call('INCR', KEYS[1]) ${spin(6000)} return 0`);
  const own = requestsFor(keys.lower, keys.upper);
  const requests = whose === 'its own' ? [script, ...own] : own;
  if (whose !== 'its own') world.begin([script]);
  client.send(...requests);
  cluster.run(1500);
  cluster.atLeader((it) => it.call('shard.split', { shard: whole.id }, 20_000, () => {}));
  cluster.until(() => cluster.shardOf(keys.upper).id !== whole.id);
  cluster.run(500);
  for (const half of moved) {
    const shard = cluster.shardOf(keys[half]).id;
    cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
    cluster.untilFailover(keys[half]);
  }
  expect(client.replies).toEqual([]);
  const bystanders = Object.values(keys).map((key) => {
    const bystander = world.connect('slow', 'x1');
    bystander.send(['INCR', `{${key}}count`]);
    return bystander;
  });
  const { replies } = client;
  cluster.until(() => replies.length === requests.length || replies.includes('closed'));
  cluster.until(() => bystanders.every((it) => it.replies.length > 0));
  return { replies, ofBystanders: bystanders.flatMap((it) => it.replies) };
}

test.each(SPLIT_CASES)(
  'writes behind $whose script keep their order if their shard is split, and $moved change primary',
  (example) => {
    const { replies, ofBystanders } = splitUnder(example, (...keys) =>
      ['1', '2', '3'].flatMap((it) => keys.toReversed().map((key) => ['RPUSH', key, it])),
    );
    expect(replies.slice(-6)).toEqual(['1', '1', '2', '2', '3', '3']);
    expect(ofBystanders).toEqual(['1', '1']);
  },
);

test.each(SPLIT_CASES)(
  'an MSET of both halves behind $whose script disconnects no other client if $moved change primary',
  (example) => {
    const { ofBystanders } = splitUnder(example, (lower, upper) => [
      ['MSET', lower, '1', upper, '1'],
    ]);
    expect(ofBystanders).toEqual(['1', '1']);
  },
);
