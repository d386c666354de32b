/**
 * Processes a connection's frames, but spends only about half a millisecond per event loop turn on
 * full sync records, so that clients are served in between. The connection is paused meanwhile.
 * Stream frames get much more, or a replica on a busy machine would never catch up. A long one is
 * verified and applied over several turns: see `long-frame.ts`.
 */
import { isRecoverable, type Connection, type Runtime } from '../../base/runtime/index.ts';
import { CORRUPT, FRAME_BYTES_MAX, FrameReader, type Frame } from './frames.ts';

/** No further frame is started once full sync frames have taken this long. */
const TURN_US = 500;
/** The limit if the clock stands still, as in the simulator. */
const FRAMES_A_TURN = 64;
/** Stream frames are timed after this many bytes, and then get this long in the turn. */
const UNTIMED_BYTES = 64 * 1024;
const STREAM_US = 4000;
/** The time for a long frame in each turn. Most need no second one. */
const FIRST_SLICE_US = 5000;
const SLICE_US = 2000;

const WAIT_MS = 1;
/** Frames behind one that waits are read up to this size, so that `wake` can handle them all. */
const READ_AHEAD_BYTES = 4 * 1024 * 1024;

/** It yields `waiting` if it cannot continue yet. */
export type Steps<Result> = Generator<'waiting' | undefined, Result>;
/** Handles a frame in steps. It returns an error message if the frame is invalid. */
export type FrameWork = Steps<string | undefined>;

export interface FrameReceiver {
  /** Whether the connection's frames are still wanted. */
  isOpen(): boolean;
  /** Returns an error message if the frame is invalid. */
  take(frame: Frame): string | undefined;
  /** The same for a long `DATA` frame. No other frame is taken until it is done. */
  takeLong(frame: Frame): FrameWork;
  /** Ends whatever the current frame is waiting for, now. */
  endWait(): void;
  /** Called when the connection must be closed. */
  lose(message: string): void;
  /** Called when parsing or handling a frame throws outside the connection's own callback. */
  fail(error: Error): void;
}

export class PacedFrames {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #connection: Connection;
  readonly #taker: FrameReceiver;
  readonly #reader: FrameReader;
  /** Whether this turn has handled a full sync frame. */
  #isCounting = false;
  #copyingUs = 0;
  #copyFrames = 0;
  #untimedBytes = 0;
  /** When stream frames must stop for this turn; undefined while they are not timed. */
  #streamUntilUs: number | undefined;
  /** Whether the remaining frames wait for the next turn. */
  #isWaiting = false;
  #willResume = false;
  #isEnding = false;
  /** The rest of a long frame. */
  #work: FrameWork | undefined;
  #isWorkWaiting = false;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    connection: Connection,
    taker: FrameReceiver,
  ) {
    this.#runtime = runtime;
    this.#connection = connection;
    this.#taker = taker;
    this.#reader = new FrameReader(
      FRAME_BYTES_MAX,
      (frame) => this.#take(frame),
      () => this.#hasEnough(),
      (frame) => this.takeInSteps(this.#takeLong(frame)),
    );
  }

  push(bytes: Uint8Array, start: number, end: number): void {
    this.#after(this.#reader.push(bytes, start, end));
  }

  /** Call at the end of input. Handles all buffered frames now, since they cannot be resent. */
  end(): void {
    this.#isEnding = true;
    this.finish();
    const message = this.#taker.isOpen() ? this.#takeRest() : undefined;
    if (message !== undefined) this.#taker.lose(message);
  }

  *#takeLong(frame: Frame): FrameWork {
    return (yield* frame.checksInSteps()) ? yield* this.#taker.takeLong(frame) : CORRUPT;
  }

  /**
   * Handles the current frame, if need be over several turns, and no other until it is done.
   *
   * @param isCopy whether the work has its own copy of the frame
   */
  takeInSteps(work: FrameWork, isCopy = false): string | undefined {
    this.#work = work;
    const message = this.#continue(FIRST_SLICE_US);
    if (!this.#isInFrame()) return message;
    // A frame that fits the transport's buffer is not long.
    if (!isCopy && !this.#reader.giveAway()) return this.#continue(Infinity);
    this.#isWaiting = true;
    this.#resumeSoon();
    return undefined;
  }

  #isInFrame(): boolean {
    return this.#work !== undefined;
  }

  /** Applies the rest of a long frame now. */
  finish(): void {
    if (!this.#isInFrame()) return;
    const message = this.#attempt(() => this.#continue(Infinity));
    if (message !== undefined) this.#taker.lose(message);
  }

  #continue(sliceUs: number): string | undefined {
    const work = this.#work;
    const { clock } = this.#runtime;
    const untilUs = clock.monotonicUs() + sliceUs;
    // The work itself may cause a call of `finish`.
    this.#work = undefined;
    for (let next = work?.next(); next !== undefined; next = work?.next()) {
      if (next.done === true) return next.value;
      this.#isWorkWaiting = next.value === 'waiting';
      if (this.#isWorkWaiting && sliceUs === Infinity) this.#taker.endWait();
      else if (this.#isWorkWaiting || clock.monotonicUs() >= untilUs) break;
    }
    this.#work = work;
    return undefined;
  }

  #takeRest(): string | undefined {
    return this.#attempt(() => this.#reader.resume());
  }

  #attempt(take: () => string | undefined): string | undefined {
    try {
      return take();
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      this.#taker.fail(error);
      return error.message;
    }
  }

  #take(frame: Frame): string | undefined {
    if (frame.name !== 'ITEMS') {
      this.#untimedBytes += frame.length;
      if (this.#untimedBytes > UNTIMED_BYTES && this.#streamUntilUs === undefined) {
        this.#streamUntilUs = this.#runtime.clock.monotonicUs() + STREAM_US;
        this.#runtime.timers.defer(this.#endStreamTurn);
      }
      return this.#taker.take(frame);
    }
    if (!this.#isCounting) {
      this.#isCounting = true;
      this.#copyingUs = this.#copyFrames = 0;
      this.#runtime.timers.defer(this.#endTurn);
    }
    const { clock } = this.#runtime;
    const beganAtUs = clock.monotonicUs();
    const message = this.#taker.take(frame);
    this.#copyingUs += clock.monotonicUs() - beganAtUs;
    this.#copyFrames++;
    return message;
  }

  #hasEnough(): boolean {
    if (this.#isEnding) this.finish();
    if (this.#isInFrame() || !this.#taker.isOpen()) return true;
    if (this.#isEnding) return false;
    const untilUs = this.#streamUntilUs;
    const isOver =
      (this.#isCounting && (this.#copyingUs >= TURN_US || this.#copyFrames >= FRAMES_A_TURN)) ||
      (untilUs !== undefined && this.#runtime.clock.monotonicUs() >= untilUs);
    if (!isOver) return false;
    this.#isWaiting = true;
    return true;
  }

  #after(message: string | undefined): void {
    if (message !== undefined) this.#taker.lose(message);
    else if (this.#isWaiting && !this.#readsAhead()) this.#connection.pause();
  }

  #readsAhead(): boolean {
    return (
      this.#isWorkWaiting && this.#isInFrame() && this.#reader.bytesBuffered < READ_AHEAD_BYTES
    );
  }

  /** Call when the reason for a wait has ended, before another can begin. */
  wake(): void {
    if (!this.#isWorkWaiting || !this.#isInFrame()) return;
    const message = this.#attempt(() => this.#continue(SLICE_US));
    if (message !== undefined) this.#taker.lose(message);
    else if (!this.#isInFrame()) this.#takeBuffered();
  }

  readonly #endTurn = (): void => {
    this.#isCounting = false;
    if (this.#isWaiting) this.#resumeSoon();
  };

  readonly #endStreamTurn = (): void => {
    this.#streamUntilUs = undefined;
    this.#untimedBytes = 0;
    if (this.#isWaiting) this.#resumeSoon();
  };

  #resumeSoon(): void {
    if (this.#willResume) return;
    const { timers } = this.#runtime;
    if (this.#isWorkWaiting && this.#isInFrame()) timers.after(WAIT_MS, this.#resume);
    else timers.defer(this.#resume);
    this.#willResume = true;
  }

  readonly #resume = (): void => {
    this.#willResume = false;
    if (this.#isInFrame()) {
      const message = this.#attempt(() => this.#continue(SLICE_US));
      if (message !== undefined) this.#taker.lose(message);
      this.#resumeSoon();
    } else {
      this.#takeBuffered();
    }
  };

  #takeBuffered(): void {
    if (!this.#taker.isOpen()) return;
    this.#isWaiting = false;
    this.#after(this.#takeRest());
    if (!this.#isWaiting || this.#readsAhead()) this.#connection.resume();
  }
}
