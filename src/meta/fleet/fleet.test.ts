/** What is said of a node, by what the store has and what the leader has heard. */
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asRevision,
  asShardId,
  heartbeatCallSchema,
  METADATA_KEYS,
  nodeIdOfName,
  nodeRecordSchema,
  type NodeId,
} from '../../model/index.ts';
import { ClusterState } from './cluster-state.ts';
import { unheardFleet } from './fleet.ts';
import { watchOf } from './test-support.ts';

const [a, b] = ['a', 'b'].map(nodeIdOfName);
const SECOND_US = 1_000_000;

function put(state: ClusterState, name: string, nodeState: string): void {
  const record = nodeRecordSchema.parse({
    id: nodeIdOfName(name),
    name,
    host: '127.0.0.1',
    port: 7400,
    replicationPort: 17_400,
    zone: 'z',
    machine: name,
    weight: 1,
    memoryBytes: 1,
    bootId: '0'.repeat(16),
    version: '1',
    state: nodeState,
    isDraining: false,
    registeredAtMs: 0,
  });
  const modRevision = asRevision(state.revision + 1);
  const key = METADATA_KEYS.node(record.id);
  state.apply(modRevision, [{ kind: 'put', key, value: JSON.stringify(record), modRevision }]);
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
  const fleet = watchOf(stateOf({ a: nodeState }), { isAlive: () => isAlive }).look(0);
  expect([fleet.members.get(a)?.life, fleet.lifeOf(a)]).toEqual([life, life]);
  expect([fleet.mayHoldLease(a), fleet.leaseholders.length]).toEqual([isAlive, Number(isAlive)]);
  expect([fleet.isDown(a), fleet.isLive(a)]).toEqual([nodeState === 'down', life === 'live']);
});

test('a node that was removed may hold a lease until that has run out', () => {
  const alive = new Set<NodeId>([b]);
  const watch = watchOf(stateOf({ a: 'up' }), { isAlive: (node) => alive.has(node) });
  expect(watch.look(0).lifeOf(b)).toBe('expiring');
  alive.clear();
  expect(watch.look(0).lifeOf(b)).toBe('dead');
  expect(watch.look(0).isGone(b)).toBe(true);
});

describe('a node that is down', () => {
  const isGoneAt = (watch: ReturnType<typeof watchOf>, seconds: number): boolean =>
    watch.look(seconds * SECOND_US).isGone(a);

  test('is waited for ten seconds, and anew each time', () => {
    const state = stateOf({ a: 'down', b: 'up' });
    const watch = watchOf(state);
    expect([0, 9, 10].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
    put(state, 'a', 'up');
    expect(isGoneAt(watch, 11)).toBe(false);
    put(state, 'a', 'down');
    expect([12, 21, 22].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
  });

  test('is waited for as long as all others are down, too', () => {
    const state = stateOf({ a: 'down', b: 'down' });
    const watch = watchOf(state);
    expect([0, 60].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false]);
    put(state, 'b', 'up');
    expect([61, 69, 71].map((seconds) => isGoneAt(watch, seconds))).toEqual([false, false, true]);
  });
});

test('clients may not have found a node yet that is back for less than it was away, or than 3 s', () => {
  const state = stateOf({ a: 'up', b: 'up' });
  const watch = watchOf(state);
  const isJustBackAt = (seconds: number): boolean => watch.look(seconds * SECOND_US).isJustBack(a);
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

test('it is known for how long nobody has reached a node', () => {
  let said: { unreached?: NodeId[] } = { unreached: [b] };
  const heartbeatOf = (id: NodeId) =>
    heartbeatCallSchema.parse({
      id,
      bootId: '',
      mapEpoch: 0,
      tenantsRevision: 0,
      configVersion: '',
      shards: [],
      tenants: [],
      usedBytes: 0,
      memoryBytes: 0,
      ...(id === a ? said : {}),
    });
  const watch = watchOf(stateOf({ a: 'up', b: 'up' }), { heartbeatOf });
  const unreachedMs = (seconds: number) =>
    watch.look(seconds * SECOND_US).members.get(b)?.unreachedMs;
  expect([unreachedMs(1), unreachedMs(4)]).toEqual([1, 3000]);
  expect([...watch.look(0).unreached]).toEqual([b]);
  said = {};
  expect(unreachedMs(5)).toBe(0);
  said = { unreached: [b] };
  expect(unreachedMs(6)).toBe(1);
});

test('what a node says of a copy does not count by a map from before the copy was made', () => {
  const copy = {
    shard: 3,
    role: 'replica',
    epoch: 2,
    offset: 7,
    isCaughtUp: true,
    lagBytes: 0,
    lagMs: 0,
    bytes: 0,
    items: 0,
    opsPerSecond: 0,
    bytesAWrite: 0,
    writesPerSecond: 0,
    copiedBytes: 0,
    copyTotalBytes: 0,
  };
  const heartbeat = heartbeatCallSchema.parse({
    id: a,
    bootId: '',
    mapEpoch: 5,
    tenantsRevision: 0,
    configVersion: '',
    shards: [copy],
    tenants: [],
    usedBytes: 0,
    memoryBytes: 0,
  });
  const fleet = watchOf(stateOf({ a: 'up' }), { heartbeatOf: () => heartbeat }).look(0);
  const offsetAt = (epoch: number) => fleet.copyOf(a, asShardId(3), asEpoch(epoch))?.offset;
  expect([offsetAt(0), offsetAt(5), offsetAt(6)]).toEqual([7, 7, undefined]);
  expect(fleet.copyOf(a, asShardId(4))).toBeUndefined();
});

test('a peer that does not lead takes no node for alive', () => {
  const fleet = unheardFleet(stateOf({ a: 'up' }));
  expect([fleet.mayHoldLease(a), fleet.nameOf(a), fleet.nameOf(null)]).toEqual([
    false,
    'a',
    'nobody',
  ]);
});
