/** The shards that a client has written to, with the stream offsets of its writes. Cluster only. */
import type { Tenant } from '../../model/index.ts';
import type { HeldShard, PrimaryTerm, Writes } from '../replication/index.ts';

interface Awaited {
  readonly writes: Writes;
  readonly hasForwardedWrite: boolean;
}

export class SessionWrites {
  /** May lag behind `#last`. */
  #ends = new Map<PrimaryTerm, number>();
  /** A fast path: most clients keep writing to one shard. */
  #last: PrimaryTerm | undefined;
  #lastEnd = 0;
  /** Whether another node has executed one of its writes since its last `WAIT`. */
  hasForwardedWrite = false;
  /** What its last `WAIT` counted. */
  #awaited: Awaited | undefined;
  /** Shards that unsent replies depend on. */
  readonly usedShards: HeldShard[] = [];
  /** When the first of them was used. */
  firstUsedUs = 0;
  /** Offsets that replicas must acknowledge before the replies are sent. */
  #unacked = new Map<PrimaryTerm, number>();
  /** The strictest rule of those writes. The client may have logged in as another tenant since. */
  #ack: Tenant['ack'] = 'primary';
  /** Whether its replies are waiting for that acknowledgement. */
  awaitsAck = false;

  /** Records a write that the client has just made to this shard. */
  note(held: HeldShard, nowUs: number, ack: Tenant['ack']): void {
    const { term } = held;
    if (ack !== 'primary' && this.#ack !== 'quorum') this.#ack = ack;
    if (this.#ack !== 'primary') this.#unacked.set(term, held.backlog.end);
    if (term !== this.#last) {
      this.#keepLast();
      this.#last = term;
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

  takeUnacked(): { readonly writes: Writes; readonly ack: Tenant['ack'] } {
    const unacked = { writes: this.#unacked, ack: this.#ack };
    this.#unacked = new Map();
    this.#ack = 'primary';
    return unacked;
  }

  /**
   * The writes that `WAIT` counts. Those of a term that has ended can reach no further replica. They
   * count until the client has been told about them, and writes again.
   */
  beginWait(): Awaited {
    const { hasForwardedWrite } = this;
    if (this.#awaited === undefined || this.#last !== undefined || hasForwardedWrite) {
      this.#keepLast();
      this.#awaited = { writes: this.#ends, hasForwardedWrite };
    }
    this.#last = undefined;
    this.hasForwardedWrite = false;
    return this.#awaited;
  }

  /** Call when `WAIT` is answered. */
  endWait(): void {
    const ends = new Map<PrimaryTerm, number>();
    for (const [term, offset] of this.#ends) {
      for (const part of term.current) ends.set(part, Math.max(offset, ends.get(part) ?? 0));
    }
    this.#ends = ends;
  }

  get usesWait(): boolean {
    return this.#awaited !== undefined;
  }

  #keepLast(): void {
    if (this.#last !== undefined) this.#ends.set(this.#last, this.#lastEnd);
  }
}
