/** A change that takes seconds to replicate causes no failover, and survives a shutdown. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  FIRST,
  isApplying,
  SECOND,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { SimClient } from '../../../../../test/harness/simulated/client.ts';
import { OutputBuffer, type Connection, type Runtime } from '../../../../base/runtime/index.ts';
import { nodeIdOfName } from '../../../../model/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const REPLICA_PORT = 6390;
const COUNT = "return redis.call('DBSIZE')";
const VALUES = 700;
const KEYS = Array.from({ length: 30 }, (_, number) => `key:${number}`);

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: {
    ...options.settings,
    memoryBytes: 64 * 1024 ** 2,
    scriptMsMax: 60_000,
    scriptHardMsMax: 60_000,
  },
  cluster: { ...(options.cluster ?? assert.fail()), replicaPort: REPLICA_PORT },
});

/** As with `node:tls` at its worst: nothing leaves an outgoing connection while the node blocks. */
function withLateWrites(runtime: Runtime): Runtime {
  const { network, timers } = runtime;
  const delay = (connection: Connection): Connection => {
    const send = connection.send.bind(connection);
    connection.send = (output) => {
      const copy = new OutputBuffer(output.length);
      copy.append(output.view());
      output.clear();
      timers.defer(() => send(copy));
    };
    return connection;
  };
  return {
    ...runtime,
    network: {
      tls: { stack: 'node', certificateEndsMs: undefined, plainMembers: 0 },
      listen: network.listen.bind(network),
      connect: (address, handler) =>
        network.connect(address, {
          onConnect: (connection) => handler.onConnect(delay(connection)),
          onError: (error) => handler.onError(error),
        }),
    },
  };
}

/** Returns once the replica has begun to apply a change, of which each value takes a step. */
function applying(
  stepMs: number,
  ack: 'primary' | 'replica' = 'primary',
  adapt?: typeof withLateWrites,
) {
  const world = new World(roomy, stepMs * 1000, { settings: { ack } }, adapt);
  const { cluster } = world;
  const replica = cluster.nodeOf(FIRST, 'replica');
  const other = world.connect('other');
  world.ask(other, ['SET', FIRST, 'own'], ['WAIT', '1', '0']);
  const pairs = Array.from({ length: VALUES }, (_, at) => [`{t}${at}`, 'x'.repeat(8000)]);
  const writer = world.connect('slow');
  writer.send(['MSET', FIRST, '1', ...pairs.flat(), SECOND, '1']);
  cluster.until(() => isApplying(world.node(replica)));
  return { world, cluster, replica, writer, other };
}

function stop({ cluster }: World, name: string): void {
  const process = cluster.process(name);
  cluster.simulation.step(process, 'signal', () =>
    cluster.nodes.get(name)?.stop(() => process.kill()),
  );
  cluster.until(() => process.status === 'down');
}

const readAtProxy = (world: World, tenant: 'slow' | 'other', ...keys: string[]): string =>
  world.ask(world.connect(tenant, 'x1'), ['MGET', ...keys]);

describe('while a replica applies a long frame @all', () => {
  test('a map that changes another shard does not block it', () => {
    const { world, cluster, replica } = applying(2);
    const { shards } = cluster.leadingPeer.state.map;
    const { id, epoch } = shards.find((it) => it.id !== cluster.shardOf(FIRST).id) ?? assert.fail();
    cluster.call('shard.failover', { shard: id });
    cluster.until(() => world.node(replica).cluster?.routing.map.shards[id].epoch !== epoch);
    expect(isApplying(world.node(replica))).toBe(true);
    world.untilReplicated();
    world.expectReplicated();
  });

  test('its primary can crash, and it takes over with all data', () => {
    const { world, cluster, replica } = applying(10);
    const ledBy = (): number[] =>
      cluster.leadingPeer.state.map.shards
        .filter(({ primary }) => primary === nodeIdOfName(replica))
        .map(({ id }) => id);
    const led = ledBy();
    cluster.process(world.primary).kill();
    expect(cluster.untilFailover(FIRST)).toBeGreaterThan(5000);
    expect(ledBy()).toEqual(expect.arrayContaining(led));
    cluster.run(1000);
    expect(readAtProxy(world, 'slow', FIRST, SECOND)).toBe('1,1');
  });

  test.each([0, 260])('with node:tls, a split after %i ms does not get it declared dead', (ms) => {
    const { world, cluster, replica } = applying(1.5, 'primary', withLateWrites);
    const primaries = () => new Set(KEYS.map((key) => `${key} ${cluster.nodeOf(key)}`));
    const before = primaries();
    cluster.run(ms);
    cluster.call('shard.split', { all: true });
    cluster.until(() => !isApplying(world.node(replica)));
    cluster.run(6000);
    expect(primaries()).toEqual(before);
    world.expectReplicated();
  });

  test('a shutdown of its primary waits for it, and for the writes behind it', () => {
    const { world, cluster, other } = applying(2);
    const value = 'y'.repeat(20_000);
    for (let at = 0; at < 20; at++) world.ask(other, ['SET', SECOND, `${at}${value}`]);
    stop(world, world.primary);
    expect(cluster.nodeOf(FIRST)).not.toBe(world.primary);
    expect(cluster.shardOf(FIRST).handedOver).toBeDefined();
    expect(readAtProxy(world, 'other', SECOND)).toBe(`19${value}`);
  });

  test('writes that wait for it are acknowledged', () => {
    const { world, cluster, writer, other } = applying(3, 'replica');
    other.send(['SET', SECOND, 'later']);
    expect(cluster.until(() => other.replies.length > 0)).toBeGreaterThan(5000);
    expect([writer.replies, other.replies]).toEqual([['OK'], ['OK']]);
    world.expectReplicated();
  });

  test('it serves the reads of other tenants, and shows no part of the change', () => {
    const { world, cluster, replica } = applying(1);
    const [own, foreign] = [world.connect('slow', replica), world.connect('other', replica)];
    const read = [['READONLY'], ['GET', FIRST]];
    expect(world.ask(own, ...read)).toMatch(/^MOVED/);
    expect(world.ask(foreign, ...read)).toBe('own');
    const forms = [[['DBSIZE']], [['MULTI'], ['DBSIZE'], ['EXEC']], [['EVAL_RO', COUNT, '0']]];
    const counters = forms.map((requests, at) => {
      const client = new SimClient(cluster, `counter${at}`, { host: replica, port: REPLICA_PORT });
      cluster.until(() => client.isConnected);
      client.send(['AUTH', 'slow', 'any'], ...requests);
      return client;
    });
    cluster.run(20);
    expect(isApplying(world.node(replica))).toBe(true);
    world.untilReplicated();
    cluster.run(100);
    expect(counters.map(({ replies }) => replies.at(-1))).toEqual(forms.map(() => `${VALUES + 2}`));
  });
});

test('a shutdown waits for a long script, and hands its changes over @all', () => {
  const world = new World(roomy);
  const runner = world.begin(WORK.script(8000));
  stop(world, world.primary);
  expect(runner.replies).toEqual(['1', 'closed']);
  expect(world.cluster.shardOf(FIRST).handedOver).toBeDefined();
  expect(readAtProxy(world, 'slow', FIRST, SECOND)).toBe('1,1');
});
