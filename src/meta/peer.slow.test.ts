import { describe, expect, test } from 'vitest';
import {
  LEASE_TIMES,
  METADATA_KEYS,
  receiptSchema,
  type Receipt,
  type Shard,
} from '../model/index.ts';
import type { RpcOutcome } from '../rpc/index.ts';
import { put } from './store/test-support.ts';
import type { CallTable } from './index.ts';
import { at, idOf, StubNode } from '../../test/harness/simulated/stub-node.ts';
import { KEEPERS, MetaWorld } from '../../test/harness/simulated/meta.ts';

const [a, b, c] = ['a', 'b', 'c'].map(idOf);

function worldOfThree(settings: ConstructorParameters<typeof MetaWorld>[0] = {}) {
  const world = new MetaWorld(settings);
  const nodes = ['a', 'b', 'c'].map((name) => new StubNode(world, name));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  return { world, nodes };
}

/** One shard, whose primary is `one` and whose replica is `two`. */
function worldOfOneShard() {
  const { world, nodes } = worldOfThree();
  world.placeShards([{ primary: a, replicas: [b] }]);
  return { world, one: nodes[0], two: nodes[1] };
}

/** Kills the primary once the leader has its heartbeats, and waits for the failover. */
function failOver(world: MetaWorld, primary: StubNode): void {
  world.run(1000);
  primary.process.kill();
  world.until('it is promoted', () => world.leader.state.map.epoch > 1);
}

const shardsOf = (world: MetaWorld): readonly Shard[] => world.leader.state.map.shards;

function receiptsOf(world: MetaWorld): Receipt[] {
  return world.leader.store
    .view()
    .list(METADATA_KEYS.receipts)
    .map(({ value }) => receiptSchema.parse(JSON.parse(value)));
}

describe.each(KEEPERS)('a group of meta peers, with metadata kept by %s,', (keptBy) => {
  test('creates the cluster once, with its default tenant', () => {
    const world = new MetaWorld({ keptBy });
    world.until('there are settings', () => world.leader.state.settings !== undefined);
    const { settings, tenants, namespaces } = world.leader.state;
    expect(settings).toMatchObject({ shardCount: 4, replicas: 1 });
    expect([...tenants.keys()]).toEqual(['default']);
    expect([...namespaces.keys()]).toEqual(['default/default']);
    const { leader } = world;
    world.processOf(leader).kill();
    world.until('another leads', () => world.leader !== leader);
    world.run(1000);
    expect(world.leader.state.settings).toEqual(settings);
  });

  test('of one peer executes a call made before its election once it leads', () => {
    const bootstrap = new Map([['m1', { host: 'm1', port: 7500 }]]);
    const makeCalls = (): CallTable =>
      new Map([['test.ask', (_body, answer) => answer({ ok: true, body: 'done' })]]);
    const world = new MetaWorld({ keptBy, options: { bootstrap, makeCalls } });
    const [first, ...others] = world.processes;
    for (const process of others) process.kill();
    world.until('it leads', () => world.peers.get('m1')?.isLeading === true);
    first.kill();
    world.peers.clear();
    first.start();
    world.until('it is open again', () => world.peers.get('m1') !== undefined);
    const outcomes: RpcOutcome[] = [];
    const ask = (): void =>
      world.peers.get('m1')?.call('test.ask', {}, 1000, (outcome) => {
        outcomes.push(outcome);
        if (!outcome.ok) ask();
      });
    expect(world.peers.get('m1')?.isLeading).toBe(false);
    ask();
    world.until('it is answered', () => outcomes.at(-1)?.ok === true);
    for (const outcome of outcomes.slice(0, -1)) {
      expect(outcome).toMatchObject({ error: { code: 'ERR_CACHECTL_NOT_LEADER' } });
    }
  });

  test('hands leadership over when its leader is stopped', () => {
    const world = new MetaWorld({ keptBy });
    const old = world.leader;
    let isStopped = false;
    old.stop(() => (isStopped = true));
    world.until('another leads', () => world.leader !== old, 300);
    world.until('it has stopped', () => isStopped);
  });

  test('changes membership one peer at a time, and rejects invalid changes', () => {
    const world = new MetaWorld({ keptBy });
    world.until('all are members', () => world.leader.peers().length === 3);
    const settled: Array<string | undefined> = [];
    const settle = (error: Error | undefined) => settled.push(error?.message);
    const { group } = world.leader;
    group.add('m1', { host: 'm1', port: 7500 }, settle);
    group.remove('m9', settle);
    group.transferLeader('m9', settle);
    expect(settled).toEqual([
      "a meta peer named 'm1' already exists",
      "there is no meta peer named 'm9'",
      "there is no meta peer named 'm9'",
    ]);
    const other = group.peers().find(({ role }) => role !== 'leader');
    group.remove(other?.name ?? '', settle);
    world.until('it is gone', () => world.leader.peers().length === 2);
    expect(settled.at(-1)).toBeUndefined();
  });

  test('answers an in-process call on any peer', () => {
    const makeCalls = () =>
      new Map([
        [
          'test.echo',
          (body: unknown, answer: (outcome: RpcOutcome) => void) => answer({ ok: true, body }),
        ],
      ]);
    const world = new MetaWorld({ keptBy, options: { makeCalls } });
    world.until('a peer leads', () => world.leader !== undefined);
    world.run(500);
    const outcomes: RpcOutcome[] = [];
    for (const peer of world.peers.values()) {
      peer.call('test.echo', peer.name, 2000, (outcome) => outcomes.push(outcome));
    }
    world.run(1000);
    const bodies = outcomes.map((outcome) => (outcome.ok ? outcome.body : outcome.error.message));
    expect(new Set(bodies)).toEqual(new Set(['m1', 'm2', 'm3']));
  });

  test('survives the loss of any one peer, and a restart of all', () => {
    const world = new MetaWorld({ keptBy });
    for (let round = 0; round < 6; round++) {
      const process = world.processOf(world.leader);
      process.kill();
      world.until('another leads', () => world.leader.name !== process.name);
      const outcome = world.commit({ compares: [], changes: [put(`test/${round}`, round)] });
      expect(outcome.kind).toBe('committed');
      process.start();
      world.run(500);
    }
    for (const process of world.processes) process.kill();
    world.peers.clear();
    for (const process of world.processes) process.start();
    const { state, store } = world.leader;
    expect(state.settings).toBeDefined();
    expect(store.view().list('test/')).toHaveLength(6);
    expect([...world.failures]).toEqual([]);
  });
});

describe('nodes', () => {
  test('register, and receive the tenants at once and the map once it exists', () => {
    const { world, nodes } = worldOfThree();
    const [one] = nodes;
    world.until('tenants come', () => one.pushes.some(({ topic }) => topic === 'tenants'));
    world.placeShards([{ primary: a, replicas: [b] }]);
    world.until('the map comes', () => nodes.every(({ map }) => map?.map.epoch === 1));
    expect(one.map?.nodes.map(({ name }) => name).sort()).toEqual(['a', 'b', 'c']);
    expect(one.map?.replicas).toBe(1);

    const before = one.pushes.length;
    const tenant = { name: 'shop', number: 1, createdAtMs: 0, replicas: 1, policy: 'lru' };
    const record = { ...tenant, ack: 'primary', maxUnreplicated: {} };
    world.commit({ compares: [], changes: [put(METADATA_KEYS.tenant('shop'), record)] });
    world.run(20);
    expect(one.pushes.slice(before)).toMatchObject([
      { topic: 'tenants', body: { tenants: [{ name: 'shop' }], removedTenants: [] } },
    ]);
    world.commit({
      compares: [],
      changes: [{ kind: 'delete', key: METADATA_KEYS.tenant('shop') }],
    });
    world.run(20);
    expect(one.pushes.at(-1)).toMatchObject({ body: { tenants: [], removedTenants: ['shop'] } });
  });

  test('do not receive unchanged tenants again from a new leader', () => {
    const { world, nodes } = worldOfThree();
    world.placeShards([{ primary: a, replicas: [b] }]);
    world.run(1000);
    const tenantPushes = () =>
      nodes.map(({ pushes }) => pushes.filter(({ topic }) => topic === 'tenants').length);
    expect(tenantPushes()).toEqual([1, 1, 1]);
    const old = world.leader;
    world.processOf(old).kill();
    world.until('another leads', () => world.leader !== old);
    world.run(3000);
    expect(tenantPushes()).toEqual([1, 1, 1]);
    expect([...world.leader.state.nodes.values()].map(({ state }) => state)).toEqual([
      'up',
      'up',
      'up',
    ]);
  });

  test('with the same name are admitted one at a time', () => {
    const { world, nodes } = worldOfThree({ options: { replicas: 0 } });
    world.placeShards([{ primary: c, replicas: [] }]);
    const [one] = nodes;
    const twin = new StubNode(world, 'a');
    world.run(5000);
    expect(twin.registered).toBeUndefined();
    expect(twin.refusals[0]).toContain("a process named 'a' is already in the cluster");
    one.process.kill();
    world.until('the twin is in', () => twin.registered !== undefined);
    expect(world.leader.state.nodes.get(a)).toMatchObject({ bootId: twin.bootId, state: 'up' });
  });

  test('with the address of another node are rejected', () => {
    const { world, nodes } = worldOfThree();
    const facts = { host: world.leader.state.nodes.get(nodes[0].id)?.host ?? '' };
    const stray = new StubNode(world, 'd', { facts });
    world.run(2000);
    expect(stray.registered).toBeUndefined();
    expect(stray.refusals.at(-1)).toContain("is the address of node 'a'");
  });
});

describe('a dead primary', () => {
  test('is replaced by the most advanced replica, for all its shards in one epoch', () => {
    const { world, nodes } = worldOfThree({ options: { replicas: 2 } });
    const [one, two, three] = nodes;
    world.placeShards([
      { primary: a, replicas: [b, c] },
      { primary: a, replicas: [b, c] },
      { primary: b, replicas: [a, c] },
    ]);
    one.positions = [at(0, 900), at(1, 500)];
    two.positions = [at(0, 800), at(1, 300)];
    three.positions = [at(0, 700), at(1, 400)];
    failOver(world, one);
    const shards = shardsOf(world);
    expect(shards.map(({ primary }) => primary)).toEqual([b, c, b]);
    expect(shards.map(({ epoch }) => epoch)).toEqual([2, 2, 1]);
    expect(shards[0].replicas).toEqual([c]);
    expect(receiptsOf(world)).toMatchObject([
      { shard: 0, oldPrimary: a, newPrimary: b, offsetOld: 900, offsetNew: 800, bytesAtRisk: 100 },
      { shard: 1, oldPrimary: a, newPrimary: c, offsetOld: 500, offsetNew: 400, bytesAtRisk: 100 },
    ]);
    world.until('all know', () => two.map?.map.epoch === 2 && three.map?.map.epoch === 2);
  });

  test('leaves a receipt for what it may have acknowledged after its last heartbeat', () => {
    const { world, one, two } = worldOfOneShard();
    one.positions = [at(0, 1000)];
    one.written = { bytesAWrite: 10, writesPerSecond: 400 };
    world.run(1000);
    // Replication continued after that heartbeat: the replica received 5 more writes.
    two.positions = [at(0, 1050)];
    two.lagMs = 500;
    one.process.kill();
    world.until('it is promoted', () => world.leader.state.map.epoch > 1);
    const [{ writesAtRisk, bytesAtRisk, msAtRisk }] = receiptsOf(world);
    expect(msAtRisk).toBeGreaterThan(0);
    expect(writesAtRisk).toBe((400 * LEASE_TIMES.leaseMs) / 1000 - 5);
    expect(bytesAtRisk).toBe(writesAtRisk * 10);
  });

  test("that the leader never heard from leaves a receipt based on its successor's lag", () => {
    const { world, one, two } = worldOfOneShard();
    one.positions = [at(0, 1000)];
    two.positions = [at(0, 900)];
    two.lagMs = 3000;
    world.run(1000);
    one.process.kill();
    world.processOf(world.leader).kill();
    world.until('it is promoted', () => world.leader.state.map.epoch > 1);
    const [{ msAtRisk }] = receiptsOf(world);
    expect(msAtRisk).toBeGreaterThanOrEqual(3000);
  });

  test("leaves a receipt based on its own report if its successor's clock has stalled", () => {
    const { world, one, two } = worldOfOneShard();
    one.positions = [at(0, 1000)];
    one.written = { bytesAWrite: 10, writesPerSecond: 4 };
    one.lagMs = 3000;
    two.positions = [at(0, 900)];
    two.lagMs = 200;
    failOver(world, one);
    const [{ msAtRisk, writesAtRisk }] = receiptsOf(world);
    expect(msAtRisk).toBeGreaterThanOrEqual(3000);
    expect(writesAtRisk).toBeGreaterThanOrEqual(10);
  });

  test('leaves a receipt with a nonzero window at risk even for an idle shard', () => {
    const { world, one, two } = worldOfOneShard();
    one.positions = [at(0, 1000)];
    two.positions = [at(0, 1000)];
    two.lagMs = 500;
    failOver(world, one);
    const [{ writesAtRisk, bytesAtRisk, msAtRisk }] = receiptsOf(world);
    expect([writesAtRisk, bytesAtRisk]).toEqual([0, 0]);
    expect(msAtRisk).toBeGreaterThan(0);
  });

  test('that was only paused holds no lease when its replica is promoted', () => {
    const { world, one, two } = worldOfOneShard();
    two.positions = [at(0, 1)];
    world.run(1000);
    one.process.pause();
    world.until('it is promoted', () => world.leader.state.map.epoch > 1);
    expect(one.holdsLease).toBe(false);
    one.process.resume();
    world.until('it is back', () => world.leader.state.nodes.get(a)?.state === 'up');
    expect(shardsOf(world)[0]).toMatchObject({ primary: b, replicas: [] });
  });

  test('with no live replica is waited for, and resumes with its data in a new epoch', () => {
    const { world, nodes } = worldOfThree({ options: { replicas: 0 } });
    const [one] = nodes;
    world.placeShards([{ primary: a, replicas: [] }]);
    world.run(500);
    one.process.pause();
    world.until('it is down', () => world.leader.state.nodes.get(a)?.state === 'down');
    world.run(1000);
    expect(shardsOf(world)[0].primary).toBe(a);
    one.process.resume();
    world.until('it is back', () => world.leader.state.nodes.get(a)?.state === 'up');
    expect(shardsOf(world)[0]).toMatchObject({ primary: a, epoch: 2 });
  });

  test('with no live copy has its shards restart empty elsewhere after a timeout', () => {
    const { world, nodes } = worldOfThree({ options: { replicas: 0 } });
    world.placeShards([{ primary: a, replicas: [] }]);
    nodes[0].positions = [at(0, 900_000)];
    nodes[0].stored = { bytes: 5000, items: 20 };
    world.run(500);
    nodes[0].process.kill();
    for (const other of nodes.slice(1)) other.absent = [nodes[0].bootId];
    world.run(5000);
    expect(shardsOf(world)[0].primary).toBe(a);
    world.until('it is given away', () => shardsOf(world)[0].primary !== a, 15_000);
    expect(shardsOf(world)[0]).toMatchObject({ primary: expect.stringMatching(/./), epoch: 2 });
    expect(receiptsOf(world)).toMatchObject([
      { isEmpty: true, writesAtRisk: 20, bytesAtRisk: 5000 },
    ]);
  });

  test('that restarts loses its roles as primary and as replica', () => {
    const { world, nodes } = worldOfThree();
    const [one, two] = nodes;
    world.placeShards([
      { primary: a, replicas: [b] },
      { primary: b, replicas: [a] },
    ]);
    const both = [0, 1].map((shard) => at(shard, 5));
    one.positions = both;
    two.positions = both;
    world.run(500);
    one.process.kill();
    one.process.start();
    one.positions = [];
    world.run(10);
    world.until('it is in again', () => one.registered !== undefined);
    expect(shardsOf(world)).toMatchObject([
      { primary: b, replicas: [] },
      { primary: b, replicas: [] },
    ]);
  });

  test('and a meta leader that dies with it are both replaced', () => {
    const { world, one, two } = worldOfOneShard();
    two.positions = [at(0, 1)];
    world.run(500);
    one.process.kill();
    world.processOf(world.leader).kill();
    world.until('it is promoted', () => shardsOf(world)[0].primary === b);
    expect(world.leader.state.nodes.get(b)?.state).toBe('up');
    expect(world.leader.state.nodes.get(c)?.state).toBe('up');
  });
});

test('is not replaced until enough replicas have reported to cover quorum writes', () => {
  const { world, nodes } = worldOfThree({ options: { replicas: 2 } });
  const [one, two, three] = nodes;
  world.placeShards([{ primary: a, replicas: [b, c] }]);
  const tenant = { name: 'shop', number: 1, createdAtMs: 0, replicas: 2, policy: 'lru' };
  const record = { ...tenant, ack: 'quorum', maxUnreplicated: {} };
  world.commit({ compares: [], changes: [put(METADATA_KEYS.tenant('shop'), record)] });
  two.positions = [at(0, 10)];
  three.positions = [at(0, 20)];
  three.answersSeals = false;
  world.run(500);
  one.process.kill();
  world.run(5000);
  expect(shardsOf(world)[0].primary).toBe(a);
  three.answersSeals = true;
  world.until('it is promoted', () => shardsOf(world)[0].primary === c, 2000);
});
