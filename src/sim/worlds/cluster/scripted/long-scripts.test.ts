/** A long script or transaction causes no failover and no timeout, even if it blocks its node. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { heldMs, LEASE_TIMES } from '../../../../model/index.ts';
import { OutputBuffer, type Connection, type Runtime } from '../../../../base/runtime/index.ts';
import { SCRIPT_STEPS_A_MS } from '../../../kernel/script-time.ts';
import { scriptOf, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const KEY = 'key';
const HARD_LIMIT_MS = 10_000;
const LONG_MS = 9000;
/** The maximum time from a node's last message to the promotion of its replica. */
const FAILOVER_MS = heldMs(LEASE_TIMES) + 100;

const SPIN = "for _ = 1, tonumber(ARGV[1]) do end return 'done'";

/** Connects to a node and returns a function that blocks it, as work does that cannot be suspended. */
function blockerOf(cluster: ScriptedCluster, name: string) {
  const key = ['a', 'b', 'c'].find((it) => cluster.nodeOf(it, 'replica') === name) ?? '';
  (cluster.nodes.get(name) ?? assert.fail()).atomic.mayPause = false;
  const client = cluster.connect(name);
  client.send(['READONLY']);
  cluster.until(() => client.replies.shift() === 'OK');
  const scriptFor = (ms: number) => ['EVAL_RO', SPIN, '1', key, `${ms * SCRIPT_STEPS_A_MS}`];
  return { client, block: (...lengths: number[]) => client.send(...lengths.map(scriptFor)) };
}

describe.each([
  ['a script', [scriptOf(KEY, LONG_MS)], ['done']],
  [
    'a transaction',
    [['MULTI'], scriptOf(KEY, LONG_MS / 2), scriptOf(KEY, LONG_MS / 2), ['EXEC']],
    ['OK', 'QUEUED', 'QUEUED', expect.anything()],
  ],
])('%s that takes nine seconds', (_, requests, replies) => {
  test.each([
    ['primary', 'directly'],
    ['replica', 'directly'],
    ['primary', 'through a proxy'],
    ['replica', 'through a proxy'],
  ] as const)('fails no call with ack %s, %s', (ack, way) => {
    const cluster = new ScriptedCluster({ ack });
    const { epoch } = cluster.leadingPeer.state.map;
    const host = way === 'directly' ? cluster.nodeOf(KEY) : 'x1';
    const [runner, writer, newcomer, counter] = [1, 2, 3, 4].map(() => cluster.connect(host));
    runner.send(...requests);
    cluster.run(500);
    writer.send(['SET', KEY, 'later'], ['GET', KEY]);
    // For these a proxy opens new connections.
    newcomer.send(['HELLO', '3'], ['EXISTS', KEY]);
    counter.send(['DBSIZE']);
    cluster.run(LONG_MS + 500);
    expect(runner.replies).toEqual(replies);
    expect(runner.replies.join()).not.toMatch(/ERR|closed/);
    expect(writer.replies).toEqual(['OK', 'later']);
    expect([newcomer.replies.at(1), ...counter.replies]).toEqual(['1', '1']);
    expect(cluster.leadingPeer.state.map.epoch).toBe(epoch);
  });
});

test('a script stopped by the hard limit gets an error reply, without a failover', () => {
  const cluster = new ScriptedCluster();
  const { epoch } = cluster.shardOf(KEY);
  const client = cluster.connect('x1');
  client.send(scriptOf(KEY, 2 * HARD_LIMIT_MS));
  cluster.until(() => client.replies.length > 0);
  expect(client.replies[0]).toContain('took longer than 10000 ms');
  expect(cluster.shardOf(KEY).epoch).toBe(epoch);
});

test('a hard limit of minutes outlasts the idle timeout of the connection to the leader @all', () => {
  const cluster = new ScriptedCluster();
  const { epoch } = cluster.shardOf(KEY);
  for (const node of cluster.nodes.values()) node.settings.scriptHardMsMax = 120_000;
  const client = cluster.connect('x1');
  client.send(scriptOf(KEY, 80_000));
  cluster.run(81_000);
  expect([client.replies, cluster.shardOf(KEY).epoch]).toEqual([['done'], epoch]);
});

test('a shard whose primary dies waits for its replica, however long the replica is busy', () => {
  const cluster = new ScriptedCluster({ nodes: ['n1', 'n2', 'n3', 'n4'] });
  for (const node of cluster.nodes.values()) node.settings.scriptHardMsMax = 30_000;
  const replica = cluster.nodeOf(KEY, 'replica');
  const own = ['a', 'b', 'c'].find((key) => cluster.nodeOf(key) === replica) ?? '';
  const client = cluster.connect('x1');
  client.send(['SET', KEY, 'kept']);
  cluster.run(500);
  cluster.connect(replica).send(scriptOf(own, 20_000));
  cluster.run(500);
  cluster.process(cluster.nodeOf(KEY)).kill();
  cluster.untilFailover(KEY);
  cluster.run(1000);
  client.send(['GET', KEY]);
  cluster.run(20_000);
  expect(client.replies).toEqual(['OK', 'kept']);
});

describe('a node that has reported itself busy', () => {
  function busyFor(ms: number) {
    const cluster = new ScriptedCluster();
    const name = cluster.nodeOf(KEY);
    blockerOf(cluster, name).block(ms);
    cluster.run(2000);
    return { cluster, process: cluster.process(name) };
  }

  test('is replaced as usual if it is killed', () => {
    const { cluster, process } = busyFor(LONG_MS);
    process.kill();
    expect(cluster.untilFailover(KEY)).toBeLessThan(FAILOVER_MS);
  });

  test('is replaced after the hard limit if it stays silent', () => {
    const { cluster, process } = busyFor(LONG_MS);
    process.pause();
    const ms = 2000 + cluster.untilFailover(KEY);
    expect(ms).toBeGreaterThan(HARD_LIMIT_MS);
    expect(ms).toBeLessThan(HARD_LIMIT_MS + 2 * FAILOVER_MS);
  });

  test('is replaced as usual if it falls silent after the script', () => {
    const { cluster, process } = busyFor(1500);
    process.pause();
    expect(cluster.untilFailover(KEY)).toBeLessThan(FAILOVER_MS);
  });
});

test('a proxy still times out on a node that is silent but not busy', () => {
  const cluster = new ScriptedCluster();
  const client = cluster.connect('x1');
  client.send(scriptOf(KEY, 1500));
  cluster.run(7000);
  const link = cluster.simulation.network.link(
    cluster.process(cluster.nodeOf(KEY)),
    cluster.process('x1'),
  );
  cluster.simulation.network.cut(link);
  client.send(['SET', KEY, 'later']);
  cluster.run(5000);
  expect(client.replies).toEqual(['done', 'closed']);
});

/** As in Node.js, a TLS connection takes one write, and queues the others until the next turn. */
function withOneTlsWritePerTurn(runtime: Runtime): Runtime {
  const { network, timers } = runtime;
  const limit = (connection: Connection): void => {
    const send = connection.send.bind(connection);
    const queued = new OutputBuffer();
    let isWriting = false;
    connection.send = (output) => {
      if (output.length === 0) return;
      if (isWriting) {
        queued.append(output.view());
        output.clear();
        return;
      }
      send(output);
      isWriting = true;
      timers.defer(() => {
        isWriting = false;
        connection.send(queued);
      });
    };
  };
  const connect: Runtime['network']['connect'] = (address, handler, security) => {
    const onConnect = (connection: Connection): void => {
      if (connection.secured !== undefined) limit(connection);
      handler.onConnect(connection);
    };
    return network.connect(address, { onConnect, onError: (e) => handler.onError(e) }, security);
  };
  return {
    ...runtime,
    network: { tls: network.tls, connect, listen: network.listen.bind(network) },
  };
}

test.each([0, 1, 2, 3])('over TLS the busy notice is sent even after a heartbeat (%i)', (count) => {
  const cluster = new ScriptedCluster({ isSecure: true, nodeRuntime: withOneTlsWritePerTurn });
  const { epoch } = cluster.shardOf(KEY);
  const { client, block } = blockerOf(cluster, cluster.nodeOf(KEY));
  // A heartbeat becomes due during the first script, and each short one takes a turn.
  const scripts = [2000, ...Array.from({ length: count }, () => 20), 4000];
  const overdue = [260, ...scripts.slice(1)];
  for (const lengths of [overdue, scripts]) {
    block(...lengths);
    cluster.run(7000);
  }
  expect(client.replies).toEqual([...overdue, ...scripts].map(() => 'done'));
  expect(cluster.shardOf(KEY).epoch).toBe(epoch);
});
