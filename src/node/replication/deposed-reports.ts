/**
 * What a primary had written when it learned of its failover. Only it knows how many writes its replicas
 * lacked, so its heartbeats report them for a while, and the leader completes the receipt.
 */
import type { DeposedReport } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';

/** Long enough to reach another meta leader, if the first one fails. */
const REPORTED_US = 5_000_000;

export class DeposedReports {
  #recent: Array<{ readonly report: DeposedReport; readonly untilUs: number }> = [];

  /** Call before the shard forgets its followers. */
  add({ id: shard, epoch, backlog, writes, followers }: HeldShard, nowUs: number): void {
    const tails = [...followers.values()].flatMap(({ ackedSample: sample }) =>
      sample === undefined ? [] : [{ offset: sample.offset, writes: writes - sample.writes }],
    );
    const report = { shard, epoch, offset: backlog.end, tails };
    this.#recent.push({ report, untilUs: nowUs + REPORTED_US });
  }

  recent(nowUs: number): DeposedReport[] {
    this.#recent = this.#recent.filter(({ untilUs }) => nowUs < untilUs);
    return this.#recent.map(({ report }) => report);
  }
}
