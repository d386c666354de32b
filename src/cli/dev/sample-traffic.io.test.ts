import { expect, test } from 'vitest';
import { nodeSettings } from '../serve/node-settings.ts';
import { nodeOptionsOf } from '../serve/node-options.ts';
import { runNode } from '../serve/running-node.ts';
import { readSettings } from '../input/settings.ts';
import { SampleTraffic } from './sample-traffic.ts';

test('the sample traffic has a realistic hit rate: mostly hits, some misses', async () => {
  const flags = { listen: '127.0.0.1:0', memory: '32mb' };
  const values = readSettings(nodeSettings, { flags, environment: {} });
  const { node, stop } = await runNode(nodeOptionsOf(values), { log: { level: 'silent' } });
  const traffic = await SampleTraffic.start([`127.0.0.1:${node.address.port}`], () => {});
  const { defaultDomain: domain } = node;
  await expect.poll(() => domain.hits + domain.misses, { timeout: 60_000 }).toBeGreaterThan(500);
  const hitRate = domain.hits / (domain.hits + domain.misses);
  expect(hitRate).toBeGreaterThan(0.8);
  expect(hitRate).toBeLessThan(0.98);
  await traffic.stop();
  await stop();
});
