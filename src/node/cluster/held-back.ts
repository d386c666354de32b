/**
 * Clients that wait until it is known who serves: a shard is on its way to another node, or the
 * node's lease has run out and may be renewed by the next answer, as when the leader has changed.
 *
 * For a shard each waits for two seconds, and for as long again where the node has a lease or may get one:
 * the leader lives, and is only late. For a lease he waits as long as it may be renewed. Then he is told that
 * the cluster is down: but the shard stays held back, since only the leader knows what was decided.
 */
import { TIMING, type ShardId } from '../../cluster/index.ts';
import type { Runtime, Timer } from '../../runtime/index.ts';
import type { Call } from '../command/call.ts';
import type { Command } from '../command/command.ts';
import type { Session } from '../connection/session.ts';

interface Waiting {
  /** Undefined: the request is about all keys. */
  readonly shard: ShardId | undefined;
  timer: Timer;
  /** Whether it is refused when its time is up. */
  isLast: boolean;
}

interface Lease {
  /** For how long it may be renewed yet, from its end on. */
  leaseDueMs(): number;
}

export class HeldBack {
  readonly #timers: Runtime['timers'];
  readonly #lease: Lease;
  readonly #waiting = new Map<Session, Waiting>();
  /** Has waited long enough: what it asks for in this batch is refused. */
  #overdue: Session | undefined;

  constructor(timers: Runtime['timers'], lease: Lease) {
    this.#timers = timers;
    this.#lease = lease;
  }

  /**
   * Keeps the request until the shard is released; false where its client has waited enough.
   *
   * @param forLease whether it is the lease that is waited for
   */
  add(call: Call, command: Command, shard: ShardId | undefined, forLease: boolean): boolean {
    const { session } = call;
    if (session === this.#overdue) {
      session.timed?.replied(command);
      return false;
    }
    session.holdBack(call.keep());
    const { timer = this.#timerFor(session, forLease), isLast = false } =
      this.#waiting.get(session) ?? {};
    this.#waiting.set(session, { shard, timer, isLast });
    return true;
  }

  #timerFor(session: Session, forLease: boolean): Timer {
    const waitMs = forLease ? this.#lease.leaseDueMs() : TIMING.failoverMs;
    return this.#timers.after(waitMs, () => {
      const waiting = this.#waiting.get(session);
      // A node that was held up itself has not waited for so long.
      const isDue = this.#lease.leaseDueMs() > 0;
      if (!isDue || waiting === undefined || waiting.isLast) {
        this.#expire(session);
        return;
      }
      waiting.isLast = !forLease;
      waiting.timer = this.#timerFor(session, forLease);
    });
  }

  /** Lets the clients of these shards go on: they may have to wait again. */
  release(isReleased: (shard: ShardId) => boolean): void {
    for (const [session, { shard }] of [...this.#waiting]) {
      if (shard !== undefined && !isReleased(shard)) continue;
      this.forget(session);
      session.release();
    }
  }

  releaseAll(): void {
    for (const session of this.#waiting.keys()) this.#expire(session);
  }

  forget(session: Session): void {
    this.#waiting.get(session)?.timer.cancel();
    this.#waiting.delete(session);
  }

  #expire(session: Session): void {
    this.forget(session);
    this.#overdue = session;
    session.release();
    this.#overdue = undefined;
  }
}
