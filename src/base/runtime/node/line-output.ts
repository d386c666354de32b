/**
 * Writes log lines to a stream that may be full, closed or slow, such as standard error.
 *
 * A line that cannot be written is dropped and counted, so a full log disk or a stalled reader
 * never blocks the process. The count is reported once writing works again.
 */
import type { Writable } from 'node:stream';

/** Lines are dropped while more than this is unread. */
const UNREAD_BYTES_MAX = 1024 * 1024;
/** The interval between attempts to report dropped lines. */
const RETRY_MS = 1000;

/** Streams that already have an error listener. Several logs may share one. */
const guarded = new WeakSet<Writable>();

export class LineOutput {
  readonly #stream: Writable;
  readonly #describeLoss: (lines: number, reason: string) => string;
  #lost = 0;
  #reason = '';
  #willRetry = false;

  /** @param describeLoss formats the line, with its newline, that reports dropped lines */
  constructor(stream: Writable, describeLoss: (lines: number, reason: string) => string) {
    this.#stream = stream;
    this.#describeLoss = describeLoss;
    if (guarded.has(stream)) return;
    guarded.add(stream);
    // Each write's callback handles its error. Without a listener it would also crash the process.
    stream.on('error', () => {});
  }

  /** @param line including its newline */
  write(line: string): void {
    if (this.#isClogged()) this.#lose('its reader is too slow');
    else this.#stream.write(line, (error) => error && this.#lose(error.message));
  }

  #isClogged(): boolean {
    return this.#stream.writableLength > UNREAD_BYTES_MAX;
  }

  #lose(reason: string): void {
    this.#lost++;
    this.#reason = reason;
    this.#retryLater();
  }

  #retryLater(): void {
    if (this.#willRetry) return;
    this.#willRetry = true;
    setTimeout(() => this.#reportLoss(), RETRY_MS).unref();
  }

  #reportLoss(): void {
    this.#willRetry = false;
    if (this.#isClogged()) {
      this.#retryLater();
      return;
    }
    const reported = this.#lost;
    this.#stream.write(this.#describeLoss(reported, this.#reason), (error) => {
      if (!error) this.#lost -= reported;
      if (this.#lost > 0) this.#retryLater();
    });
  }
}
