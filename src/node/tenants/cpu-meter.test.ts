import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const TICK_US = 200;

test('refused requests add no CPU debt, so a tenant that keeps retrying is served again', () => {
  const world = new NodeWorld({ tickUs: TICK_US });
  world.pushTenants(2, [tenantOf('default', 0, { maxCpu: 0.002 })]);
  world.run(4000);
  // Parsing their retries takes ten times the quota.
  const clients = Array.from({ length: 10 }, () => world.connect('node'));
  let longestMs = 0;
  for (let round = 0; round < 40; round++) {
    for (const client of clients) client.send(['KEYS', 'none']);
    world.run(110);
  }
  for (const reply of clients.flatMap(({ replies }) => replies)) {
    longestMs = Math.max(
      longestMs,
      Number(/^QUOTA cpu retry-after-ms=(\d+)/.exec(reply)?.[1] ?? 0),
    );
  }
  expect(longestMs).toBeGreaterThan(1000);
  expect(longestMs).toBeLessThan(3000);
});
