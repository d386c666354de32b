/** A node never reveals its internal credential to a client, not even to an administrator. */
import { expect, test } from 'vitest';
import { bootFingerprint } from '../model/index.ts';
import { factsOf } from './cluster/test-support.ts';
import type { Membership } from '../base/runtime/index.ts';
import { CLOSING_NOTICE } from './routing/proxied.ts';
import { CLOSED } from '../../test/harness/simulated/client.ts';
import { NodeWorld } from '../../test/harness/simulated/node.ts';

/** Sends requests on a new connection; what it receives is added to the returned list. */
function open(world: NodeWorld, ...requests: ReadonlyArray<readonly string[]>): string[] {
  const { received } = world.connect('node', ...requests);
  world.run(2);
  return received;
}

test('CARRY accepts the boot id, but not the fingerprint that APIs expose', () => {
  const world = new NodeWorld();
  const [{ bootId }] = world.leader.nodes();
  expect(open(world, ['CARRY', bootId, '0', '2'])).toEqual(['+OK\r\n']);
  for (const guess of [bootFingerprint(bootId), bootId.slice(1), '']) {
    expect(open(world, ['CARRY', guess, '0', '2']).join()).toMatch(/^-NOPERM/);
  }
});

test('a removal closes the connections without a proof, and tells proxies what to resend', () => {
  let hasRemoved = false;
  const membership: Membership = {
    revoke: ({ length }) => (hasRemoved = length > 0),
    proofFor: () => undefined,
    admits: (_peer, _bootId, proof) => !hasRemoved || proof === 'valid',
  };
  const world = new NodeWorld({ membership });
  const { cluster = expect.unreachable() } = world.cacheNode;
  cluster.featureVersion = 4;
  const [{ bootId }] = world.leader.nodes();
  const clients = [['PROXY'], [], ['PROXY', 'MEMBER', 'valid']].map((rest) =>
    world.connect('node', ['CARRY', bootId, '0', '2', ...rest]),
  );
  world.run(20);
  const revocations = [{ name: 'n9', notBeforeMs: 0, atMs: 0 }];
  world.leader.push('access', { users: [], formerSecrets: [], revocations });
  world.run(20);
  const notified = clients.map(({ received }) => received.join('').includes(CLOSING_NOTICE));
  expect(notified).toEqual([true, false, false]);
  expect(clients.map(({ replies }) => replies.includes(CLOSED))).toEqual([true, true, false]);
});

test('no command reveals a boot id or a proof', () => {
  const world = new NodeWorld();
  const [{ bootId }] = world.leader.nodes();
  open(world, ['CONFIG', 'SET', 'slowlog-log-slower-than', '0']);
  const monitored = open(world, ['MONITOR']);
  for (const rest of [[], ['PROXY'], ['USER', 'nobody'], ['MEMBER', 'signed'], ['wrong']]) {
    open(world, ['CARRY', bootId, '0', '2', ...rest], ['GET', 'k']);
  }
  const slowLog = open(world, ['SLOWLOG', 'GET', '100']);
  const withoutArguments = world.cacheNode.table
    .withContainers()
    .map(({ fullName }) => fullName.split('|'))
    .filter(([name]) => name !== 'shutdown');
  const answers = [['INFO', 'everything'], ...withoutArguments].map((message) =>
    open(world, message),
  );
  expect(slowLog.join('')).toContain('CARRY');
  expect(monitored.join('')).toContain('"GET"');
  for (const text of [slowLog, monitored, ...answers].map((replies) => replies.join(''))) {
    expect(text).not.toContain(bootId);
    expect(text).not.toMatch(/"signed"|\nsigned\r/);
    // The id of the other node consists of the same digit.
    expect(text).not.toMatch(new RegExp(`\\b${factsOf('b', 1).bootId}\\b`));
  }
});
