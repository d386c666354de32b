/** Cached values are never older than the writes that this proxy has forwarded. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { slotOfKey } from '../model/index.ts';
import { NearCache } from './near-cache.ts';
import type { ReplyReceiver } from './request.ts';

const KEY = Buffer.from('key');
const SLOT = slotOfKey(KEY, 0, KEY.length);
/** Less than the delay that the cache tolerates. */
const DELAY_MS_MAX = 400;
/** How long a value may be cached without an invalidation from its node. */
const AGE_MS_MAX = 1000;

/** The key's value: the number of writes through this proxy, and of those that bypassed it. */
interface Value {
  readonly own: number;
  readonly foreign: number;
}

/** A node, with one connection for clients' writes and one for the cache; each is in order. */
class World {
  nowMs = 1000;
  /** The number of writes by this proxy's clients so far. */
  written = 0;
  value: Value = { own: 0, foreign: 0 };
  /** When each write that bypassed the proxy was applied. */
  readonly foreignMs: number[] = [];
  readonly cache = new NearCache(
    (_, __, receiver) => this.#ask(receiver),
    () => SLOT,
  );
  readonly #later: Array<{ readonly atMs: number; readonly run: () => void }> = [];
  readonly #lastMs = { writes: 0, cache: 0, pushes: 0 };
  readonly #delays: () => number;
  #life = 0;

  constructor(delays: () => number) {
    this.#delays = delays;
    this.cache.takeHotKeys('node', ['key']);
  }

  wait(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const due = this.#later.filter(({ atMs }) => atMs <= untilMs);
      if (due.length === 0) break;
      const next = due.reduce((one, other) => (other.atMs < one.atMs ? other : one));
      this.#later.splice(this.#later.indexOf(next), 1);
      this.nowMs = next.atMs;
      next.run();
    }
    this.nowMs = untilMs;
  }

  write(): void {
    this.cache.wrote(SLOT, this.nowMs);
    this.written++;
    this.#by('writes', () => this.#change({ ...this.value, own: this.value.own + 1 }));
  }

  writeElsewhere(): void {
    this.foreignMs.push(this.nowMs);
    this.#change({ ...this.value, foreign: this.value.foreign + 1 });
  }

  read(): Value | undefined {
    const call = { nowMs: this.nowMs, text: () => 'key', copy: () => KEY };
    const reply = this.cache.find(call, SLOT);
    if (reply === undefined) return undefined;
    const [own, foreign] = String(Buffer.from(reply)).split('\r\n')[1].split(' ').map(Number);
    return { own, foreign };
  }

  /** Drops the cache's connection, with everything in flight. */
  lose(): void {
    this.#life++;
    this.cache.forgetAll();
  }

  #by(way: 'writes' | 'cache' | 'pushes', run: () => void): void {
    const atMs = Math.max(this.#lastMs[way], this.nowMs + this.#delays());
    this.#lastMs[way] = atMs;
    this.#later.push({ atMs, run });
  }

  #notify(run: () => void, lost?: () => void): void {
    const life = this.#life;
    this.#by('pushes', () => (life === this.#life ? run() : lost?.()));
  }

  #change(value: Value): void {
    this.value = value;
    this.#notify(() => this.cache.changed(KEY));
  }

  #ask(receiver: ReplyReceiver): void {
    this.#by('cache', () => {
      const text = `${this.value.own} ${this.value.foreign}`;
      const replies = [`$${text.length}\r\n${text}\r\n`, ':-1\r\n'].map((one) => Buffer.from(one));
      for (const [number, reply] of replies.entries()) {
        this.#notify(
          () => receiver.giveReply(number, reply, 0, reply.length, true),
          () => receiver.loseReply(0),
        );
      }
    });
  }
}

const step = fc.oneof(
  { weight: 6, arbitrary: fc.constant('read' as const) },
  { weight: 4, arbitrary: fc.integer({ min: 0, max: 900 }) },
  fc.constantFrom('write', 'writeElsewhere', 'lose'),
);

test('a cached value reflects all writes through this proxy, and is at most 1 s stale', () => {
  let hits = 0;
  fc.assert(
    fc.property(
      fc.array(step, { minLength: 5, maxLength: 60 }),
      fc.infiniteStream(fc.integer({ min: 0, max: DELAY_MS_MAX })),
      (steps, delays) => {
        const world = new World(() => Number(delays.next().value));
        for (const one of steps) {
          if (typeof one === 'number') {
            world.wait(one);
            continue;
          }
          const value = world[one]();
          if (value === undefined) continue;
          hits++;
          const old = world.foreignMs.filter((atMs) => atMs < world.nowMs - AGE_MS_MAX).length;
          expect(value.own).toBe(world.written);
          expect(value.foreign).toBeGreaterThanOrEqual(old);
        }
      },
    ),
    { numRuns: 500 },
  );
  expect(hits).toBeGreaterThan(100);
});
