import { describe, expect, test } from 'vitest';
import {
  FIRST_EPOCH,
  NodeWorld,
  type NodeWorldOptions,
} from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const SAFE: NodeWorldOptions = { isReplicated: true, ack: 'replica' };
const REFUSED = '-NOREPLICAS Not enough good replicas to write.\r\n';

/** A node that became the primary of a new epoch `agoMs` ago, and has no replica connected. */
function promoted(agoMs: number): NodeWorld {
  const world = new NodeWorld(SAFE);
  world.run(5000);
  world.lead(3);
  world.run(agoMs);
  return world;
}

/** A primary whose tenant allows 300 ms of unreplicated writes. */
function withLagLimit(): NodeWorld {
  const world = new NodeWorld({ isReplicated: true });
  world.pushTenants(2, [tenantOf('default', 0, { maxUnreplicated: { ms: 300 } })]);
  world.run(100);
  return world;
}

describe('a write by a tenant that requires a replica ack', () => {
  test('is rejected if no replica is connected', () => {
    const world = new NodeWorld(SAFE);
    world.run(5000);
    world.request('SET', 'key', 'value');
    world.run(1);
    expect(world.received).toEqual([REFUSED]);
  });

  test('waits on a new primary for the replicas to connect', () => {
    const world = promoted(1);
    world.request('SET', 'key', 'value');
    world.run(500);
    expect(world.received).toEqual([]);
    world.follow([0], FIRST_EPOCH);
    const [data] = world.sent('DATA', 0);
    expect(world.received).toEqual([]);
    world.ack(data);
    world.run(1);
    expect(world.received).toEqual(['+OK\r\n']);
  });

  test('is not acknowledged by a replica ack from another epoch', () => {
    const world = new NodeWorld(SAFE);
    world.follow([0], FIRST_EPOCH);
    world.request('SET', 'key', 'value');
    world.run(5);
    const [name, shard, epoch, ...rest] = world.sent('DATA', 0)[0];
    world.ack([name, shard, `${Number(epoch) - 1}`, ...rest]);
    world.run(5);
    expect(world.received).toEqual([]);
    world.ack([name, shard, epoch, ...rest]);
    world.run(5);
    expect(world.received).toEqual(['+OK\r\n']);
  });

  test('is rejected on a new primary whose replicas never connect', () => {
    const world = promoted(3000);
    world.request('SET', 'key', 'value');
    world.run(1);
    expect(world.received).toEqual([REFUSED]);
  });
});

describe('a write command that changes nothing', () => {
  const REQUESTS = [
    [['DEL', 'key']],
    [['SETNX', 'kept', 'other']],
    [['SREM', 'key', 'member']],
    [['FLUSHDB']],
    [['EVAL', "return redis.call('DEL', KEYS[1])", '1', 'key']],
    [['MULTI'], ['DEL', 'key'], ['EXEC']],
  ];

  function followed(options: NodeWorldOptions): NodeWorld {
    const world = new NodeWorld(options);
    world.follow([0], FIRST_EPOCH);
    return world;
  }

  function ackAll(world: NodeWorld): void {
    world.run(20);
    for (const data of world.sent('DATA', 0)) world.ack(data);
    world.run(20);
  }

  test.each(REQUESTS)("waits for another client's write: %j", (...requests) => {
    const world = followed(SAFE);
    world.request('SET', 'key', 'value');
    ackAll(world);
    if (requests[0][0] === 'SETNX') world.request('SET', 'kept', 'value');
    else world.request('DEL', 'key');
    world.run(20);
    const other = world.connect('node');
    expect(other.ask(['EXISTS', 'none'])).toBe(':0\r\n');
    expect(other.ask(...requests)).toBe('');
    ackAll(world);
    expect(other.take()).toMatch(/(:0|\+OK)\r\n$/);
  });

  test('does not wait on an idle shard', () => {
    expect(followed(SAFE).mainClient.ask(['DEL', 'key'])).toBe(':0\r\n');
  });

  test('does not wait with --ack primary', () => {
    const { mainClient } = followed({ isReplicated: true });
    expect(mainClient.ask(['SET', 'kept', 'value'], ['DEL', 'key'])).toBe('+OK\r\n:0\r\n');
  });

  test('is answered on a new primary once a replica has confirmed its position', () => {
    const world = promoted(1);
    expect(world.mainClient.ask(['DEL', 'key'])).toBe('');
    world.follow([0], FIRST_EPOCH);
    world.ack(['DATA', '0', '3', '0', '']);
    expect(world.mainClient.take()).toBe(':0\r\n');
  });
});

test("FLUSHALL is rejected like any write when replica lag exceeds the tenant's limit", () => {
  const world = withLagLimit();
  world.request('SET', 'key', 'value');
  world.run(1000);
  world.request('FLUSHALL');
  world.request('GET', 'key');
  world.run(100);
  expect(world.received.join('')).toBe(`+OK\r\n${REFUSED}$5\r\nvalue\r\n`);
});

test('the maxUnreplicated window starts at the first unreplicated write', () => {
  const world = withLagLimit();
  for (let writes = 0; writes < 10; writes++) {
    world.request('SET', 'key', `${writes}`);
    world.run(50);
  }
  const taken = world.received.filter((reply) => reply === '+OK\r\n').length;
  expect(taken).toBeGreaterThanOrEqual(6);
  expect(taken).toBeLessThanOrEqual(7);
  expect(world.received.at(-1)).toBe(REFUSED);
});
