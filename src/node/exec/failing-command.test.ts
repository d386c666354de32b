import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

test('a command that throws returns an error, and the node keeps serving', () => {
  const world = new NodeWorld({
    processFacts: () => ({
      // Only `INFO` reads it.
      get pid(): number {
        throw new RangeError('no facts today');
      },
      ...{ residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '0' },
    }),
  });
  world.request('SET', 'a', '1');
  world.request('INFO', 'server');
  world.request('GET', 'a');
  world.request('MULTI');
  world.request('INFO', 'server');
  world.request('GET', 'a');
  world.request('EXEC');
  world.run(50);
  const failed = '-ERR the command failed in the server: no facts today\r\n';
  const queued = '+QUEUED\r\n';
  expect(world.received.join('')).toBe(
    [
      '+OK\r\n',
      failed,
      '$1\r\n1\r\n',
      '+OK\r\n',
      queued,
      queued,
      '*2\r\n',
      failed,
      '$1\r\n1\r\n',
    ].join(''),
  );
});

test('a command that throws in a later turn also returns an error', () => {
  const world = new NodeWorld();
  const members = Array.from({ length: 40_000 }, (_, number) => `${number}`);
  world.request('SADD', 'key', ...members);
  world.run(100);
  const { parts, snapshots } = world.cacheNode.engine.collections.store;
  const select = parts.select.bind(parts);
  parts.select = (part) => {
    if (snapshots.areTaken) throw new RangeError('too much for today');
    select(part);
  };
  world.request('SMEMBERS', 'key');
  world.request('SCARD', 'key');
  world.run(100);
  expect(world.received.join('')).toBe(
    ':40000\r\n-ERR the command failed in the server: too much for today\r\n:40000\r\n',
  );
  expect(snapshots.areTaken).toBe(false);
});
