/**
 * Keeps the heap close to the size of its live data. V8 collects only as it allocates, so the
 * garbage of thousands of disconnected clients would stay while the process is idle. Its young
 * generation also grows to 48 MB when many objects survive, as those of new clients do.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { processor } from './clock.ts';
import { openConnections } from './connection.ts';
import { Shrinking } from './shrink.ts';

const MB = 1_000_000;
const YOUNG_SPACE = 'new_space';
const YOUNG_TICK_MS = 100;
const TICK_MS = 1000;
/** A process is idle below this CPU time per tick. */
const IDLE_US = 50_000;
/** The young generation stops growing at this size. */
const YOUNG_BYTES_ENOUGH = 6 * MB;
const GARBAGE_BYTES_MIN = 12 * MB;
/** Approximate heap usage of a connection. */
const CONNECTION_BYTES = 4000;
/** A collection can take a tenth of a second of CPU time. */
const COLLECTIONS_GAP_MS = 20_000;
/** A process is quiet below this event loop utilization. */
const QUIET_SHARE = 0.5;
/** The longest that a collection waits for the process to become quiet. */
const WAIT_MS_MAX = 10_000;
/** After a longer stall, as from a script, do not delay clients further with a collection. */
const HELD_MS_MAX = 25;

/** V8 starts a collection once 64 MiB of buffers were allocated since the last. */
const TRIGGER_BYTES = 80 * MB;

/**
 * Starts an incremental collection: `gc()` would stall all clients for 60 ms. The buffer is never
 * written, so it takes no memory. It is freed at once: it would count against the heap's limit, past
 * which V8 finishes the collection in one pause.
 */
function startCollection(): void {
  Buffer.allocUnsafeSlow(TRIGGER_BYTES).buffer.transfer(0);
}

/** A sample of the heap and the load. */
export interface HeapState {
  readonly nowMs: number;
  /** Excludes the young generation. */
  readonly bytesUsed: number;
  readonly connections: number;
  /** Event loop utilization since the last sample. */
  readonly workShare: number;
  /** How long the process's own work delayed this sample. */
  readonly heldMs: number;
}

/** Decides when it is time to collect garbage. */
export class GarbageWatch {
  #last: HeapState | undefined;
  #sinceMs = Infinity;
  /** At the previous sample. */
  #connectionsBefore = 0;
  #heldMsBefore = 0;
  #isSteady = true;
  /** The last collection ran while the client count was changing, so it missed some garbage. */
  #isPartial = false;

  /** Must be called with the state after each collection that `isTime` requested. */
  collected(state: HeapState): void {
    this.#last = state;
    this.#sinceMs = Infinity;
    this.#isPartial = !this.#isSteady;
  }

  isTime(state: HeapState): boolean {
    // Count start-up allocations as garbage, so that they are collected before clients are busy.
    this.#last ??= { ...state, bytesUsed: 0 };
    this.#isSteady = state.connections === this.#connectionsBefore;
    this.#connectionsBefore = state.connections;
    const { bytesUsed, connections, nowMs } = this.#last;
    const hasLongTurns = Math.max(state.heldMs, this.#heldMsBefore) > HELD_MS_MAX;
    this.#heldMsBefore = state.heldMs;
    const isDue = !hasLongTurns && state.nowMs >= nowMs + COLLECTIONS_GAP_MS;
    // While clients are disconnecting, some of their objects are still live.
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

/**
 * V8 finishes a collection in one pause of 50 ms if the heap and new buffers outgrow its limit while
 * it is marking. So the limit is raised, and marking still starts once the heap has grown by half.
 *
 * The final pause also grows with what was allocated during marking, so marking waits for the warm-up.
 */
function shortenPauses(warmedUp: Promise<void>): void {
  setFlagsFromString('--heap-growing-percent=300');
  setFlagsFromString('--no-compact');
  void warmedUp.then(() => setFlagsFromString('--incremental-marking-hard-trigger=18'));
}

/**
 * Call once all code is loaded. Also overrides the start-up settings of `bin/cachectl.js`.
 *
 * @param role `tenants`: a cluster's node, where one tenant's garbage must not stall the others, so that
 *   only the collections that this module starts compact the heap. `clients`: another node, or a proxy.
 */
export function keepHeapSmall(
  role: 'tenants' | 'clients' | 'meta',
  warmedUp = Promise.resolve(),
): void {
  const isolatesTenants = role === 'tenants';
  // V8 discards nearly all compiled code the first time that a buffer is detached, as `giveBytes` does.
  // Recompiling under load takes 14 MB, which can break the memory bound, so it happens now.
  // The price: V8 then checks each typed array access, about 5% of a short command.
  new ArrayBuffer(1).transfer(0);
  if (isolatesTenants) shortenPauses(warmedUp);
  // Compaction is not incremental. The defaults of 4 to 12 MB take 20 ms and more.
  for (const mode of ['', '-for-optimize-memory', '-for-reduce-memory']) {
    setFlagsFromString(`--compaction-max-evacuated-bytes-mb${mode}=1`);
  }
  const young = new YoungSpace();
  const watch = new GarbageWatch();
  let before = performance.eventLoopUtilization();
  const sample = (): HeapState => {
    const now = performance.eventLoopUtilization();
    const { utilization, active, idle } = performance.eventLoopUtilization(now, before);
    before = now;
    const old = getHeapSpaceStatistics().filter(({ space_name }) => space_name !== YOUNG_SPACE);
    return {
      nowMs: performance.now(),
      bytesUsed: old.reduce((sum, { space_used_size }) => sum + space_used_size, 0),
      connections: openConnections.count,
      workShare: utilization,
      heldMs: Math.min(active, active + idle - TICK_MS),
    };
  };
  const shrinking = new Shrinking(role === 'meta');
  let isCollecting = false;
  setInterval(() => {
    young.tick();
    const state = sample();
    const wasCollecting = isCollecting;
    if (wasCollecting) {
      watch.collected(state);
      shrinking.end();
    }
    isCollecting = !wasCollecting && (shrinking.begin(state) || watch.isTime(state));
    if (isolatesTenants && isCollecting !== wasCollecting) {
      setFlagsFromString(isCollecting ? '--compact' : '--no-compact');
    }
    if (isCollecting) startCollection();
  }, TICK_MS).unref();
}

/** Watches the young generation closely while it may grow. In an idle process it may not. */
class YoungSpace {
  #timer: NodeJS.Timeout | undefined;
  #usedUs = 0;

  constructor() {
    this.#allowGrowth(true);
  }

  tick(): void {
    const usedUs = processor.usedUs();
    const isIdle = usedUs - this.#usedUs < IDLE_US;
    this.#usedUs = usedUs;
    this.#allowGrowth(!isIdle && isYoungSpaceSmall());
  }

  #allowGrowth(mayGrow: boolean): void {
    if (mayGrow === (this.#timer !== undefined)) return;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
    clearInterval(this.#timer);
    const watch = (): void => this.#allowGrowth(isYoungSpaceSmall());
    this.#timer = mayGrow ? setInterval(watch, YOUNG_TICK_MS).unref() : undefined;
  }
}

function isYoungSpaceSmall(): boolean {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === YOUNG_SPACE);
  return (young?.space_size ?? 0) < YOUNG_BYTES_ENOUGH;
}
