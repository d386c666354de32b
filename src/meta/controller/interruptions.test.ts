import { expect, test } from 'vitest';
import { nodeIdOfName } from '../../model/index.ts';
import { ClusterState } from '../fleet/index.ts';
import { watchOf } from '../fleet/test-support.ts';
import { InterruptionLoop } from './interruptions.ts';

test('the first interruption is logged at once, and later ones aggregated per minute', () => {
  const loop = new InterruptionLoop();
  const watch = watchOf(new ClusterState(), {});
  const eventsAt = (second: number, count = 0): string[] => {
    const interruptions = [{ tenant: 'shop', cause: 'time', count }] as const;
    if (count > 0) loop.take({ id: nodeIdOfName('n1'), interruptions: [...interruptions] });
    const nowUs = second * 1e6;
    const { commit } = loop.step(watch.tick(nowUs), { nowUs, wallMs: second * 1000 });
    return (commit?.events ?? []).map((it) => `${it.operation} ${it.subject}: ${it.words}`);
  };
  expect(eventsAt(1, 1)).toEqual([
    expect.stringMatching(/^transaction.interrupted tenant shop: .*script-hard-timeout/),
  ]);
  expect([...eventsAt(10, 2), ...eventsAt(20, 3)]).toEqual([]);
  expect(eventsAt(62)).toEqual([expect.stringContaining('(5 times)')]);
  expect(eventsAt(200)).toEqual([]);
});
