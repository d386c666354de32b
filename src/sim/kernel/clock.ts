/**
 * A process' own clock: it runs at its own rate from its own zero, and its wall time may step. While
 * the machine sleeps it stands still, and its wall time runs on or not.
 * Rates are whole parts per million, so that local times are exact on every machine.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { Clock } from '../../base/runtime/index.ts';
import type { EventQueue } from './event-queue.ts';

const MILLION = 1_000_000;

export interface ClockSettings {
  /** Local time when virtual time begins. */
  readonly offsetUs: number;
  /** How much faster than virtual time it runs, in parts per million; negative: slower. */
  readonly driftPpm: number;
  /** Wall time when virtual time begins, since 1970. */
  readonly wallUs: number;
}

/** A time in which a machine's clocks both stood still, so that it does not know of it. */
export interface Lapse {
  readonly fromUs: number;
  readonly untilUs: number;
}

export class SimClock implements Clock {
  /** All that are over. */
  readonly lapses: Lapse[] = [];
  /** What the callback under way has taken so far: its process is so far ahead of all others. */
  aheadUs = 0;
  /** Virtual time in which it has stood still. */
  stoodStillUs = 0;
  readonly #queue: EventQueue;
  /** Until when a callback has been told the time: no sleep and no new rate takes that back. */
  #toldUntilUs = 0;
  #sinceUs = 0;
  #baseUs: number;
  #driftPpm: number;
  #wallAheadUs: number;
  /** Of the sleeps that are over, those that the machine knows of. */
  #sleptUs = 0;
  readonly #sleeps: Array<{ readonly fromUs: number; readonly untilUs: number }> = [];
  /** While the machine sleeps. */
  #sleep: { readonly sinceUs: number; readonly wallRuns: boolean } | undefined;

  /** Whether the wall clock was set back while the machine slept: then it does not show the sleep. */
  #wasSetBack = false;

  constructor(queue: EventQueue, settings: ClockSettings) {
    this.#queue = queue;
    this.#baseUs = settings.offsetUs;
    this.#driftPpm = settings.driftPpm;
    this.#wallAheadUs = settings.wallUs - settings.offsetUs;
  }

  monotonicUs(): number {
    return this.#localAt(this.#queue.nowUs - this.#asleepUs() + this.aheadUs);
  }

  wallUs(): number {
    return this.monotonicUs() + this.#wallAheadUs + this.#sleptWallUs();
  }

  sleptUs(): number {
    return this.#sleptUs + this.#sleptWallUs();
  }

  /** The callback under way is over: says what it has taken. */
  endWork(): number {
    const { aheadUs } = this;
    this.aheadUs = 0;
    if (aheadUs > 0) this.#toldUntilUs = this.#queue.nowUs + aheadUs;
    return aheadUs;
  }

  /** The machine falls asleep: once a callback that takes its time is over. */
  stop(wallRuns: boolean): void {
    invariant(this.#sleep === undefined, 'a clock that stands still is not stopped');
    this.#sleep = { sinceUs: Math.max(this.#queue.nowUs, this.#toldUntilUs), wallRuns };
  }

  /** It wakes; harmless where it has not slept. */
  goOn(): void {
    if (this.#sleep === undefined) return;
    const { sinceUs, wallRuns } = this.#sleep;
    const untilUs = this.#queue.nowUs;
    // All of the sleep was within a long callback.
    if (sinceUs > untilUs) {
      this.#sleep = undefined;
      this.#wasSetBack = false;
      return;
    }
    const nowUs = this.monotonicUs();
    this.#wallAheadUs += this.#sleptWallUs();
    this.#sleptUs += this.#sleptWallUs();
    this.#sleep = undefined;
    this.#baseUs = nowUs;
    this.#sinceUs = untilUs;
    this.stoodStillUs += untilUs - sinceUs;
    this.#sleeps.push({ fromUs: sinceUs, untilUs });
    if (!wallRuns || this.#wasSetBack) this.lapses.push({ fromUs: sinceUs, untilUs });
    this.#wasSetBack = false;
  }

  /**
   * Whether it has missed a time that ended less than `forUs` before `atUs`: what was to last for
   * `forUs` by this clock may have been over in truth.
   */
  wasMisled(atUs: number, forUs: number): boolean {
    return this.lapses.some(({ untilUs }) => atUs >= untilUs && atUs < untilUs + forUs);
  }

  /** Whether it has stood still at any time between the two. */
  hasMissed(fromUs: number, toUs: number): boolean {
    return this.lapses.some((lapse) => lapse.fromUs < toUs && lapse.untilUs > fromUs);
  }

  /** The virtual time at which it showed about so much less: longer ago by what it has slept since. */
  timeBefore(localUs: number): number {
    let atUs = this.#queue.nowUs - localUs;
    for (const { fromUs, untilUs } of this.#sleeps.toReversed()) {
      if (untilUs > atUs) atUs -= untilUs - fromUs;
    }
    return atUs;
  }

  /** For how long it has stood still in the sleep under way. */
  #asleepUs(): number {
    return this.#sleep === undefined ? 0 : Math.max(0, this.#queue.nowUs - this.#sleep.sinceUs);
  }

  #sleptWallUs(): number {
    return this.#sleep?.wallRuns === true ? this.#asleepUs() : 0;
  }

  setDrift(driftPpm: number): void {
    const sinceUs = this.#sleep?.sinceUs ?? Math.max(this.#queue.nowUs, this.#toldUntilUs);
    this.#baseUs = this.#localAt(sinceUs);
    this.#sinceUs = sinceUs;
    this.#driftPpm = driftPpm;
  }

  stepWall(byUs: number): void {
    this.#wallAheadUs += byUs;
    if (byUs < 0 && this.#sleep !== undefined) this.#wasSetBack = true;
  }

  /** Virtual time until this clock has advanced by at least `localUs`. */
  virtualDelayUs(localUs: number): number {
    invariant(Number.isSafeInteger(localUs) && localUs >= 0, 'a delay is a whole number of µs');
    if (this.#driftPpm === 0) return localUs;
    const now = this.#queue.nowUs;
    const goal = this.#localAt(now) + localUs;
    let delay = Math.max(0, Math.floor((localUs * MILLION) / (MILLION + this.#driftPpm)) - 1);
    while (this.#localAt(now + delay) < goal) delay += 1;
    return delay;
  }

  #localAt(virtualUs: number): number {
    const elapsed = virtualUs - this.#sinceUs;
    return this.#baseUs + elapsed + Math.floor((elapsed * this.#driftPpm) / MILLION);
  }
}
