/** Counters of a peer's Raft activity. */
import type { Role } from '../raft/index.ts';

const RECENT_SYNCS = 9;

export class RaftCounts {
  /** Terms in which this peer stood for election. */
  elections = 0;
  /** Elections that it won. */
  leaderships = 0;
  /** Syncs of the log to disk, and their total duration. */
  syncs = 0;
  syncUs = 0;
  #recentSyncsUs: number[] = [];
  #stoodIn = 0;
  #ledIn = 0;

  /** Median of recent syncs. An idle peer syncs rarely, so one slow sync would skew a mean. */
  get recentSyncUs(): number {
    const sorted = this.#recentSyncsUs.toSorted((one, other) => one - other);
    return sorted.at(Math.floor((sorted.length - 1) / 2)) ?? 0;
  }

  /** Must be called after each step of the Raft peer. */
  stepped(role: Role, term: number): void {
    if (role !== 'candidate' && role !== 'leader') return;
    if (this.#stoodIn !== term) this.elections++;
    this.#stoodIn = term;
    if (role !== 'leader') return;
    if (this.#ledIn !== term) this.leaderships++;
    this.#ledIn = term;
  }

  synced({ durationUs }: { readonly durationUs: number }): void {
    this.#recentSyncsUs = [...this.#recentSyncsUs, durationUs].slice(-RECENT_SYNCS);
    this.syncs++;
    this.syncUs += durationUs;
  }
}
