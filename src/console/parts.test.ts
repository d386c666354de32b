/** The parts of the console that need no browser. */
import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asRevision } from '../model/index.ts';
import { ticksOf, UNITS, zoomedWithin, type Unit } from './axes.ts';
import { pathOf, type CellKind } from './cells.ts';
import { keysOfChanges } from './changes-stream.ts';
import { marksOf } from './event-marks.ts';
import { clusterIntervals, columnOf, hitPercent, timelineOf } from './history.ts';
import { goodShare } from './objectives.ts';
import { PollRest } from './poll-rest.ts';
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

test('one slow response does not pause polling, and a slow peer pauses it for at most 10 s', () => {
  const fast = fc.array(fc.nat(50), { maxLength: 5 });
  fc.assert(
    fc.property(fast, fc.integer({ min: 500, max: 8000 }), (before, slowMs) => {
      const rest = new PollRest();
      for (const tookMs of [...before, slowMs]) expect(rest.after(tookMs)).toBeLessThanOrEqual(500);
      const sustainedMs = rest.after(slowMs);
      expect(sustainedMs).toBeGreaterThanOrEqual(5000);
      expect(sustainedMs).toBeLessThanOrEqual(10_000);
      expect(rest.after(20)).toBeLessThanOrEqual(200);
    }),
  );
});

test('a plot has a gap exactly where no sample covers the time', () => {
  const step = fc.record({
    gapMs: fc.constantFrom(0, 40, 8000, 900_000),
    forMs: fc.constantFrom(10_000, 600_000),
  });
  fc.assert(
    fc.property(fc.array(step, { minLength: 1 }), (steps) => {
      let endMs = 0;
      const samples = steps.map(({ gapMs, forMs }) => {
        endMs += gapMs + forMs;
        return { atMs: endMs - forMs, forMs };
      });
      const timeline = timelineOf(samples);
      const expected = steps.flatMap(({ gapMs }, at) => (at > 0 && gapMs > 40 ? [null, 0] : [0]));
      expect(columnOf(timeline, () => 0)).toEqual(expected);
      expect(timeline.at).toEqual([...new Set(timeline.at)].toSorted((one, other) => one - other));
    }),
  );
});

test('a zero is unknown if some members did not report, and so is the hit rate without reads', () => {
  const samples = [0, 5].map((hits, at) => ({
    atMs: at * 1000,
    forMs: 1000,
    isPartial: true,
    hits,
    misses: 0,
  }));
  const timeline = timelineOf(samples);
  expect(columnOf(timeline, ({ hits }) => hits)).toEqual([null, 5]);
  expect(columnOf(timeline, hitPercent)).toEqual([null, 100]);
  expect(timeline.partial).toEqual([
    [0, 1],
    [1, 2],
  ]);
});

test("the cluster's day continues with its finer samples, without a gap or an overlap", () => {
  const sample = { opsPerSecond: 5, hits: 3, misses: 1, evicted: 50, usedBytes: 0, lagMs: 2 };
  const day = [602_000, 1_202_000, 1_802_000].map((atMs) => ({ ...sample, atMs }));
  const recent = Array.from({ length: 200 }, (_, at) => ({
    ...sample,
    atMs: 1_502_000 + at * 5000,
  }));
  const intervals = clusterIntervals(day, recent);
  expect(intervals.slice(0, 3).map(({ atMs }) => atMs)).toEqual([597_000, 1_197_000, 1_797_000]);
  expect(timelineOf(intervals).samples).toEqual(intervals);
});

test('an axis has a few round, distinct labels, and reaches the highest value', () => {
  const value = fc.double({ min: 0, max: 1e12, noNaN: true });
  fc.assert(
    fc.property(fc.constantFrom<Unit>(...Object.values(UNITS)), value, (unit, highest) => {
      const ticks = ticksOf(unit, highest);
      expect(ticks.at(-1)).toBeGreaterThanOrEqual(highest * (1 - 1e-9));
      expect(new Set(ticks.map((tick) => unit.format(tick))).size).toBe(ticks.length);
      expect(ticks.length).toBeGreaterThanOrEqual(3);
      expect(ticks.length).toBeLessThanOrEqual(7);
    }),
  );
  const labels = (unit: Unit, highest: number) =>
    ticksOf(unit, highest)
      .map((tick) => unit.format(tick))
      .join(' ');
  expect(labels(UNITS.bytes, 9.5 * 2 ** 20)).toBe('0b 2mb 4mb 6mb 8mb 10mb');
  expect(labels(UNITS.count, 13_700)).toBe('0 5,000 10K 15K');
  expect(labels(UNITS.latencyMs, 0.27)).toBe('0ms 0.1ms 0.2ms 0.3ms');
});

test('a zoomed range stays inside the span, and has a minimum length', () => {
  expect(zoomedWithin([0, 300], [100, 200])).toEqual([100, 200]);
  expect(zoomedWithin([0, 300], [250, 350])).toEqual([200, 300]);
  expect(zoomedWithin([0, 300], [0, 2])).toEqual([0, 30]);
  expect(zoomedWithin([0, 300], [-10, 290])).toBeUndefined();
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

test('failures and changes are marked once each, and a burst shares a mark', () => {
  const rows = [
    [1, 'node.down', 'node n2', 'controller'],
    [2, 'shard.failover', 'shard 1', 'controller'],
    [2, 'shard.failover', 'shard 4', 'controller'],
    [12, 'move.begin', 'shard 1', 'controller'],
    [20, 'shard.failover.planned', 'shard 7', 'ann'],
    [60, 'shard.failover', 'shard 2', 'controller'],
  ] as const;
  const events = rows.map(([second, operation, subject, who], number) => {
    return {
      number,
      atMs: second * 1000,
      operation,
      subject,
      who,
      words: '',
      revision: asRevision(1),
    };
  });
  const lists = fc.shuffledSubarray(events).map((some) => [...some, ...events.toReversed()]);
  fc.assert(
    fc.property(lists, (list) => {
      expect(marksOf(list)).toEqual([
        { at: 1, kind: 'failure', label: 'node.down node n2' },
        { at: 2, kind: 'failure', label: 'shard.failover shard 1 and 1 more' },
        { at: 20, kind: 'change', label: 'shard.failover.planned shard 7' },
        { at: 60, kind: 'failure', label: 'shard.failover shard 2' },
      ]);
    }),
  );
});
