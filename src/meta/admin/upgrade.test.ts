import { describe, expect, test } from 'vitest';
import { FEATURE_VERSION, METADATA_KEYS } from '../../model/index.ts';
import { RpcServer } from '../../rpc/index.ts';
import { KEEPERS, type Keeper, AdminWorld } from '../../../test/harness/simulated/meta.ts';
import { StubNode } from '../../../test/harness/simulated/stub-node.ts';

const HINT = expect.stringContaining('cachectl upgrade finalize');

const oldCluster = (keptBy: Keeper = 'peers') =>
  new AdminWorld({ keptBy, options: { featureVersion: 1 } });

function join(world: AdminWorld, name: string, details: { featureVersion?: number }): StubNode {
  const node = new StubNode(world, name);
  world.until(`${name} has a lease`, () => node.holdsLease);
  node.client?.call('node.details', { id: node.id, ...details }, 1000, () => {});
  world.until('it has reported', () => world.leader.accountOf(node.id)?.details !== undefined);
  return node;
}

function followerOf(world: AdminWorld) {
  const follower = [...world.peers.values()].find((peer) => peer !== world.leader);
  if (follower === undefined) throw new Error('there is no follower');
  return follower;
}

describe.each(KEEPERS)('with the metadata in %s', (keptBy) => {
  test('finalizing raises the version on every peer, once, and is audited', () => {
    const world = oldCluster(keptBy);
    join(world, 'a', { featureVersion: FEATURE_VERSION });
    expect(world.call('cluster.status', {})).toMatchObject({
      featureVersion: 1,
      warnings: expect.arrayContaining([HINT]),
    });
    expect(world.call('upgrade.finalize', { actor: 'ann' })).toMatchObject({
      previousFeatureVersion: 1,
      featureVersion: FEATURE_VERSION,
    });
    world.until('all peers have it', () =>
      [...world.peers.values()].every(({ state }) => state.featureVersion === FEATURE_VERSION),
    );
    // Older peers must not be able to read it.
    expect(world.leader.store.view().get(METADATA_KEYS.settings)?.value).not.toMatch('shardCount');
    expect(world.call('upgrade.finalize', {}).previousFeatureVersion).toBe(FEATURE_VERSION);
    expect(world.call('event.list', { operation: 'upgrade' }).events).toMatchObject([
      { who: 'ann', words: `feature version raised from 1 to ${FEATURE_VERSION}` },
    ]);
    const { featureVersion, warnings } = world.call('cluster.status', {});
    expect(featureVersion).toBe(FEATURE_VERSION);
    expect(warnings).not.toContainEqual(HINT);
  });

  test('a meta peer that does not answer prevents it', () => {
    const world = oldCluster(keptBy);
    world.until('all peers are members', () => world.leader.peers().length === 3);
    const follower = followerOf(world);
    world.processOf(follower).kill();
    expect(() => world.call('upgrade.finalize', {})).toThrow(
      `meta peers that have not reported a version: ${follower.name}`,
    );
    expect(world.leader.state.featureVersion).toBe(1);
  });
});

test('a meta peer of an older release prevents it', () => {
  const world = oldCluster();
  const follower = followerOf(world);
  const { id: peer } = follower.raftStatus();
  const { runtime, address } = follower;
  // The response of release 6de3ecd.
  const body = {
    peer,
    cluster: 'test',
    holds: 'group',
    clusterId: null,
    members: [],
    founders: [],
  };
  follower.stop(() => {
    const server = new RpcServer(
      runtime,
      { onCall: (...[, , , answer]) => answer({ ok: true, body }), onClose: () => {} },
      {},
    );
    runtime.network.listen(
      address,
      { onListening: () => {}, onConnection: (one) => server.accept(one), onError: () => {} },
      'everybody',
    );
  });
  world.run(500);
  expect(() => world.call('upgrade.finalize', {})).toThrow(
    `meta peers that run an older release: ${follower.name}`,
  );
});

test('older nodes prevent it while they run, and are named in a warning when they are down', () => {
  const world = oldCluster();
  join(world, 'a', { featureVersion: FEATURE_VERSION });
  const old = join(world, 'b', {});
  const oldest = new StubNode(world, 'c');
  world.until('c has a lease', () => oldest.holdsLease);
  expect(world.call('cluster.status', {}).warnings).not.toContainEqual(HINT);
  expect(() => world.call('upgrade.finalize', {})).toThrow(
    /run an older release: b; .* have not reported a version: c$/,
  );
  for (const { process } of [old, oldest]) process.kill();
  world.until('both are down', () =>
    [old, oldest].every(({ id }) => world.leader.state.nodes.get(id)?.state === 'down'),
  );
  expect(world.call('upgrade.finalize', {}).warnings).toEqual([expect.stringMatching(/b, c|c, b/)]);
});
