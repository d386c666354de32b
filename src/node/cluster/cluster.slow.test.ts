import { describe, expect, test } from 'vitest';
import { asRevision, LEASE_TIMES } from '../../model/index.ts';
import { NodeWorld, OTHER } from '../../../test/harness/simulated/node.ts';
import { LEASE_RULES, type LeaseRules } from './lease.ts';
import { mapOf } from './test-support.ts';

const DOWN = '-CLUSTERDOWN The cluster is down\r\n';
const LEASE_MS = LEASE_TIMES.leaseMs - LEASE_TIMES.marginMs;

/** What a write is answered that came while its primary was paused for longer than its lease. */
function replyAfterPause(leaseRules: LeaseRules = LEASE_RULES): string {
  const world = new NodeWorld({ leaseRules });
  world.request('SET', 'key', 'before');
  world.run(5);
  expect(world.received).toEqual(['+OK\r\n']);
  world.node.pause();
  world.run(1000);
  // The leader has given the node up, and its shard to another; the news wait with the write.
  world.request('SET', 'key', 'after');
  world.run(500);
  world.leader.pushMap(mapOf(3, [OTHER]));
  world.node.resume();
  world.run(5);
  return world.received[1];
}

test('a primary that wakes from a long pause serves nothing, not even what came meanwhile', () => {
  expect(replyAfterPause()).toMatch(/^-CLUSTERDOWN Hash slot not served/);
});

test('nor does one whose machine has slept, though its monotonic clock stood still', () => {
  const world = new NodeWorld();
  world.node.sleep(true);
  world.run(1500);
  world.request('SET', 'key', 'after');
  world.leader.map = mapOf(3, [OTHER]);
  // The leader answers nothing at first: the node has its clocks alone to go by.
  world.leader.answerHeartbeat = () => undefined;
  world.node.wake();
  // Nor does its client wait for ever.
  world.run(1900);
  expect(world.received).toEqual([]);
  world.run(200);
  expect(world.received).toEqual([DOWN]);
});

test.each([-3_600_000, -500, 500])(
  'a primary whose wall clock is set by %i ms answers, with its next lease at the latest',
  (stepMs) => {
    const world = new NodeWorld();
    world.node.clock.stepWall(stepMs * 1000);
    world.request('SET', 'key', 'value');
    world.run(251);
    expect(world.received).toEqual(['+OK\r\n']);
  },
);

test('a wall clock that is set forward by an hour has clients wait for the next heartbeat', () => {
  const world = new NodeWorld();
  world.node.clock.stepWall(3_600_000_000);
  world.request('SET', 'key', 'value');
  world.run(1);
  expect(world.received).toEqual([]);
  world.run(250);
  expect(world.received).toEqual(['+OK\r\n']);
});

test('one that does not look at its lease would', () => {
  expect(replyAfterPause({ ...LEASE_RULES, isHeld: (untilUs) => untilUs > 0 })).toBe('+OK\r\n');
});

test('a node that has just started serves no other machine before it may have heard who may', () => {
  const world = new NodeWorld({ receivesDetails: false });
  world.request('SET', 'key', 'value');
  world.run(5);
  expect(world.received).toEqual([expect.stringMatching(/^-LOADING .* not loaded its users/)]);
  world.leader.receivesDetails = true;
  world.run(2500);
  world.request('SET', 'key', 'value');
  world.run(5);
  expect(world.received.slice(1)).toEqual(['+OK\r\n']);
});

test('until then clients may say how they want their replies, as while Redis loads', () => {
  const world = new NodeWorld({ receivesDetails: false });
  const ask = (...args: string[]): string => {
    const before = world.received.length;
    world.request(...args);
    world.run(1);
    return world.received.slice(before).join('');
  };
  expect(ask('CLIENT', 'SETNAME', 'early')).toBe('+OK\r\n');
  expect(ask('HELLO', '2')).toMatch(/^\*14/);
  expect(ask('MULTI')).toBe('+OK\r\n');
  expect(ask('SET', 'key', 'value')).toMatch(/^-LOADING/);
  expect(ask('EXEC')).toMatch(/^-EXECABORT/);
  expect(ask('CLIENT', 'LIST')).toMatch(/^-LOADING/);
  expect(ask('PUBLISH', 'news', 'all')).toMatch(/^-LOADING/);
  expect(ask('CLIENT', 'REPLY', 'SKIP')).toBe('');
  expect(ask('GET', 'key')).toBe('');
  expect(ask('GET', 'key')).toMatch(/^-LOADING/);
});

describe('a primary whose lease has just run out', () => {
  function lapsed(): NodeWorld {
    const world = new NodeWorld({});
    const { answerHeartbeat } = world.leader;
    world.leader.answerHeartbeat = () => undefined;
    world.run(LEASE_MS);
    world.leader.answerHeartbeat = answerHeartbeat;
    return world;
  }

  test.each([
    { command: ['SET', 'key', 'value'], reply: '+OK\r\n' },
    { command: ['DBSIZE'], reply: ':0\r\n' },
  ])('holds $command back, and carries it out with the next lease', ({ command, reply }) => {
    const world = lapsed();
    world.request(...command);
    world.run(1);
    expect(world.received).toEqual([]);
    world.run(250);
    expect(world.received).toEqual([reply]);
  });

  test.each([['SET', 'key', 'value'], ['DBSIZE']])(
    'answers that the cluster is down where no lease comes: %s',
    (...command) => {
      const world = lapsed();
      world.leader.answerHeartbeat = () => undefined;
      world.request(...command);
      // The last heartbeat that was answered may have been sent 250 ms before.
      world.run(240);
      expect(world.received).toEqual([]);
      world.run(260);
      expect(world.received).toEqual([DOWN]);
      world.request(...command);
      world.run(1);
      expect(world.received).toEqual([DOWN, DOWN]);
    },
  );
});

test('a write waits for a late leader that moves its shard, but not for ever', () => {
  const world = new NodeWorld({});
  const { epoch, shards } = world.leader.map;
  const [{ id: shard }] = shards;
  world.leader.push('freeze', { id: asRevision(1), shard, epoch });
  world.run(5);
  world.request('SET', 'key', 'value');
  world.run(3000);
  expect(world.received).toEqual([]);
  world.leader.push('thaw', { id: asRevision(2), shard, epoch });
  world.run(5);
  expect(world.received).toEqual(['+OK\r\n']);
  world.leader.push('freeze', { id: asRevision(3), shard, epoch });
  world.run(5);
  world.request('SET', 'key', 'value');
  world.run(4100);
  expect(world.received).toEqual(['+OK\r\n', DOWN]);
});

describe.each(['FLUSHALL', 'FLUSHDB'])('%s', (flush) => {
  test.each([
    ['a string', 'SET KEY value PX TTL'],
    ['a collection', 'RPUSH KEY item; PEXPIRE KEY TTL'],
    ['a hash field', 'HSETEX KEY PX TTL FIELDS 1 field value'],
  ])('leaves no key in DBSIZE, whether or not %s has just expired', (_, writes) => {
    const world = new NodeWorld({});
    for (let ttlMs = 1; ttlMs <= 40; ttlMs++) {
      const commands = writes.replaceAll('KEY', `key:${ttlMs}`).replace('TTL', `${ttlMs}`);
      for (const command of commands.split('; ')) world.request(...command.split(' '));
    }
    world.run(20);
    expect(world.received.join('')).not.toContain('-');
    world.received.length = 0;
    world.request(flush);
    world.request('DBSIZE');
    world.run(5);
    expect(world.received.join('')).toBe('+OK\r\n:0\r\n');
  });
});

describe('FLUSHALL of more than a turn takes', () => {
  /** What it is answered where something happens when it has begun. */
  function replyWhere(happens: (world: NodeWorld) => void): string {
    const world = new NodeWorld({});
    for (let at = 0; at < 4000; at++) world.request('SET', `key:${at}`, 'value');
    world.run(50);
    world.node.callbackUs = 1000;
    world.received.length = 0;
    world.request('FLUSHALL');
    world.run(2);
    happens(world);
    world.run(2000);
    return world.received.join('').split('\r\n')[0];
  }

  function pauseForLong(world: NodeWorld): void {
    const { leader, node } = world;
    leader.answerHeartbeat = () => undefined;
    node.pause();
    world.run(2 * LEASE_MS);
    node.resume();
  }

  test('removes everything where nothing happens', () => {
    expect(replyWhere(() => {})).toBe('+OK');
  });

  test.each<[string, (world: NodeWorld) => void]>([
    ['a shard goes to another node', ({ leader }) => leader.pushMap(mapOf(3, [OTHER]))],
    ['the lease ends', pauseForLong],
  ])('says that keys were left where %s', (_, happens) => {
    expect(replyWhere(happens)).toContain('-TRYAGAIN');
  });
});
