/**
 * Two one-shard tenants share a shard with a replica. Their clients send long and short requests to
 * the primary and to a proxy, while their memory is full and the primary changes. Each tenant's
 * history must be serializable, and the replica must end with the primary's data.
 */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { EFFORT, runs, sampled } from '../../../../../test/harness/effort.ts';
import {
  drawRead,
  drawRequest,
  HistoryClients,
  type Client,
} from '../../../../../test/harness/simulated/history-clients.ts';
import {
  acrossCrash,
  violationIn,
  type Entry,
} from '../../../../../test/harness/simulated/namespace-history.ts';
import { FIRST, TENANTS, World } from '../../../../../test/harness/simulated/suspended-work.ts';
import { nodeIdOfName, type Ack, type EvictionPolicyName } from '../../../../model/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { Stream } from '../../../kernel/keyed-random.ts';
import { slotOfText } from '../parts.ts';

const ROUNDS = 12;
const QUOTA_BYTES = 2 * 1024 ** 2;
const CLOCK_READ_US = 300;
const PROXY = 'x1';
/** Less than the longest requests, which then force full syncs; and enough for all. */
const BACKLOGS_BYTES = [1024 ** 2, 16 * 1024 ** 2];

interface Run {
  readonly policy: EvictionPolicyName;
  readonly ack: Ack;
  readonly event?: 'switchover' | 'crash';
  readonly rules?: NodeOptions['rules'];
}

function worldOf({ policy, ack, rules = {} }: Run, seed: number): World {
  const backlogBytesMax = BACKLOGS_BYTES[seed % BACKLOGS_BYTES.length];
  const change = (options: NodeOptions): NodeOptions => ({
    ...options,
    rules,
    settings: { ...options.settings, memoryBytes: 64 * 1024 ** 2 },
    cluster: { ...(options.cluster ?? assert.fail()), backlogBytesMax },
  });
  const settings = { policy, ack, maxMemoryBytes: QUOTA_BYTES };
  return new World(change, CLOCK_READ_US, { slot: slotOfText(FIRST), settings });
}

function writersOf(world: World, mayFail: boolean): Client[] {
  return TENANTS.flatMap((namespace) =>
    [world.primary, world.primary, PROXY].map((host, at) => ({
      ...{ namespace, name: `${namespace} ${at}`, draw: drawRequest, left: ROUNDS },
      connection: world.connect(namespace, host),
      reconnect: mayFail ? () => world.connect(namespace, PROXY) : undefined,
    })),
  );
}

/** Redirected while the replica applies a long request, or is not in sync. */
function replicaReaderOf(world: World): Client {
  const [namespace] = TENANTS;
  const connection = world.connect(namespace, world.cluster.nodeOf(FIRST, 'replica'));
  world.ask(connection, ['READONLY']);
  const reconnect = () => connection;
  return { namespace, name: 'replica', draw: drawRead, left: 30 * ROUNDS, connection, reconnect };
}

/** A replica's reply may be old, but must show a state that the namespace has had. */
function withStaleReads(history: readonly Entry[]): Entry[] {
  const reads = history.filter(
    ({ client, returned }) => client === 'replica' && returned !== undefined,
  );
  const earliest = new Map(reads.toReversed().map((it) => [it.returned?.output.join(), it]));
  return [
    ...history.filter(({ client }) => client !== 'replica'),
    ...[...earliest.values()].map((read) => ({ ...read, calledAt: 0 })),
  ];
}

/** Returns the time of the event, which happens while a request is suspended. */
function play(world: World, recorder: HistoryClients, run: Run, seed: number): number {
  const { cluster, primary } = world;
  const writers = writersOf(world, run.event !== undefined);
  // With eviction, nearly any old state would explain a replica's reply.
  const readers = run.policy === 'noeviction' ? [replicaReaderOf(world)] : [];
  const leftAtEvent = new Stream(seed, 'event').sequence(0).pick([4, 6, 8, 10]);
  const hasMoved = (): boolean => cluster.shardOf(FIRST).primary !== nodeIdOfName(primary);
  const process = cluster.process(primary);
  let eventMs: number | undefined;
  recorder.play([...writers, ...readers], () => {
    if (eventMs === undefined) {
      if (writers.every(({ left }) => left > leftAtEvent) || !world.node().suspensions.isUsed)
        return;
      eventMs = cluster.nowMs;
      if (run.event === 'crash') process.kill();
      else if (run.event === 'switchover') switchOver(world);
    } else if (process.status === 'down' && hasMoved()) process.start();
  });
  if (run.event !== undefined) cluster.until(hasMoved);
  return eventMs ?? assert.fail('no request was suspended');
}

function switchOver({ cluster }: World): void {
  const input = { shard: cluster.shardOf(FIRST).id };
  cluster.atLeader((peer) => peer.call('shard.failover', input, 5000, ({ ok }) => assert(ok)));
}

function violationOf(run: Run, seed: number): string | undefined {
  const world = worldOf(run, seed);
  const recorder = new HistoryClients(world.cluster, seed);
  const eventMs = play(world, recorder, run, seed);
  recorder.play(
    TENANTS.map((namespace) => ({
      ...{ namespace, name: 'last', draw: drawRead, left: 1 },
      connection: world.connect(namespace, world.cluster.nodeOf(FIRST)),
    })),
  );
  world.untilReplicated();
  // A mutant may make the replica diverge too, but the history must show it.
  if (run.rules === undefined) world.expectReplicated();
  const history = TENANTS.flatMap((name) => {
    const own = withStaleReads(recorder.history.filter(({ key }) => key === name));
    return run.event === 'crash' ? acrossCrash(own, eventMs) : own;
  });
  expect(history.filter(({ returned }) => returned !== undefined).length).toBeGreaterThan(ROUNDS);
  return violationIn(history, run.policy !== 'noeviction');
}

const RUNS: readonly Run[] = [
  { policy: 'tinylfu', ack: 'replica' },
  { policy: 'noeviction', ack: 'primary' },
  { policy: 'noeviction', ack: 'replica', event: 'switchover' },
  { policy: 'lru', ack: 'primary', event: 'switchover' },
  { policy: 'noeviction', ack: 'replica', event: 'crash' },
  { policy: 'lfu', ack: 'replica', event: 'crash' },
];

test.each(sampled(RUNS, 2))('histories are serializable with %j', (run) => {
  for (let seed = 1; seed <= runs(2) * EFFORT; seed++) {
    expect(violationOf(run, seed), `seed ${seed}`).toBeUndefined();
  }
});

test.each<[string, Run]>([
  [
    'a long request takes no lock',
    { policy: 'noeviction', ack: 'primary', rules: { locksNamespace: () => false } },
  ],
  ['writes do not wait for the replica', { policy: 'noeviction', ack: 'primary', event: 'crash' }],
])('the mutant is caught: %s', (_mistake, run) => {
  expect([1, 2, 3, 4, 5, 6].some((seed) => violationOf(run, seed) !== undefined)).toBe(true);
});

test.each(sampled([1, 3, 5, 2, 4, 6], 1))(
  'long writes do not postpone a switchover (%i)',
  (seed) => {
    const world = worldOf({ policy: 'lru', ack: 'primary' }, seed);
    const { cluster } = world;
    const writers = writersOf(world, true);
    const [requestMs, limitMs] = [1000, 5000];
    let ms = 0;
    new HistoryClients(cluster, seed).play(writers, () => {
      if (++ms === requestMs) switchOver(world);
      const hasMoved = cluster.shardOf(FIRST).primary !== nodeIdOfName(world.primary);
      for (const writer of writers) writer.left = hasMoved ? 0 : 1;
      assert(hasMoved || ms < requestMs + limitMs, 'the switchover is still waiting');
    });
  },
);

test('a flush does not end at the former primary', () => {
  const world = worldOf({ policy: 'lru', ack: 'primary' }, 1);
  const { cluster } = world;
  const [direct, proxied] = [world.primary, PROXY].map((host) => world.connect('slow', host));
  expect(world.ask(proxied, ['SET', 'key', 'value'])).toBe('OK');
  const heal = cluster.cutOff(PROXY, ['m1']);
  switchOver(world);
  cluster.untilFailover(FIRST);
  cluster.run(50);
  expect(world.ask(direct, ['FLUSHDB'])).toMatch(/^MOVED /);
  proxied.send(['FLUSHDB']);
  cluster.run(50);
  heal();
  cluster.until(() => proxied.replies.length > 0);
  expect(proxied.replies.splice(0)).toEqual(['OK']);
  expect(world.ask(proxied, ['EXISTS', 'key'])).toBe('0');
});
