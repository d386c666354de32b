import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asRevision,
  CachectlError,
  LEASE_TIMES,
  nodeIdOfName,
  type NodeId,
  type Push,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { NetworkSettings, SimProcess } from '../../sim/index.ts';
import { LEASE_RULES, type LeaseRules } from './lease.ts';
import { MetaLink } from './meta-link.ts';
import type { MetaLinkHandler } from './meta-link-handler.ts';
import { factsOf, idOf, mapOf, tenantOf, tenantsPush, TestLeader } from './test-support.ts';
import { SimWorld } from '../../../test/harness/simulated/world.ts';

const LATENCY = { shape: 'uniform', minUs: 200, spreadUs: 300 } as const;
const META = { host: 'meta', port: 7500 };
const SELF = idOf('a');
const OTHER = idOf('b');

interface Clocks {
  nodePpm: number;
  leaderPpm: number;
}

/** One leader, and one node that runs only the link. */
class World extends SimWorld {
  readonly meta: SimProcess;
  readonly node: SimProcess;
  readonly maps: Array<Push<'map'>> = [];
  readonly tenants: Array<Push<'tenants'>> = [];
  readonly seals: Array<Push<'seal'>> = [];
  readonly refusals: CachectlError[] = [];
  /** The peers that the node cannot reach. */
  unreached: NodeId[] | undefined;
  #leader: TestLeader | undefined;
  #link: MetaLink | undefined;

  constructor(
    seed = 1,
    network: Partial<NetworkSettings> = {},
    { nodePpm, leaderPpm }: Clocks = { nodePpm: 0, leaderPpm: 0 },
    leaseRules: LeaseRules = LEASE_RULES,
    sharesMoments = false,
  ) {
    super({ seed, network: { latency: LATENCY, ...network } });
    const runLeader = (runtime: Runtime) => void (this.#leader = new TestLeader(runtime, META));
    const runLink = (runtime: Runtime): void => {
      const options = {
        addresses: [META],
        facts: factsOf('a', 7400),
        leaseRules,
        onRefused: (error: CachectlError) => this.refusals.push(error),
      };
      Object.assign(runtime.timers, { sharesMoments });
      this.#link = new MetaLink(runtime, options, this.#handler());
      this.#link.start();
    };
    this.meta = this.add('meta', runLeader, { driftPpm: leaderPpm, offsetUs: 5000 });
    this.run(1);
    this.node = this.add('node', runLink, { driftPpm: nodePpm, offsetUs: 5000 });
    this.run(1);
  }

  get leader(): TestLeader {
    return this.#leader ?? expect.unreachable();
  }

  get link(): MetaLink {
    return this.#link ?? expect.unreachable();
  }

  get isHeld(): boolean {
    return this.link.lease.isHeld(this.node.clock.monotonicUs());
  }

  #handler(): MetaLinkHandler {
    return {
      report: () => ({
        shards: [],
        tenants: [],
        usedBytes: 0,
        memoryBytes: 1,
        ...(this.unreached === undefined ? {} : { unreached: this.unreached }),
      }),
      onLeased() {},
      onMap: (push) => this.maps.push(push),
      onTenants: (push) => this.tenants.push(push),
      onConfig() {},
      onQuotas() {},
      onSeal: (push, answer) => {
        this.seals.push(push);
        answer([]);
      },
      onFreeze() {},
      onThaw() {},
      onThrottle() {},
    };
  }
}

describe('the link to the meta leader', () => {
  test('registers, and holds a lease while heartbeats are answered', () => {
    const world = new World();
    world.run(1000);
    expect(world.leader.nodes()).toEqual([factsOf('a', 7400)]);
    expect(world.link.clusterId).toBe('c1');
    expect(world.isHeld).toBe(true);
    expect(world.leader.heartbeats.length).toBeGreaterThanOrEqual(3);
    world.leader.answerHeartbeat = () => undefined;
    world.run(1200);
    expect(world.isHeld).toBe(false);
    world.leader.answerHeartbeat = () => ({ ok: true, body: { mapEpoch: 0 } });
    world.run(600);
    expect(world.isHeld).toBe(true);
  });

  test.each([
    ['ERR_CACHECTL_NOT_FOUND', 'node a is not registered as alive', 1],
    ['ERR_CACHECTL_OVERLOADED', 'too many calls', 1],
    ['ERR_CACHECTL_NOT_FOUND', "there is no operation 'node.details'", 0],
    ['ERR_CACHECTL_VALUE', 'unknown field', 0],
  ] as const)(
    'repeats its details unless the leader lacks them: %s, %s',
    (code, message, count) => {
      const world = new World();
      world.run(1000);
      world.leader.details.length = 0;
      world.leader.detailsRefusals.push(new CachectlError(code, message));
      world.link.reportDetails({ httpPort: 80 });
      world.run(2000);
      expect(world.leader.detailsRefusals).toEqual([]);
      expect(world.leader.details).toHaveLength(count);
    },
  );

  test('sends heartbeats at the shared moment, unless the cluster is large', () => {
    const world = new World(1, {}, undefined, LEASE_RULES, true);
    world.run(500);
    const phaseAmong = (count: number): number => {
      const nodes = Array.from({ length: count }, (_, at) => ({
        ...factsOf('a', 7400),
        ...(at === 0 ? {} : { id: nodeIdOfName(`n${at}`) }),
      }));
      const { epoch, shards } = mapOf(count, [SELF]);
      world.leader.push('map', { map: { epoch, shards: [...shards] }, nodes, replicas: 0 });
      world.run(500);
      const { length } = world.leader.heartbeats;
      world.until(() => world.leader.heartbeats.length > length);
      return Math.floor(world.node.clock.wallUs() / 1000) % LEASE_TIMES.heartbeatMs;
    };
    expect(phaseAmong(3)).toBeLessThan(20);
    // In a large cluster, a step of the wall clock does not move the heartbeats.
    phaseAmong(1000);
    world.node.clock.stepWall(-120_000);
    expect(phaseAmong(1001)).toBeGreaterThan(100);
  });

  test('ignores unknown settings from a newer leader, and reports them', () => {
    const world = new World();
    world.run(500);
    expect(world.leader.details).toMatchObject([{ takesMapChanges: true }]);
    const newer = Object.assign(tenantOf('shop', 1), { policy: 'lirs', colour: 'red' });
    world.leader.push('tenants', tenantsPush(9, [newer, tenantOf('blog', 2)], []));
    world.run(500);
    expect(world.tenants[0].tenants).toEqual([
      tenantOf('shop', 1, { policy: 'tinylfu' }),
      tenantOf('blog', 2),
    ]);
    const [, reported] = world.leader.details;
    expect(reported.passedOver?.toSorted()).toEqual([
      'shop: colour is unknown',
      "shop: policy 'lirs' is unknown; using tinylfu instead",
    ]);
    // An update to another tenant keeps the report; a valid update to this one clears it.
    const since = { since: asRevision(9) };
    world.leader.push('tenants', { ...tenantsPush(10, [tenantOf('blog', 2)], []), ...since });
    world.run(500);
    expect(world.leader.details.at(-1)).toEqual(reported);
    const corrected = { ...tenantsPush(11, [tenantOf('shop', 1)], []), since: asRevision(10) };
    world.leader.push('tenants', corrected);
    world.run(500);
    expect(world.leader.details.at(-1)?.passedOver).toEqual([]);
  });

  test('registers again when the leader forgets it or restarts', () => {
    const world = new World();
    world.run(500);
    world.leader.registered.clear();
    world.run(600);
    expect(world.leader.nodes()).toHaveLength(1);
    world.meta.kill();
    world.run(3000);
    expect(world.isHeld).toBe(false);
    world.meta.start();
    world.run(2500);
    expect(world.leader.nodes()).toHaveLength(1);
    expect(world.isHeld).toBe(true);
  });

  test('reports a persistent name conflict, but only for a new process', () => {
    const world = new World();
    const taken = new CachectlError('ERR_CACHECTL_CONFLICT', 'a process named n-a is there');
    world.run(500);
    world.leader.refusal = taken;
    // This process has already joined, so it keeps its state despite the refusal.
    world.leader.registered.clear();
    world.run(30_000);
    expect(world.refusals).toEqual([]);
    world.node.kill();
    world.node.start();
    world.run(8_000);
    expect(world.refusals).toEqual([]);
    world.leader.refusal = undefined;
    world.run(1000);
    expect(world.isHeld).toBe(true);
    world.leader.refusal = taken;
    world.node.kill();
    world.node.start();
    world.run(11_000);
    expect(world.refusals[0]?.message).toBe(taken.message);
  });

  test('keeps its lease with a leader that rejects the unreached field', () => {
    const world = new World();
    world.run(500);
    const { answerHeartbeat } = world.leader;
    const reported: unknown[] = [];
    const error = new CachectlError('ERR_CACHECTL_VALUE', 'Unrecognized key: "unreached"');
    world.leader.answerHeartbeat = (call) => {
      if (call.unreached === undefined) return answerHeartbeat(call);
      reported.push(call.unreached);
      return { ok: false, error };
    };
    world.unreached = [OTHER];
    for (let ms = 0; ms < 3000; ms += 50) {
      world.run(50);
      expect(world.isHeld).toBe(true);
    }
    expect(reported).toEqual([[OTHER]]);
  });

  test('gets no lease from a response that refers to a map it does not have', () => {
    const world = new World();
    world.run(500);
    world.leader.map = mapOf(2, [OTHER]);
    world.run(1200);
    expect(world.isHeld).toBe(false);
    world.leader.pushMap(world.leader.map);
    world.run(600);
    expect(world.link.mapEpoch).toBe(2);
    expect(world.isHeld).toBe(true);
  });

  test('rejects a map in which the epoch of a shard decreases', () => {
    const world = new World();
    world.run(500);
    world.leader.pushMap(mapOf(3, [SELF]));
    world.leader.pushMap({ ...mapOf(2, [OTHER]), epoch: mapOf(4, [OTHER]).epoch });
    world.run(100);
    expect(world.link.mapEpoch).toBe(3);
    world.leader.pushMap(mapOf(4, [OTHER]));
    world.run(100);
    expect(world.link.mapEpoch).toBe(4);
  });

  test('refuses to join another cluster, and resumes when its own is back', () => {
    const world = new World();
    world.run(500);
    world.leader.clusterId = 'c2';
    world.leader.registered.clear();
    world.run(2000);
    expect(world.isHeld).toBe(false);
    expect(world.link.clusterId).toBe('c1');
    world.leader.push('tenants', tenantsPush(9, [], []));
    world.run(100);
    expect(world.tenants).toEqual([]);
    // The other cluster has shards with the same ids.
    const answers: boolean[] = [];
    const [shard] = mapOf(2, [SELF]).shards;
    world.link.switchAway(shard.id, (hasBegun) => answers.push(hasBegun));
    world.run(1100);
    expect([answers, world.leader.switches]).toEqual([[false], 0]);
    world.leader.clusterId = 'c1';
    world.run(2000);
    expect(world.isHeld).toBe(true);
    world.link.switchAway(shard.id, (hasBegun) => answers.push(hasBegun));
    world.run(100);
    expect([answers, world.leader.switches]).toEqual([[false, false], 1]);
  });

  test('notifies the leader when it stops, and releases its lease', () => {
    const world = new World();
    world.run(500);
    let isDone = false;
    world.link.stop(() => (isDone = true));
    expect(world.isHeld).toBe(false);
    world.run(1500);
    expect(isDone).toBe(true);
    expect(world.leader.left).toEqual([SELF]);
    expect(world.isHeld).toBe(false);
  });

  test('responds to a seal push with the same id', () => {
    const world = new World();
    world.run(500);
    world.leader.push('seal', { id: 77, epoch: asEpoch(4), shards: [] });
    world.run(10);
    expect(world.leader.reports).toEqual([{ id: 77, nodeId: SELF, positions: [] }]);
  });

  test('applies maps and tenants once, and never backwards or over a gap', () => {
    const push = fc.record({
      kind: fc.constantFrom('map', 'tenants'),
      at: fc.integer({ min: 1, max: 9 }),
      back: fc.integer({ min: 0, max: 9 }),
    });
    fc.assert(
      fc.property(fc.array(push, { maxLength: 25 }), (pushes) => {
        const world = new World();
        world.run(300);
        for (const { kind, at, back } of pushes) {
          if (kind === 'map') {
            world.leader.push('map', { map: { ...mapOf(at, [SELF]), shards: [] }, nodes: [] });
          } else {
            const since = asRevision(Math.max(0, at - back));
            world.leader.push('tenants', { ...tenantsPush(at, [tenantOf('t', 1)], []), since });
          }
          world.run(2);
        }
        const epochs = world.maps.map(({ map }) => map.epoch);
        expect(epochs).toEqual(epochs.toSorted((one, other) => one - other));
        const known = [asRevision(0), ...world.tenants.map(({ revision }) => revision)];
        for (const [index, { since, revision }] of world.tenants.entries()) {
          expect(revision).toBeGreaterThan(known[index]);
          expect(since).toBeLessThanOrEqual(known[index]);
        }
        expect(world.link.tenantsRevision).toBe(known.at(-1));
        expect(world.link.mapEpoch).toBe(epochs.at(-1) ?? 0);
      }),
      { numRuns: 40 },
    );
  });
});

/**
 * Runs a leader that reassigns the node's shard after lease plus margin without a heartbeat, by its
 * own clock, under network faults, pauses and clock drift.
 *
 * @returns a description of each time that the node acted as primary after losing the shard
 */
function twoPrimaries(seed: number, rules: LeaseRules, { nodePpm, leaderPpm }: Clocks): string[] {
  const world = new World(
    seed,
    {
      // Slow responses expose a lease that counts from receipt; fast ones, a missing margin.
      latency: { shape: 'uniform', minUs: 200, spreadUs: seed % 2 === 0 ? 400_000 : 10_000 },
      loss: [1, 20],
      reset: [1, 40],
    },
    { nodePpm, leaderPpm },
    rules,
  );
  const { simulation, meta, node } = world;
  const waitLimitUs = (LEASE_TIMES.leaseMs + LEASE_TIMES.marginMs) * 1000;
  let epoch = 1;
  let isDead = false;
  let heardAtUs = 0;
  const answer = (): ReturnType<TestLeader['answerHeartbeat']> => {
    heardAtUs = meta.clock.monotonicUs();
    if (isDead) {
      // The node has rejoined with no shards, and gets its shard back later.
      isDead = false;
      epoch++;
      world.leader.pushMap(mapOf(epoch, [OTHER]));
      simulation.schedule(900_000, 'give back', () => {
        epoch++;
        world.leader.pushMap(mapOf(epoch, [SELF]));
      });
    }
    return { ok: true, body: { mapEpoch: world.leader.map.epoch } };
  };
  world.leader.answerHeartbeat = answer;
  world.leader.map = mapOf(1, [SELF]);
  const faults: string[] = [];
  const pauses = simulation.stream('pauses');
  for (let tick = 0; tick < 3000; tick++) {
    world.run(10);
    const draw = pauses.between(0, 400, tick);
    if (draw < 2) node.pause();
    if (draw > 385) node.resume();
    if (tick % 100 === 0) world.leader.pushMap(world.leader.map);
    const holder = world.leader.map.shards[0].primary;
    const isLost = meta.clock.monotonicUs() - heardAtUs >= waitLimitUs;
    if (holder === SELF && isLost && heardAtUs > 0) {
      isDead = true;
      epoch++;
      world.leader.map = mapOf(epoch, [OTHER]);
    }
    const own = world.maps.at(-1)?.map;
    const acts = world.isHeld && own?.shards[0].primary === SELF;
    if (acts && world.leader.map.shards[0].primary !== SELF) {
      faults.push(`at ${simulation.queue.nowUs} µs the node holds what epoch ${epoch} gave away`);
    }
  }
  return faults;
}

const CLOCKS: Clocks = { nodePpm: -90_000, leaderPpm: 90_000 };
const SEEDS = Array.from({ length: 24 }, (_, seed) => seed + 1);

describe('a leased primary', () => {
  test('is the only primary, under network faults, pauses and clock drift', () => {
    for (const seed of SEEDS) expect(twoPrimaries(seed, LEASE_RULES, CLOCKS)).toEqual([]);
  });

  test.each<[string, Partial<LeaseRules>]>([
    ['counts from the receipt of the answer', { countsFromUs: (it) => it.receivedAtUs }],
    ['takes no margin off', { countsFromUs: (it) => it.sentAtUs + LEASE_TIMES.marginMs * 1000 }],
    ['serves by an old map', { renews: () => true }],
    ['never looks at its lease', { isHeld: (untilUs) => untilUs > 0 }],
  ])('that %s is caught', (_, wrong) => {
    const rules = { ...LEASE_RULES, ...wrong };
    const caught = SEEDS.some((seed) => twoPrimaries(seed, rules, CLOCKS).length > 0);
    expect(caught).toBe(true);
  });
});
