import { describe, expect, test } from 'vitest';
import { METADATA_KEYS, slotOfKey, type NodeFacts, type NodeId } from '../../model/index.ts';
import { at, idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const [a, b, c] = ['a', 'b', 'c'].map(idOf);

function worldOf(nodes: Readonly<Record<string, Partial<NodeFacts>>>) {
  const world = new AdminWorld();
  const stubs = Object.entries(nodes).map(([name, facts]) => new StubNode(world, name, { facts }));
  world.until('all register', () => stubs.every(({ registered }) => registered !== undefined));
  return { world, stubs };
}

function untilHeard(world: AdminWorld): void {
  world.until('all have reported', () =>
    [...world.leader.fleet.members.values()].every(({ heartbeat }) => heartbeat !== undefined),
  );
}

describe('removing a node', () => {
  test('that holds shards is refused with a conflict', () => {
    const { world, stubs } = worldOf({ a: {}, b: {} });
    world.placeShards([{ primary: a, replicas: [b] }]);
    stubs[1].process.kill();
    world.until('b is down', () => world.leader.state.nodes.get(b)?.state === 'down');
    const { revision } = world.leader.state;
    expect(() => world.call('node.remove', { node: 'b' })).toThrow("'b' still holds 1 shard");
    expect(world.codeOf('node.remove', { node: 'b' })).toBe('ERR_CACHECTL_CONFLICT');
    expect(world.leader.state.revision).toBe(revision);
  });

  test('that is running is refused, even with force', () => {
    const { world } = worldOf({ a: {}, b: {} });
    world.placeShards([{ primary: a, replicas: [] }]);
    for (const node of ['a', 'b']) {
      expect(() => world.call('node.remove', { node, force: true })).toThrow('is running');
    }
  });

  test('by force waits for its primaries to fail over, and discards its copies', () => {
    const { world, stubs } = worldOf({ a: {}, b: {}, c: {} });
    const [, replica] = stubs;
    replica.positions = [at(0, 7)];
    replica.answersSeals = false;
    world.placeShards([
      { primary: a, replicas: [b] },
      { primary: c, replicas: [a] },
    ]);
    world.until('the map is known', () => stubs.every(({ map }) => map !== undefined));
    stubs[0].process.kill();
    world.until('a is down', () => world.leader.state.nodes.get(a)?.state === 'down');
    const forced = { node: 'a', force: true };
    expect(() => world.call('node.remove', forced)).toThrow('failing over to their replicas');
    replica.answersSeals = true;
    world.until('b leads', () => world.leader.state.map.shards[0].primary === b);
    expect(world.call('node.remove', forced).warnings).toEqual([]);
    const { map, nodes } = world.leader.state;
    expect(nodes.has(a)).toBe(false);
    expect(map.shards.map(({ primary, replicas }) => [primary, replicas])).toEqual([
      [b, []],
      [c, []],
    ]);
  });

  test('by force warns of data loss if it had the only copy; the shard restarts empty', () => {
    const { world, stubs } = worldOf({ a: {}, b: {} });
    world.placeShards([
      { primary: a, replicas: [] },
      { primary: b, replicas: [] },
    ]);
    stubs[0].process.kill();
    world.until('a is down', () => world.leader.state.nodes.get(a)?.state === 'down');
    const { warnings } = world.call('node.remove', { node: 'a', force: true });
    expect(warnings).toEqual([expect.stringMatching(/^1 shard \(0\) had no other copy: .* lost/)]);
    world.until('b has it', () => world.leader.state.map.shards[0].primary === b, 20_000);
    const events = world.leader.store.view().list(METADATA_KEYS.events);
    expect(events.map(({ value }) => value).join()).toContain(
      '2 copies discarded, 1 of them the last',
    );
  });
});

describe('draining a node', () => {
  test('warns if no other node can take its shards, and can be undone', () => {
    const { world } = worldOf({ a: {}, b: {} });
    world.placeShards([
      { primary: a, replicas: [b] },
      { primary: b, replicas: [] },
    ]);
    untilHeard(world);
    const { node, warnings } = world.call('node.drain', { node: 'a' });
    expect(node.state).toBe('draining');
    expect(warnings).toEqual([
      expect.stringContaining('no other node can take any of its 2 shards'),
    ]);
    const back = world.call('node.undrain', { node: 'a' });
    expect([back.node.state, back.warnings]).toEqual(['up', []]);
    const moves = [...world.leader.state.moves.values()].filter(({ phase }) => phase !== 'done');
    expect(moves.filter(({ phase }) => phase !== 'aborted')).toEqual([]);
  });

  test('that is leaving removes it once it has stopped, unless it comes back', () => {
    const { world, stubs } = worldOf({ a: {}, b: {}, c: {} });
    world.placeShards([{ primary: a, replicas: [b] }]);
    const { nodes } = world.leader.state;
    const leave = (node: string) => world.call('node.drain', { node, isLeaving: true });
    leave('c');
    stubs[2].process.kill();
    world.until('c is removed', () => !nodes.has(c));
    expect(world.codeOf('node.show', { node: 'c' })).toBe('ERR_CACHECTL_NOT_FOUND');

    leave('b');
    stubs[1].process.kill();
    world.until('b is down', () => nodes.get(b)?.state === 'down');
    // It still holds a replica, which must first be rebuilt elsewhere.
    const back = new StubNode(world, 'b');
    world.until('b is back', () => back.registered !== undefined);
    expect(nodes.get(b)).toMatchObject({ state: 'up', isDraining: false });
    leave('b');
    world.call('node.undrain', { node: 'b' });
    back.process.kill();
    world.until('b is down', () => nodes.get(b)?.state === 'down');
    world.run(30_000);
    expect(nodes.get(b)?.state).toBe('down');
  });

  test.each([
    [100_000, 0, undefined, true],
    [900_000, 900_000, /: keys will be evicted$/, true],
    [900_000, 100_000, /^no other node has memory for 1 shard/, false],
    // Only the node that has its replica would make the total suffice.
    [600_000, 0, /^no other node has memory for 1 shard/, false],
  ])(
    'with %i bytes used and %i evictable, warns of what then happens',
    (usedBytes, evictableBytes, warning, isMoved) => {
      const { world, stubs } = worldOf({ a: {}, b: {}, c: {} });
      world.placeShards([{ primary: a, replicas: [c] }]);
      for (const stub of stubs) stub.memory = { usedBytes, evictableBytes };
      stubs[0].positions = [at(0, 0)];
      stubs[0].stored = { bytes: usedBytes, items: 1 };
      world.run(2000);
      const { warnings } = world.call('node.drain', { node: 'a' });
      expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)]);
      world.run(2000);
      const moves = [...world.leader.state.moves.values()];
      expect(moves.some(({ to }) => to === b)).toBe(isMoved);
    },
  );

  test('does not take a shard without a report for an empty one', () => {
    const { world, stubs } = worldOf({ a: {}, b: {}, c: {} });
    world.placeShards([{ primary: a, replicas: [c] }]);
    for (const stub of stubs) stub.memory = { usedBytes: 900_000 };
    world.run(2000);
    expect(world.call('node.plan-drain', { node: 'a' }).warnings).toEqual([
      expect.stringContaining('no other node has memory for 1 shard'),
    ]);
  });

  test('follows its plan, and planning changes nothing', () => {
    const { world } = worldOf({ a: {}, b: {}, c: {} });
    world.placeShards([
      { primary: a, replicas: [b] },
      { primary: b, replicas: [c] },
      { primary: c, replicas: [a] },
    ]);
    expect(world.call('node.plan-drain', { node: 'a' }).warnings).toEqual([
      expect.stringContaining('unknown whether the other nodes have enough free memory'),
    ]);
    untilHeard(world);
    const before = world.leader.state.revision;
    const { moves, warnings, revision } = world.call('node.plan-drain', { node: 'a' });
    expect([moves.length, warnings, world.leader.state.revision]).toEqual([3, [], before]);
    world.call('node.drain', { node: 'a', ifRevision: revision });
    const begun = () => [...world.leader.state.moves.values()];
    world.until('it has begun', () => begun().length === moves.length);
    const way = ({ shard, from, to }: { shard: number; from: unknown; to: unknown }) =>
      [shard, from, to].join();
    expect(begun().map(way).toSorted()).toEqual(moves.map(way).toSorted());
  });

  test('warns if it is the last node of its zone', () => {
    const { world } = worldOf({
      a: { zone: 'z1' },
      b: { zone: 'z2' },
      c: { zone: 'z2' },
    });
    world.placeShards([{ primary: a, replicas: [b] }]);
    untilHeard(world);
    const { warnings } = world.call('node.drain', { node: 'a' });
    expect(warnings).toEqual([expect.stringContaining("the last node of zone 'z1'")]);
    expect(world.call('node.undrain', { node: 'a' }).warnings).toEqual([]);
    expect(world.call('node.drain', { node: 'c' }).warnings).toEqual([]);
  });
});

test('status warns of remotely reachable nodes until a secret is set', () => {
  const { world } = worldOf({ far: { host: '10.0.0.1' }, near: { host: '127.0.0.1' } });
  const { warnings, problems } = world.call('cluster.status', {});
  expect(warnings).toEqual([expect.stringMatching(/anyone who can reach far can read and write/)]);
  expect(problems.join()).not.toContain('secret');
  world.call('tenant.rotate-secret', { name: 'default' });
  expect(world.call('cluster.status', {}).warnings).toEqual([]);
});

describe('a node of another release', () => {
  test('blocks one-shard namespaces until it reports support for them', () => {
    const { world, stubs } = worldOf({ a: {}, b: {} });
    const jobs = { tenant: 'default', name: 'jobs', oneShard: true };
    const report = (stub: StubNode, id: NodeId): void =>
      stub.client?.call('node.details', { id, takesOneShard: true }, 1000, () => {});
    const refusal = (): string => {
      const [outcome] = world.callAll([['namespace.create', jobs]]);
      return outcome.ok ? '' : outcome.error.message;
    };
    const areHeard = () =>
      world.call('node.list', {}).nodes.every(({ heardAgoMs }) => heardAgoMs !== null);
    world.until('they are heard', areHeard);
    expect(refusal()).toContain('one-shard namespaces: a, b');
    expect(world.callAll([['namespace.create', jobs]])).toMatchObject([
      { error: { details: { isAwaitingReports: true } } },
    ]);
    report(stubs[0], a);
    world.until('a has told', () => refusal().endsWith('one-shard namespaces: b'));
    report(stubs[1], b);
    world.until('b has told', () => refusal() === '');
    const { namespace } = world.call('namespace.show', { tenant: 'default', name: 'jobs' });
    expect(namespace.slot).toBe(slotOfKey(Buffer.from('default/jobs'), 0, 12));
  });

  test('that rejects pushed metadata is reported until it accepts it', () => {
    const { world, stubs } = worldOf({ a: { version: '0.9.0' }, b: {} });
    world.placeShards([{ primary: a, replicas: [b] }]);
    const [older] = stubs;
    older.refuses = 'tenants';
    world.call('tenant.create', { name: 'shop' });
    const refused = () => world.call('node.show', { node: 'a' }).node.refused;
    expect(refused()).toBeUndefined();
    world.until('it is seen', () => refused() !== undefined, 20_000);
    expect(refused()).toEqual(['tenants']);
    expect(world.call('node.show', { node: 'b' }).node.refused).toBeUndefined();
    const { problems } = world.call('cluster.status', {});
    expect(problems.join()).toContain('a rejects the tenants: its release 0.9.0 does not fully');
    older.refuses = undefined;
    world.until('it takes them', () => refused() === undefined);
  });

  test('reports its HTTP port and the settings that it ignores', () => {
    const { world, stubs } = worldOf({ a: { httpPort: 7450 }, b: {} });
    const nodes = () => world.call('node.list', {}).nodes;
    expect(nodes()[0]).toMatchObject({ name: 'a', replicaPort: 7450 });
    expect(nodes()[0].httpPort).toBeUndefined();
    world.until('it is heard', () => nodes()[0].heardAgoMs !== null);
    const ignored = ["shop: policy 'lirs' is unknown; using tinylfu instead"];
    stubs[0].client?.call(
      'node.details',
      { id: a, httpPort: 7480, passedOver: ignored },
      1000,
      () => {},
    );
    world.until('it is told', () => nodes()[0].httpPort === 7480);
    expect(world.call('cluster.status', {}).warnings.join()).toContain(ignored[0]);
  });
});

test('a node that restarts with the only copy of a shard leaves a receipt and a warning', () => {
  const { world, stubs } = worldOf({ a: {}, b: {} });
  stubs[0].positions = [at(0, 7)];
  stubs[0].stored = { bytes: 5000, items: 50 };
  world.placeShards([
    { primary: a, replicas: [] },
    { primary: b, replicas: [] },
  ]);
  world.run(1000);
  const { bootId } = stubs[0];
  stubs[0].process.kill();
  stubs[0].process.start();
  world.until('a is back', () => world.leader.state.nodes.get(a)?.bootId !== bootId);
  expect(world.call('receipt.list', {}).receipts).toMatchObject([
    {
      shard: 0,
      oldPrimary: a,
      newPrimary: a,
      isEmpty: true,
      writesAtRisk: null,
      writesEstimated: 50,
    },
  ]);
  expect(world.leader.state.receipts.totals.emptied).toBe(1);
  expect(world.call('cluster.status', {}).warnings.join()).toContain('restarted 1 shard empty');
});
