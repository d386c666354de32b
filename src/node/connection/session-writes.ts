/** The shards that a client has written to, with the stream offsets of its writes. Cluster only. */
import type { HeldShard } from '../replication/index.ts';

export class SessionWrites {
  /** May lag behind `#last`. */
  readonly #ends = new Map<HeldShard, number>();
  /** A fast path: most clients keep writing to one shard. */
  #last: HeldShard | undefined;
  #lastEnd = 0;
  /** Shards that unsent replies depend on. */
  readonly usedShards: HeldShard[] = [];
  /** When the first of them was used. */
  firstUsedUs = 0;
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
    const { usedShards } = this;
    if (usedShards.length === 0) this.firstUsedUs = nowUs;
    if (usedShards.length === 0 || usedShards[usedShards.length - 1] !== held)
      usedShards.push(held);
  }

  get dependsOnShards(): boolean {
    return this.usedShards.length > 0;
  }

  /** Call when the replies have been sent or dropped. */
  repliesSent(): void {
    const { usedShards } = this;
    // Setting the length frees the array's storage, which the next write would allocate again.
    if (usedShards.length === 1) usedShards.pop();
    else usedShards.length = 0;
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
