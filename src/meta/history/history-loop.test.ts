/** The stored load history of the cluster. */
import { expect, test } from 'vitest';
import { HistoryLoop } from './history-loop.ts';
import { LeaderWorld } from './test-support.ts';

const dayOf = ({ state }: LeaderWorld<HistoryLoop>) => state.loadHistory?.samples ?? [];

test('a day is kept in ten-minute samples, and each hit counts once', () => {
  const world = new LeaderWorld(new HistoryLoop());
  world.run(60, 2);
  const hits = dayOf(world).reduce((sum, sample) => sum + sample.hits, 0);
  expect(dayOf(world).length).toBeGreaterThanOrEqual(5);
  expect(dayOf(world).every(({ opsPerSecond }) => opsPerSecond === 7)).toBe(true);
  // The first heartbeat only sets the baseline, and the last sample is incomplete.
  expect(world.hits - hits).toBeLessThanOrEqual(2 * (1 + 120));
  world.run(25 * 60, 0);
  expect(dayOf(world)).toHaveLength(144);
});

test('the history survives a leader change and a node restart', () => {
  const world = new LeaderWorld(new HistoryLoop());
  world.run(30, 1);
  const before = dayOf(world);
  world.loop = new HistoryLoop();
  world.bootId = '1'.repeat(16);
  world.hits = 0;
  world.run(30, 1);
  expect(dayOf(world).slice(0, before.length)).toEqual(before);
  expect(dayOf(world).length).toBeGreaterThan(before.length);
  expect(dayOf(world).every((sample) => sample.hits >= 0 && sample.hits <= 120)).toBe(true);
  expect(world.loop.recent.length).toBe(60);
});
