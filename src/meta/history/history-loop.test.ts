/** The stored load history of the cluster. */
import { expect, test } from 'vitest';
import { METADATA_KEYS } from '../../model/index.ts';
import { put } from '../store/test-support.ts';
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

function worldAt(featureVersion: number): LeaderWorld<HistoryLoop> {
  const world = new LeaderWorld(new HistoryLoop());
  const settings = { id: 'c', shardCount: 1, replicas: 0, createdAtMs: 0, featureVersion };
  world.apply([put(METADATA_KEYS.settings, settings)]);
  return world;
}

test("the hour has each node's load, also for a new leader, and the day has the worst latency", () => {
  const world = worldAt(4);
  world.run(15, 1);
  world.p99Us = 900;
  world.run(0.5, 1);
  world.p99Us = 40;
  world.run(15, 1);
  world.loop = new HistoryLoop();
  world.run(0.25, 1);
  const nodes = world.loop.hour.flatMap((sample) => sample.nodes ?? []);
  expect(nodes).toHaveLength(world.loop.hour.length);
  expect(nodes[0]).toEqual({ name: 'n1', opsPerSecond: 7, usedBytes: 9, p99Us: null });
  expect(new Set(nodes.map(({ p99Us }) => p99Us))).toEqual(new Set([null, 900, 40]));
  expect(dayOf(world).map(({ p99Us }) => p99Us)).toEqual([undefined, undefined, 900]);
  expect(world.records(METADATA_KEYS.loadHistory).join()).not.toContain('nodes');
});

test('nothing is stored that 0.2.0 does not know before feature version 4', () => {
  const world = worldAt(3);
  world.p99Us = 40;
  world.run(15, 1);
  const stored = world.records('history/').join();
  expect(stored).toContain('opsPerSecond');
  expect(stored).not.toMatch(/nodes|p99Us/);
});
