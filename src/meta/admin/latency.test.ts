import { expect, test } from 'vitest';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

test('node list and usage show reported latencies until they become stale', () => {
  const world = new AdminWorld();
  const [telling, silent] = ['a', 'b'].map((name) => new StubNode(world, name));
  const latencies = () => {
    const [nodes, loads] = [world.call('node.list', {}), world.call('cluster.usage', {})].map(
      (shown) => Object.fromEntries(shown.nodes.map(({ name, latency }) => [name, latency])),
    );
    expect(loads).toEqual(nodes);
    return nodes;
  };
  world.until('both register', () => [telling, silent].every((node) => node.registered));
  const nothing = { get: null, set: null };
  expect(latencies()).toEqual({ a: nothing, b: nothing });

  const times = { get: { p50Us: 90, p99Us: 4200 }, set: null };
  let isTaken = false;
  const report = () =>
    telling.client?.call('node.request-times', { id: idOf('a'), ...times }, 1000, ({ ok }) => {
      if (ok) isTaken = true;
      else report();
    });
  report();
  world.until('the leader has them', () => isTaken);
  expect(latencies()).toEqual({ a: times, b: nothing });
  world.run(36_000);
  expect(latencies()).toEqual({ a: nothing, b: nothing });
});
