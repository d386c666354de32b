import { expect, test } from 'vitest';
import { asClusterId, asPeerId, PeerTransport } from '../raft/index.ts';
import { RpcClient } from '../rpc/index.ts';
import { AdminWorld } from '../../test/harness/simulated/meta.ts';

const ADMIN_TOKEN = 'the-admin-token';

test('a join token needs feature version 2, and has no tenant and no expiry', () => {
  const input = { name: 'nodes', role: 'join' } as const;
  const world = new AdminWorld({ options: { featureVersion: 1 } });
  expect(world.codeOf('token.create', input)).toBe('ERR_CACHECTL_CONFLICT');
  world.call('upgrade.finalize', {});
  world.run(10);
  for (const more of [{ tenant: 'default' }, { lifetimeMs: 60_000 }]) {
    expect(world.codeOf('token.create', { ...input, ...more })).toBe('ERR_CACHECTL_VALUE');
  }
  expect(world.codeOf('token.create', input)).toBe('ok');
});

test('deleting a join token disconnects its holder, even one that makes no calls', () => {
  const world = new AdminWorld({ options: { token: ADMIN_TOKEN } });
  const { secret: token } = world.call('token.create', { name: 'nodes', role: 'join' });
  const addresses = [world.leader.address];
  const states: string[] = [];
  world.add('proxy', (runtime) => {
    const onState = ({ kind }: { kind: string }) => states.push(kind);
    const client = new RpcClient(runtime, { addresses, token, connectTimeoutMs: 500, onState });
    client.call('node.leave', {}, 1000, () => {});
  });
  world.run(2000);
  expect(states).toEqual(['connected']);
  world.call('token.delete', { name: 'nodes' });
  world.run(1100);
  expect(states.at(-1)).toBe('disconnected');
});

test.each([
  [undefined, undefined, true],
  ['the-join-token', undefined, false],
  ['the-join-token', 'the-join-token', false],
  ['the-join-token', ADMIN_TOKEN, true],
  ['stored', undefined, false],
])(
  'with the join token %s, a peer with the secret %s is accepted: %s',
  (join, secret, isAccepted) => {
    const joinToken = join === 'stored' ? undefined : join;
    const world = new AdminWorld({ options: { token: ADMIN_TOKEN, joinToken } });
    if (join === 'stored') world.call('token.create', { name: 'nodes', role: 'join' });
    const { leader } = world;
    const reasons: string[] = [];
    world.add('other', (runtime) => {
      const log = { write: (...entry: unknown[]) => void reasons.push(JSON.stringify(entry)) };
      const transport = new PeerTransport(
        { ...runtime, log },
        {
          ...{ cluster: asClusterId('test'), peer: asPeerId('m9'), store: new Uint8Array(16) },
          ...{ address: { host: 'other', port: 7500 }, secret },
        },
      );
      transport.setPeers(new Map([[leader.raftStatus().id, leader.address]]));
    });
    world.run(500);
    expect(reasons.some((reason) => reason.includes('has not proved'))).toBe(!isAccepted);
  },
);
