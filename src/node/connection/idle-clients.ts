/**
 * Disconnects clients that time out: with an incomplete request, idle, or not reading replies.
 *
 * A stalled node has not read what they sent meanwhile. So an idle or incomplete client is only
 * disconnected if it is still late at the next tick, after the node has read again.
 */
import { writeError } from '../../base/resp/index.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { NodeStats } from '../stats/stats.ts';
import type { NodeSettings } from '../settings.ts';
import type { Session } from './session.ts';

export interface IdleClientsHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly nowMs: number;
  readonly settings: Pick<NodeSettings, 'idleTimeoutMs' | 'outputTimeoutMs' | 'requestTimeoutMs'>;
  readonly stats: Pick<NodeStats, 'disconnectedIdle'>;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly monitors: { has(session: Session): boolean };
  readonly clients: { endSlow(session: Session): void };
}

const REQUEST_TIMEOUT = 'ERR the rest of a command did not arrive in time; closing the connection';

/** The wall clock may drift from the monotonic one; a larger change is a clock jump. */
const JUMP_MS = 500;
/** A half-closed client may still read the reply to `WAIT`, but that may never come. */
const ABANDONED_WAIT_MS = 30_000;
/** The longest time between two ticks. */
const SOON_MS = 1000;

export class IdleClients {
  readonly #node: IdleClientsHost;
  /** How far the wall clock is ahead of the monotonic one. */
  #aheadMs: number;
  /** Clients that were late at the previous tick. */
  #late = new Set<Session>();

  constructor(node: IdleClientsHost) {
    this.#node = node;
    this.#aheadMs = this.#ahead();
  }

  /** Call periodically. Returns whether a client has unsent output, or times out soon. */
  tick(): boolean {
    this.#followClock();
    const node = this.#node;
    const { idleTimeoutMs, requestTimeoutMs, outputTimeoutMs } = node.settings;
    const monotonicMs = node.runtime.clock.monotonicUs() / 1000;
    const before = this.#late;
    const late = new Set<Session>();
    this.#late = late;
    let isAnyDue = false;
    const isLate = (session: Session, idleMs: number, idleMsMax: number): boolean => {
      isAnyDue ||= idleMsMax > 0 && idleMs + SOON_MS > idleMsMax;
      if (idleMsMax === 0 || idleMs <= idleMsMax) return false;
      late.add(session);
      return before.has(session);
    };
    for (const session of node.sessions.values()) {
      const idleMs = node.nowMs - session.lastActiveMs;
      const { bytesQueued } = session.connection;
      const stuckMs = session.stuckOutput.sample(session.bytesSent, bytesQueued, monotonicMs);
      if (bytesQueued > 0) {
        isAnyDue = true;
        if (outputTimeoutMs > 0 && stuckMs > outputTimeoutMs) node.clients.endSlow(session);
        else if (session.stuckOutput.isStuck) session.readAhead();
      } else if (session.isWaiting) {
        const isAbandoned = session.isClosing && session.lastCommand === 'wait';
        if (isAbandoned && isLate(session, idleMs, ABANDONED_WAIT_MS)) session.leave();
      } else if (session.reader.hasUnfinished) {
        if (isLate(session, idleMs, requestTimeoutMs)) endUnfinished(node, session);
      } else if (session.subscriptions !== undefined || node.monitors.has(session)) {
        continue;
      } else if (isLate(session, idleMs, idleTimeoutMs)) {
        node.stats.disconnectedIdle++;
        session.close();
      }
    }
    return isAnyDue;
  }

  /** A jump of the wall clock must not count as idle time. */
  #followClock(): void {
    const aheadMs = this.#ahead();
    const jumpMs = aheadMs - this.#aheadMs;
    if (Math.abs(jumpMs) < JUMP_MS) return;
    this.#aheadMs = aheadMs;
    for (const session of this.#node.sessions.values()) session.followClock(jumpMs);
  }

  #ahead(): number {
    const { clock } = this.#node.runtime;
    return Math.round((clock.wallUs() - clock.monotonicUs()) / 1000);
  }
}

function endUnfinished(node: IdleClientsHost, session: Session): void {
  node.stats.disconnectedIdle++;
  const out = new OutputBuffer();
  writeError(out, REQUEST_TIMEOUT);
  session.connection.send(out);
  session.close();
}
