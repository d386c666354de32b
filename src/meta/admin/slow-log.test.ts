import { expect, test } from 'vitest';
import type { WorkCall } from '../../model/index.ts';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const COMMAND = {
  atMs: 0,
  durationUs: 12_000,
  command: 'get',
  tenant: 'default',
  key: 'k',
  isCut: false,
};

class World extends AdminWorld {
  readonly nodes = new Map(['a', 'b', 'c'].map((name) => [name, new StubNode(this, name)]));
  /** Times are shown relative to this. */
  startMs = 0;

  constructor() {
    super();
    this.until('all register', () => [...this.nodes.values()].every((node) => node.registered));
  }

  report(name: string, work: Partial<WorkCall>): void {
    const clients = { connected: 1, max: 9, refused: 0, endedUnread: 0 };
    const call = { id: idOf(name), slowCommands: [], errors: [], clients, ...work };
    let isTaken = false;
    const report = () =>
      this.nodes.get(name)?.client?.call('node.work', call, 1000, ({ ok }) => {
        if (ok) isTaken = true;
        else report();
      });
    report();
    this.until('the leader has it', () => isTaken);
  }

  commands(wanted: { node?: string; tenant?: string; limit?: number } = {}): string[] {
    const { slowCommands } = this.call('slowlog.list', wanted);
    return slowCommands.map(({ node, atMs }) => `${node} ${atMs - this.startMs}`);
  }
}

test('the slow log merges all nodes, and names those that have not reported', () => {
  const world = new World();
  const { createdAtMs } = world.call('tenant.create', { name: 'shop' }).tenant;
  world.startMs = createdAtMs;
  world.report('a', { slowCommands: [9, 2].map((ms) => ({ ...COMMAND, atMs: createdAtMs + ms })) });
  world.report('b', {
    slowCommands: [{ ...COMMAND, atMs: createdAtMs + 5, tenant: 'shop', key: null }],
  });
  expect(world.commands()).toEqual(['a 9', 'b 5', 'a 2']);
  expect(world.commands({ limit: 1 })).toEqual(['a 9']);
  expect(world.commands({ node: 'a' })).toEqual(['a 9', 'a 2']);
  expect(world.commands({ tenant: 'shop' })).toEqual(['b 5']);
  expect(world.call('slowlog.list', {}).silentNodes).toEqual(['c']);
  expect(world.codeOf('slowlog.list', { node: 'd' })).toBe('ERR_CACHECTL_NOT_FOUND');
  expect(world.codeOf('slowlog.list', { tenant: 'none' })).toBe('ERR_CACHECTL_NOT_FOUND');
  // Entries expire unless they are reported again.
  world.run(16_000);
  expect(world.commands()).toEqual([]);
});

test('a tenant does not see the slow commands of a deleted tenant of the same name', () => {
  const world = new World();
  const { createdAtMs } = world.call('tenant.create', { name: 'shop' }).tenant;
  world.report('a', { slowCommands: [{ ...COMMAND, atMs: createdAtMs, tenant: 'shop' }] });
  expect(world.commands({ tenant: 'shop' })).toHaveLength(1);
  world.call('tenant.delete', { name: 'shop' });
  world.run(1000);
  world.call('tenant.create', { name: 'shop' });
  expect(world.commands({ tenant: 'shop' })).toEqual([]);
});

test('node.show includes clients and errors only if the node has reported them', () => {
  const world = new World();
  const errors = [{ code: 'OOM', count: 3, lastMs: 7 }];
  world.report('a', { errors });
  const clients = { connected: 1, max: 9, refused: 0, endedUnread: 0 };
  expect(world.call('node.show', { node: 'a' }).node).toMatchObject({ clients, errors });
  const { node } = world.call('node.show', { node: 'b' });
  expect([node.clients, node.errors]).toEqual([undefined, undefined]);
});
