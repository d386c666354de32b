/**
 * A switchover or move waits for a moment at which no suspended work uses its shard. Overlapping scripts
 * would never leave one. So a namespace whose work ends meanwhile waits before it repeats that command there.
 * The same holds on the target, where work delays the last effects.
 */
import { asShardId, type ShardId, type ShardRole } from '../../model/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import type { Keyspace } from './followers-turns.ts';
import type { SuspendedWork } from './suspended-work.ts';
import { requestSlotOf } from './transaction.ts';
import type { WorkHost } from './work-host.ts';

/** The leader gives up an attempt after 1 s, and begins the next 2 s later. */
const ATTEMPTS_APART_US = 4_000_000;
/** A namespace waits at most this multiple of its work's duration, for each that has been in the way. */
const WAIT_FACTOR = 8;
const RECHECK_MS = 10;

interface Handover {
  readonly untilUs: number;
  /** This node's role in the shard. The handover is over when that changes. */
  readonly role: ShardRole | undefined;
  /** Undefined between the leader's attempts, and on the target. */
  act: (() => void) | undefined;
  readonly delayedBy: Set<Keyspace>;
}

export class Handovers {
  readonly #node: WorkHost;
  readonly #isUsed: (shard: ShardId) => boolean;
  readonly #onEnd: () => void;
  readonly #byShard = new Map<ShardId, Handover>();
  /** Ended work whose command must not be repeated yet. */
  readonly #waiting = new Set<{ readonly keyspace: Keyspace; readonly command: Command }>();

  constructor(node: WorkHost, isUsed: (shard: ShardId) => boolean, onEnd: () => void) {
    this.#node = node;
    this.#isUsed = isUsed;
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** Call for each request of the leader. `act` is called when no work uses the shard, or replaced. */
  expect(shard: ShardId, act?: () => void): void {
    const { runtime, cluster } = this.#node;
    const { delayedBy = new Set<Keyspace>() } = this.#pending(shard) ?? {};
    const untilUs = runtime.clock.monotonicUs() + ATTEMPTS_APART_US;
    const role = cluster?.replication.held(shard)?.role;
    this.#byShard.set(shard, { untilUs, role, act, delayedBy });
    this.#actIfIdle(shard);
  }

  /** Whether one of them waits for this work. */
  waitFor(work: SuspendedWork): boolean {
    return [...this.#byShard.keys()].some((shard) => work.uses(shard) && this.#pending(shard));
  }

  holdsBack(call: Call, command: Command): boolean {
    if (this.#waiting.size === 0) return false;
    const { databases, cluster } = this.#node;
    const keyspace = databases.of(call.session);
    if (![...this.#waiting].some((it) => it.keyspace === keyspace && it.command === command))
      return false;
    const slot = requestSlotOf(call, command);
    if (slot < 0 || cluster === undefined) return true;
    return this.#pending(asShardId(cluster.routing.shardBySlot[slot])) !== undefined;
  }

  /** Call when a lock has been released. */
  released(keyspace: Keyspace, work: SuspendedWork | undefined): void {
    const { cluster, runtime } = this.#node;
    const { clock, timers } = runtime;
    const shards = [...this.#byShard.keys()];
    // Only the leader ends a freeze. If it returns, it asks again.
    if (cluster?.hasLeader() === true) for (const shard of shards) this.#actIfIdle(shard);
    else this.#byShard.clear();
    if (work === undefined) return;
    const delayed = shards
      .filter((it) => work.uses(it) && cluster?.replication.held(it)?.isFrozen !== true)
      .flatMap((it) => this.#pending(it) ?? []);
    if (delayed.length === 0) return;
    const count = Math.max(...delayed.map(({ delayedBy }) => delayedBy.add(keyspace).size));
    const untilUs = clock.monotonicUs() + WAIT_FACTOR * count * work.tookUs;
    const entry = { keyspace, command: work.command };
    const check = (): void => {
      if (clock.monotonicUs() < untilUs && this.waitFor(work))
        return void timers.after(RECHECK_MS, check);
      this.#waiting.delete(entry);
      this.#onEnd();
    };
    this.#waiting.add(entry);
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
    const { untilUs = 0, role } = this.#byShard.get(shard) ?? {};
    const isDue = runtime.clock.monotonicUs() < untilUs;
    if (!isDue || cluster?.replication.held(shard)?.role !== role) this.#byShard.delete(shard);
    return this.#byShard.get(shard);
  }
}
