/** The shards that a client has written to, with the stream offsets of its writes. Cluster only. */
import type { HeldShard } from '../replication/index.ts';

export class SessionWrites {
  /** May lag behind `#last`. */
  readonly #ends = new Map<HeldShard, number>();
  /** A fast path: most clients keep writing to one shard. */
  #last: HeldShard | undefined;
  #lastEnd = 0;
  /** Shards that unsent replies depend on. */
  readonly unreported: HeldShard[] = [];
  /** When the first of them was used. */
  unreportedSinceUs = 0;
  /** Offsets that replicas must acknowledge before the replies are sent. */
  #unacked = new Map<HeldShard, number>();

  /** Records a write that the client has just made to this shard. */
  note(held: HeldShard, nowUs: number, needsReplicas: boolean): void {
    if (needsReplicas) this.#unacked.set(held, held.backlog.end);
    if (held !== this.#last) {
      this.#keepLast();
      this.#last = held;
    }
    this.#lastEnd = held.backlog.end;
    this.noteUse(held, nowUs);
  }

  /** Records that the next reply depends on this shard. */
  noteUse(held: HeldShard, nowUs: number): void {
    const { unreported } = this;
    if (unreported.length === 0) this.unreportedSinceUs = nowUs;
    if (unreported.length === 0 || unreported[unreported.length - 1] !== held)
      unreported.push(held);
  }

  get isUnreported(): boolean {
    return this.unreported.length > 0;
  }

  /** Call when the replies have been sent or dropped. */
  repliesSent(): void {
    const { unreported } = this;
    // Setting the length frees the array's storage, which the next write would allocate again.
    if (unreported.length === 1) unreported.pop();
    else unreported.length = 0;
  }

  get needsReplicas(): boolean {
    return this.#unacked.size > 0;
  }

  takeUnacked(): ReadonlyMap<HeldShard, number> {
    const unacked = this.#unacked;
    this.#unacked = new Map();
    return unacked;
  }

  get ends(): ReadonlyMap<HeldShard, number> {
    this.#keepLast();
    return this.#ends;
  }

  #keepLast(): void {
    if (this.#last !== undefined) this.#ends.set(this.#last, this.#lastEnd);
  }
}
