/**
 * Schedules background work, such as expiry and compaction: ten rounds a second, in turns of about
 * half a millisecond, with clients served in between. While there is a backlog of records to free,
 * turns run more often and use up to a third of the time.
 *
 * When the node is saturated, a round has one turn, and freeing uses a tenth of the time. When it
 * is idle and nothing expires soon, there is one round a second, until `wake` is called.
 */
import {
  TURN_BYTES,
  type Engine,
  type HousekeepingState,
  type RemovalReason,
} from '../engine/index.ts';
import type { Runtime, Timer } from '../base/runtime/index.ts';
import type { LatencyMonitor } from './observability/latency-monitor.ts';

const ROUND_MS = 100;
/** Rates and reports need a round each second. */
const SLEEP_ROUNDS = 10;
/** Rounds without work before it sleeps. */
const QUIET_ROUNDS = 3;
/** The pause between turns when there is no backlog. */
const TURN_MS = 3;
const TURNS_A_ROUND = Math.floor(ROUND_MS / TURN_MS);
/** A turn checks the clock after this much work, whose duration is unpredictable. */
const STEP_BYTES = 4096;
/** No step starts after this long. */
const TURN_US = 500;
/** The turn limit while a node preallocates memory. It has no shards yet, so no client waits. */
const TURN_US_READYING = 3000;
/** The work limit of a turn while there is a backlog. */
const TURN_BYTES_BEHIND = 4 * TURN_BYTES;
/** The pause after a backlog turn: a multiple of its duration, with a minimum. */
const REST = { times: 2, minMs: 1 } as const;
const REST_OVERLOADED = { times: 9, minMs: 5 } as const;
const US_PER_MS = 1000;

export interface HousekeepingHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly engine: Engine;
  readonly latency: Pick<LatencyMonitor, 'add'>;
  readonly turn: { readonly isOverloaded: boolean };
  beginBatch(): void;
}

export class NodeHousekeeping {
  readonly #node: HousekeepingHost;
  readonly #eachRound: (rounds: number) => number;
  #timer: Timer | undefined;
  #turnsLeft = 0;
  #quietRounds = 0;
  /** The length of the next sleep, or of the current one. */
  #sleepRounds = SLEEP_ROUNDS;
  /** Undefined while it is awake. */
  #sleptAtUs: number | undefined;
  #expired = 0;
  #evicted = 0;

  /**
   * @param eachRound other work to do ten times a second. It is given the number of rounds since
   *   its last call, and returns how many milliseconds it can wait for the next.
   */
  constructor(node: HousekeepingHost, eachRound: (rounds: number) => number) {
    this.#node = node;
    this.#eachRound = eachRound;
  }

  start(): void {
    this.#schedule(ROUND_MS);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#sleptAtUs = undefined;
  }

  /** Must be called when anything happens that may lead to work. */
  wake(): void {
    this.#quietRounds = 0;
    if (this.#sleptAtUs !== undefined) this.#endSleep(this.#sleptAtUs);
  }

  #endSleep(sleptAtUs: number): void {
    const sleptMs = (this.#node.runtime.clock.monotonicUs() - sleptAtUs) / US_PER_MS;
    const rounds = Math.min(this.#sleepRounds, Math.floor(sleptMs / ROUND_MS) + 1);
    this.stop();
    this.#schedule(Math.max(0, rounds * ROUND_MS - sleptMs), rounds);
  }

  /** Must be called for each expired or evicted record. */
  removed(reason: RemovalReason): void {
    this.wake();
    if (reason === 'evicted') this.#evicted++;
    else this.#expired++;
  }

  #schedule(delayMs: number, rounds = 1): void {
    const { clock, timers } = this.#node.runtime;
    this.#timer = timers.after(delayMs, () => {
      this.#sleptAtUs = undefined;
      const quietRounds = this.#quietRounds;
      this.#node.beginBatch();
      if (this.#turnsLeft === 0) {
        // Its own batch is no sign of work.
        this.#quietRounds = quietRounds + 1;
        this.#sleepRounds = Math.min(SLEEP_ROUNDS, Math.ceil(this.#eachRound(rounds) / ROUND_MS));
        this.#turnsLeft = TURNS_A_ROUND;
      }
      const restMs = this.#turn();
      if (this.#maySleep()) {
        this.#sleptAtUs = clock.monotonicUs();
        this.#schedule(this.#sleepRounds * ROUND_MS, this.#sleepRounds);
      } else this.#schedule(restMs);
    });
  }

  #maySleep(): boolean {
    if (this.#quietRounds < QUIET_ROUNDS || this.#sleepRounds < 2) return false;
    const { arena, nowMs } = this.#node.engine;
    const { earliestMs, fields } = arena.deadlines;
    return Math.min(earliestMs, fields?.earliestMs ?? Infinity) > nowMs + SLEEP_ROUNDS * ROUND_MS;
  }

  /** Returns the delay until the next turn. */
  #turn(): number {
    const { engine, runtime, latency, turn } = this.#node;
    engine.isOverloaded = turn.isOverloaded;
    this.#expired = 0;
    this.#evicted = 0;
    const startUs = runtime.clock.monotonicUs();
    const turnUs = engine.readyMemory.aheadBytes > 0 ? TURN_US_READYING : TURN_US;
    let state: HousekeepingState;
    let tookUs: number;
    let bytes = 0;
    do {
      state = engine.maintain(STEP_BYTES);
      tookUs = runtime.clock.monotonicUs() - startUs;
      bytes += STEP_BYTES;
    } while (
      state !== 'done' &&
      tookUs < turnUs &&
      bytes < (state === 'behind' ? TURN_BYTES_BEHIND : TURN_BYTES)
    );
    if (this.#expired > 0) latency.add('expire-cycle', tookUs);
    if (this.#evicted > 0) latency.add('eviction-cycle', tookUs);
    this.#turnsLeft--;
    if (state !== 'done') this.#quietRounds = 0;
    // The pause is capped, because `tookUs` includes any time that the process was suspended.
    const rest = engine.isOverloaded ? REST_OVERLOADED : REST;
    const owedMs = Math.min(ROUND_MS, Math.round((rest.times * tookUs) / US_PER_MS));
    if (state === 'behind') return Math.max(rest.minMs, owedMs);
    if (state === 'more' && !engine.isOverloaded) return TURN_MS;
    const restMs = (this.#turnsLeft + 1) * TURN_MS;
    this.#turnsLeft = 0;
    return restMs;
  }
}
