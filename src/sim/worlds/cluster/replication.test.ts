/**
 * Replication in isolation, over the simulated network: under any node and connection faults,
 * replicas converge to their primary, and a follower has every write that it acknowledged.
 */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { asEpoch } from '../../../model/index.ts';
import type { PolicyName } from '../../../engine/index.ts';
import type { ReplicationRules } from '../../../node/replication/index.ts';
import {
  idOf,
  NAMES,
  SHARDS,
  ReplicationWorld,
  LATENCY,
} from '../../../../test/harness/simulated/replication.ts';
import { CALM_NETWORK } from '../../index.ts';

const key = fc.integer({ min: 0, max: 60 }).map((number) => `key:${number}`);
const shard = fc.integer({ min: 0, max: SHARDS - 1 });
const name = fc.integer({ min: 0, max: NAMES.length - 1 });

const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('write' as const),
      key,
      value: fc.oneof(
        fc.constant(''),
        fc.string({ minLength: 1, maxLength: 20 }),
        fc.integer({ min: 100, max: 9000 }).map((length) => 'x'.repeat(length)),
      ),
      ttlMs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 3000 })),
    }),
  },
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('edit' as const),
      // Some of them are strings, too.
      key: fc.integer({ min: 52, max: 67 }),
      element: fc.integer({ min: 0, max: 20 }),
      length: fc.option(fc.constantFrom(0, 3, 100, 700), { nil: undefined, freq: 3 }),
      ttlMs: fc.oneof({ weight: 5, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 3000 })),
      fieldTtlMs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 3000 })),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(400) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(8) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('promote' as const), shard }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('learner' as const), shard, name }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('drop' as const), shard }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const), name }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('reset' as const), name }) },
);

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function perform(world: ReplicationWorld, of: Step): void {
  switch (of.kind) {
    case 'write':
      world.write(of.key, of.value, of.ttlMs);
      return;
    case 'edit': {
      const value = of.length === undefined ? undefined : 'y'.repeat(of.length);
      world.edit(of.key, of.element, value, of.ttlMs, of.fieldTtlMs);
      return;
    }
    case 'wait':
      world.run(of.ms);
      return;
    case 'promote': {
      const { primary, replicas, id } = world.map.shards[of.shard];
      const [to] = replicas;
      const held = world.node(to ?? null)?.replication?.held(id);
      const hasAny = held?.isWhole === true || held?.isBeingRenewed === true;
      if (to === undefined || primary === null || !hasAny) return;
      const rest = [...replicas.slice(1), primary];
      world.change(world.map.shards[of.shard], { primary: to, replicas: rest });
      return;
    }
    case 'learner': {
      const target = world.map.shards[of.shard];
      const id = idOf(NAMES[of.name]);
      if (target.primary === id || target.replicas.includes(id)) return;
      world.change(target, { replicas: [...target.replicas, id] });
      return;
    }
    case 'drop': {
      const target = world.map.shards[of.shard];
      if (target.replicas.length > 1) world.change(target, { replicas: target.replicas.slice(1) });
      return;
    }
    case 'restart': {
      const { process } = world.nodes[of.name];
      // A restart loses all data, so the controller would have promoted another node first.
      for (const target of world.map.shards) {
        if (target.primary === idOf(NAMES[of.name])) return;
      }
      if (process.status !== 'running') return;
      process.kill();
      process.start();
      return;
    }
    case 'reset': {
      const { network } = world.simulation;
      for (const other of world.nodes) {
        if (other.name !== NAMES[of.name]) {
          network.resetConnections(world.nodes[of.name].process, other.process);
        }
      }
    }
  }
}

const ROUGH = { loss: [1, 50], reset: [1, 400], split: [1, 3], bitFlip: [1, 400] } as const;

/** Property: replicas converge to their primary after any sequence of steps. */
function convergence(rules: Partial<ReplicationRules>): fc.IProperty<unknown> {
  return fc.property(
    fc.array(step, { minLength: 5, maxLength: 120 }),
    fc.nat(1_000_000),
    fc.constantFrom(4096, 32 * 1024, 1024 * 1024),
    fc.boolean(),
    (steps, seed, backlogBytesMax, isRough) => {
      const world = new ReplicationWorld(seed, isRough ? ROUGH : {}, backlogBytesMax, rules);
      // Slow event loop turns interleave the steps of a full sync with writes.
      for (const { process } of world.nodes) process.callbackUs = isRough ? 300 : 0;
      for (const of of steps) perform(world, of);
      for (const { process } of world.nodes) process.callbackUs = 0;
      world.simulation.network.settings = { ...CALM_NETWORK, latency: LATENCY };
      for (let tries = 0; tries < 40 && world.difference() !== undefined; tries++) world.run(500);
      expect(world.difference()).toBeUndefined();
    },
  );
}

/** A replica that needs a full sync of different keys, and lacks the memory for both data sets. */
function worldWithoutRoom(policy: PolicyName) {
  const world = new ReplicationWorld(1, {}, 4096);
  const [{ primary, replicas }] = world.map.shards;
  const [source, copy] = [primary, replicas[0]].map((id) => world.node(id));
  if (source === undefined || copy === undefined) throw new Error('both are there');
  world.policy = policy;
  world.memoryBytes = 2 * 1024 * 1024;
  for (const { id } of world.map.shards) world.change(world.map.shards[id], { primary, replicas });
  for (const { process } of [source, copy]) {
    process.kill();
    process.start();
  }
  world.run(100);
  const names = (letter: string): string[] =>
    Array.from({ length: 1000 }, (_, i) => `${letter}:${i}`);
  for (const text of names('before')) world.write(text, 'x'.repeat(1000), 0);
  world.run(2000);
  expect(world.difference()).toBeUndefined();
  const heal = world.cutOff(source.name, [copy.name]);
  for (const text of names('before')) world.write(text, '', 0);
  for (const text of names('after')) world.write(text, 'x'.repeat(1000), 0);
  world.run(5000);
  return { world, source, copy, heal };
}

describe('replicas', () => {
  test('converge to their primary after any sequence of writes and faults', () => {
    // Regression seed: a connection from before a restart arrived after its successor.
    const found = { seed: 1266165259, path: '176:2:1:3:4:4:3:4:4:4:4:4:4:4:4:4:4:4:24' };
    fc.assert(convergence({}), { ...found, endOnFailure: true });
    fc.assert(convergence({}), { numRuns: 20 * EFFORT });
  });

  test.each<[string, Partial<ReplicationRules>]>([
    ['resumes at a position of another history', { mayResume: () => true }],
    ['passes no removal on', { streamsRemoval: () => false }],
  ])('diverge if replication %s', (_, rules) => {
    const found = fc.check(convergence(rules), { numRuns: 1000, endOnFailure: true });
    expect(found.failed).toBe(true);
  });

  test.each<[string, Partial<ReplicationRules>, boolean]>([
    ['are', {}, true],
    [
      'are not, where removals are not passed on meanwhile,',
      { streamsRemoval: (held) => [...held.followers.values()].every((of) => of.isCaughtUp) },
      false,
    ],
  ])('%s equal to the primary after keys are deleted during a full sync', (_, rules, isEqual) => {
    const world = new ReplicationWorld(1, {}, 1024 * 1024, rules);
    for (let i = 0; i < 300; i++) world.write(`key:${i}`, `value ${i}`, 0);
    world.run(100);
    const [target] = world.map.shards;
    const primary = world.node(target.primary);
    if (primary === undefined) throw new Error('it is there');
    primary.process.callbackUs = 500;
    world.change(target, { learners: [idOf('d')] });
    for (let i = 0; i < 300; i++) {
      if (world.shardOf(Buffer.from(`key:${i}`)).id !== target.id) continue;
      world.run(1);
      world.write(`key:${i}`, '', 0);
    }
    primary.process.callbackUs = 0;
    world.run(2000);
    expect(world.difference() === undefined).toBe(isEqual);
  });

  test('lose no acknowledged write on promotion', () => {
    const world = new ReplicationWorld(1, {});
    for (let i = 0; i < 200; i++) world.write(`key:${i}`, `value ${i}`, 0);
    world.run(100);
    for (const target of world.map.shards) {
      const [to] = target.replicas;
      world.change(target, { primary: to, replicas: [] });
    }
    for (let i = 0; i < 200; i++) {
      const text = `key:${i}`;
      const primary = world.node(world.shardOf(Buffer.from(text)).primary);
      expect(world.read(primary, text)).toBe(`value ${i}`);
    }
  });

  test('keep acknowledged writes during a full resync', () => {
    const keys = Array.from({ length: 40 }, (_, i) => `key:${i}`);
    fc.assert(
      fc.property(fc.nat(40_000), fc.nat(1_000_000), (afterUs, seed) => {
        const world = new ReplicationWorld(seed, {}, 4096);
        for (const text of keys) world.write(text, '1', 0);
        world.run(100);
        const { queue } = world.simulation;
        const target = world.shardOf(Buffer.from('key:1'));
        const [old, copy] = [target.primary, target.replicas[0]].map((id) => world.node(id));
        if (old === undefined || copy === undefined) throw new Error('both are there');
        const heal = world.cutOff(old.name, [copy.name]);
        // Overflow the backlog to force a full sync.
        for (const text of keys) world.write(text, `2${'x'.repeat(3000)}`, 0);
        world.run(5000);
        heal();
        old.process.callbackUs = 500;
        const held = copy.replication?.held(target.id);
        for (let ms = 0; held?.isWhole === true && ms < 5000; ms++) world.run(1);
        queue.runUntil(queue.nowUs + afterUs);
        const sealed = copy.replication?.seal([target.id], asEpoch(9));
        expect(sealed?.[0].epoch).toBe(1);
        old.process.kill();
        world.change(target, { primary: target.replicas[0], replicas: [] });
        for (const text of keys) {
          if (world.shardOf(Buffer.from(text)).id !== target.id) continue;
          expect(world.read(copy, text)?.[0]).toMatch(/[12]/);
        }
      }),
      { numRuns: 12 * EFFORT },
    );
  });

  test.each(['lru', 'noeviction'] as const)('finish a resync when low on memory (%s)', (policy) => {
    const { world, copy, heal } = worldWithoutRoom(policy);
    heal();
    for (let tries = 0; tries < 40 && world.difference() !== undefined; tries++) world.run(500);
    expect(world.difference()).toBeUndefined();
    expect(world.read(copy, 'after:7')).toBeDefined();
  });

  test('fenced during a low-memory resync still have data if they reported a position', () => {
    for (const afterMs of [0, 5, 10, 20, 40, 80, 160, 300]) {
      const { world, source, copy, heal } = worldWithoutRoom('lru');
      heal();
      source.process.callbackUs = copy.process.callbackUs = 20;
      const { id } = world.map.shards[0];
      const held = copy.replication?.held(id);
      for (let ms = 0; held?.isBeingRenewed === false && ms < 5000; ms++) world.run(1);
      world.run(afterMs);
      const [sealed] = copy.replication?.seal([id], asEpoch(world.map.epoch + 1)) ?? [];
      world.run(150);
      world.change(world.map.shards[id], { primary: idOf(copy.name), replicas: [] });
      world.run(2000);
      if (sealed.epoch > 0) expect(copy.digests().get(id)?.items).toBeGreaterThan(0);
    }
  });

  test('get no old keys from a shard that restarted empty', () => {
    for (const afterMs of [0, 5, 20, 100]) {
      const world = new ReplicationWorld(1, {});
      for (let i = 0; i < 3000; i++) world.write(`key:${i}`, 'old', 0);
      world.run(200);
      const target = world.shardOf(Buffer.from('key:1'));
      const [old, copy, third] = [target.primary, target.replicas[0], idOf('d')].map((id) =>
        world.node(id),
      );
      if (old === undefined || copy === undefined) throw new Error('both are there');
      copy.process.callbackUs = 300;
      // Clearing has to wait for the keyspace scan that this starts.
      const other = world.map.shards.find(
        ({ id, primary }) => id !== target.id && primary !== idOf(copy.name),
      );
      if (other === undefined) throw new Error('it leads one of three');
      world.change(other, { primary: idOf(copy.name), replicas: [] });
      world.run(2000 + afterMs);
      old.process.kill();
      const emptyAt = asEpoch(world.map.epoch + 1);
      world.change(target, { primary: idOf(copy.name), replicas: [], emptyAt });
      world.run(10);
      world.change(world.map.shards[target.id], { replicas: [idOf('d')] });
      world.run(5000);
      expect(third?.replication?.held(target.id)?.isWhole).toBe(true);
      expect(third?.digests().get(target.id)).toBeUndefined();
    }
  });

  test.each<[string, Partial<ReplicationRules>, string]>([
    ['nothing', {}, 'before'],
    ['all, where epochs are not compared,', { takesEpoch: () => true }, 'on its way'],
  ])('accept %s from a primary that is fenced off', (_, rules, value) => {
    const world = new ReplicationWorld(1, {}, 1024 * 1024, rules);
    world.write('key:1', 'before', 0);
    world.run(100);
    const { id, primary, replicas } = world.shardOf(Buffer.from('key:1'));
    const replica = world.node(replicas[0]);
    const held = world.node(primary)?.replication?.held(id);
    if (replica === undefined || held === undefined) throw new Error('both are there');
    world.write('key:1', 'on its way', 0);
    const [sealed] = replica.replication?.seal([id], asEpoch(2)) ?? [];
    world.run(1000);
    expect(world.read(replica, 'key:1')).toBe(value);
    // The next primary is chosen by its fenced position.
    const isAcked = held.followers.get(replicas[0])?.ackedOffset === held.backlog.end;
    expect(isAcked).toBe(value !== 'before');
    expect(sealed.offset).toBeLessThan(held.backlog.end);
  });

  test('reject writes from a fenced-off primary after a reconnect too', () => {
    const world = new ReplicationWorld(1, {});
    world.write('key:1', 'before', 0);
    world.run(100);
    const { id, primary, replicas } = world.shardOf(Buffer.from('key:1'));
    const [source, replica] = [primary, replicas[0]].map((node) => world.node(node));
    if (source === undefined || replica === undefined) throw new Error('both are there');
    replica.replication?.seal([id], asEpoch(2));
    world.simulation.network.resetConnections(source.process, replica.process);
    world.run(100);
    world.write('key:1', 'after', 0);
    world.run(1000);
    expect(replica.replication?.links()).not.toEqual([]);
    expect(world.read(replica, 'key:1')).toBe('before');
  });

  test('notify a waiter once they reach its position', () => {
    const world = new ReplicationWorld(1, {});
    world.run(100);
    const { id, primary, replicas } = world.shardOf(Buffer.from('key:1'));
    const replica = world.node(replicas[0])?.replication;
    const held = world.node(primary)?.replication?.held(id);
    if (replica === undefined || held === undefined) throw new Error('both are there');
    world.write('key:1', 'a value', 0);
    const position = { ...held.position };
    const reported: number[] = [];
    replica.arrivals.whenAt(id, position, ({ offset }) => reported.push(offset));
    expect(reported).toEqual([]);
    world.run(100);
    expect(reported).toEqual([position.offset]);
    replica.arrivals.whenAt(id, position, ({ offset }) => reported.push(offset));
    expect(reported).toHaveLength(2);
  });

  test('discard the unreplicated writes of a deposed primary', () => {
    const world = new ReplicationWorld(1, {});
    world.write('key:1', 'kept', 0);
    world.run(100);
    const target = world.shardOf(Buffer.from('key:1'));
    const old = world.node(target.primary);
    const other = world.node(target.replicas[0]);
    if (old === undefined || other === undefined) throw new Error('both are there');
    const heal = world.cutOff(old.name, [other.name]);
    world.write('key:1', 'not passed on', 0);
    world.change(target, { primary: target.replicas[0], replicas: [idOf(old.name)] });
    world.write('key:1', 'new', 0);
    heal();
    world.run(5000);
    expect(world.read(old, 'key:1')).toBe('new');
    expect(world.difference()).toBeUndefined();
  });
});

test('a replica that is still catching up reports its old epoch, and can be promoted', () => {
  const world = new ReplicationWorld(1, {}, 4 * 1024 ** 2);
  const [a, b, c, d] = NAMES.map((each) => world.running(each));
  const promote = (...[primary, ...replicas]: string[]): void =>
    world.change(world.map.shards[0], { primary: idOf(primary), replicas: replicas.map(idOf) });
  promote('a', 'b', 'c', 'd');
  world.run(500);
  const { network, queue } = world.simulation;
  network.cut(network.link(a.process, c.process));
  for (const text of world.keysOf(0, 1000)) world.write(text, 'x'.repeat(1000), 0);
  world.run(100);
  a.process.kill();
  const [{ id, epoch }] = world.map.shards;
  promote('b', 'c', 'd');
  const behind = c.replication.held(id) ?? expect.unreachable();
  while (behind.backlog.end === 0 && queue.runNext());
  b.process.kill();
  expect(behind.backlog.end).toBeLessThan(d.replication.held(id)?.backlog.end ?? 0);
  // With the new epoch it would outrank a replica that has every acknowledged write.
  expect(behind.reached.epoch).toBe(epoch);
  promote('c', 'd');
  world.run(5000);
  const [digest, copied] = ['c', 'd'].map((each) => world.node(idOf(each))?.digests().get(id));
  expect(copied).toEqual(digest ?? expect.unreachable());
});

test('a full sync stays paused only while the pause is renewed', () => {
  const world = new ReplicationWorld(1, {});
  world.write('key:1', 'value', 0);
  const { id, primary } = world.shardOf(Buffer.from('key:1'));
  const isWhole = (): boolean | undefined => world.node(idOf('d'))?.replication?.held(id)?.isWhole;
  const pause = (): void => world.node(primary)?.replication?.sources.setThrottle(id, 0);
  pause();
  world.change(world.map.shards[id], { learners: [idOf('d')] });
  for (let turn = 0; turn < 10; turn++) {
    world.run(2000);
    pause();
  }
  expect(isWhole()).toBe(false);
  world.run(11_000);
  expect(isWhole()).toBe(true);
});

test('idle replication links stay open, even if a full sync is paused', () => {
  const world = new ReplicationWorld(1, {});
  world.write('key:1', 'value', 0);
  // This full sync is the only traffic from its primary to that node.
  const { id, primary } = world.shardOf(Buffer.from('key:1'));
  world.node(primary)?.replication?.sources.setThrottle(id, 0);
  world.change(world.map.shards[id], { learners: [idOf('d')] });
  world.run(2000);
  const began = (): string =>
    JSON.stringify(
      world.nodes.map(({ replication }) =>
        (replication?.links() ?? []).map(({ node, direction, sinceMs }) => {
          return [node, direction, sinceMs];
        }),
      ),
    );
  const before = began();
  expect(before).toContain('"from"');
  world.run(30_000);
  expect(began()).toBe(before);
});

test('a replica under steady writes always qualifies for a lag limit of 75 ms', () => {
  const world = new ReplicationWorld(1, {});
  const { id, replicas } = world.shardOf(Buffer.from('key:1'));
  const { replication, process } = world.node(replicas[0]) ?? {};
  const held = replication?.held(id);
  if (held === undefined || process === undefined) throw new Error('the shard has no replica');
  const lagsUs = Array.from({ length: 150 }, () => {
    world.write('key:1', 'value', 0);
    world.run(5);
    return process.clock.monotonicUs() - held.freshAtUs;
  });
  expect(Math.max(...lagsUs.slice(30))).toBeLessThan(75_000);
});

test('a replica acknowledges within 125 ms, and immediately if a client is waiting', () => {
  const world = new ReplicationWorld(1, {});
  const { id, primary } = world.shardOf(Buffer.from('key:1'));
  const { replication, process } = world.node(primary) ?? {};
  const held = replication?.held(id);
  if (held === undefined || process === undefined) throw new Error('no primary leads the shard');
  const isAcked = (): boolean => held.term.isAckedBy(1, held.backlog.end);
  const offsets = new Set<number>();
  for (let write = 0; write < 100; write++) {
    world.write('key:1', 'first', 0);
    world.run(5);
    offsets.add(held.slowestAck);
  }
  // About one acknowledgement every 50 ms.
  expect(offsets.size).toBeGreaterThanOrEqual(10);
  expect(offsets.size).toBeLessThanOrEqual(15);
  world.run(125);
  expect(isAcked()).toBe(true);
  world.write('key:1', 'second', 0);
  let isPublished = false;
  world.simulation.step(process, 'wait', () =>
    replication?.whenAcked(held.term, held.backlog.end, 1, (isGood) => (isPublished = isGood)),
  );
  world.run(2);
  expect(isPublished).toBe(true);
});

test('a primary trims its backlog to little more than what a replica still needs', () => {
  const world = new ReplicationWorld(1, {});
  const { id, primary, replicas } = world.shardOf(Buffer.from('key:1'));
  const source = world.node(primary);
  const copy = world.node(replicas[0]);
  if (source === undefined || copy === undefined) throw new Error('both are there');
  const write = (value: string): void => {
    for (let i = 0; i < 50; i++) world.write('key:1', value + 'x'.repeat(9000), 0);
  };
  const twoChunks = 128 * 1024;
  write('first');
  world.run(100);
  expect(source.replication?.backlogBytes).toBeLessThanOrEqual(twoChunks);
  const heal = world.cutOff(source.name, [copy.name]);
  write('second');
  world.run(30_000);
  expect(source.replication?.backlogBytes).toBeGreaterThan(400_000);
  heal();
  world.run(5000);
  expect(world.read(copy, 'key:1')).toContain('second');
  expect(copy.replication?.held(id)?.copiedBytes).toBe(0);
  expect(source.replication?.backlogBytes).toBeLessThanOrEqual(twoChunks);
});

test.each([
  [false, 'another took over without it'],
  [true, 'it was handed over with it'],
])("a wait for a replica's acknowledgement returns %s if %s", (isHandedOver) => {
  const world = new ReplicationWorld(1, {});
  const target = world.shardOf(Buffer.from('key:1'));
  const [source, copy] = [target.primary, target.replicas[0]].map((id) => world.node(id));
  const held = source?.replication?.held(target.id);
  if (source === undefined || copy === undefined || held === undefined) {
    throw new Error('both are there');
  }
  world.cutOff(source.name, [copy.name]);
  world.write('key:1', 'second', 0);
  const reported: boolean[] = [];
  world.simulation.step(source.process, 'wait', () =>
    source.replication?.whenAcked(held.term, held.backlog.end, 1, (isAcked) =>
      reported.push(isAcked),
    ),
  );
  held.setFrozen(true);
  world.run(1500);
  expect(reported).toEqual([]);
  const handedOver = isHandedOver ? { handedOver: target.epoch } : {};
  world.change(target, { primary: idOf(copy.name), replicas: [idOf(source.name)], ...handedOver });
  // The client's next command must not run while the map is only partly applied.
  expect(reported).toEqual([]);
  world.run(10);
  expect(reported).toEqual([isHandedOver]);
});

test.each([
  [2, 'another that has all', [idOf('b'), idOf('d')]],
  [1, 'one that takes the place of a silent one', [idOf('d')]],
])('a wait for %i replicas completes once the map lists %s', (count, _, replicas) => {
  const world = new ReplicationWorld(1, {});
  world.change(world.map.shards[0], { replicas: [idOf('b')], learners: [idOf('d')] });
  world.run(1000);
  if (count === 1) world.running('b').process.pause();
  world.write(world.keysOf(0, 1)[0], 'value', 0);
  const { replication, process } = world.running('a');
  const held = replication.held(world.map.shards[0].id);
  if (held === undefined) throw new Error('it leads the shard');
  const reported: boolean[] = [];
  world.simulation.step(process, 'wait', () =>
    replication.whenAcked(held.term, held.backlog.end, count, (isAcked) => reported.push(isAcked)),
  );
  world.run(1000);
  expect(reported).toEqual([]);
  world.change(world.map.shards[0], { replicas, learners: [] });
  world.run(1);
  expect(reported).toEqual([true]);
});

test('expired keys are removed on replicas, and after replicas are promoted', () => {
  const world = new ReplicationWorld(1, {});
  const left = (): number => world.nodes.reduce((sum, { domain }) => sum + (domain?.items ?? 0), 0);
  const wait = (): void => {
    for (let second = 0; second < 12; second++) {
      world.run(1000);
      for (const node of world.nodes) {
        const { engine, process } = world.running(node.name);
        engine.nowMs = Math.floor(process.clock.wallUs() / 1000);
        engine.maintain(1e8);
      }
    }
  };
  const fill = (): void => {
    for (let number = 0; number < 80; number++) {
      world.edit(number, 1, 'value', 1000);
      world.write(`string:${number}`, 'value', 1000);
    }
    world.run(500);
    expect(left()).toBe(320);
  };
  fill();
  wait();
  expect(left()).toBe(0);
  fill();
  for (const one of world.map.shards) {
    const { primary, replicas } = one;
    world.change(one, { primary: replicas[0], replicas: primary === null ? [] : [primary] });
  }
  wait();
  expect(left()).toBe(0);
});
