import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TenantQueue, type Kind } from './tenant-queue.ts';

const KINDS: readonly Kind[] = ['unserved', 'served', 'task'];

/** Every item joins its queue again at once. Returns the kinds that were served, in order. */
function serve(queue: TenantQueue<Kind>, costs: Record<Kind, number>, count: number): Kind[] {
  return Array.from({ length: count }, () => {
    const kind = queue.take() ?? expect.unreachable();
    queue.add(kind, kind);
    queue.used(costs[kind]);
    return kind;
  });
}

test('each kind gets an equal share, whatever its number and cost', () => {
  const byKind = (max: number) => {
    const number = fc.integer({ min: 1, max });
    return fc.record({ unserved: number, served: number, task: number });
  };
  fc.assert(
    fc.property(byKind(100), byKind(2000), (counts, costs) => {
      const queue = new TenantQueue<Kind>();
      for (const kind of KINDS) for (let at = 0; at < counts[kind]; at++) queue.add(kind, kind);
      const order = serve(queue, costs, 2000);
      const used = KINDS.map((kind) => order.filter((it) => it === kind).length * costs[kind]);
      const longest = Math.max(...Object.values(costs));
      expect(Math.max(...used) - Math.min(...used)).toBeLessThanOrEqual(longest);
    }),
  );
});

const COSTS = { unserved: 100, served: 100, task: 100 };

test('a kind that was idle goes next, but has accumulated no credit', () => {
  const queue = new TenantQueue<Kind>();
  queue.add('task', 'task');
  serve(queue, COSTS, 100);
  queue.add('unserved', 'unserved');
  expect(serve(queue, COSTS, 5).join()).toBe('unserved,unserved,task,unserved,task');
});

test('a head start ends, and is not repaid', () => {
  const queue = new TenantQueue<Kind>();
  for (const kind of ['task', 'served'] as const) queue.add(kind, kind);
  queue.headStartUs = 300;
  expect(serve(queue, COSTS, 7).join()).toBe('served,served,served,served,task,served,task');
});
