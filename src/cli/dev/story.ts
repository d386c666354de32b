/**
 * The event log of the live view: injected faults, and the cluster's reactions. Events of one kind
 * from the same poll share a line, and a failover is described from its receipts.
 */
import { plural } from '../../model/few.ts';
import { lossOfReceipts, mayHaveLost } from '../../meta/admin/receipt-text.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import type { ClusterView } from './admin-line.ts';

export interface StoryLine {
  readonly atMs: number;
  readonly message: string;
}

type Receipt = ClusterView['receipts'][number];

const wallMs = (): number => Math.floor(clock.wallUs() / 1000);

const LINES_MAX = 100;
/** Events that the receipts or the table already show. */
const OMITTED = new Set([
  'shard.failover',
  'shard.failover.planned',
  'shard.switch',
  'cluster.create',
]);

export class Story {
  #lines: StoryLine[] = [];
  readonly #hurtAtMs = new Map<string, { readonly atMs: number; readonly how: string }>();
  #lastEvent: number | undefined;
  #lastEpoch = 0;

  /** The most recent lines, oldest first. */
  last(count: number): readonly StoryLine[] {
    return this.#lines.slice(-count);
  }

  announce(message: string, atMs = wallMs()): void {
    const lines = [...this.#lines, { atMs, message }];
    // Sorted, because the cluster's events arrive late.
    this.#lines = lines.toSorted((one, other) => one.atMs - other.atMs).slice(-LINES_MAX);
  }

  /** @param how completes "after it …" */
  hurt(node: string, how: string): void {
    this.#hurtAtMs.set(node, { atMs: wallMs(), how });
    this.announce(`${node} ${how}`);
  }

  /** Logs the new events and failovers. The first call only sets the baseline. */
  see({ events, receipts }: Pick<ClusterView, 'events' | 'receipts'>): void {
    const epoch = Math.max(this.#lastEpoch, ...receipts.map((receipt) => receipt.epoch));
    if (this.#lastEvent !== undefined) {
      this.#logEvents(events.filter(({ number }) => number > (this.#lastEvent ?? 0)).toReversed());
      this.#logFailovers(receipts.filter((receipt) => receipt.epoch > this.#lastEpoch));
    }
    this.#lastEpoch = epoch;
    this.#lastEvent = Math.max(this.#lastEvent ?? 0, ...events.map(({ number }) => number));
  }

  #logEvents(events: ClusterView['events']): void {
    const shown = events.filter(({ operation }) => !OMITTED.has(operation));
    for (const [operation, same] of Map.groupBy(shown, (event) => event.operation)) {
      const [{ atMs, subject, words: message }] = same;
      const only = message === '' ? subject : `${subject}: ${message}`;
      this.announce(`${operation} ${same.length === 1 ? only : `×${same.length}`}`, atMs);
    }
  }

  #logFailovers(receipts: readonly Receipt[]): void {
    const failovers = receipts.filter(({ kind }) => kind === 'failover');
    const key = ({ epoch, oldPrimaryName }: Receipt) => `${epoch} ${oldPrimaryName ?? ''}`;
    for (const group of Map.groupBy(failovers, key).values()) {
      const [{ oldPrimaryName, atMs }] = group;
      const name = oldPrimaryName ?? 'nobody';
      const hurt = this.#hurtAtMs.get(name);
      const since =
        hurt === undefined ? '' : ` ${inSeconds(atMs - hurt.atMs)} after it ${hurt.how}`;
      const risk = group.some(mayHaveLost)
        ? `at risk: ${lossOfReceipts(group)}`
        : 'no write was lost';
      this.announce(
        `${plural(group.length, 'shard')} of ${name} failed over${since}; ${risk}`,
        atMs,
      );
    }
  }
}

export function inSeconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(2)} s`;
}
