/**
 * The CPU time of one transaction, including its scripts, or of one script. Time in which the
 * process had no CPU does not count.
 *
 * Before its first write it may take `script-timeout`: stopping it then changes nothing. After that
 * only `script-hard-timeout` stops it. A tenant's own timeouts replace the node's.
 *
 * Reading the CPU time costs more than running a small script. So it is read at most once a
 * millisecond, and during a run only when the clock says that the limit may have been reached.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { ScriptLimits } from '../../model/index.ts';
import type { NodeSettings } from '../settings.ts';

const READ_AGAIN_US = 1000;
const US_PER_MS = 1000;
/** How long work runs before it is suspended. */
const SLICE_US = 2000;
/** The limit of a slice if the clock stands still, as in the simulator. */
const FROZEN_STEPS_MAX = 64;
/** One start for each of a tenant's Lua machines. A transaction can cause any number of them. */
const EXEMPTIONS_MAX = 2;

export interface TimeBudgetHost {
  readonly runtime: Pick<Runtime, 'clock' | 'processor'>;
  readonly requestSettings: Pick<NodeSettings, 'scriptMsMax' | 'scriptHardMsMax'>;
  /** The timeouts of the tenant whose request is executing. */
  readonly scriptLimits: ScriptLimits | undefined;
  /** Counts changes of keys. */
  readonly changes: number;
  /** Undefined: the node is standalone. */
  readonly cluster?: { atomicContinues(nowUs: number, limitMs: number): void } | undefined;
}

export class TimeBudget {
  /** The monotonic time of the last check. */
  checkedAtUs = 0;
  readonly #node: TimeBudgetHost;
  /** The last reading of the CPU time, and when it was taken. */
  #usedUs = 0;
  #readAtUs = -Infinity;
  /** The CPU time at the start, or a little more. */
  #startUsedUs = 0;
  #sliceStartUs = 0;
  /** The node's count of changes at the start, less the other effects. */
  #changesAtStart = 0;
  #frozenSteps = 0;
  #exemptions = 0;
  #limits: ScriptLimits | undefined;
  /** The first limit that was exceeded. A write that it stopped may have changed nothing. */
  #exceeded: string | undefined;

  constructor(node: TimeBudgetHost) {
    this.#node = node;
  }

  begin(nowUs = this.#node.runtime.clock.monotonicUs()): void {
    this.#limits = this.#node.scriptLimits;
    this.#exceeded = undefined;
    this.restartTime(nowUs);
    this.#changesAtStart = this.#node.changes;
    this.#frozenSteps = this.#exemptions = 0;
    this.#sliceStartUs = this.checkedAtUs = nowUs;
  }

  /** Counts the start of a Lua machine toward the slice, but toward no limit. */
  exempt(us: number, wasBeforeBegin: boolean): void {
    if (wasBeforeBegin) this.#sliceStartUs -= us;
    else if (this.#exemptions++ < EXEMPTIONS_MAX) this.#startUsedUs += us;
  }

  /** The duration of the current slice, as of the last check. */
  get sliceUs(): number {
    return this.checkedAtUs - this.#sliceStartUs;
  }

  get isSliceOver(): boolean {
    return this.sliceUs >= SLICE_US || this.#frozenSteps >= FROZEN_STEPS_MAX;
  }

  /** Updates `isSliceOver` after a step, and tells the meta leader if the node is busy for long. */
  countStep(): void {
    const { runtime, cluster, requestSettings } = this.#node;
    const nowUs = runtime.clock.monotonicUs();
    if (nowUs === this.#sliceStartUs) this.#frozenSteps++;
    this.checkedAtUs = nowUs;
    cluster?.atomicContinues(nowUs, requestSettings.scriptHardMsMax);
  }

  /** Until `resume`, the starting points are relative to the counters. */
  pause(): void {
    this.#read(this.#node.runtime.clock.monotonicUs());
    this.#startUsedUs -= this.#usedUs;
    this.#changesAtStart -= this.#node.changes;
  }

  resume(): void {
    this.#sliceStartUs = this.checkedAtUs = this.#node.runtime.clock.monotonicUs();
    this.#frozenSteps = 0;
    this.#read(this.checkedAtUs);
    this.#startUsedUs += this.#usedUs;
    this.#changesAtStart += this.#node.changes;
  }

  /** The time so far does not count toward its limits. */
  restartTime(nowUs = this.#node.runtime.clock.monotonicUs()): void {
    if (nowUs - this.#readAtUs > READ_AGAIN_US) this.#read(nowUs);
    this.#startUsedUs = this.#usedUs + (nowUs - this.#readAtUs);
  }

  /** The number of its changes and other effects. */
  get effects(): number {
    return this.#node.changes - this.#changesAtStart;
  }

  get hasWritten(): boolean {
    return this.effects > 0;
  }

  /** Records an effect that counts as a write but changes no key, such as `PUBLISH`. */
  noteEffect(): void {
    this.#changesAtStart--;
  }

  /**
   * The limit that was exceeded, for an error reply; undefined while there is time left.
   *
   * @param isWriting whether a write command is in progress
   */
  exceeded(isWriting = false): string | undefined {
    const settings = this.#node.requestSettings;
    const ownHardMs = this.#limits?.scriptHardTimeoutMs;
    const scriptHardMsMax = ownHardMs ?? settings.scriptHardMsMax;
    const scriptMsMax =
      this.#limits?.scriptTimeoutMs ?? Math.min(settings.scriptMsMax, ownHardMs ?? Infinity);
    const isHard = (isWriting || this.hasWritten) && scriptHardMsMax > scriptMsMax;
    const limitMs = isHard ? scriptHardMsMax : scriptMsMax;
    if (!this.hasTaken(limitMs)) {
      this.#node.cluster?.atomicContinues(this.checkedAtUs, Math.max(scriptMsMax, scriptHardMsMax));
      return undefined;
    }
    const isOwnHard = limitMs === ownHardMs && this.#limits?.scriptTimeoutMs === undefined;
    const setting = isHard || isOwnHard ? 'script-hard-timeout' : 'script-timeout';
    return (this.#exceeded ??= `${limitMs} ms (${setting})`);
  }

  /** The error reply for work that exceeded `limit`. It says so if the work was partly applied. */
  timeoutError(work: 'script' | 'transaction', limit: string): string {
    const effect = this.hasWritten ? '; the writes so far remain' : '';
    return `ERR the ${work} took longer than ${limit} and was stopped${effect}`;
  }

  /** Whether more CPU time than this was used since `begin`. */
  hasTaken(limitMs: number): boolean {
    const nowUs = this.#node.runtime.clock.monotonicUs();
    this.checkedAtUs = nowUs;
    const endUsedUs = this.#startUsedUs + limitMs * US_PER_MS;
    const unreadUs = nowUs - this.#readAtUs;
    if (this.#usedUs + unreadUs > endUsedUs && unreadUs > READ_AGAIN_US) this.#read(nowUs);
    return this.#usedUs > endUsedUs;
  }

  #read(nowUs: number): void {
    this.#usedUs = this.#node.runtime.processor.usedUs();
    this.#readAtUs = nowUs;
  }
}
