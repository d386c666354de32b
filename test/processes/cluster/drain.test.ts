/** A node is emptied while it serves, and leaves the cluster. */
import { expect, test } from 'vitest';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

test('drain --wait returns once the node is empty, and fails if no node can take its shards @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  const [first, second] = cluster.nodes;

  const early = await cluster.cachectl('node', 'remove', first.name, '--yes');
  expect(early.exit).not.toBe(0);
  expect(early.stderr).toContain(first.name);

  const drained = await cluster.cachectl('node', 'drain', first.name, '--wait', '--json');
  expect(drained.exit).toBe(0);
  expect(JSON.parse(drained.out)).toMatchObject({
    kind: 'Node',
    data: { state: 'draining', primaries: 0, replicas: 0, learners: 0 },
  });

  const stuck = await cluster.cachectl('node', 'drain', second.name, '--wait');
  expect(stuck.exit).toBe(1);
  expect(stuck.stderr).toMatch(/Error: no other node can take the \d+ shards of \S+\n/);
  expect(stuck.stderr).toContain(`cachectl node undrain ${second.name}`);
});

test('drain --wait on a dead node waits until its shards are rebuilt elsewhere @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  const [{ name }] = cluster.nodes;
  await cluster.kill(cluster.nodes[0]);
  await cluster.untilNode(cluster.nodes[0], ({ state }) => state === 'down');
  const { exit, output } = await cluster.cachectl('node', 'drain', name, '--wait');
  expect(output).not.toContain('Error');
  expect(exit).toBe(0);
});
