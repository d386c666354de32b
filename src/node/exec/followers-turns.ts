/**
 * Keeps a namespace from starving its followers. After a long write, its next one waits for a full sync
 * that was delayed, and for a follower that is behind: applying a result can take longer than computing
 * it. If the namespace writes megabytes a second and outruns a repair, all its writes wait.
 */
import type { Domain } from '../../engine/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { BYTES_AT_ONCE, mayBeLong } from './work.ts';
import type { WorkHost } from './work-host.ts';

/** The limits of the followers' time to catch up, and of a full sync's time after that. */
const FOLLOWERS_TURN_MS = { min: 10, max: 1000 } as const;

/** The databases of a namespace, by number. */
export type Keyspace = ReadonlyMap<number, Domain>;

export class FollowersTurns {
  readonly #node: WorkHost;
  readonly #onEnd: () => void;
  /** Namespaces whose long writes wait for followers, each with its latest turn. */
  readonly #turns = new Map<Keyspace, { readonly untilUs: number; holdsAll: boolean }>();

  constructor(node: WorkHost, onEnd: () => void) {
    this.#node = node;
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#turns.size;
  }

  /** Call when a request has given followers more than a step to apply. */
  wroteMuch(session: Session, slot: number | undefined): void {
    // A turn lets short requests through, which would prolong it without end.
    if (this.of(session) === undefined) this.give(this.#node.databases.of(session), slot, Infinity);
  }

  /**
   * Call with the size of each request's effects. A short request can have a large effect, and many
   * small effects add up. So every write of a namespace that fills the backlog quickly may have to wait.
   */
  wrote({ namespace }: Session, bytes: number): void {
    const { cluster } = this.#node;
    if (namespace === undefined || cluster === undefined) return;
    const { streamed, databases } = namespace;
    if (cluster.nowUs - streamed.sinceUs > FOLLOWERS_TURN_MS.max * 1000) streamed.bytes = 0;
    if (streamed.bytes === 0) streamed.sinceUs = cluster.nowUs;
    streamed.bytes += bytes;
    if (streamed.bytes <= BYTES_AT_ONCE) return;
    streamed.bytes = 0;
    // All shards share the backlog. A replica that is merely slow delays no short write.
    if (!cluster.replication.hasFollowerBehind(undefined, true)) return;
    this.give(databases, undefined, Infinity);
    const turn = this.#turns.get(databases);
    if (turn !== undefined) turn.holdsAll = true;
  }

  /** @param syncSinceUs since when a full sync has waited for the namespace */
  give(keyspace: Keyspace, slot: number | undefined, limitUs: number, syncSinceUs?: number): void {
    const { runtime, cluster } = this.#node;
    const { clock, timers } = runtime;
    const { min, max } = FOLLOWERS_TURN_MS;
    const isBehind = (): boolean => cluster?.replication.hasFollowerBehind(slot) === true;
    if (syncSinceUs === undefined && !isBehind()) return;
    const nowUs = clock.monotonicUs();
    const earlier = this.#turns.get(keyspace);
    const untilUs = Math.max(earlier?.untilUs ?? 0, nowUs + Math.min(max * 1000, limitUs));
    const turn = { untilUs, holdsAll: earlier?.holdsAll === true };
    const check = (hasSynced: boolean): void => {
      if (this.#turns.get(keyspace) !== turn) return;
      const atUs = clock.monotonicUs();
      if (atUs < untilUs && isBehind()) return void timers.after(min, () => check(hasSynced));
      if (!hasSynced && cluster?.replication.sources.isSendingFullSync === true) {
        // It takes steps only once the whole stream is sent, and now gets as long as it has waited.
        const waitedMs = (atUs - (syncSinceUs ?? nowUs)) / 1000;
        return void timers.after(Math.min(max, waitedMs), () => check(true));
      }
      this.#turns.delete(keyspace);
      this.#onEnd();
    };
    this.#turns.set(keyspace, turn);
    this.#node.suspensions.isUsed = true;
    cluster?.replication.writer.hurry();
    timers.after(min, () => check(false));
  }

  of(session: Session): { readonly holdsAll: boolean } | undefined {
    return this.#turns.get(this.#node.databases.of(session));
  }

  /** Whether the command has to wait for the end of a turn. */
  holdsBack(call: Call, command: Command): boolean {
    const turn = this.of(call.session);
    if (turn === undefined) return false;
    return command.isExec || (command.isWrite && (turn.holdsAll || mayBeLong(call, command)));
  }
}
