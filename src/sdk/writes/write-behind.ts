/**
 * Drives the write-behind queue. With a journal, a write is accepted once it is on disk, and writes
 * left by a process, however it ended, are saved by the next one to open the journal.
 */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';
import { CHANNELS } from '../channels.ts';
import { Journal } from './journal.ts';
import { inPieces } from '../portions.ts';
import { UntilDone } from './until-done.ts';
import { type QueueSettings, type Write, WriteQueue } from './write-queue.ts';

export interface WriteBehindSettings extends QueueSettings {
  readonly journal: string | undefined;
}

/** The store that owns the queue. */
export interface WriteBehindOwner<Value> {
  /** Encodes a value for the journal; undefined for a deletion. */
  encode(value: Value): Uint8Array | undefined;
  /** @param writtenUs microseconds since the Unix epoch */
  decode(bytes: Uint8Array | undefined, writtenUs: number): Promise<Value | undefined>;
  save(writes: ReadonlyArray<Write<Value>>): Promise<void> | void;
  /** Called with keys restored from the journal, whose writes may not be cached. */
  onRestored(keys: readonly string[]): void;
  /**
   * Called after a save. The writes stay pending until it resolves. It must not reject.
   *
   * @returns writes that must be saved after them
   */
  onSaved(writes: ReadonlyArray<Write<Value>>): Promise<ReadonlyArray<Write<Value>>>;
  onGivenUp(writes: ReadonlyArray<Write<Value>>, error: unknown): void;
}

/** Time limit for saving pending writes on close. */
const DRAIN_MS_MAX = 10_000;
/** Minimum delay between attempts to open the journal. */
const REOPEN_US = 1_000_000;
const CLOSED_MESSAGE = 'the client was closed before the source accepted the write';

export class WriteBehind<Value> {
  readonly #runtime: ClientRuntime;
  readonly #owner: WriteBehindOwner<Value>;
  readonly #queueMax: number;
  readonly #queue: WriteQueue<Value>;
  readonly #journal: Journal | undefined;
  /** Pending `flush` calls, with the keys that they still wait for. */
  readonly #flushes = new Set<{ readonly left: Set<string>; readonly done: () => void }>();
  /** Retries opening the journal, which may hold writes, even if this process never writes. */
  readonly #unopened: UntilDone;
  #timer: Timer | undefined;
  /** Writes being appended to the journal. */
  readonly #accepting = new Set<{ readonly key: string }>();
  #opening: Promise<void> | undefined;
  #failure: { readonly error: unknown; readonly untilUs: number } | undefined;
  #hasRestored = false;
  /** The error of the last failed save. */
  #lastError: unknown;
  /** Number of dropped writes. */
  givenUp = 0;

  constructor(
    runtime: ClientRuntime,
    settings: WriteBehindSettings,
    owner: WriteBehindOwner<Value>,
  ) {
    this.#runtime = runtime;
    this.#owner = owner;
    this.#queueMax = settings.queueMax;
    this.#queue = new WriteQueue(settings);
    this.#unopened = new UntilDone(runtime.timers, () => this.ready());
    this.#journal =
      settings.journal === undefined ? undefined : this.#journalAt(runtime, settings.journal);
    // Start saving restored writes without waiting for a call.
    void this.whenKnown();
  }

  get length(): number {
    return this.#queue.length;
  }

  /** Keys whose writes the source rejects while it accepts others. */
  get refused(): string[] {
    return this.#queue.refused;
  }

  /** Resolves once the journal has been restored, or has failed to open. */
  async whenKnown(): Promise<void> {
    if (this.#hasRestored || this.#journal === undefined) return;
    await this.#open(this.#journal).catch(() => {});
  }

  /** Rejects if the journal cannot be used now. */
  async ready(): Promise<void> {
    const journal = this.#journal;
    if (journal !== undefined && !this.#accepts(journal)) await this.#open(journal);
  }

  #accepts(journal: Journal): boolean {
    return this.#opening === undefined && journal.isOpen;
  }

  find(key: string): { readonly value: Value | undefined } | undefined {
    return this.#queue.find(key);
  }

  /** Accepts a write, or rejects. */
  async add(key: string, value: Value | undefined): Promise<void> {
    const journal = this.#journal;
    if (journal !== undefined && !this.#accepts(journal)) await this.#open(journal);
    if (!this.#queue.hasMemoryFor(key, this.#accepting.size)) {
      const message = `${this.#queueMax} writes are queued for the source, the most allowed`;
      throw new CachectlError('ERR_CACHECTL_OVERLOADED', message);
    }
    const queue = (): void => {
      this.#queue.add(key, value, this.#nowMs());
      this.#schedule();
    };
    if (journal === undefined) {
      queue();
      return;
    }
    const bytes = this.#encode(value);
    const write = { key };
    this.#accepting.add(write);
    try {
      await journal.append(key, bytes, queue);
    } finally {
      this.#accepting.delete(write);
    }
  }

  /** Queues a write again, unless this process has written the key since. */
  async addAgain(key: string, value: Value | undefined): Promise<void> {
    const isAccepting = [...this.#accepting].some((write) => write.key === key);
    // It may belong to a batch that is still being confirmed.
    const { value: last } = this.#queue.find(key) ?? { value };
    if (!isAccepting && last === value) await this.add(key, value);
  }

  /** Resolves when every currently pending write is saved, dropped or rejected again. */
  async flush(): Promise<void> {
    await this.whenKnown();
    if (this.#queue.length === 0) return;
    await new Promise<void>((resolve) => {
      this.#flushes.add({ left: new Set(this.#queue.keys), done: resolve });
      this.#queue.hurry();
      this.#schedule();
    });
  }

  /** Saves pending writes. Those not saved in time stay in the journal, or are dropped. */
  async close(): Promise<void> {
    this.#unopened.close();
    const late = this.#runtime.timers.after(DRAIN_MS_MAX, () => {
      const left = this.#queue.giveUp();
      const message = `the source did not accept the remaining writes within ${DRAIN_MS_MAX} ms`;
      const error = new CachectlError('ERR_CACHECTL_TIMEOUT', message);
      if (this.#journal?.isOpen !== true) this.#giveUp(left, error);
      this.#checkFlushed(left);
    });
    do await this.flush();
    while (this.#queue.length > this.#queue.refused.length);
    late.cancel();
    this.#timer?.cancel();
    if (this.#journal?.isOpen !== true) {
      const error = this.#lastError ?? new CachectlError('ERR_CACHECTL_CLOSED', CLOSED_MESSAGE);
      this.#giveUp(this.#queue.giveUp(), error);
    }
    await this.#journal?.close();
  }

  #journalAt(runtime: ClientRuntime, path: string): Journal {
    const { openDisk, clock, random, timers } = runtime;
    if (openDisk === undefined) {
      throw new CachectlError('ERR_CACHECTL_VALUE', 'a journal needs a disk, and there is none');
    }
    const log = {
      write: (_level: string, message: string): void =>
        this.#trouble(path, new Error(`the journal ${path}: ${message}`)),
    };
    const valueOf = (key: string): Uint8Array | undefined =>
      this.#encode(this.#queue.find(key)?.value);
    return new Journal({ disk: openDisk(path), clock, random, timers, log }, path, valueOf);
  }

  /** Concurrent calls share one attempt. After a failure, calls fail fast for `REOPEN_US`. */
  #open(journal: Journal): Promise<void> {
    const nowUs = this.#runtime.clock.monotonicUs();
    // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- it is what was caught
    if (this.#failure && nowUs < this.#failure.untilUs) return Promise.reject(this.#failure.error);
    this.#opening ??= this.#restore(journal)
      .catch((error: unknown) => {
        this.#failure = { error, untilUs: this.#runtime.clock.monotonicUs() + REOPEN_US };
        this.#trouble(journal.path, error);
        if (!this.#hasRestored) this.#unopened.add(journal.path, undefined);
        throw error;
      })
      .finally(() => (this.#opening = undefined));
    return this.#opening;
  }

  async #restore(journal: Journal): Promise<void> {
    const left = await journal.open();
    if (this.#hasRestored) {
      // Reopened after a failure: discard the entries of writes that were rejected.
      const isWaiting = ({ key }: { key: string }): boolean => this.#queue.find(key) !== undefined;
      journal.settle(left.filter((write) => !isWaiting(write)).map(({ key }) => key));
      const waiting = left.filter(isWaiting).map(({ key }) => {
        return journal.append(key, this.#encode(this.#queue.find(key)?.value), () => {});
      });
      await Promise.all(waiting);
      return;
    }
    try {
      const writes = await inPieces(this.#runtime.timers, left, async ({ key, value, number }) => {
        return [key, await this.#owner.decode(value, number)] as const;
      });
      for (const write of writes) this.#queue.add(...write, this.#nowMs());
    } catch (error) {
      await journal.close();
      const message = 'the journal holds writes that the codec of this store cannot read';
      throw new CachectlError('ERR_CACHECTL_VALUE', message, { cause: error });
    }
    this.#hasRestored = true;
    this.#schedule();
    if (left.length > 0) this.#owner.onRestored(left.map(({ key }) => key));
  }

  #encode(value: Value | undefined): Uint8Array | undefined {
    return value === undefined ? undefined : this.#owner.encode(value);
  }

  #schedule(): void {
    const { dueMs } = this.#queue;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (dueMs === Infinity) return;
    const delayMs = Math.ceil(Math.max(0, dueMs - this.#nowMs()));
    this.#timer = this.#runtime.timers.after(delayMs, () => void this.#save());
  }

  async #save(): Promise<void> {
    const batch = this.#queue.next(this.#nowMs());
    if (batch.length === 0) {
      // A timer may fire early, for example after the machine was suspended.
      this.#schedule();
      return;
    }
    try {
      await this.#owner.save(batch);
      const next = await this.#owner.onSaved(batch);
      this.#queue.saved(this.#nowMs());
      const again = next.filter(([key]) => this.#queue.find(key) === undefined);
      for (const write of again) this.#queue.add(...write, this.#nowMs());
      this.#settle(batch);
      const keys = new Set(again.map(([key]) => key));
      this.#checkFlushed(batch.filter(([key]) => !keys.has(key)));
    } catch (error) {
      const [[key]] = batch;
      CHANNELS.trouble.publish({ key, during: 'save', error });
      this.#lastError = error;
      const givenUp = this.#queue.failed(this.#nowMs());
      this.#giveUp(givenUp, error);
      const refused = new Set(this.#queue.refused);
      this.#checkFlushed([...givenUp, ...batch.filter(([own]) => refused.has(own))]);
    }
    this.#schedule();
  }

  #giveUp(writes: ReadonlyArray<Write<Value>>, error: unknown): void {
    if (writes.length === 0) return;
    this.givenUp += writes.length;
    this.#settle(writes);
    this.#owner.onGivenUp(writes, error);
  }

  /** A key that was written again meanwhile stays pending. */
  #settle(writes: ReadonlyArray<Write<Value>>): void {
    const keys = writes.map(([key]) => key);
    this.#journal?.settle(keys.filter((key) => this.#queue.find(key) === undefined));
  }

  /** @param ended writes that were saved, dropped or rejected again */
  #checkFlushed(ended: ReadonlyArray<Write<Value>>): void {
    for (const flush of this.#flushes) {
      for (const [key] of ended) flush.left.delete(key);
      if (flush.left.size > 0) continue;
      this.#flushes.delete(flush);
      flush.done();
    }
  }

  #trouble(key: string, error: unknown): void {
    CHANNELS.trouble.publish({ key, during: 'save', error });
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicUs() / 1000;
  }
}
