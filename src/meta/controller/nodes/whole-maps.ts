/**
 * Rate-limits pushes of the full map. A map of 10,000 shards takes 2 MB, and a thousand nodes that
 * connect together each need one. Sending them at once would exhaust the leader's memory and delay
 * its handling of heartbeats.
 */
import type { RpcSession } from '../../../rpc/index.ts';

/** Sustained write rate: half of what one core can do. */
const BYTES_PER_US = 300;
/** The allowed burst, as time at the sustained rate. */
const BURST_US = 8000;
/** Maximum number of sessions with a full map still in their send buffer. */
const UNSENT_MAX = 32;
/** A session counts toward that limit only this long: a partitioned one can stall for a minute. */
const TIMEOUT_US = 1_000_000;

type Receiver = Pick<RpcSession, 'unsentBytes'>;

export class WholeMaps {
  /** When the bytes written so far are paid off at the sustained rate. */
  #paidAtUs = -Infinity;
  /** When each session with unsent bytes was given its map. */
  readonly #unsent = new Map<Receiver, number>();

  /** Whether the session may be sent a full map now. If not, the caller retries later. */
  begin(session: Receiver, bytes: number, nowUs: number): boolean {
    if (nowUs < this.#paidAtUs - BURST_US) return false;
    let waitedFor = 0;
    for (const [one, sinceUs] of this.#unsent) {
      if (one.unsentBytes === 0) this.#unsent.delete(one);
      else if (nowUs < sinceUs + TIMEOUT_US) waitedFor++;
    }
    // A session that has not drained its last map gets no other.
    if (waitedFor >= UNSENT_MAX || this.#unsent.has(session)) return false;
    this.#unsent.set(session, nowUs);
    this.#paidAtUs = Math.max(this.#paidAtUs, nowUs) + bytes / BYTES_PER_US;
    return true;
  }
}
