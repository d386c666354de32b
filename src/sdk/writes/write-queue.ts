/**
 * The queue of unsaved writes, with the latest write of each key. Pure.
 *
 * - One batch is in flight at a time, so the source sees the writes of a key in order.
 * - A failed write is retried with exponential backoff, unless the key was written again. After too
 *   many attempts it is dropped and reported, but only once it has failed alone.
 * - A source that accepts some writes is not down. Writes that keep failing move to a separate
 *   lane, and are retried in ever smaller batches. One that fails alone is listed as refused, and
 *   retried occasionally without blocking others.
 * - The queue is bounded: when it is full, new writes are rejected and none is evicted.
 */
export interface QueueSettings {
  readonly queueMax: number;
  readonly batchMax: number;
  /** How long writes are collected. */
  readonly everyMs: number;
  readonly attemptsMax: number;
}

/** Undefined: the key was deleted. */
export type Write<Value> = readonly [key: string, value: Value | undefined];

interface Entry<Value> {
  readonly value: Value | undefined;
  readonly attempts: number;
  /** Number of batches saved when this write first failed. */
  readonly savedBefore: number;
}

type Entries<Value> = Map<string, Entry<Value>>;

const PAUSE_MS_MAX = 30_000;
/** Consecutive failures before a batch is split. */
const WHOLE_TRIES = 3;

/** Writes that are tried together. */
class Lane<Value> {
  readonly entries: Entries<Value> = new Map();
  dueMs = Infinity;
  failures = 0;
  batchMax: number;

  constructor(batchMax: number) {
    this.batchMax = batchMax;
  }

  /** When its next batch is due; `Infinity` if it is empty. */
  get nextMs(): number {
    return this.entries.size === 0 ? Infinity : this.dueMs;
  }

  take(): Entries<Value> {
    const taken: Entries<Value> = new Map();
    for (const [key, entry] of this.entries) {
      if (taken.size === this.batchMax) break;
      taken.set(key, entry);
      this.entries.delete(key);
    }
    return taken;
  }

  pause(nowMs: number, everyMs: number): void {
    this.failures++;
    this.dueMs = nowMs + Math.min(PAUSE_MS_MAX, everyMs * 2 ** this.failures);
  }
}

export class WriteQueue<Value> {
  readonly #settings: QueueSettings;
  readonly #waiting: Lane<Value>;
  /** Writes that fail although the source accepts others. */
  readonly #suspects: Lane<Value>;
  readonly #refused = new Lane<Value>(1);
  #saving: Entries<Value> = new Map();
  #savingFrom: Lane<Value>;
  /** Number of batches saved. */
  #saved = 0;

  constructor(settings: QueueSettings) {
    this.#settings = settings;
    this.#waiting = new Lane(settings.batchMax);
    this.#suspects = new Lane(settings.batchMax);
    this.#savingFrom = this.#waiting;
  }

  get length(): number {
    return this.#lanes.reduce((sum, { entries }) => sum + entries.size, this.#saving.size);
  }

  /** Keys with unsaved writes. */
  get keys(): string[] {
    return [this.#saving, ...this.#lanes.map(({ entries }) => entries)].flatMap((entries) => [
      ...entries.keys(),
    ]);
  }

  /** Keys whose writes failed alone while the source accepted others. */
  get refused(): string[] {
    const isAgain = this.#savingFrom === this.#refused;
    return [...(isAgain ? this.#saving.keys() : []), ...this.#refused.entries.keys()];
  }

  /** When the next batch is due; `Infinity` if the queue is empty or a batch is in flight. */
  get dueMs(): number {
    if (this.#saving.size > 0) return Infinity;
    return Math.min(...this.#lanes.map(({ nextMs }) => nextMs));
  }

  /** @param reserved capacity held for writes that are about to be added */
  hasMemoryFor(key: string, reserved = 0): boolean {
    const isWaiting = this.#lanes.some(({ entries }) => entries.has(key));
    return isWaiting || this.length + reserved < this.#settings.queueMax;
  }

  add(key: string, value: Value | undefined, nowMs: number): void {
    const { entries, failures, dueMs } = this.#waiting;
    // New writes do not shorten the backoff.
    const collectedMs = failures > 0 ? dueMs : nowMs + this.#settings.everyMs;
    if (entries.size === 0) this.#waiting.dueMs = Math.max(collectedMs, nowMs);
    this.#suspects.entries.delete(key);
    this.#refused.entries.delete(key);
    entries.set(key, { value, attempts: 0, savedBefore: 0 });
  }

  /** Returns the key's latest unsaved write, if any. */
  find(key: string): { readonly value: Value | undefined } | undefined {
    const lane = this.#lanes.find(({ entries }) => entries.has(key));
    return lane?.entries.get(key) ?? this.#saving.get(key);
  }

  /** Takes the batch to save now. `saved` or `failed` must follow. */
  next(nowMs: number): ReadonlyArray<Write<Value>> {
    const lane = this.#lanes.find(({ nextMs }) => nextMs <= nowMs);
    if (this.#saving.size > 0 || lane === undefined) return [];
    this.#saving = lane.take();
    this.#savingFrom = lane;
    return writesOf(this.#saving);
  }

  saved(nowMs: number): void {
    const lane = this.#savingFrom;
    this.#saving = new Map();
    this.#saved++;
    if (this.#waiting.failures > 0) this.#partFromOthers(nowMs);
    lane.failures = 0;
    if (lane !== this.#refused) {
      lane.batchMax = Math.min(this.#settings.batchMax, lane.batchMax * 2);
    }
    // Writes that were queued meanwhile have waited long enough.
    lane.dueMs = nowMs;
  }

  /** @returns the dropped writes */
  failed(nowMs: number): ReadonlyArray<Write<Value>> {
    const [lane, batch] = [this.#savingFrom, this.#saving];
    this.#saving = new Map();
    const givenUp: Entries<Value> = new Map();
    for (const [key, { value, attempts, savedBefore }] of batch) {
      // Superseded by a newer write.
      if (this.#lanes.some(({ entries }) => entries.has(key))) continue;
      const entry = {
        value,
        attempts: attempts + 1,
        savedBefore: attempts === 0 ? this.#saved : savedBefore,
      };
      const isExhausted = entry.attempts >= this.#settings.attemptsMax;
      const isSuspect = isExhausted || this.#isSuspect(entry);
      // Another write may have failed the batch, so split it until the culprit is known.
      if (isExhausted && batch.size === 1) givenUp.set(key, entry);
      else this.#laneOf(isSuspect, batch.size, nowMs).entries.set(key, entry);
    }
    if (lane === this.#suspects) {
      // No backoff: the source is not down.
      lane.batchMax = Math.ceil(batch.size / 2);
      lane.dueMs = nowMs + this.#settings.everyMs;
    } else {
      lane.pause(nowMs, this.#settings.everyMs);
      if (lane.failures > WHOLE_TRIES) lane.batchMax = Math.ceil(lane.batchMax / 2);
    }
    return writesOf(givenUp);
  }

  /** Makes every lane due now. */
  hurry(): void {
    for (const lane of this.#lanes) lane.dueMs = -Infinity;
  }

  /** Removes and returns all pending writes. */
  giveUp(): ReadonlyArray<Write<Value>> {
    const left = new Map(this.#saving);
    for (const { entries } of this.#lanes) {
      for (const [key, entry] of entries) left.set(key, entry);
      entries.clear();
    }
    this.#saving.clear();
    return writesOf(left);
  }

  /** In priority order. */
  get #lanes(): ReadonlyArray<Lane<Value>> {
    return [this.#waiting, this.#suspects, this.#refused];
  }

  #isSuspect({ attempts, savedBefore }: Entry<Value>): boolean {
    return attempts >= WHOLE_TRIES && this.#saved > savedBefore;
  }

  #laneOf(isSuspect: boolean, batchSize: number, nowMs: number): Lane<Value> {
    if (!isSuspect) return this.#waiting;
    const lane = batchSize === 1 ? this.#refused : this.#suspects;
    if (lane.entries.size === 0 && lane.failures === 0) {
      lane.dueMs = nowMs + this.#settings.everyMs;
    }
    return lane;
  }

  /** The source has recovered: separates writes that have failed repeatedly from new ones. */
  #partFromOthers(nowMs: number): void {
    for (const [key, entry] of this.#waiting.entries) {
      if (!this.#isSuspect(entry)) continue;
      this.#waiting.entries.delete(key);
      this.#laneOf(true, Infinity, nowMs).entries.set(key, entry);
    }
  }
}

function writesOf<Value>(entries: ReadonlyMap<string, Entry<Value>>): Array<Write<Value>> {
  return Array.from(entries, ([key, { value }]) => [key, value] as const);
}
