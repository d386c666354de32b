/** The last step of a token's rotation, against a running cluster. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ClusterDirectory } from '../../../src/cli/setup/cluster-directory.ts';
import { rotate } from '../../../src/cli/setup/rotation.ts';
import { testDirectory } from '../../harness/directories.ts';
import { ownHost, startFrom } from '../../harness/machines.ts';

test('a token is retired only once no process presents it @all', async () => {
  await using stack = new AsyncDisposableStack();
  const templates = join(import.meta.dirname, '../../../deploy');
  const directory = new ClusterDirectory(testDirectory(), templates);
  const machine = { host: ownHost(31), meta: 'm1', node: 'n1', memory: '32mb' };
  await directory.create([machine], 1);
  const start = async (role: 'meta' | 'node') => {
    const started = stack.use(startFrom(directory.folderOf(machine), role, machine.host));
    await started.line(/ serves /);
    return async (): Promise<void> => {
      started.process.kill('SIGKILL');
      await started.ended();
    };
  };
  const step = (name: 'peer' | 'join') =>
    rotate(directory, name, {
      timeoutMs: 10_000,
      confirm: () => Promise.resolve(),
      isUpgraded: () => Promise.resolve(true),
    });
  const names = ['peer', 'join'] as const;
  for (const name of names) await step(name);
  const stops = [await start('meta'), await start('node')];
  for (const name of names) await step(name);

  await Promise.all([
    expect(step('peer')).rejects.toThrow('old peer token: m1,'),
    expect(step('join')).rejects.toThrow('old join token: n1,'),
  ]);
  for (const stop of stops) await stop();
  await start('meta');
  await step('peer');
  await expect(step('join'), 'the node is down').rejects.toThrow('old join token: n1,');
  await start('node');
  await expect.poll(() => step('join')).toBeDefined();
  expect(names.map((name) => directory.tokens.read(name).previous)).toEqual([undefined, undefined]);
});
