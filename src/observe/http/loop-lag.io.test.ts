import { setImmediate as nextTurn } from 'node:timers/promises';
import { Registry } from '@prometheus-io/client';
import { expect, test } from 'vitest';
import { measureLoopLag } from './loop-lag.ts';

test('a slow event loop turn appears in only one scrape', async () => {
  const registry = new Registry();
  measureLoopLag(registry);
  const longest = async (): Promise<number> => {
    const values = new Map<string, number>();
    for (const { name } of registry.getMetricsAsArray()) {
      const metric = await registry.getSingleMetric(name)?.get();
      values.set(name, Number(metric?.values[0].value));
    }
    return values.get('nodejs_eventloop_lag_max_seconds') ?? 0;
  };
  await nextTurn();
  const untilMs = performance.now() + 300;
  while (performance.now() < untilMs);
  await nextTurn();
  await nextTurn();
  const seconds = await longest();
  expect(seconds).toBeGreaterThanOrEqual(0.299);
  await nextTurn();
  await nextTurn();
  expect(await longest()).toBeLessThan(seconds);
  const lag = await registry.getSingleMetric('nodejs_eventloop_lag_seconds')?.get();
  expect(lag?.values[0].value).toBeGreaterThan(0);
});
