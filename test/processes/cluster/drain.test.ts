/** A node is emptied while it serves, and leaves the cluster. */
import { expect, test } from 'vitest';
import { startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

test('waits until a drained node holds nothing, and says where nothing else can take its shards', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  const run = async (...args: string[]) => {
    await using command = startCachectl([...args, '--meta', cluster.meta]);
    return await command.ended();
  };
  const [first, second] = cluster.nodes;

  const early = await run('node', 'remove', first.name, '--yes');
  expect(early.exit).not.toBe(0);
  expect(early.words).toContain(first.name);

  const drained = await run('node', 'drain', first.name, '--wait', '--json');
  expect(drained.exit).toBe(0);
  expect(JSON.parse(drained.out)).toMatchObject({
    kind: 'Node',
    data: { state: 'draining', primaries: 0, replicas: 0, learners: 0 },
  });

  const stuck = await run('node', 'drain', second.name, '--wait');
  expect(stuck.exit).toBe(1);
  expect(stuck.words).toMatch(/Error: no other node can take the \d+ shards of \S+\n/);
  expect(stuck.words).toContain(`cachectl node undrain ${second.name}`);
});

test('waits for the shards of a dead node until they are made anew elsewhere', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  const [{ name }] = cluster.nodes;
  await cluster.kill(cluster.nodes[0]);
  const node = async () => cluster.ask('node.show', { node: name });
  await expect.poll(node, { timeout: 60_000 }).toMatchObject({ node: { state: 'down' } });
  const { code, output } = await cluster.cachectl('node', 'drain', name, '--wait');
  expect(output).not.toContain('Error');
  expect(code).toBe(0);
});
