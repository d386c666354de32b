/**
 * What became of each job of one queue. Producers and workers report here, outside the cache.
 *
 * - A job is lost if its producer got an acknowledgement, no worker finished it, and it is no longer
 *   in the queue when the run is over.
 * - A job runs twice if workers started it more than once, or if it was started and is still queued
 *   when the run is over, so that it would be started again.
 */
import type { RecordedJob } from './recorder.ts';

interface Job {
  readonly atUs: number;
  isAcknowledged: boolean;
  firstStartUs: number | undefined;
  starts: number;
  isFinished: boolean;
  /** Copies of it that are in the queue when the run is over. */
  left: number;
}

const numberOf = (payload: string): number => Number.parseInt(payload, 10);

export class Jobs {
  /** The list of jobs that wait for a worker. */
  readonly waitingKey: string;
  /** The list of jobs that workers have moved and not yet removed. */
  readonly activeKey: string;
  readonly #nowUs: () => number;
  readonly #jobs: Job[] = [];
  /** By job: since when it has been seen in the active list. Libraries keep a lock for this. */
  #activeSinceUs = new Map<number, number>();

  constructor(queue: string, nowUs: () => number) {
    this.waitingKey = `{${queue}}:waiting`;
    this.activeKey = `{${queue}}:active`;
    this.#nowUs = nowUs;
  }

  /** @returns the payload of a new job, which begins with its number */
  create(bytes: number): string {
    const payload = `${this.#jobs.length}:`.padEnd(bytes, 'x');
    this.#jobs.push({
      ...{ atUs: this.#nowUs(), isAcknowledged: false, firstStartUs: undefined },
      ...{ starts: 0, isFinished: false, left: 0 },
    });
    return payload;
  }

  acknowledged(payload: string): void {
    this.#jobs[numberOf(payload)].isAcknowledged = true;
  }

  started(payload: string): void {
    const job = this.#jobs[numberOf(payload)];
    job.starts += 1;
    job.firstStartUs ??= this.#nowUs();
    this.#activeSinceUs.delete(numberOf(payload));
  }

  finished(payload: string): void {
    this.#jobs[numberOf(payload)].isFinished = true;
  }

  /** @returns the jobs that have been in the active list for at least `afterMs` */
  stalledAmong(active: readonly string[], afterMs: number): string[] {
    const nowUs = this.#nowUs();
    const sinceUs = (payload: string): number =>
      this.#activeSinceUs.get(numberOf(payload)) ?? nowUs;
    const stalled = active.filter((payload) => nowUs - sinceUs(payload) >= afterMs * 1000);
    this.#activeSinceUs = new Map(active.map((payload) => [numberOf(payload), sinceUs(payload)]));
    return stalled;
  }

  /** Records that the job is still in a list at the end of the run. */
  isLeft(payload: string): void {
    this.#jobs[numberOf(payload)].left += 1;
  }

  /** Times are simulation times. */
  outcomes(): Array<Omit<RecordedJob, 'group' | 'tenant'>> {
    return this.#jobs.map(({ atUs, isAcknowledged, firstStartUs, starts, isFinished, left }) => ({
      atUs,
      waitedUs: firstStartUs === undefined ? undefined : firstStartUs - atUs,
      isLost: isAcknowledged && !isFinished && left === 0,
      isRunTwice: starts + left > 1,
    }));
  }
}
