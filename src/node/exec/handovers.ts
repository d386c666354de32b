/**
 * A switchover or move waits for a moment at which no suspended work uses its shard. Overlapping scripts
 * would never leave one. So a namespace whose work ends meanwhile waits before its next long request.
 */
import type { ShardId } from '../../model/index.ts';
import type { Session } from '../connection/session.ts';
import type { Keyspace } from './followers-turns.ts';
import type { SuspendedWork } from './suspended-work.ts';
import type { WorkHost } from './work-host.ts';

/** The leader gives up an attempt after 1 s, and begins the next 2 s later. */
const ATTEMPTS_APART_US = 4_000_000;
/** A namespace waits at most this multiple of its work's duration, for each that has been in the way. */
const WAIT_FACTOR = 8;
const RECHECK_MS = 10;

interface Handover {
  untilUs: number;
  /** Undefined between the leader's attempts. */
  act: (() => void) | undefined;
  readonly delayedBy: Set<Keyspace>;
}

export class Handovers {
  readonly #node: WorkHost;
  readonly #isUsed: (shard: ShardId) => boolean;
  readonly #onEnd: () => void;
  readonly #byShard = new Map<ShardId, Handover>();
  /** The namespaces whose long requests wait. */
  readonly #waiting = new Set<Keyspace>();

  constructor(node: WorkHost, isUsed: (shard: ShardId) => boolean, onEnd: () => void) {
    this.#node = node;
    this.#isUsed = isUsed;
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** Calls `act` when no work uses the shard. Replaces the shard's earlier call. */
  whenIdle(shard: ShardId, act: () => void): void {
    const { delayedBy = new Set<Keyspace>() } = this.#pending(shard) ?? {};
    const untilUs = this.#node.runtime.clock.monotonicUs() + ATTEMPTS_APART_US;
    this.#byShard.set(shard, { untilUs, act, delayedBy });
    this.#actIfIdle(shard);
  }

  /** Whether one of them waits for this work. */
  waitFor(work: SuspendedWork): boolean {
    return [...this.#byShard.keys()].some((shard) => work.uses(shard) && this.#pending(shard));
  }

  holdsBack(session: Session): boolean {
    return this.#waiting.has(this.#node.databases.of(session));
  }

  /** Call when a lock has been released. */
  released(keyspace: Keyspace, work: SuspendedWork | undefined): void {
    const { clock, timers } = this.#node.runtime;
    const shards = [...this.#byShard.keys()];
    for (const shard of shards) this.#actIfIdle(shard);
    if (work === undefined || this.#waiting.has(keyspace)) return;
    const delayed = shards.filter((it) => work.uses(it)).flatMap((it) => this.#pending(it) ?? []);
    if (delayed.length === 0) return;
    const count = Math.max(...delayed.map(({ delayedBy }) => delayedBy.add(keyspace).size));
    const untilUs = clock.monotonicUs() + WAIT_FACTOR * count * work.tookUs;
    const check = (): void => {
      if (clock.monotonicUs() < untilUs && this.waitFor(work))
        return void timers.after(RECHECK_MS, check);
      this.#waiting.delete(keyspace);
      this.#onEnd();
    };
    this.#waiting.add(keyspace);
    timers.after(RECHECK_MS, check);
  }

  #actIfIdle(shard: ShardId): void {
    const handover = this.#byShard.get(shard);
    if (handover?.act === undefined || this.#isUsed(shard)) return;
    const { act } = handover;
    handover.act = undefined;
    act();
  }

  #pending(shard: ShardId): Handover | undefined {
    const { cluster, runtime } = this.#node;
    const isDue = runtime.clock.monotonicUs() < (this.#byShard.get(shard)?.untilUs ?? 0);
    if (!isDue || cluster?.replication.isPrimary(shard) !== true) this.#byShard.delete(shard);
    return this.#byShard.get(shard);
  }
}
