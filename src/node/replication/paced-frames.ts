/**
 * Processes a connection's frames, but spends only about half a millisecond per event loop turn on
 * full sync records, so that clients are served in between. The connection is paused meanwhile.
 * Stream frames are not paced: a replica on a busy machine would never catch up.
 */
import { isRecoverable, type Connection, type Runtime } from '../../base/runtime/index.ts';
import { FRAME_BYTES_MAX, FrameReader, type Frame } from './frames.ts';

/** No further frame is started once full sync frames have taken this long. */
const TURN_US = 500;
/** The limit if the clock stands still, as in the simulator. */
const FRAMES_A_TURN = 64;

export interface FrameReceiver {
  /** Whether the connection's frames are still wanted. */
  isOpen(): boolean;
  /** Returns an error message if the frame is invalid. */
  take(frame: Frame): string | undefined;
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
  /** Whether the remaining frames wait for the next turn. */
  #isWaiting = false;
  #isEnding = false;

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
    );
  }

  push(bytes: Uint8Array, start: number, end: number): void {
    this.#after(this.#reader.push(bytes, start, end));
  }

  /** Call at the end of input. Handles all buffered frames now, since they cannot be resent. */
  end(): void {
    this.#isEnding = true;
    const message = this.#taker.isOpen() ? this.#takeRest() : undefined;
    if (message !== undefined) this.#taker.lose(message);
  }

  #takeRest(): string | undefined {
    try {
      return this.#reader.resume();
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      this.#taker.fail(error);
      return error.message;
    }
  }

  #take(frame: Frame): string | undefined {
    if (frame.name !== 'ITEMS') return this.#taker.take(frame);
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
    if (this.#isEnding || !this.#isCounting) return false;
    if (this.#copyingUs < TURN_US && this.#copyFrames < FRAMES_A_TURN) return false;
    this.#isWaiting = true;
    return true;
  }

  #after(message: string | undefined): void {
    if (message !== undefined) this.#taker.lose(message);
    else if (this.#isWaiting) this.#connection.pause();
  }

  readonly #endTurn = (): void => {
    this.#isCounting = false;
    if (this.#isWaiting) this.#runtime.timers.defer(this.#resume);
  };

  readonly #resume = (): void => {
    if (!this.#taker.isOpen()) return;
    this.#isWaiting = false;
    this.#after(this.#takeRest());
    if (!this.#isWaiting) this.#connection.resume();
  };
}
