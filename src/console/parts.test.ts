/** The parts of the console that need no browser. */
import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asRevision } from '../model/index.ts';
import type { Answers } from './api.ts';
import { pathOf, type CellKind } from './cells.ts';
import { keysOfChanges } from './changes-stream.ts';
import { History } from './history.ts';
import { goodShare } from './objectives.ts';
import { whyCommand } from './why-command.ts';

test('changed keys are parsed from the stream at any chunk boundaries', async () => {
  const key = fc.string({ unit: 'grapheme', minLength: 1 });
  const cuts = fc.array(fc.nat(), { maxLength: 9 });
  await fc.assert(
    fc.asyncProperty(fc.array(key), cuts, async (keys, places) => {
      const events = keys.map((one, id) => `id: ${id}\ndata: ${JSON.stringify({ key: one })}\n\n`);
      const bytes = new TextEncoder().encode(`: changes after revision 0\n\n${events.join('')}`);
      const ends = [...places.map((place) => place % bytes.length), bytes.length];
      const stream = new ReadableStream<Uint8Array>({
        start: (controller) => {
          let from = 0;
          for (const to of ends.toSorted((one, other) => one - other)) {
            controller.enqueue(bytes.subarray(from, to));
            from = to;
          }
          controller.close();
        },
      });
      const read: string[] = [];
      for await (const one of keysOfChanges(stream)) read.push(one);
      expect(read).toEqual(keys);
    }),
  );
});

const usage = (hits: number, misses: number, isAlive = true): Answers['v1/usage'] => {
  const rest = { usedBytes: 7, memoryBytes: 0, opsPerSecond: 10, connections: 0, evicted: 0 };
  const nodes = [{ name: 'n1', isAlive, hits, misses, ...rest }];
  return { nodes, tenants: [], revision: asRevision(1) };
};

test('the hit rate covers the time between two samples, and ignores a counter reset', () => {
  const history = new History();
  history.add(1000, usage(100, 100), { lagMs: 3 });
  history.add(2000, usage(190, 110), { inTimePercent: 99 });
  history.add(3000, usage(5, 5), { lagMs: 0 });
  history.add(4000, usage(5, 5, false), { lagMs: 0 });
  expect(history.columns).toEqual({
    at: [1, 2, 3, 4],
    opsPerSecond: [10, 10, 10, 0],
    hitPercent: [null, 90, null, null],
    lagMs: [3, null, 0, 0],
    inTimePercent: [null, 99, null, null],
    evictedPerSecond: [null, 0, 0, 0],
    usedBytes: [7, 7, 7, 7],
  });
});

test('stored history is prepended once to the samples that the page collected', () => {
  const history = new History();
  history.add(20_000, usage(1, 0), {});
  const sample = { opsPerSecond: 5, hits: 3, misses: 1, evicted: 50, usedBytes: 0, lagMs: 2 };
  const kept = [10_000, 15_000, 25_000].map((atMs) => ({ ...sample, atMs }));
  history.precede(kept);
  history.precede(kept);
  expect(history.columns).toMatchObject({
    at: [10, 15, 20],
    opsPerSecond: [5, 5, 10],
    hitPercent: [75, 75, null],
    evictedPerSecond: [10, 10, null],
  });
});

test('the history has a bounded size', () => {
  const history = new History();
  for (let second = 0; second < 5000; second++) history.add(second * 1000, usage(second, 0), {});
  const { at, ...others } = history.columns;
  expect(at.length).toBeLessThan(1000);
  for (const { length } of Object.values<readonly unknown[]>(others))
    expect(length).toBe(at.length);
  expect(at.at(-1)).toBe(4999);
});

test('each shard of a node is drawn once, at a distinct position', () => {
  const kinds: readonly CellKind[] = ['primary', 'replica', 'behind'];
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...kinds)), (cells) => {
      const starts = kinds.flatMap((kind) => pathOf(cells, kind).match(/M[\d.]+ [\d.]+/g) ?? []);
      expect(new Set(starts).size).toBe(cells.length);
    }),
  );
});

test('the displayed command quotes its key correctly for a shell', () => {
  const keys = [
    "it's",
    '"$HOME" `id` $(id)',
    '-x',
    '--help',
    '~',
    '*',
    'a  b\\',
    '!!',
    '#',
    'é;|&<>',
    'plain:1',
  ];
  // A shell function stands in for cachectl and prints its arguments.
  const script = keys.map((key) => whyCommand(key, "o'neil")).join('\n');
  const says = `cachectl() { for word; do printf '%s\\0' "$word"; done; }\n${script}`;
  const words = execFileSync('sh', ['-c', says], { encoding: 'utf8' }).split('\0').slice(0, -1);
  const expected = keys.flatMap((key) => {
    return ['why', '--tenant', "o'neil", ...(key.startsWith('-') ? ['--'] : []), key];
  });
  expect(words).toEqual(expected);
  expect(whyCommand('plain:1', undefined)).toBe('cachectl why plain:1');
});

test('an objective without requests has no current share, rather than 100%', () => {
  const objective = { target: 0.99, burnRates: [{ windowMs: 300_000, rate: 0 }] };
  expect(goodShare(objective)).toBe(1);
  expect(goodShare({ ...objective, isIdle: true })).toBeUndefined();
});
