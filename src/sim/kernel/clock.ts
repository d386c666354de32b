/**
 * The clock of one process. It has its own origin and rate, and its wall time may jump. While the
 * machine is suspended the monotonic clock stops, and the wall clock may or may not keep running.
 * Rates are integer parts per million, so that local times are exact on every machine.
 */
import { invariant, type Clock } from '../../base/runtime/index.ts';
import type { EventQueue } from './event-queue.ts';

const MILLION = 1_000_000;

export interface ClockSettings {
  /** Local time when virtual time begins. */
  readonly offsetUs: number;
  /** Rate relative to virtual time, in parts per million; negative is slower. */
  readonly driftPpm: number;
  /** Unix time when virtual time begins. */
  readonly wallUs: number;
}

/** A suspension that the machine cannot detect, because its wall clock does not show it either. */
export interface Lapse {
  readonly fromUs: number;
  readonly untilUs: number;
}

export class SimClock implements Clock {
  /** Completed lapses. */
  readonly lapses: Lapse[] = [];
  /** Time spent so far in the current callback; the process is this far ahead of virtual time. */
  aheadUs = 0;
  /** Total virtual time of completed suspensions. */
  stoodStillUs = 0;
  readonly #queue: EventQueue;
  /**
   * The latest virtual time that a callback has seen. Suspensions and rate changes begin after it.
   */
  #observedUntilUs = 0;
  #sinceUs = 0;
  #baseUs: number;
  #driftPpm: number;
  #wallAheadUs: number;
  /** Total length of the completed suspensions that the machine can detect. */
  #sleptUs = 0;
  readonly #sleeps: Array<{ readonly fromUs: number; readonly untilUs: number }> = [];
  /** Set while the machine is suspended. */
  #sleep: { readonly sinceUs: number; readonly wallRuns: boolean } | undefined;

  /** Whether the wall clock was set back during the current suspension, which hides it. */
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

  /** Ends the current callback, and returns the time that it took. */
  endWork(): number {
    const { aheadUs } = this;
    this.aheadUs = 0;
    if (aheadUs > 0) this.#observedUntilUs = this.#queue.nowUs + aheadUs;
    return aheadUs;
  }

  /** Suspends the machine, after any long callback in progress has ended. */
  stop(wallRuns: boolean): void {
    invariant(this.#sleep === undefined, 'the clock is already stopped');
    this.#sleep = { sinceUs: Math.max(this.#queue.nowUs, this.#observedUntilUs), wallRuns };
  }

  /** Resumes the machine. Does nothing if it is not suspended. */
  proceed(): void {
    if (this.#sleep === undefined) return;
    const { sinceUs, wallRuns } = this.#sleep;
    const untilUs = this.#queue.nowUs;
    // The whole suspension fell within a long callback.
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
   * Whether a lapse ended less than `forUs` before `atUs`. If so, an interval of `forUs` measured
   * on this clock may already have ended in real time.
   */
  wasCoverageLost(atUs: number, forUs: number): boolean {
    return this.lapses.some(({ untilUs }) => atUs >= untilUs && atUs < untilUs + forUs);
  }

  /** @deprecated Use `proceed`. */
  goOn(): void {
    this.proceed();
  }

  /** @deprecated Use `wasCoverageLost`. */
  wasMisled(atUs: number, forUs: number): boolean {
    return this.wasCoverageLost(atUs, forUs);
  }

  /** Whether a lapse overlaps the interval. */
  hasMissed(fromUs: number, toUs: number): boolean {
    return this.lapses.some((lapse) => lapse.fromUs < toUs && lapse.untilUs > fromUs);
  }

  /** The approximate virtual time at which this clock read `localUs` less, allowing for sleeps. */
  timeBefore(localUs: number): number {
    let atUs = this.#queue.nowUs - localUs;
    for (const { fromUs, untilUs } of this.#sleeps.toReversed()) {
      if (untilUs > atUs) atUs -= untilUs - fromUs;
    }
    return atUs;
  }

  /** The length of the current suspension so far. */
  #asleepUs(): number {
    return this.#sleep === undefined ? 0 : Math.max(0, this.#queue.nowUs - this.#sleep.sinceUs);
  }

  #sleptWallUs(): number {
    return this.#sleep?.wallRuns === true ? this.#asleepUs() : 0;
  }

  setDrift(driftPpm: number): void {
    const sinceUs = this.#sleep?.sinceUs ?? Math.max(this.#queue.nowUs, this.#observedUntilUs);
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
    invariant(
      Number.isSafeInteger(localUs) && localUs >= 0,
      'the delay is not a non-negative integer',
    );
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
