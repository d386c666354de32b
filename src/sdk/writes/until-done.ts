/**
 * Retries a failed cache or disk operation per key, with exponential backoff, until it succeeds.
 */
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';
import { PORTION_MAX } from '../portions.ts';

/** Beyond this, the oldest key is dropped, and its stale value may remain until it expires. */
const KEYS_MAX = 100_000;
const PAUSE_MS_FIRST = 100;
const PAUSE_MS_MAX = 5_000;

interface Entry<About> {
  readonly about: About;
}

interface Attempt<About> {
  readonly entry: Entry<About>;
  readonly result: Promise<void>;
}

const ignore = (): void => {};

export class UntilDone<About = undefined> {
  readonly #timers: ClientRuntime['timers'];
  readonly #run: (key: string, about: About) => Promise<void>;
  /** Each `add` creates a new entry, so that an attempt that began earlier cannot complete it. */
  readonly #keys = new Map<string, Entry<About>>();
  /** The attempts in flight; callers wait for an urgent one. They outlast their entry. */
  readonly #periodic = new Map<string, Attempt<About>>();
  readonly #urgent = new Map<string, Attempt<About>>();
  #timer: Timer | undefined;
  #pauseMs = PAUSE_MS_FIRST;
  #isClosed = false;

  constructor(timers: ClientRuntime['timers'], run: (key: string, about: About) => Promise<void>) {
    this.#timers = timers;
    this.#run = run;
  }

  /** Replaces the key's pending operation, if any. */
  add(key: string, about: About): void {
    this.#keys.delete(key);
    this.#keys.set(key, { about });
    const [oldest] = this.#keys.keys();
    if (oldest !== undefined && this.#keys.size > KEYS_MAX) this.#keys.delete(oldest);
    this.#schedule();
  }

  /** Cancels the key's retries. */
  delete(key: string): void {
    this.#keys.delete(key);
  }

  /** Retries a pending key now, with `run` as the action. Returns undefined if it is not pending. */
  runNow(key: string, run: (key: string) => Promise<void>): Promise<void> | undefined {
    const entry = this.#keys.size === 0 ? undefined : this.#keys.get(key);
    if (entry === undefined) return this.awaited(key);
    const before = this.#urgent.get(key);
    if (before?.entry === entry) return before.result;
    const start = (): Promise<void> => run(key);
    // A periodic attempt may be about to time out. Or it may take effect after the caller's next write.
    const result = Promise.all([
      before?.result.then(start, start) ?? start(),
      this.#periodic.get(key)?.result.catch(ignore),
    ]).then(ignore);
    this.#urgent.set(key, { entry, result });
    // These run directly before the callers, so that no new call comes between.
    const end = (): void => {
      if (this.#urgent.get(key)?.result === result) this.#urgent.delete(key);
    };
    result.then(() => {
      end();
      this.#done(key, entry);
    }, end);
    return result;
  }

  /** The result of `runNow`, while callers wait for it. */
  awaited(key: string): Promise<void> | undefined {
    return this.#urgent.size === 0 ? undefined : this.#urgent.get(key)?.result;
  }

  #done(key: string, entry: Entry<About>): void {
    if (this.#keys.get(key) === entry) this.#keys.delete(key);
  }

  /** Makes one more attempt without the pause. It does not reject. */
  async flush(): Promise<void> {
    if (this.#keys.size > 0) await this.#runSome();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#isClosed || this.#timer !== undefined || this.#keys.size === 0) return;
    this.#timer = this.#timers.after(this.#pauseMs, () => {
      void this.#runSome().finally(() => {
        this.#timer = undefined;
        this.#schedule();
      });
    });
  }

  async #runSome(): Promise<void> {
    const some = Array.from(this.#keys).slice(0, PORTION_MAX);
    const outcomes = await Promise.allSettled(
      some.map(async ([key, entry]) => {
        const run = (): Promise<void> => this.#run(key, entry.about);
        const running = this.#urgent.get(key) ?? this.#periodic.get(key);
        if (running !== undefined)
          return running.entry === entry ? running.result : this.runNow(key, run);
        const result = run().finally(() => this.#periodic.delete(key));
        this.#periodic.set(key, { entry, result });
        await result;
        this.#done(key, entry);
      }),
    );
    const isDone = outcomes.some(({ status }) => status === 'fulfilled');
    this.#pauseMs = isDone ? PAUSE_MS_FIRST : Math.min(PAUSE_MS_MAX, this.#pauseMs * 2);
  }
}
