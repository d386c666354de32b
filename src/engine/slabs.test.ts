import { notStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { Engine } from './engine.ts';
import { Slabs, type Span } from './slabs.ts';
import { sequence } from './test-support.ts';

const BLOCK = 16 * 1024;

const wordsOf = ({ slab, offset, bytes }: Span): Uint32Array =>
  new Uint32Array(slab.buffer, offset, bytes / 4);

it('preserves span contents through any allocations, frees, moves and reservations', () => {
  const step = fc.oneof(
    {
      arbitrary: fc.record({
        do: fc.constantFrom('take', 'take', 'give'),
        number: fc.nat(),
        bytes: fc.oneof(fc.constant(BLOCK), fc.integer({ min: 1, max: 12 * BLOCK })),
      }),
      weight: 20,
    },
    {
      arbitrary: fc.record({
        do: fc.constantFrom('reserve', 'idle', 'ready', 'clear'),
        number: fc.nat(300),
        bytes: fc.constant(0),
      }),
      weight: 1,
    },
  );
  let moves = 0;
  fc.assert(
    fc.property(fc.nat(200), fc.array(step, { maxLength: 600, size: 'max' }), (blocks, steps) => {
      const slabs = new Slabs(BLOCK, blocks * BLOCK);
      const held = new Map<number, { span: Span; words: Uint32Array; isPinned: boolean }>();
      slabs.onMoved = (owner) => {
        const one = held.get(owner);
        if (one === undefined || one.isPinned) throw new Error(`${owner} was moved`);
        one.words = wordsOf(one.span);
        strictEqual(one.words[0], owner);
        moves++;
      };
      let nowMs = 0;
      let bytesHeld = 0;
      for (const [turn, { do: what, number, bytes }] of steps.entries()) {
        nowMs += 10;
        if (what === 'take') {
          const isPinned = number % 10 === 0;
          const span = slabs.take(bytes, isPinned ? undefined : turn);
          ok(span.bytes >= bytes);
          const words = wordsOf(span);
          words[0] = turn;
          words[words.length - 1] = turn;
          held.set(turn, { span, words, isPinned });
          bytesHeld += span.bytes;
        } else if (what === 'give' && held.size > 0) {
          const index = [...held.keys()][number % held.size];
          const span = held.get(index)?.span;
          if (span === undefined) continue;
          bytesHeld -= span.bytes;
          slabs.give(span);
          held.delete(index);
        } else if (what === 'clear') {
          slabs.giveOwned();
          for (const [each, { span, isPinned }] of held) {
            if (isPinned) continue;
            bytesHeld -= span.bytes;
            held.delete(each);
          }
        } else if (what === 'reserve') slabs.reserve(number * BLOCK);
        else if (what === 'idle') slabs.giveBackIdle(nowMs, 100);
        else if (what === 'ready') slabs.makeReady(number * BLOCK, number);
        ok(slabs.bytesTouched >= bytesHeld);
      }
      for (const [index, { words }] of held) {
        strictEqual(words[0], index);
        strictEqual(words.at(-1), index);
      }
    }),
    { numRuns: 20 * EFFORT },
  );
  expect(moves).toBeGreaterThan(0);
});

it('stays within its reservation at 80% utilization while span sizes change', () => {
  const space = 4 * 64 * BLOCK;
  const slabs = new Slabs(BLOCK, space);
  slabs.onMoved = () => {};
  const held: Span[] = [];
  let bytesHeld = 0;
  let state = 1;
  const random = (below: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 8) % below;
  };
  for (let turn = 0; turn < 20_000; turn++) {
    // Sizes change over time, so that freed spans never fit.
    const span = slabs.take(BLOCK * (1 + (Math.floor(turn / 1000) % 7)) + random(BLOCK), turn);
    held.push(span);
    bytesHeld += span.bytes;
    while (bytesHeld > space * 0.8) {
      const [gone] = held.splice(random(held.length), 1);
      bytesHeld -= gone.bytes;
      slabs.give(gone);
    }
    ok(slabs.bytesTouched <= space);
  }
});

it.each([20, 30, 60])('finds %i blocks among the scattered gaps of all slabs', (blocks) => {
  const space = 8 * 64 * BLOCK;
  const slabs = new Slabs(BLOCK, space);
  const small = Array.from({ length: 8 * 64 }, (_, owner) => slabs.take(BLOCK, owner));
  for (const span of small) wordsOf(span).fill(span.owner);
  const random = sequence(blocks);
  for (let large = 0; large < 4; large++) {
    for (let left = blocks; left > 0; left--)
      slabs.give(small.splice(random.uint32() % small.length, 1)[0]);
    wordsOf(slabs.take(blocks * BLOCK, 1000 + large)).fill(1000);
    expect(slabs.bytesTouched).toBe(space);
  }
  expect(small.filter((span) => wordsOf(span).some((word) => word !== span.owner))).toEqual([]);
});

it('releases slabs that have been idle for a while, but not recently used ones', () => {
  const slabs = new Slabs(BLOCK, 4 * 64 * BLOCK);
  const blocks = Array.from({ length: 2 * 64 }, () => slabs.take());
  expect(slabs.bytesTouched).toBe(2 * 64 * BLOCK);
  for (const block of blocks) slabs.give(block);
  expect(slabs.giveBackIdle(1000, 500)).toBe(false);
  const again = slabs.take();
  slabs.give(again);
  expect(slabs.giveBackIdle(1600, 500)).toBe(true);
  expect(slabs.giveBackIdle(1700, 500)).toBe(false);
  expect(slabs.bytesTouched).toBe(64 * BLOCK);
  expect(slabs.giveBackIdle(2200, 500)).toBe(true);
  expect(slabs.bytesTouched).toBe(0);
});

it('keeps no more than two versions of a span that outgrows the slabs', () => {
  const slabs = new Slabs(BLOCK, 128 * BLOCK);
  let span = slabs.take(BLOCK, 1);
  for (let blocks = 2; blocks <= 120; blocks++) {
    const larger = slabs.take(blocks * BLOCK, 1);
    slabs.give(span);
    span = larger;
    if (blocks > 66) expect(slabs.bytesTouched).toBeLessThanOrEqual(2 * blocks * BLOCK);
  }
});

it('prefaults memory in steps up to the requested size, and allocates it first', () => {
  const slabs = new Slabs(BLOCK, 2 * 64 * BLOCK);
  const pages = BLOCK / 4096;
  expect(slabs.makeReady(70 * BLOCK, 10)).toBe(10);
  expect(slabs.bytesTouched).toBe(10 * 4096);
  while (slabs.makeReady(70 * BLOCK, 10) > 0);
  expect(slabs.bytesTouched).toBe(70 * BLOCK);
  for (let count = 0; count < 70; count++) slabs.take();
  expect(slabs.bytesTouched).toBe(70 * BLOCK);
  expect(slabs.makeReady(2 * BLOCK, 100)).toBe(2 * pages);
  // Prefaulting stops at the reservation, and freed blocks count as ready.
  expect(slabs.makeReady(1000 * BLOCK, 10_000)).toBe((2 * 64 - 72) * pages);
  const blocks = Array.from({ length: 58 }, () => slabs.take());
  for (const block of blocks) slabs.give(block);
  expect(slabs.makeReady(58 * BLOCK, 100)).toBe(0);
  expect(slabs.bytesTouched).toBe(2 * 64 * BLOCK);
});

it('keeps an engine close to its memory limit as value sizes change', () => {
  const memoryBytes = 16 * 1024 * 1024;
  const engine = new Engine({ memoryBytes, random: sequence(1) });
  const domain = engine.addDomain(0, 'lru');
  const value = new Uint8Array(120_000);
  for (const bytes of [2000, 50_000, 90_000, 33_000, 120_000, 3000, 70_000]) {
    for (let stored = 0; stored < memoryBytes * 1.2; stored += bytes + 50) {
      const key = Buffer.from(`${bytes}:${stored}`);
      notStrictEqual(engine.set(domain, key, 0, key.length, value, 0, bytes, 0), 0);
    }
    const { touchedBytes, liveBytes } = engine.report();
    expect(touchedBytes).toBeGreaterThan(liveBytes);
    expect(touchedBytes).toBeLessThanOrEqual(memoryBytes * 1.04);
  }
});

it('reports memory as filled only after its spans were written', () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 200_000 }), { minLength: 2, maxLength: 30 });
  fc.assert(
    fc.property(sizes, (all) => {
      const reported = new Map<ArrayBuffer, number>();
      const slabs = new Slabs(BLOCK, 256 * BLOCK, {
        filled(buffer, bytes) {
          expect(Buffer.from(buffer, 0, bytes).includes(0)).toBe(false);
          reported.set(buffer, bytes);
        },
      });
      for (const bytes of all) {
        const span = slabs.take(bytes);
        expect(reported.get(span.slab.buffer)).toBe(span.offset);
        new Uint8Array(span.slab.buffer, span.offset, span.bytes).fill(1);
      }
    }),
    { numRuns: 20 },
  );
});
