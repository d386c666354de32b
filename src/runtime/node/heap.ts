/**
 * Keeps a process about as large as what it holds. V8 collects garbage as more is allocated, so what
 * thousands of clients leave would stay for as long as a process is quiet. And its space for young
 * objects grows to 48 MB where many of them live on, as those of new clients do.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { openConnections } from './connection.ts';

const MB = 1_000_000;
const YOUNG_SPACE = 'new_space';
const YOUNG_LOOK_MS = 100;
const LOOK_MS = 1000;
/** It grows no more from here on. */
const YOUNG_BYTES_ENOUGH = 6 * MB;
const GARBAGE_BYTES_MIN = 12 * MB;
/** What a connection takes of the heap, about. */
const CONNECTION_BYTES = 4000;
/** A collection can take a tenth of a second. */
const COLLECTIONS_GAP_MS = 20_000;
/** The share of the time that a quiet process works. */
const QUIET_SHARE = 0.5;
/** A process that is never quiet has waited long enough. */
const WAIT_MS_MAX = 10_000;
/** Clients that have waited for a longer turn, as of a script, are not to wait for a collection, too. */
const HELD_MS_MAX = 25;

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  setFlagsFromString('--no-expose-gc');
}

/** What a heap consists of at a time. */
export interface HeapState {
  readonly nowMs: number;
  /** Bytes of all but young objects. */
  readonly bytesUsed: number;
  readonly connections: number;
  /** The share of the time since the last look in which the process has worked. */
  readonly workShare: number;
  /** For how long the process's own work has held this look up. */
  readonly heldMs: number;
}

/** Decides when it is time to collect garbage. */
export class GarbageWatch {
  #last: HeapState | undefined;
  #sinceMs = Infinity;
  /** When it was looked at last. */
  #connectionsBefore = 0;
  #heldMsBefore = 0;
  #isSteady = true;
  /** The last collection came while clients were coming or leaving: it has not found all. */
  #isPartial = false;

  /** To be told of the state after each collection that it has asked for, too. */
  collected(state: HeapState): void {
    this.#last = state;
    this.#sinceMs = Infinity;
    this.#isPartial = !this.#isSteady;
  }

  isTime(state: HeapState): boolean {
    // What the start has left is garbage, too: its first collection is not to come when clients wait.
    this.#last ??= { ...state, bytesUsed: 0 };
    this.#isSteady = state.connections === this.#connectionsBefore;
    this.#connectionsBefore = state.connections;
    const { bytesUsed, connections, nowMs } = this.#last;
    const hasLongTurns = Math.max(state.heldMs, this.#heldMsBefore) > HELD_MS_MAX;
    this.#heldMsBefore = state.heldMs;
    const isDue = !hasLongTurns && state.nowMs >= nowMs + COLLECTIONS_GAP_MS;
    // While clients are leaving, a part of what they leave is not garbage yet.
    const isQuiet = this.#isSteady && state.workShare < QUIET_SHARE;
    if (this.#isPartial && isDue && isQuiet) return true;
    const liveBytes = bytesUsed + (state.connections - connections) * CONNECTION_BYTES;
    if (state.bytesUsed - liveBytes < GARBAGE_BYTES_MIN) {
      this.#sinceMs = Infinity;
      return false;
    }
    this.#sinceMs = Math.min(this.#sinceMs, state.nowMs);
    return isDue && (isQuiet || state.nowMs >= this.#sinceMs + WAIT_MS_MAX);
  }
}

/** To be called when all code is loaded: ends what `bin/cachectl.js` has set for that time, too. */
export function keepHeapSmall(): void {
  setInterval(limitYoungSpace, YOUNG_LOOK_MS).unref();
  const watch = new GarbageWatch();
  let before = performance.eventLoopUtilization();
  const look = (): HeapState => {
    const now = performance.eventLoopUtilization();
    const { utilization, active, idle } = performance.eventLoopUtilization(now, before);
    before = now;
    const old = getHeapSpaceStatistics().filter(({ space_name }) => space_name !== YOUNG_SPACE);
    return {
      nowMs: performance.now(),
      bytesUsed: old.reduce((sum, { space_used_size }) => sum + space_used_size, 0),
      connections: openConnections.count,
      workShare: utilization,
      heldMs: Math.min(active, active + idle - LOOK_MS),
    };
  };
  setInterval(() => {
    if (!watch.isTime(look())) return;
    collectGarbage();
    watch.collected(look());
  }, LOOK_MS).unref();
}

function limitYoungSpace(): void {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === YOUNG_SPACE);
  const mayGrow = (young?.space_size ?? 0) < YOUNG_BYTES_ENOUGH;
  setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
}
