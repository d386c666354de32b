/** A node never reveals its internal credential to a client, not even to an administrator. */
import { expect, test } from 'vitest';
import { bootFingerprint } from '../model/index.ts';
import { factsOf } from './cluster/test-support.ts';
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

test('no command reveals a boot id', () => {
  const world = new NodeWorld();
  const [{ bootId }] = world.leader.nodes();
  open(world, ['CONFIG', 'SET', 'slowlog-log-slower-than', '0']);
  const monitored = open(world, ['MONITOR']);
  for (const rest of [[], ['PROXY'], ['USER', 'nobody'], ['wrong']]) {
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
    // The id of the other node consists of the same digit.
    expect(text).not.toMatch(new RegExp(`\\b${factsOf('b', 1).bootId}\\b`));
  }
});
