import { expect, test } from 'vitest';
import { drawEpisode, mayLoseDurableWrites, type Fault } from './episodes.ts';

const episodesOf = (seed: number): Fault[][] =>
  Array.from({ length: 200 }, (_, episode) => drawEpisode(seed, episode, 4));

test('a seed determines the episodes', () => {
  expect(episodesOf(1)).toEqual(episodesOf(1));
  expect(episodesOf(1)).not.toEqual(episodesOf(2));
});

test('episodes cover every kind of fault, and few permit data loss', () => {
  const episodes = episodesOf(1);
  const kinds = new Set(episodes.flat().map(({ kind }) => kind));
  expect(kinds).toEqual(new Set(['power loss', 'kill', 'pause', 'partition']));
  const excused = episodes.filter(mayLoseDurableWrites).length;
  expect(excused).toBeGreaterThan(0);
  expect(excused).toBeLessThan(episodes.length / 8);
});

const halves = (forMs: number): Fault => ({
  kind: 'partition',
  from: [0, 1],
  to: [2, 3, 4],
  isOneWay: false,
  atMs: 0,
  forMs,
});
const powerLoss = (machine: number, forMs: number): Fault => ({
  kind: 'power loss',
  machine,
  atMs: 0,
  forMs,
});

test.each([
  { faults: [halves(4000)], mayLose: false },
  { faults: [halves(4000), powerLoss(1, 4000)], mayLose: false },
  { faults: [powerLoss(0, 14_000)], mayLose: false },
  { faults: [halves(12_000)], mayLose: true },
  { faults: [powerLoss(0, 500), powerLoss(1, 500)], mayLose: true },
])('loss is permitted only if all complete copies may be down (%#)', ({ faults, mayLose }) => {
  expect(mayLoseDurableWrites(faults)).toBe(mayLose);
});
