/**
 * Limits the concurrent loads of one client, so that a cold cache cannot overload the source.
 *
 * - Loads beyond the limit wait in a bounded FIFO queue, for at most half of their timeout. A load
 *   that started later would likely time out, and waste the source's work.
 * - A load keeps its slot until the loader settles, even past its timeout: a loader that ignores
 *   its signal is still running on the source.
 * - A loader gives up its slot while it waits for a read-through of the same client. Otherwise
 *   outer loads could take all slots and deadlock with their inner loads.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';
import { CachectlError } from '../../model/errors.ts';
import type { Signal } from '../signals.ts';

export interface LoadLimit {
  readonly loadsMax: number;
  readonly loadQueueMax: number;
}

/** The default of `loadQueueMax`. */
export const LOAD_QUEUE_MAX = 1_000;
/** How long an aborted loader may keep its slot. It may never settle. */
export const ABANDONED_MS_MAX = 30_000;

export interface LoadRequest {
  /** Aborted when the load times out. */
  readonly signal: Signal;
  readonly timeoutMs: number;
  /** Called if the load gets no slot. */
  readonly onRejected?: () => void;
}

/** One call of a loader. */
interface Ticket {
  /** Its read-throughs in progress. */
  nestedReads: number;
  isEnded: boolean;
  abandonment: Timer | undefined;
}

export class LoadLimiter {
  readonly #timers: ClientRuntime['timers'];
  readonly #limit: LoadLimit;
  readonly #current = new AsyncLocalStorage<Ticket>();
  readonly #running = new Set<Ticket>();
  /** Loads that wait to start, in order, with the function that starts each. */
  readonly #queued = new Map<Ticket, () => void>();
  /** Loads that wait to continue after a nested read. They go first, and are never rejected. */
  readonly #resuming = new Map<Ticket, () => void>();
  readonly #abandoned = new Set<Ticket>();

  constructor(timers: ClientRuntime['timers'], limit: LoadLimit) {
    this.#timers = timers;
    this.#limit = limit;
  }

  /**
   * Calls `load` once a slot is free.
   *
   * @param subject what is loaded, for the error message
   * @throws {CachectlError} `ERR_CACHECTL_OVERLOADED` if it gets no slot
   */
  async run<Value>(
    subject: string,
    request: LoadRequest,
    load: () => Promise<Value> | Value,
  ): Promise<Value> {
    const { signal } = request;
    const ticket: Ticket = { nestedReads: 0, isEnded: false, abandonment: undefined };
    const onAbort = (): void => {
      this.#abandoned.add(ticket);
      ticket.abandonment = this.#timers.after(ABANDONED_MS_MAX, () => this.#end(ticket));
    };
    try {
      if (this.#running.size < this.#limit.loadsMax) this.#running.add(ticket);
      else await this.#queue(ticket, subject, request);
      if (signal.aborted) throw signal.reason;
      signal.addEventListener('abort', onAbort);
      return await this.#current.run(ticket, load);
    } finally {
      signal.removeEventListener('abort', onAbort);
      this.#end(ticket);
    }
  }

  /** Runs a read-through. If a loader has called it, that loader's slot is free meanwhile. */
  yieldDuring<Value>(read: () => Promise<Value>): Promise<Value> {
    const ticket = this.#current.getStore();
    return ticket === undefined || ticket.isEnded ? read() : this.#yield(ticket, read);
  }

  /** Forgets aborted loaders, whose timers would keep the process alive. */
  close(): void {
    for (const ticket of this.#abandoned) this.#end(ticket);
  }

  async #yield<Value>(ticket: Ticket, read: () => Promise<Value>): Promise<Value> {
    ticket.nestedReads++;
    this.#release(ticket);
    try {
      return await read();
    } finally {
      ticket.nestedReads--;
      if (ticket.nestedReads === 0 && !ticket.isEnded) {
        await new Promise<void>((resume) => {
          this.#resuming.set(ticket, resume);
          this.#admit();
        });
      }
    }
  }

  #queue(ticket: Ticket, subject: string, request: LoadRequest): Promise<void> {
    const { signal, timeoutMs, onRejected } = request;
    const { loadsMax, loadQueueMax } = this.#limit;
    const waitMs = timeoutMs / 2;
    const rejection = (reason: string): CachectlError => {
      onRejected?.();
      const message = `${subject} was not loaded: the limit on concurrent loads is reached (loadsMax is ${loadsMax}), and ${reason}`;
      const hint = 'Set grace to serve stale values, or raise loadsMax if the source has capacity.';
      return new CachectlError('ERR_CACHECTL_OVERLOADED', message, { hint });
    };
    if (this.#queued.size >= loadQueueMax) {
      throw rejection(`the queue is full (loadQueueMax is ${loadQueueMax})`);
    }
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#queued.delete(ticket);
        timer?.cancel();
        signal.removeEventListener('abort', proceed);
      };
      // After an abort, `run` throws the signal's reason.
      const proceed = (): void => {
        leave();
        resolve();
      };
      const giveUp = (): void => {
        leave();
        reject(rejection(`it has waited for ${waitMs} ms, half of its loadTimeout`));
      };
      const timer = waitMs === Infinity ? undefined : this.#timers.after(waitMs, giveUp);
      signal.addEventListener('abort', proceed);
      this.#queued.set(ticket, proceed);
    });
  }

  #end(ticket: Ticket): void {
    ticket.isEnded = true;
    ticket.abandonment?.cancel();
    this.#abandoned.delete(ticket);
    this.#release(ticket);
  }

  #release(ticket: Ticket): void {
    this.#running.delete(ticket);
    this.#resuming.get(ticket)?.();
    this.#resuming.delete(ticket);
    this.#admit();
  }

  #admit(): void {
    for (const waiting of [this.#resuming, this.#queued]) {
      for (const [ticket, proceed] of waiting) {
        if (this.#running.size >= this.#limit.loadsMax) return;
        waiting.delete(ticket);
        this.#running.add(ticket);
        proceed();
      }
    }
  }
}
