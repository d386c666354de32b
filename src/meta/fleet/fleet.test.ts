/** The status of a node, derived from the store and from the leader's heartbeats. */
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asShardId,
  METADATA_KEYS,
  nodeIdOfName,
  shardSlots,
  type NodeId,
} from '../../model/index.ts';
import { put as putRecord } from '../store/test-support.ts';
import { ClusterState } from './cluster-state.ts';
import { brokenLinks, isUnconfirmed } from './data-path.ts';
import { unheardFleet } from './fleet.ts';
import { watchOf, putNode, heartbeatFrom, shardReport, applyTo } from './test-support.ts';

const [a, b] = ['a', 'b'].map(nodeIdOfName);
const SECOND_US = 1_000_000;

function put(state: ClusterState, name: string, nodeState: string): void {
  applyTo(state, [putNode(name, { state: nodeState })]);
}

function stateOf(nodes: Readonly<Record<string, string>>): ClusterState {
  const state = new ClusterState();
  for (const [name, nodeState] of Object.entries(nodes)) put(state, name, nodeState);
  return state;
}

test.each([
  ['up', true, 'live'],
  ['draining', true, 'live'],
  ['up', false, 'found-dead'],
  ['down', true, 'expiring'],
  ['down', false, 'dead'],
])('a node that is %s, and may hold a lease: %s, is %s', (nodeState, isAlive, life) => {
  const fleet = watchOf(stateOf({ a: nodeState }), { isAlive: () => isAlive }).tick(0);
  expect([fleet.members.get(a)?.life, fleet.lifeOf(a)]).toEqual([life, life]);
  expect([fleet.mayHoldLease(a), fleet.leaseholders.length]).toEqual([isAlive, Number(isAlive)]);
  expect([fleet.isDown(a), fleet.isLive(a)]).toEqual([nodeState === 'down', life === 'live']);
});

test('a removed node may hold a lease until that expires', () => {
  const alive = new Set<NodeId>([b]);
  const watch = watchOf(stateOf({ a: 'up' }), { isAlive: (node) => alive.has(node) });
  expect(watch.tick(0).lifeOf(b)).toBe('expiring');
  alive.clear();
  expect(watch.tick(0).lifeOf(b)).toBe('dead');
  expect(watch.tick(0).isGone(b)).toBe(true);
});

describe('a node that is down', () => {
  const isGoneAt = (watch: ReturnType<typeof watchOf>, seconds: number): boolean =>
    watch.tick(seconds * SECOND_US).isGone(a);

  test('counts as gone after ten seconds, and the wait restarts each time', () => {
    const state = stateOf({ a: 'down', b: 'up' });
    const watch = watchOf(state);
    expect([0, 9, 10].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
    put(state, 'a', 'up');
    expect(isGoneAt(watch, 11)).toBe(false);
    put(state, 'a', 'down');
    expect([12, 21, 22].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
  });

  test('does not count as gone while all other nodes are down too', () => {
    const state = stateOf({ a: 'down', b: 'down' });
    const watch = watchOf(state);
    expect([0, 60].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false]);
    put(state, 'b', 'up');
    expect([61, 69, 71].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
  });
});

test.each([
  ['has reported no long wait', [shardReport({ role: 'primary' })], false],
  ['has reported a long wait', [shardReport({ role: 'primary', lagMs: 60_000 })], true],
  ['has not reported the shard', [], true],
])('a replica is back, and its primary %s', (_, reports, expected) => {
  const state = stateOf({ a: 'down', b: 'up' });
  const heartbeatOf = (id: NodeId) =>
    heartbeatFrom(id, { shards: id === a ? [shardReport({})] : reports });
  const watch = watchOf(state, { heartbeatOf });
  watch.tick(0);
  put(state, 'a', 'up');
  const shard = { id: asShardId(0), primary: b };
  expect(isUnconfirmed(watch.tick(SECOND_US), shard, a)).toBe(expected);
});

test("a stalled link's time includes the age of the replica's report", () => {
  const state = stateOf({ a: 'up', b: 'up' });
  const shard = { id: 0, ...shardSlots(1)[0], primary: b, replicas: [a], learners: [], epoch: 1 };
  applyTo(state, [
    putRecord(METADATA_KEYS.epoch, 1),
    putRecord(METADATA_KEYS.shard(asShardId(0)), shard),
  ]);
  const heartbeatOf = (id: NodeId) =>
    heartbeatFrom(id, { shards: [shardReport(id === a ? { lagMs: 800 } : { role: 'primary' })] });
  const linksAfter = (ms: number) =>
    brokenLinks(watchOf(state, { heartbeatOf, heardAgoMs: () => ms }).tick(0));
  expect(linksAfter(0)).toEqual([]);
  expect(linksAfter(1500)).toMatchObject([{ from: 'a', to: 'b', forMs: 2300 }]);
});

test('a node counts as just back for as long as it was down, up to 3 s', () => {
  const state = stateOf({ a: 'up', b: 'up' });
  const watch = watchOf(state);
  const isJustBackAt = (seconds: number): boolean => watch.tick(seconds * SECOND_US).isJustBack(a);
  expect(isJustBackAt(0)).toBe(false);
  put(state, 'a', 'down');
  isJustBackAt(10);
  put(state, 'a', 'up');
  expect([11, 11.9, 12].map(isJustBackAt)).toEqual([true, true, false]);
  put(state, 'a', 'down');
  isJustBackAt(20);
  put(state, 'a', 'up');
  expect([29, 31.9, 32].map(isJustBackAt)).toEqual([true, true, false]);
});

test('tracks how long a node has been unreachable', () => {
  let said: { unreached?: NodeId[] } = { unreached: [b] };
  const heartbeatOf = (id: NodeId) => heartbeatFrom(id, id === a ? said : {});
  const watch = watchOf(stateOf({ a: 'up', b: 'up' }), { heartbeatOf });
  const unreachedMs = (seconds: number) =>
    watch.tick(seconds * SECOND_US).members.get(b)?.unreachedMs;
  expect([unreachedMs(1), unreachedMs(4)]).toEqual([1, 3000]);
  expect([...watch.tick(0).unreached]).toEqual([b]);
  said = {};
  expect(unreachedMs(5)).toBe(0);
  said = { unreached: [b] };
  expect(unreachedMs(6)).toBe(1);
});

test('a shard report is ignored if its map predates the copy', () => {
  const shards = [shardReport({ shard: 3, epoch: 2, offset: 7 })];
  const heartbeat = heartbeatFrom(a, { mapEpoch: 5, shards });
  const fleet = watchOf(stateOf({ a: 'up' }), { heartbeatOf: () => heartbeat }).tick(0);
  const offsetAt = (epoch: number) => fleet.copyOf(a, asShardId(3), asEpoch(epoch))?.offset;
  expect([offsetAt(0), offsetAt(5), offsetAt(6)]).toEqual([7, 7, undefined]);
  expect(fleet.copyOf(a, asShardId(4))).toBeUndefined();
});

test('a follower considers no node alive', () => {
  const fleet = unheardFleet(stateOf({ a: 'up' }));
  expect([fleet.mayHoldLease(a), fleet.nameOf(a), fleet.nameOf(null)]).toEqual([
    false,
    'a',
    'nobody',
  ]);
});
