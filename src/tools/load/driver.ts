/**
 * Drives one server from one thread: holds the connections, runs orders on them, and tallies.
 *
 * In a closed-loop run (the default), each connection sends a full pipeline and waits for all of
 * its replies before sending more. Latency is measured from the send, and a stalled server simply
 * gets fewer requests. An open-loop run sends on a fixed schedule. Latency is measured from when a
 * request was due, so a stall counts against every request that it delays.
 */
import { SKIMMED_ERROR, SKIMMED_NULL, type ReplySkimmer } from '../../base/resp/index.ts';
import { OutputBuffer, type Timer } from '../../base/runtime/index.ts';
import { Lane, type LaneOwner, type LoadRuntime, type Target } from './lane.ts';
import type { Source } from './source.ts';
import { type Tally, createTally, recordError, recordLatency } from './tally.ts';

export interface Order {
  readonly source: Source;
  /** The most requests in flight per connection, up to the driver's depth. */
  readonly pipeline: number;
  /** The most requests to send; `Infinity` for a run limited by time. */
  readonly requests: number;
  /** No request is sent after this; `Infinity` for a run limited by requests. */
  readonly durationMs: number;
  /** The rate of an open-loop run; undefined for a closed loop. */
  readonly ratePerSecond: number | undefined;
  /** The run is aborted after this long without any reply. */
  readonly stallMs: number;
}

const CONNECTING_MAX = 64;
const RECONNECT_MS = 100;
/** Watchdog checks per `stallMs`. */
const CHECKS_A_STALL = 10;
/** Spin for a request due this soon, since timers have only 1 ms resolution. */
const SPIN_US = 2_000;

interface Run {
  readonly order: Order;
  readonly tally: Tally;
  readonly startedUs: number;
  readonly done: (tally: Tally) => void;
  end: Timer | undefined;
  watch: Timer | undefined;
  /** Open loop: the timer for the next request. */
  pump: Timer | undefined;
  isSpinning: boolean;
  /** Requests that are still to be sent. */
  left: number;
  lastReplyUs: number;
  /** Open loop: requests sent so far, which determines when the next is due. */
  sent: number;
}

export class Driver implements LaneOwner {
  readonly #runtime: LoadRuntime;
  readonly #lanes: Lane[];
  readonly #output = new OutputBuffer();
  #opening: ((error: Error | undefined) => void) | undefined;
  #openCount = 0;
  #isClosed = false;
  #run: Run | undefined;
  #inFlight = 0;
  #nextLane = 0;

  constructor(runtime: LoadRuntime, target: Target, shape: { connections: number; depth: number }) {
    this.#runtime = runtime;
    this.#lanes = Array.from(
      { length: shape.connections },
      () => new Lane(runtime, target, shape.depth, this),
    );
  }

  /** Opens all connections. `done` gets the first error, after which the driver is unusable. */
  open(done: (error: Error | undefined) => void): void {
    this.#opening = done;
    for (const lane of this.#lanes.slice(0, CONNECTING_MAX)) lane.connect();
  }

  /** One at a time, after `open`. */
  run(order: Order, done: (tally: Tally) => void): void {
    const nowUs = this.#runtime.clock.monotonicUs();
    const run: Run = {
      order,
      tally: createTally(),
      startedUs: nowUs,
      done,
      end: undefined,
      watch: undefined,
      pump: undefined,
      isSpinning: false,
      left: order.requests,
      lastReplyUs: nowUs,
      sent: 0,
    };
    this.#run = run;
    if (order.durationMs !== Infinity) {
      run.end = this.#runtime.timers.after(order.durationMs, () => this.#stop(run));
    }
    this.#watch(run);
    for (const lane of this.#lanes) lane.connect();
    if (order.ratePerSecond === undefined) for (const lane of this.#lanes) this.#refill(run, lane);
    else this.#pump(run);
    // With few requests, this thread's share may be zero.
    if (run.left === 0 && this.#inFlight === 0) {
      this.#runtime.timers.defer(() => this.#finish(run));
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const lane of this.#lanes) lane.drop();
  }

  onOpen(lane: Lane): void {
    if (this.#opening !== undefined) {
      this.#openCount++;
      const next = this.#openCount + CONNECTING_MAX - 1;
      if (next < this.#lanes.length) this.#lanes[next].connect();
      if (this.#openCount === this.#lanes.length) this.#endOpening(undefined);
    } else {
      this.onReplies(lane);
    }
  }

  onReply(isRead: boolean, latencyUs: number, reply: ReplySkimmer): void {
    this.#inFlight--;
    const tally = this.#run?.tally;
    if (tally === undefined) return;
    if (reply.kind === SKIMMED_ERROR) {
      recordError(tally, reply.errorText);
      return;
    }
    tally.answered++;
    if (isRead) {
      if (reply.kind === SKIMMED_NULL) tally.misses++;
      else tally.hits++;
    }
    recordLatency(tally, isRead, latencyUs);
  }

  onReplies(lane: Lane): void {
    const run = this.#run;
    if (run === undefined) return;
    run.lastReplyUs = this.#runtime.clock.monotonicUs();
    if (run.order.ratePerSecond === undefined) this.#refill(run, lane);
    else this.#pump(run);
    if (run.left === 0 && this.#inFlight === 0) this.#finish(run);
  }

  onDown(lane: Lane, error: Error, inFlight: number): void {
    this.#inFlight -= inFlight;
    if (this.#opening !== undefined) {
      this.#endOpening(error);
      return;
    }
    const run = this.#run;
    if (run === undefined || this.#isClosed) return;
    run.tally.lost += inFlight;
    if (run.left === 0 && this.#inFlight === 0) {
      this.#finish(run);
      return;
    }
    this.#runtime.timers.after(RECONNECT_MS, () => {
      if (this.#run === run) lane.connect();
    });
  }

  #endOpening(error: Error | undefined): void {
    const done = this.#opening;
    this.#opening = undefined;
    if (error !== undefined) this.close();
    done?.(error);
  }

  /** Closed loop: sends the next batch once the previous one is fully answered. */
  #refill(run: Run, lane: Lane): void {
    if (lane.inFlight > 0 || !lane.isOpen) return;
    const count = Math.min(run.order.pipeline, run.left);
    if (count === 0) return;
    this.#send(run, lane, count, this.#runtime.clock.monotonicUs(), 0);
  }

  /** Open loop: sends the requests that are due, and schedules the next call. */
  #pump(run: Run): void {
    const { pipeline, ratePerSecond = 1 } = run.order;
    const intervalUs = 1_000_000 / ratePerSecond;
    while (run.left > 0) {
      const dueUs = run.startedUs + run.sent * intervalUs;
      const lateUs = this.#runtime.clock.monotonicUs() - dueUs;
      if (lateUs < 0) {
        this.#pumpLater(run, -lateUs);
        return;
      }
      const lane = this.#nextFreeLane(pipeline);
      // All pipelines are full. The next reply calls this again.
      if (lane === undefined) return;
      const due = Math.floor(lateUs / intervalUs) + 1;
      const count = Math.min(due, pipeline - lane.inFlight, run.left);
      this.#send(run, lane, count, dueUs, intervalUs);
    }
  }

  #pumpLater(run: Run, waitUs: number): void {
    run.pump?.cancel();
    run.pump = undefined;
    if (waitUs > SPIN_US) {
      run.pump = this.#runtime.timers.after((waitUs - SPIN_US) / 1000, () => this.#pump(run));
    } else if (!run.isSpinning) {
      run.isSpinning = true;
      this.#runtime.timers.defer(() => {
        run.isSpinning = false;
        if (this.#run === run) this.#pump(run);
      });
    }
  }

  /** Round-robin, so that all connections share the load. */
  #nextFreeLane(pipeline: number): Lane | undefined {
    const lanes = this.#lanes;
    for (let tried = 0; tried < lanes.length; tried++) {
      const lane = lanes[this.#nextLane];
      this.#nextLane = this.#nextLane + 1 === lanes.length ? 0 : this.#nextLane + 1;
      if (lane.isOpen && lane.inFlight < pipeline) return lane;
    }
    return undefined;
  }

  /** @param gapUs the interval between the requests' due times */
  #send(run: Run, lane: Lane, count: number, sinceUs: number, gapUs: number): void {
    const { source } = run.order;
    const output = this.#output;
    for (let index = 0; index < count; index++) {
      lane.note(sinceUs + index * gapUs, source.append(output));
    }
    run.left -= count;
    run.sent += count;
    this.#inFlight += count;
    lane.send(output);
  }

  /** Time is up: nothing more is sent. */
  #stop(run: Run): void {
    this.#countUnsent(run);
    run.left = 0;
    if (this.#inFlight === 0) this.#finish(run);
  }

  #countUnsent(run: Run): void {
    const { source, ratePerSecond } = run.order;
    if (ratePerSecond === undefined) return;
    const nowUs = this.#runtime.clock.monotonicUs();
    const dueBy = Math.floor(((nowUs - run.startedUs) * ratePerSecond) / 1_000_000) + 1;
    run.tally.unsent = Math.max(0, Math.min(dueBy - run.sent, run.left));
    for (let index = 0; index < run.tally.unsent; index++) {
      const dueUs = run.startedUs + ((run.sent + index) * 1_000_000) / ratePerSecond;
      recordLatency(run.tally, source.append(this.#output), nowUs - dueUs);
      this.#output.clear();
    }
  }

  /** Aborts the run if the server stops replying. */
  #watch(run: Run): void {
    const { stallMs } = run.order;
    const isWaiting = this.#inFlight > 0 || !this.#lanes.some((lane) => lane.isOpen);
    const silentUs = this.#runtime.clock.monotonicUs() - run.lastReplyUs;
    if (isWaiting && silentUs > stallMs * 1000) {
      run.tally.unanswered = this.#inFlight;
      for (const lane of this.#lanes) lane.drop();
      this.#inFlight = 0;
      this.#finish(run);
    } else {
      run.watch = this.#runtime.timers.after(stallMs / CHECKS_A_STALL, () => this.#watch(run));
    }
  }

  #finish(run: Run): void {
    if (this.#run !== run) return;
    this.#run = undefined;
    run.end?.cancel();
    run.watch?.cancel();
    run.pump?.cancel();
    run.tally.elapsedUs = Math.max(this.#runtime.clock.monotonicUs() - run.startedUs, 1);
    run.done(run.tally);
  }
}
