/** How a change becomes a transaction: counters, the audit log ring, moves and forks. */
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asRevision,
  asShardId,
  FIRST_COUNTERS,
  METADATA_KEYS,
  nodeIdOfName,
  shardSlots,
  type Counters,
  type ShardMap,
} from '../../model/index.ts';
import { put } from '../store/test-support.ts';
import { type Basis, Change } from './change.ts';

const { counters: COUNTERS, epoch: EPOCH } = METADATA_KEYS;
const [a, b] = ['a', 'b'].map(nodeIdOfName);
const EVENT = { operation: 'node.down', subject: 'node a', message: '' };

/** A store in which every record has revision 7. */
function basisOf(counters: Partial<Counters> = {}): Basis {
  return { counters: { ...FIRST_COUNTERS, ...counters }, revisionOf: () => asRevision(7) };
}

const MAP: ShardMap = {
  epoch: asEpoch(4),
  shards: shardSlots(2).map((slots, id) => ({
    id: asShardId(id),
    ...slots,
    primary: a,
    replicas: [b],
    learners: [],
    epoch: asEpoch(2),
  })),
};

describe('an event', () => {
  test('takes the next number', () => {
    const change = new Change(basisOf({ event: 3 }), 50, 'me');
    change.event(EVENT);
    change.event(EVENT);
    const numbers = [3, 4];
    const { compares, changes } = change.transaction();
    expect(compares).toEqual([{ key: COUNTERS, modRevision: 7 }]);
    for (const number of numbers) {
      const { message: words, ...rest } = EVENT;
      const record = { number, atMs: 50, who: 'me', ...rest, words };
      expect(changes).toContainEqual(put(METADATA_KEYS.event(number), record));
    }
    expect(changes).toContainEqual(put(COUNTERS, { ...FIRST_COUNTERS, event: numbers[1] + 1 }));
  });

  test('is truncated to the limits of its record', () => {
    const change = new Change(basisOf(), 0);
    change.event({ operation: 'x', subject: 's'.repeat(300), message: 'w'.repeat(2000) });
    expect(
      change.events.map(({ subject, words: message }) => [subject.length, message.length]),
    ).toEqual([[255, 1000]]);
  });
});

test('a shard change starts a new epoch, and is conditional on the current one', () => {
  const change = new Change(basisOf(), 0);
  const map = change.shards(MAP, [{ id: MAP.shards[0].id, replicas: [] }]);
  expect(change.transaction()).toEqual({
    compares: [{ key: EPOCH, modRevision: 7 }],
    changes: [put(EPOCH, 5), put(METADATA_KEYS.shard(MAP.shards[0].id), map.shards[0])],
  });
  expect(map.shards[0]).toMatchObject({ primary: a, replicas: [], epoch: 2 });
});

test('a shard whose primary has lost its data gets a new shard epoch', () => {
  const change = new Change(basisOf(), 0);
  const { shards } = change.shards(MAP, [], new Set([MAP.shards[1].id]));
  expect(shards.map(({ epoch }) => epoch)).toEqual([2, 5]);
  const keys = change.transaction().changes.flatMap((each) => ('key' in each ? [each.key] : []));
  expect(keys).toEqual([EPOCH, METADATA_KEYS.shard(MAP.shards[1].id)]);
});

test('a change is empty until it writes something', () => {
  const change = new Change(basisOf(), 0);
  change.dependsOn('read');
  expect([change.isEmpty, change.length]).toEqual([true, 0]);
  change.put('written', [1, 2]);
  expect([change.isEmpty, change.length]).toEqual([false, 5]);
});

test('a move records the old primary if no node leaves the shard', () => {
  const change = new Change(basisOf({ move: 8 }), 60);
  const to = { shard: MAP.shards[0].id, to: b, toPrimary: true } as const;
  const begun = change.begin(MAP, [
    { ...to, reason: 'switch', from: null },
    { ...to, reason: 'drain', from: a },
  ]);
  expect(begun.map(({ id, oldPrimary }) => [id, oldPrimary])).toEqual([
    [8, a],
    [9, undefined],
  ]);
  expect(begun[0]).toMatchObject({ phase: 'pending', isPaused: false, plan: 0, createdAtMs: 60 });
  expect(change.transaction().compares).toContainEqual({ key: EPOCH, modRevision: 7 });
  expect(change.counters.move).toBe(10);
});

describe('a fork of a change', () => {
  test('continues its numbering, and takes effect only when merged', () => {
    const change = new Change(basisOf(), 0);
    change.event(EVENT);
    const [lost, kept] = [change.fork('x'), change.fork('y')];
    lost.event(EVENT);
    kept.event(EVENT);
    kept.dependsOn('own');
    change.merge(kept);
    expect(change.events.map(({ number, who }) => [number, who])).toEqual([
      [1, 'controller'],
      [2, 'y'],
    ]);
    expect(change.transaction().compares).toEqual([
      { key: COUNTERS, modRevision: 7 },
      { key: 'own', modRevision: 7 },
    ]);
  });

  test('adds no compare for a record that its parent has written', () => {
    const change = new Change(basisOf(), 0);
    change.put('written', 1);
    const fork = change.fork();
    fork.dependsOn('written');
    fork.put('written', 2);
    change.merge(fork);
    expect(change.transaction()).toEqual({ compares: [], changes: [put('written', 2)] });
  });

  test('is entangled with its parent if one writes what the other depends on', () => {
    const change = new Change(basisOf(), 0);
    change.dependsOn('read');
    change.put('written', 1);
    change.event(EVENT);
    const isEntangled = (edit: (fork: Change) => void): boolean => {
      const fork = change.fork();
      edit(fork);
      return change.isEntangledWith(fork);
    };
    expect(isEntangled((fork) => fork.dependsOn('written'))).toBe(true);
    expect(isEntangled((fork) => fork.put('read', 1))).toBe(true);
    expect(isEntangled((fork) => fork.dependsOn('read'))).toBe(false);
    expect(isEntangled((fork) => fork.event(EVENT))).toBe(false);
  });
});

test.each([
  [{ primary: nodeIdOfName('c') }, 'a node without a copy'],
  [{ replicas: [], emptyAt: asEpoch(5) }, 'without a new epoch'],
  [{ primary: b, replicas: [a], emptyAt: asEpoch(5) }, 'keeps copies'],
  [{ primary: b, replicas: [a], handedOver: asEpoch(1) }, 'an outdated epoch'],
  [{ resumed: { from: asEpoch(1), at: asEpoch(5) } }, 'stale data'],
])('the change %j of a shard fails an invariant: %s', (unsafe, failure) => {
  const change = new Change(basisOf(), 0);
  expect(() => change.shards(MAP, [{ id: asShardId(0), ...unsafe }])).toThrow(failure);
});
