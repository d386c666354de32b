/** Restoring a snapshot while the nodes run: "Restoring a snapshot" in docs/one-primary.md. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { Stream } from '../../../kernel/keyed-random.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const KEYS = ['a', 'b', 'c'];
const FOUR_NODES = [...NODES, 'n4'];

function ask(cluster: ScriptedCluster, host: string, ...requests: string[][]): string[] {
  const client = cluster.connect(host);
  client.send(...requests);
  cluster.until(() => client.replies.length >= requests.length);
  return client.replies;
}

const answerOf = (cluster: ScriptedCluster, operation: string, input = {}): string =>
  JSON.stringify(cluster.call(operation, input));

const readAll = (cluster: ScriptedCluster) =>
  ask(cluster, 'x1', ...KEYS.map((key) => ['GET', key]));

function writeAll(cluster: ScriptedCluster, value: string): void {
  ask(cluster, 'x1', ...KEYS.map((key) => ['SET', key, value]));
  cluster.run(100);
}

function switchPrimary(cluster: ScriptedCluster, key: string): void {
  const { id, primary } = cluster.shardOf(key);
  cluster.call('shard.failover', { shard: id });
  cluster.until(() => cluster.shardOf(key).primary !== primary);
}

/** Runs for this long, and checks at every step that no two nodes would serve the same shard. */
function runChecked(cluster: ScriptedCluster, ms: number): void {
  const endMs = cluster.nowMs + ms;
  cluster.until(() => {
    const served = [...cluster.nodes].flatMap(([name, { cluster: part }]) => {
      if (cluster.process(name).status === 'down' || part?.isOpenNow() !== true) return [];
      const isFrozen = (id: number) =>
        [...part.replication.shards].some((held) => held.id === id && held.isFrozen);
      const led = part.routing.map.shards.filter(({ primary }) => primary === part.self);
      return led.map(({ id }) => id).filter((id) => !isFrozen(id));
    });
    if (new Set(served).size < served.length) expect.unreachable('a shard has two primaries');
    return cluster.nowMs >= endMs;
  });
}

function restart(cluster: ScriptedCluster, name: string): void {
  cluster.process(name).kill();
  cluster.process(name).start();
}

const secretSchema = z.object({ body: z.object({ secret: z.string() }) });

function loginOf(cluster: ScriptedCluster, name: string): string[] {
  return ['AUTH', name, secretSchema.parse(cluster.call('tenant.create', { name })).body.secret];
}

describe('after a restore', () => {
  test('nodes serve throughout, keep their data, and fail over again', () => {
    const cluster = new ScriptedCluster();
    const snapshot = cluster.snapshot();
    switchPrimary(cluster, 'a');
    writeAll(cluster, 'kept');
    const primaries = KEYS.map((key) => cluster.nodeOf(key));
    const client = cluster.connect('x1');
    cluster.restore(snapshot);
    expect(answerOf(cluster, 'cluster.status')).toContain('the restore is waiting');
    for (let round = 0; round < 80; round++) {
      client.send(...KEYS.map((key) => ['GET', key]));
      runChecked(cluster, 100);
    }
    expect(client.replies).toEqual(Array.from({ length: 240 }, () => 'kept'));
    expect(KEYS.map((key) => cluster.nodeOf(key))).toEqual(primaries);
    expect(answerOf(cluster, 'cluster.status')).toContain('"health":"healthy"');
    writeAll(cluster, 'later');
    cluster.process(primaries[0]).kill();
    cluster.untilFailover('a');
    cluster.run(500);
    expect(readAll(cluster)).toEqual(['later', 'later', 'later']);
  });

  test('a node that joined after the snapshot keeps its shards @all', () => {
    const cluster = new ScriptedCluster();
    const snapshot = cluster.snapshot();
    writeAll(cluster, 'kept');
    cluster.addNode('n4');
    cluster.run(1000);
    cluster.call('node.drain', { node: 'n1' });
    cluster.run(15_000);
    const holders = () =>
      KEYS.flatMap((key) => [cluster.nodeOf(key), cluster.nodeOf(key, 'replica')]);
    const before = holders();
    expect(before).toContain('n4');
    cluster.restore(snapshot);
    runChecked(cluster, 8000);
    expect(holders()).toEqual(before);
    expect(readAll(cluster)).toEqual(['kept', 'kept', 'kept']);
  });

  test('a new tenant does not see the data of one that the snapshot lacks', () => {
    const cluster = new ScriptedCluster();
    const snapshot = cluster.snapshot();
    const old = loginOf(cluster, 'shop');
    cluster.run(500);
    expect(ask(cluster, 'x1', old, ['SET', 'a', 'private'])).toEqual(['OK', 'OK']);
    cluster.restore(snapshot);
    const fresh = loginOf(cluster, 'shop');
    cluster.run(8000);
    expect(ask(cluster, 'x1', fresh, ['EXISTS', 'a'])).toEqual(['OK', '0']);
  });

  test('nothing is reassigned while nodes that cannot reach the new peers still serve', () => {
    const cluster = new ScriptedCluster({ nodes: FOUR_NODES });
    const snapshot = cluster.snapshot();
    const former = cluster.nodeOf('a');
    switchPrimary(cluster, 'a');
    cluster.run(1000);
    const others = FOUR_NODES.filter((name) => name !== former);
    const heals = [...others, 'x1'].map((name) => cluster.cutOff(name, META_PEERS));
    cluster.restore(snapshot);
    restart(cluster, former);
    runChecked(cluster, 40_000);
    expect(answerOf(cluster, 'cluster.status')).toContain(`old cluster: ${others.join(', ')}.`);
    for (const name of [...others, 'x1']) restart(cluster, name);
    for (const heal of heals) heal();
    runChecked(cluster, 25_000);
    writeAll(cluster, 'new');
    expect(readAll(cluster)).toEqual(['new', 'new', 'new']);
  });

  test('a node that is removed meanwhile fails over, and drops its shards if it returns @all', () => {
    const cluster = new ScriptedCluster({ nodes: FOUR_NODES });
    writeAll(cluster, 'old');
    const snapshot = cluster.snapshot();
    const node = cluster.nodeOf('a');
    cluster.process(node).pause();
    cluster.restore(snapshot);
    runChecked(cluster, 10_000);
    expect(cluster.call('node.remove', { node, force: true })).toMatchObject({ ok: true });
    runChecked(cluster, 3000);
    expect(readAll(cluster)).toEqual(['old', 'old', 'old']);
    // It reaches the witnesses, but not the leader.
    const heal = cluster.cutOff(node, META_PEERS);
    cluster.process(node).resume();
    runChecked(cluster, 3000);
    heal();
    runChecked(cluster, 3000);
    expect(answerOf(cluster, 'event.list', { operation: 'node.rejoin' })).toMatch(
      new RegExp(`node ${node}.*drops \\d shard`),
    );
  });

  test('nodes do not rejoin from the same snapshot twice @all', () => {
    const cluster = new ScriptedCluster();
    const snapshot = cluster.snapshot();
    for (let round = 0; round < 2; round++) {
      cluster.restore(snapshot);
      runChecked(cluster, 10_000);
    }
    expect(answerOf(cluster, 'cluster.status')).toContain('old cluster: n1, n2, n3.');
  });

  test.each([1, 2, 3])('that interrupts a handover, no write is lost (%i) @all', (seed) => {
    const draws = new Stream(seed, 'restore').sequence(0);
    const cluster = new ScriptedCluster({ seed, nodes: FOUR_NODES });
    const snapshot = cluster.snapshot();
    writeAll(cluster, 'kept');
    const shard = cluster.shardOf('a').id;
    const primary = cluster.nodeOf('a');
    cluster.atLeader((peer) => peer.call('shard.failover', { shard }, 5000, () => {}));
    cluster.run(draws.between(1, 15));
    const heal = cluster.cutOff(primary, META_PEERS);
    cluster.run(draws.between(0, 2500));
    cluster.restore(snapshot);
    runChecked(cluster, draws.between(0, 6000));
    restart(cluster, cluster.leader.name);
    heal();
    runChecked(cluster, 15_000);
    expect(readAll(cluster)).toEqual(['kept', 'kept', 'kept']);
    expect(answerOf(cluster, 'cluster.status')).toContain('"health":"healthy"');
  });
});
