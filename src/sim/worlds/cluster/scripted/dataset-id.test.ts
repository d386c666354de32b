/** The evidence by which an export tells a deleted key from a lost one. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const INFO = ['INFO', 'dataset'];
const idIn = (text: string): number => Number(/dataset_id:(\d+)/.exec(text)?.[1]);

test('the dataset ID changes with every kind of loss, and not with other work', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  const call = (operation: string, input: unknown): unknown => {
    const outcome = cluster.call(operation, input);
    assert(outcome?.ok === true, JSON.stringify(outcome));
    cluster.run(500);
    return outcome.body;
  };
  const { secret } = z.object({ secret: z.string() }).parse(call('tenant.create', { name: 'a' }));
  const namespace = { tenant: 'a', name: 'b' };
  call('namespace.create', namespace);
  const ask = (host: string, ...requests: string[][]): string => {
    const client = cluster.connect(host, ['AUTH', 'a/b', secret], ...requests);
    return client.take(300);
  };
  let last = NaN;
  const hasChanged = (): boolean => {
    const [before, id] = [last, idIn(ask('x1', INFO))];
    expect(NODES.reduce((sum, node) => sum + idIn(ask(node, INFO)), 0)).toBe(id);
    last = id;
    return id !== before;
  };
  hasChanged();

  ask('x1', ['MSET', 'k', '1', 'gone', '1'], ['DEL', 'gone']);
  cluster.connect('x1').ask(['SET', 'k', '1'], ['FLUSHALL']);
  expect(hasChanged(), "writes, and another tenant's flush").toBe(false);

  ask('x1', ['FLUSHDB']);
  expect(hasChanged(), 'a flush').toBe(true);

  const primary = cluster.nodeOf('k');
  const heal = cluster.cutOff(primary, ['m1', ...NODES.filter((node) => node !== primary)]);
  cluster.untilFailover('k');
  heal();
  cluster.run(3000);
  expect(hasChanged(), 'a failover without a restart').toBe(true);

  for (const node of NODES) cluster.process(node).kill();
  for (const node of NODES) cluster.process(node).start();
  cluster.run(5000);
  expect(hasChanged(), 'a restart').toBe(true);
  expect(hasChanged(), 'nothing').toBe(false);

  call('namespace.delete', namespace);
  call('namespace.create', namespace);
  expect(hasChanged(), 'a new namespace of the same name').toBe(true);
});

test('the dataset ID changes when the count of evictions is reset', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  assert(cluster.call('tenant.update', { name: 'default', maxMemoryBytes: 2 ** 20 })?.ok);
  const ask = cluster.connect('x1').asker(300);
  const before = idIn(ask(...INFO));
  ask('CONFIG', 'RESETSTAT');
  for (let key = 0; key < 20; key++) ask('SET', `{a}${key}`, 'v'.repeat(100_000));
  expect(ask('INFO', 'stats')).toMatch(/evicted_keys:[1-9]/);
  expect(idIn(ask(...INFO))).toBe(before);
  ask('CONFIG', 'RESETSTAT');
  expect(idIn(ask(...INFO))).not.toBe(before);
});
