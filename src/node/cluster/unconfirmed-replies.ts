/**
 * Holds replies whose commands outlasted the lease. They are sent if the lease is renewed and no
 * other node has led their shards meanwhile. If another node has, the outcome of the writes is
 * unknown, and the client is disconnected without a reply.
 */
import type { Runtime, Timer } from '../../base/runtime/index.ts';
import type { SessionOutput } from '../connection/session-output.ts';
import type { HeldShard } from '../replication/index.ts';

/** Limits the wait when no leader can be reached. */
const TIMEOUT_MS = 5000;

export class UnconfirmedReplies {
  readonly #timers: Runtime['timers'];
  readonly #waiting = new Map<SessionOutput, Timer>();

  constructor(timers: Runtime['timers']) {
    this.#timers = timers;
  }

  /** @returns whether the session's replies are now held */
  holdsBack(session: SessionOutput, isOpen: boolean): boolean {
    const fate = fateOf(session.noted, isOpen);
    if (fate === 'confirmed') {
      session.noted.repliesSent();
      return false;
    }
    this.forget(session);
    const waitMs = fate === 'unknown' ? 0 : TIMEOUT_MS;
    this.#waiting.set(
      session,
      this.#timers.after(waitMs, () => this.#end(session, false)),
    );
    return true;
  }

  forget(session: SessionOutput): void {
    this.#waiting.get(session)?.cancel();
    this.#waiting.delete(session);
  }

  /** To be called when the lease is held again, and with each map. */
  tick(isOpen: boolean): void {
    for (const session of [...this.#waiting.keys()]) {
      const fate = fateOf(session.noted, isOpen);
      if (fate !== 'open') this.#end(session, fate === 'confirmed');
    }
  }

  #end(session: SessionOutput, isKept: boolean): void {
    this.forget(session);
    session.noted.repliesSent();
    session.acked(isKept);
  }
}

interface ShardUse {
  readonly usedShards: readonly HeldShard[];
  readonly firstUsedUs: number;
}

/** @param isOpen whether this node may act as a primary now */
function fateOf(
  { usedShards, firstUsedUs }: ShardUse,
  isOpen: boolean,
): 'confirmed' | 'unknown' | 'open' {
  let fate: 'confirmed' | 'open' = 'confirmed';
  for (const { supersededAtUs, role, parts } of usedShards) {
    if (parts.length > 0) {
      const ofParts = fateOf({ usedShards: parts, firstUsedUs }, isOpen);
      if (ofParts === 'unknown') return ofParts;
      if (ofParts === 'open') fate = ofParts;
      continue;
    }
    if (supersededAtUs >= firstUsedUs) return 'unknown';
    if (role === 'primary' && !isOpen) fate = 'open';
  }
  return fate;
}
