/**
 * Processes a connection's frames, but spends only about half a millisecond per event loop turn on
 * full sync records, so that clients are served in between. The connection is paused meanwhile.
 * Stream frames get much more, or a replica on a busy machine would never catch up. A long one is
 * verified and applied over several turns: see `long-frame.ts`.
 */
import { isRecoverable, type Connection, type Runtime } from '../../base/runtime/index.ts';
import { CORRUPT, FRAME_BYTES_MAX, FrameReader, type Frame } from './frames.ts';

/** No further frame is started in a turn once frames have taken this long. */
const TURN_US = 4000;
/** The time of a full sync frame counts this many times. */
const SYNC_WEIGHT = 8;
/** The least that it counts as, for a clock that stands still, as in the simulator. */
const SYNC_US_MIN = TURN_US / 64;
/** Stream frames are timed after this many bytes. Each counts as some, since a short one can be slow. */
const UNTIMED_BYTES = 64 * 1024;
const FRAME_BYTES_MIN = UNTIMED_BYTES / 16;
/** The time for a long frame in each turn. Most need no second one. */
const FIRST_SLICE_US = 5000;
const SLICE_US = 2000;
/** The first for a short frame that only may take long: a pause redirects the reads of its namespaces. */
const SHORT_FRAME_US = 15_000;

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
  /** Called between the steps of a frame. `isBlocking`: it must end without a pause. */
  frameContinues(bytes: number, isBlocking: boolean): void;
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
  /** What frames have taken in this turn; undefined until one is timed. */
  #spentUs: number | undefined;
  #untimedBytes = 0;
  /** Whether a frame, or the rest of one, waits for a later turn. */
  #isBehind = false;
  #willProceed = false;
  #isEnding = false;
  /** The rest of the current frame. */
  #work: FrameWork | undefined;
  #isWorkWaiting = false;
  /** The size of the current frame, if it is long. */
  #longBytes = 0;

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
      (frame) => this.#timed(false, () => this.takeInSteps(this.#takeLong(frame))),
    );
  }

  push(bytes: Uint8Array, start: number, end: number): void {
    const message = this.#reader.push(bytes, start, end);
    if (message !== undefined) this.#taker.lose(message);
    else if (this.#isBehind) this.#pace();
  }

  /** Call at the end of input. Handles all buffered frames now, since they cannot be resent. */
  end(): void {
    this.#isEnding = true;
    this.#attempt(() => this.#reader.resume());
  }

  /** Applies the rest of a long frame now. */
  finish(): void {
    this.#attempt(() => this.#continue(Infinity));
  }

  /** Call when the reason for a wait has ended, before another can begin. */
  wake(): void {
    if (this.#isWorkWaiting && this.#work !== undefined) this.#proceed();
  }

  /**
   * Handles the current frame, if need be over several turns, and no other until it is done.
   *
   * @param isCopy whether the work has its own copy of the frame
   */
  takeInSteps(work: FrameWork, isCopy = false): string | undefined {
    const message = this.#continue(isCopy ? SHORT_FRAME_US : FIRST_SLICE_US, work);
    if (this.#work === undefined) return message;
    // A frame that fits the transport's buffer is not long.
    return isCopy || this.#reader.giveAway() ? undefined : this.#continue(Infinity);
  }

  *#takeLong(frame: Frame): FrameWork {
    this.#longBytes = frame.length;
    const message = (yield* frame.checksInSteps()) ? yield* this.#taker.takeLong(frame) : CORRUPT;
    this.#longBytes = 0;
    return message;
  }

  #continue(sliceUs: number, work = this.#work): string | undefined {
    const { clock } = this.#runtime;
    const untilUs = clock.monotonicUs() + sliceUs;
    // The work itself may cause a call of `finish`.
    this.#work = undefined;
    for (let next = work?.next(); next !== undefined; next = work?.next()) {
      if (next.done === true) return next.value;
      this.#isWorkWaiting = next.value === 'waiting';
      this.#taker.frameContinues(this.#longBytes, sliceUs === Infinity);
      if (sliceUs !== Infinity) {
        if (this.#isWorkWaiting || clock.monotonicUs() >= untilUs) break;
      } else if (this.#isWorkWaiting) this.#taker.endWait();
    }
    this.#work = work;
    return undefined;
  }

  /** Handles frames outside the connection's callback. */
  #attempt(take: () => string | undefined): void {
    try {
      const message = take();
      if (message !== undefined) this.#taker.lose(message);
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      this.#taker.fail(error);
    }
  }

  #take(frame: Frame): string | undefined {
    const isSync = frame.name === 'ITEMS';
    if (!isSync && (this.#untimedBytes += Math.max(frame.length, FRAME_BYTES_MIN)) <= UNTIMED_BYTES)
      return this.#taker.take(frame);
    return this.#timed(isSync, () => this.#taker.take(frame));
  }

  #timed(isSync: boolean, take: () => string | undefined): string | undefined {
    const { clock, timers } = this.#runtime;
    if (this.#spentUs === undefined) timers.defer(this.#endTurn);
    const spentUs = (this.#spentUs ??= 0);
    const beganAtUs = clock.monotonicUs();
    const message = take();
    const tookUs = clock.monotonicUs() - beganAtUs;
    this.#spentUs = spentUs + (isSync ? Math.max(SYNC_US_MIN, tookUs * SYNC_WEIGHT) : tookUs);
    return message;
  }

  #hasEnough(): boolean {
    if (this.#isEnding) this.finish();
    else this.#isBehind ||= this.#work !== undefined || (this.#spentUs ?? 0) >= TURN_US;
    return (this.#isBehind && !this.#isEnding) || !this.#taker.isOpen();
  }

  readonly #endTurn = (): void => {
    this.#spentUs = undefined;
    this.#untimedBytes = 0;
    if (this.#isBehind) this.#pace();
  };

  /** Continues the current frame, and then with the buffered ones. */
  #proceed(): void {
    this.#isBehind = false;
    this.#attempt(() => this.#continue(SLICE_US) ?? this.#reader.resume());
    this.#pace();
  }

  /** Pauses the connection while frames are behind, and proceeds after the turn that they have used. */
  #pace(): void {
    const { timers } = this.#runtime;
    const isWaiting = this.#isWorkWaiting && this.#work !== undefined;
    const mayRead = !this.#isBehind || (isWaiting && this.#reader.bytesBuffered < READ_AHEAD_BYTES);
    if (mayRead) this.#connection.resume();
    else this.#connection.pause();
    if (!this.#isBehind || this.#willProceed || this.#spentUs !== undefined) return;
    this.#willProceed = true;
    if (isWaiting) timers.after(WAIT_MS, this.#proceedLater);
    else timers.defer(this.#proceedLater);
  }

  readonly #proceedLater = (): void => {
    this.#willProceed = false;
    this.#proceed();
  };
}
