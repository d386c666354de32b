/**
 * The leader's side of ReadIndex: linearizable reads without a log entry (Raft §8, thesis 6.4).
 *
 * The leader records its commit index and confirms its leadership with a majority, through
 * heartbeats. The read is served once that index is applied. Each round has a unique context,
 * because a response to an older round proves nothing about a later read; the caller's own number
 * is never sent. Reads that arrive during a round share the next one, and a response to a later
 * round also confirms earlier ones.
 */
import { quorumReached, UNBOUNDED } from './quorum.ts';
import type { Replication } from './replication.ts';
import type { RaftState } from './state.ts';
import type { Index, PeerId } from './types.ts';

/** The origin of a read: a local caller, or a follower. */
export type Reader =
  | { readonly kind: 'local'; readonly read: number }
  | { readonly kind: 'remote'; readonly peer: PeerId; readonly readContext: number };

interface Round {
  readonly context: number;
  readonly index: Index;
  readonly readers: readonly Reader[];
}

export class ReadRounds {
  readonly #state: RaftState;
  readonly #replication: Replication;
  #waiting: Reader[] = [];
  #round: Round | undefined;
  #context = 0;
  /** When the last round sent its heartbeats. */
  beganAtUs = -Infinity;

  constructor(state: RaftState, replication: Replication) {
    this.#state = state;
    this.#replication = replication;
  }

  /** The context for heartbeats: that of the round in progress, or 0. */
  get context(): number {
    return this.#round?.context ?? 0;
  }

  add(reader: Reader): void {
    const pending = this.#waiting.length + (this.#round?.readers.length ?? 0);
    if (pending >= this.#state.limits.pendingReadsMax) {
      refuseRead(this.#state, reader, 'overloaded');
      return;
    }
    this.#waiting.push(reader);
    this.advance();
  }

  /** Completes the current round if it is confirmed, and starts the next if reads wait. */
  advance(): void {
    const { configuration, log, rules, term } = this.#state;
    for (;;) {
      if (this.#round === undefined) {
        const mayBegin = rules.mayRead(log.termAt(log.commit), term);
        if (this.#waiting.length === 0 || !mayBegin) return;
        this.#begin();
      }
      const round = this.#round;
      const confirmed = quorumReached(
        rules.decidingConfiguration(configuration),
        (peer) => this.#confirmedBy(peer),
        rules.sortNumbers,
      );
      if (round === undefined || !rules.confirmsRead(confirmed, round.context)) return;
      this.#round = undefined;
      for (const reader of round.readers) this.#serve(reader, round.index);
    }
  }

  /** Refuses all pending reads when leadership ends. */
  abandon(): void {
    for (const reader of [...(this.#round?.readers ?? []), ...this.#waiting]) {
      refuseRead(this.#state, reader, 'notLeader');
    }
    this.#round = undefined;
    this.#waiting = [];
  }

  #begin(): void {
    this.#context = this.#state.rules.nextReadContext(this.#context);
    const index = this.#state.log.commit;
    this.#round = { context: this.#context, index, readers: this.#waiting };
    this.#waiting = [];
    this.beganAtUs = this.#state.nowUs;
    this.#replication.heartbeat(this.#context);
  }

  #confirmedBy(peer: PeerId): number {
    if (peer === this.#state.id) return UNBOUNDED;
    return this.#replication.followers.get(peer)?.readContext ?? 0;
  }

  #serve(reader: Reader, index: Index): void {
    if (reader.kind === 'local') {
      this.#state.outbox.read({ read: reader.read, index });
    } else {
      const { peer, readContext } = reader;
      this.#state.send(peer, { kind: 'readIndexResponse', readContext, index });
    }
  }
}

export function refuseRead(
  state: RaftState,
  reader: Reader,
  refused: 'notLeader' | 'noLeader' | 'overloaded',
): void {
  if (reader.kind === 'local') {
    state.outbox.read({ read: reader.read, refused });
  } else {
    const { peer, readContext } = reader;
    state.send(peer, { kind: 'readIndexResponse', readContext, index: undefined });
  }
}
