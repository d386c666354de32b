import { beforeEach, expect, test } from 'vitest';
import type { NodeId, ShardId } from '../../model/index.ts';
import { EventQueue } from '../../sim/kernel/event-queue.ts';
import { GracefulShutdown } from './graceful-shutdown.ts';
import { idOf, mapOf } from './test-support.ts';

const [self, other] = [idOf('a'), idOf('b')];

let queue: EventQueue;
let asked: ShardId[];
let logged: string[];
let redirectedAtMs: number | undefined;
let endedAtMs: number | undefined;
let mustStay: boolean;
let isHeldUp: boolean;
let givesAwayAtMs: number | undefined;
/** Delivers the next map, with these primaries. */
let learn: (...primaries: readonly NodeId[]) => void;

beforeEach(() => {
  queue = new EventQueue();
  asked = [];
  logged = [];
  redirectedAtMs = undefined;
  endedAtMs = undefined;
  mustStay = isHeldUp = false;
  givesAwayAtMs = undefined;
  const routing = { self, map: mapOf(1, [self, self, self], [self, other]) };
  const gracefulShutdown = new GracefulShutdown({
    timers: {
      after: (delayMs, callback) => {
        const event = queue.schedule(delayMs * 1000, callback);
        return { cancel: () => void (event.run = undefined) };
      },
      defer: (callback) => void queue.schedule(0, callback),
    },
    log: { write: (level) => void logged.push(level) },
    routing,
    link: { switchAway: (shard) => void asked.push(shard), announceShutdown: () => {} },
    clients: {
      redirect: () => (redirectedAtMs = queue.nowUs / 1000),
      sendAway: () => {},
      haveLeft: () => true,
    },
    isOpen: true,
    isAnnounced: false,
    savesData: false,
    mustStay: () => mustStay,
    isHeldUp: () => isHeldUp,
    awaitsFailover: () => false,
    giveCopiesAway: () => (givesAwayAtMs = queue.nowUs / 1000),
  });
  gracefulShutdown.whenOver(() => (endedAtMs = queue.nowUs / 1000));
  learn = (...primaries) => {
    routing.map = mapOf(routing.map.epoch + 1, primaries, [self, other]);
    gracefulShutdown.mapChanged();
  };
});

test('a node waits for a slow leader while shards keep moving, then times out', () => {
  expect(asked).toHaveLength(3);
  queue.runUntil(2_000_000);
  learn(other, self, self);
  queue.runUntil(4_000_000);
  expect(endedAtMs).toBeUndefined();
  learn(other, other, self);
  queue.runUntil(9_000_000);
  expect(endedAtMs).toBe(7000);
});

test('long work extends the wait for a handover, but not without limit', () => {
  isHeldUp = true;
  queue.runUntil(60_000_000);
  expect(endedAtMs).toBe(33_000);
});

test('brief hold-ups that recur do not extend it further', () => {
  for (let atMs = 0; atMs < 60_000; atMs += 100) {
    isHeldUp = atMs % 1500 === 0;
    queue.runUntil((atMs + 100) * 1000);
  }
  expect(endedAtMs).toBe(31_600);
});

test('clients are redirected once all shards have moved, and the node lingers briefly', () => {
  queue.runUntil(1_000_000);
  learn(other, other, self);
  queue.runUntil(2_000_000);
  expect(redirectedAtMs).toBeUndefined();
  learn(other, other, other);
  queue.runUntil(9_000_000);
  expect([redirectedAtMs, endedAtMs]).toEqual([2000, 2500]);
});

test('a node with no successor stays up until its data is replicated', () => {
  mustStay = true;
  queue.runUntil(10_000_000);
  expect([givesAwayAtMs, endedAtMs]).toEqual([3000, undefined]);
  mustStay = false;
  queue.runUntil(12_000_000);
  expect(endedAtMs).toBeGreaterThan(10_000);
  expect(logged).toEqual([]);
});

test('shutdown times out if no other node takes the data', () => {
  mustStay = true;
  queue.runUntil(30_000_000);
  expect(endedAtMs).toBe(23_000);
  expect(logged).toEqual(['warn']);
});
