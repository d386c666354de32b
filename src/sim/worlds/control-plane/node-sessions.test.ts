/** State that a node and its leader exchange once is retained for as long as they are connected. */
import { expect, test } from 'vitest';
import { METADATA_KEYS, nodeIdOfName } from '../../../model/index.ts';
import { put } from '../../../meta/store/test-support.ts';
import { MetaWorld } from '../../../../test/harness/simulated/meta.ts';
import { StubNode } from '../../../../test/harness/simulated/stub-node.ts';
import { LEASE_RULES } from '../../../node/cluster/lease.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { SimNode } from './node.ts';

test('a node that was removed while connected registers again with its capabilities intact', () => {
  const world = new MetaWorld();
  const addresses = world.processes.map(({ name: host }) => ({ host, port: 7500 }));
  const process: SimProcess = world.add('a', (runtime) => {
    void new SimNode(process, runtime, addresses, { rules: LEASE_RULES, onFrozen: () => {} });
  });
  const id = nodeIdOfName('a');
  const { leader } = world;
  const takesUsers = (): boolean => leader.accountOf(id)?.details?.takesAccess === true;
  world.until('the node has told what it takes', takesUsers);
  const removal = { kind: 'delete', key: METADATA_KEYS.node(id) } as const;
  expect(world.commit({ compares: [], changes: [removal] }).kind).toBe('committed');
  expect(leader.state.nodes.has(id)).toBe(false);
  world.until('the leader knows it again', () => leader.state.nodes.has(id) && takesUsers());
});

test('nodes receive a new replica count, even if no shard changes', () => {
  const world = new MetaWorld();
  const node = new StubNode(world, 'a');
  world.until('it has a map', () => node.map?.replicas === 1);
  // Wait for batched node updates to be sent.
  world.run(2000);
  const { settings } = world.leader.state;
  const changes = [put(METADATA_KEYS.settings, { ...settings, replicas: 2 })];
  expect(world.commit({ compares: [], changes }).kind).toBe('committed');
  world.until('it hears of two', () => node.map?.replicas === 2);
});
