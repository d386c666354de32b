import { describe, expect, test } from 'vitest';
import { asRevision, LEASE_TIMES } from '../../model/index.ts';
import { NodeWorld, OTHER } from '../../../test/harness/simulated/node.ts';
import { LEASE_RULES, type LeaseRules } from './lease.ts';
import { mapOf } from './test-support.ts';

const DOWN = '-CLUSTERDOWN The cluster is down\r\n';
const LEASE_MS = LEASE_TIMES.leaseMs - LEASE_TIMES.marginMs;

/** The reply to a write that arrived while the primary was paused for longer than its lease. */
function replyAfterPause(leaseRules: LeaseRules = LEASE_RULES): string {
  const world = new NodeWorld({ leaseRules });
  world.request('SET', 'key', 'before');
  world.run(5);
  expect(world.received).toEqual(['+OK\r\n']);
  world.node.pause();
  world.run(1000);
  // The leader has reassigned the node's shard. The new map is queued along with the write.
  world.request('SET', 'key', 'after');
  world.run(500);
  world.leader.pushMap(mapOf(3, [OTHER]));
  world.node.resume();
  world.run(5);
  return world.received[1];
}

test('a primary that resumes after a long pause rejects even requests queued during it', () => {
  expect(replyAfterPause()).toMatch(/^-CLUSTERDOWN Hash slot not served/);
});

test('a primary rejects writes after a system suspend that stopped its monotonic clock', () => {
  const world = new NodeWorld();
  world.node.sleep(true);
  world.run(1500);
  world.request('SET', 'key', 'after');
  world.leader.map = mapOf(3, [OTHER]);
  // The leader does not respond at first, so the node can rely only on its clocks.
  world.leader.answerHeartbeat = () => undefined;
  world.node.wake();
  // The client is not blocked forever.
  world.run(1900);
  expect(world.received).toEqual([]);
  world.run(200);
  expect(world.received).toEqual([DOWN]);
});

test.each([-3_600_000, -500, 500])(
  'a primary whose wall clock steps by %i ms replies by the next lease renewal',
  (stepMs) => {
    const world = new NodeWorld();
    world.node.clock.stepWall(stepMs * 1000);
    world.request('SET', 'key', 'value');
    world.run(251);
    expect(world.received).toEqual(['+OK\r\n']);
  },
);

test('a one-hour forward step of the wall clock blocks clients until the next heartbeat', () => {
  const world = new NodeWorld();
  world.node.clock.stepWall(3_600_000_000);
  world.request('SET', 'key', 'value');
  world.run(1);
  expect(world.received).toEqual([]);
  world.run(250);
  expect(world.received).toEqual(['+OK\r\n']);
});

test('a mutant that ignores lease expiry accepts a write after a long pause', () => {
  expect(replyAfterPause({ ...LEASE_RULES, isHeld: (untilUs) => untilUs > 0 })).toBe('+OK\r\n');
});

test('a newly started node replies LOADING to remote clients until it has loaded its users', () => {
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

test('connection setup commands work during LOADING, as in Redis', () => {
  const world = new NodeWorld({ receivesDetails: false });
  const ask = world.mainClient.asker(1);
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

describe('a primary whose lease has just expired', () => {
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
  ])('queues $command and executes it once the lease is renewed', ({ command, reply }) => {
    const world = lapsed();
    world.request(...command);
    world.run(1);
    expect(world.received).toEqual([]);
    world.run(250);
    expect(world.received).toEqual([reply]);
  });

  test.each([['SET', 'key', 'value'], ['DBSIZE']])(
    'replies CLUSTERDOWN if the lease is not renewed: %s',
    (...command) => {
      const world = lapsed();
      world.leader.answerHeartbeat = () => undefined;
      world.request(...command);
      // The last acknowledged heartbeat may have been sent 250 ms earlier.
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

test('a write to a frozen shard waits for a slow leader, then times out', () => {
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

describe('a FLUSHALL that spans several turns', () => {
  /** The reply to FLUSHALL, and the keys that are left, if `happens` runs after it has started. */
  function replyWhere(happens: (world: NodeWorld) => void): unknown[] {
    const world = new NodeWorld({ tickUs: 100 });
    for (let at = 0; at < 30_000; at++) world.request('SET', `key:${at}`, 'value');
    world.until(() => world.mainClient.replies.length === 30_000);
    world.received.length = 0;
    world.request('FLUSHALL');
    world.stepUntil(1, () => world.cacheNode.suspensions.isUsed);
    happens(world);
    world.run(2000);
    return [world.received.join('').split('\r\n')[0], world.cacheNode.defaultDomain.items];
  }

  function pauseForLong(world: NodeWorld): void {
    const { leader, node } = world;
    leader.answerHeartbeat = () => undefined;
    node.pause();
    world.run(2 * LEASE_MS);
    node.resume();
  }

  test('succeeds if it is not interrupted', () => {
    expect(replyWhere(() => {})).toEqual(['+OK', 0]);
  });

  test.each<[string, (world: NodeWorld) => void]>([
    ['a shard goes to another node', ({ leader }) => leader.pushMap(mapOf(3, [OTHER]))],
    ['the lease ends', pauseForLong],
  ])('runs to its end, but is not acknowledged, if %s', (_, happens) => {
    expect(replyWhere(happens)).toEqual([expect.stringMatching(/^(closed)?$/), 0]);
  });
});
