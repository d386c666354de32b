/** The effect on writes and other clients when commands block a node for longer than its lease. */
import { describe, expect, test } from 'vitest';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';
import { mapOf } from '../cluster/test-support.ts';
import { CLOSED } from '../../../test/harness/simulated/client.ts';
import { FIRST_EPOCH, NodeWorld, OTHER } from '../../../test/harness/simulated/node.ts';

const WRITE = "redis.call('SET', KEYS[1], 'new') for _ = 1, tonumber(ARGV[1]) do end return 'done'";
const DONE = '$4\r\ndone\r\n';

const evalFor = (ms: number): string[] => ['EVAL', WRITE, '1', 'key', `${ms * SCRIPT_STEPS_A_MS}`];

/** Makes the leader reassign all shards to the other node. */
function replace(world: NodeWorld): void {
  const { leader } = world;
  leader.map = mapOf(
    FIRST_EPOCH + 1,
    [OTHER],
    leader.nodes().map(({ id }) => id),
  );
  const { epoch, shards } = leader.map;
  leader.push('map', { map: { epoch, shards: [...shards] }, nodes: leader.nodes(), replicas: 1 });
}

describe('a pipeline of long scripts', () => {
  const scripts = Array.from({ length: 16 }, () => evalFor(150));

  test('yields to heartbeats, so that the lease is kept', () => {
    const world = new NodeWorld();
    let longestMs = 0;
    let heardAtUs = world.simulation.queue.nowUs;
    const answer = world.leader.answerHeartbeat;
    world.leader.answerHeartbeat = (call) => {
      const { nowUs } = world.simulation.queue;
      longestMs = Math.max(longestMs, (nowUs - heardAtUs) / 1000);
      heardAtUs = nowUs;
      return answer(call);
    };
    world.send(...scripts);
    world.run(3000);
    expect(world.received.join('')).toBe(DONE.repeat(16));
    expect(longestMs).toBeLessThan(600);
  });

  test('yields to other clients', () => {
    const world = new NodeWorld();
    const other = world.connect('node');
    world.run(1);
    world.send(...scripts);
    world.run(200);
    other.send(['PING']);
    world.run(200);
    expect(other.received).toEqual(['+PONG\r\n']);
    expect(world.received.join('').length).toBeLessThan(DONE.length * 4);
  });

  test('runs to completion after the client half-closes the connection', () => {
    const world = new NodeWorld();
    world.connect('node', ...scripts).use((connection) => connection.close());
    world.run(3000);
    world.request('GET', 'key');
    world.run(5);
    expect(world.received.join('')).toContain('new');
  });
});

describe.each([
  ['a script', [evalFor(2000)], DONE],
  [
    'a transaction',
    [['MULTI'], ...Array.from({ length: 10 }, () => evalFor(200)), ['EXEC']],
    `+OK\r\n${'+QUEUED\r\n'.repeat(10)}*10\r\n${DONE.repeat(10)}`,
  ],
])('%s that outlasts the lease', (_name, requests, reply) => {
  test('is answered once the lease is renewed', () => {
    const world = new NodeWorld();
    const answer = world.leader.answerHeartbeat;
    world.send(...requests);
    world.run(1);
    world.leader.answerHeartbeat = () => undefined;
    world.run(2100);
    expect(world.received.join('')).not.toContain('done');
    world.leader.answerHeartbeat = answer;
    world.run(1000);
    expect(world.received.join('')).toBe(reply);
  });

  test('gets no reply after a failover, because its outcome is unknown', () => {
    const world = new NodeWorld();
    world.send(...requests);
    world.run(1500);
    replace(world);
    world.run(2000);
    expect(world.received.join('')).not.toContain('done');
    expect(world.received.at(-1)).toBe(CLOSED);
  });
});

test('a script that outlasts the lease waits for renewal even after a replica ack', () => {
  const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
  world.follow([0], FIRST_EPOCH);
  const answer = world.leader.answerHeartbeat;
  world.request(...evalFor(2000));
  world.run(1);
  world.leader.answerHeartbeat = () => undefined;
  world.run(2100);
  world.ack(world.sent('DATA', 0)[0]);
  world.run(10);
  expect(world.received).toEqual([]);
  world.leader.answerHeartbeat = answer;
  world.run(1000);
  expect(world.received.join('')).toBe(DONE);
});
