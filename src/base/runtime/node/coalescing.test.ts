import { describe, expect, it } from 'vitest';
import { Coalescing, type CoalescedConnection } from './coalescing.ts';

const REST_MS = 0.05;
/** The number of busy turns before the loop starts to sleep. */
const BUSY_TURNS = 65 * 512;

/** `bytes` is the size of each read. */
interface Load {
  readonly turnMs: number;
  readonly busy: number;
  readonly bytes?: number;
}

/** Clients that each send a request, wait for the reply, and pause before the next. */
class ClosedLoop {
  nowMs = 1000;
  idleMs = 0;
  readonly rests: number[] = [];
  readonly coalescing = new Coalescing({
    nowMs: () => this.nowMs,
    idleMs: () => this.idleMs,
    rest: (durationMs) => {
      this.rests.push(durationMs);
      this.nowMs += durationMs;
    },
  });
  readonly #clients: CoalescedConnection[];

  constructor(clients: number) {
    this.#clients = Array.from({ length: clients }, () => ({ lastReadWindow: 0 }));
    this.coalescing.restMsMax = REST_MS;
  }

  /** Runs `count` turns of `reads` reads each, with the loop busy for a fraction of the time. */
  turns(count: number, reads: number, { turnMs, busy, bytes = 36 }: Load): void {
    for (let turn = 0; turn < count; turn++) {
      for (let read = 0; read < reads; read++) {
        const client = this.#clients.shift();
        if (client === undefined) break;
        this.#clients.push(client);
        this.coalescing.noteRead(client, bytes);
      }
      this.nowMs += turnMs;
      this.idleMs += turnMs * (1 - busy);
      this.coalescing.turnEnded();
    }
  }
}

const BUSY: Load = { turnMs: 0.01, busy: 1 };

describe('an event loop that serves many clients', () => {
  it('sleeps to batch reads when single requests keep it busy', () => {
    const loop = new ClosedLoop(50);
    loop.turns(BUSY_TURNS, 1, BUSY);
    loop.turns(100, 2, BUSY);
    expect(loop.rests.length).toBeGreaterThan(90);
    expect(new Set(loop.rests)).toEqual(new Set([REST_MS]));
  });

  it.each([
    ['with few clients', 16, 1, BUSY],
    ['while it keeps up', 50, 1, { turnMs: 0.01, busy: 0.9 }],
    ['where requests are rare', 50, 1, { turnMs: 0.1, busy: 1 }],
    ['where they come together by themselves', 50, 25, BUSY],
    ['where they come in pipelines', 50, 8, { ...BUSY, bytes: 600 }],
  ])('does not sleep %s', (_, clients, reads, load) => {
    const loop = new ClosedLoop(clients);
    loop.turns(2 * BUSY_TURNS, reads, load);
    expect(loop.rests).toEqual([]);
  });

  it('does not sleep because of a short backlog after a machine pause', () => {
    const loop = new ClosedLoop(50);
    for (let pause = 0; pause < 10; pause++) {
      loop.turns(BUSY_TURNS / 4, 1, BUSY);
      loop.turns(2000, 1, { turnMs: 0.01, busy: 0.7 });
    }
    expect(loop.rests).toEqual([]);
  });

  it('stops sleeping as soon as that no longer batches reads', () => {
    const loop = new ClosedLoop(50);
    loop.turns(BUSY_TURNS, 1, BUSY);
    loop.turns(100, 2, BUSY);
    const before = loop.rests.length;
    loop.turns(100, 1, { turnMs: 5, busy: 0.01 });
    expect(loop.rests.length - before).toBeLessThanOrEqual(5);
  });

  it('never sleeps if coalescing is disabled', () => {
    const loop = new ClosedLoop(50);
    loop.coalescing.restMsMax = 0;
    loop.turns(2 * BUSY_TURNS, 1, BUSY);
    expect(loop.rests).toEqual([]);
  });

  it('stops sleeping once it keeps up without coalescing', () => {
    const loop = new ClosedLoop(50);
    loop.turns(BUSY_TURNS, 1, BUSY);
    loop.turns(100, 2, BUSY);
    expect(loop.rests.length).toBeGreaterThan(90);
    loop.turns(40_000, 2, { turnMs: 0.01, busy: 0.9 });
    loop.rests.length = 0;
    loop.turns(40_000, 2, { turnMs: 0.01, busy: 0.9 });
    expect(loop.rests).toEqual([]);
  });

  it('keeps sleeping while it would otherwise fall behind', () => {
    const loop = new ClosedLoop(50);
    loop.turns(BUSY_TURNS, 2, BUSY);
    loop.rests.length = 0;
    loop.turns(40_000, 2, BUSY);
    expect(loop.rests.length).toBeGreaterThan(36_000);
  });
});
