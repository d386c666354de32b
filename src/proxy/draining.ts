/**
 * A proxy's graceful shutdown: each client is disconnected once it has nothing in flight. New
 * clients are still served, since a load balancer takes a moment to notice.
 */
import type { NodeParts, Session } from '../node/index.ts';

const TICK_MS = 50;
/** A client that has been silent this long is considered idle. */
const SILENT_MS = 250;
/** After this, clients are disconnected once answered. Draining ends at `TIMEOUT_MS`. */
const POLITE_MS = 1500;
const TIMEOUT_MS = 3000;

/** Calls back once all clients have left, or at the timeout. */
export function drain(node: NodeParts, done: () => void): void {
  const { clock, timers } = node.runtime;
  const sinceUs = clock.monotonicUs();
  const tick = (): void => {
    const ageMs = (clock.monotonicUs() - sinceUs) / 1000;
    const activeMs = clock.wallUs() / 1000 - (ageMs < POLITE_MS ? SILENT_MS : 0);
    for (const session of node.sessions.values()) {
      if (isWaiting(session) || session.lastActiveMs > activeMs) continue;
      session.close();
    }
    if (node.sessions.size === 0 || ageMs > TIMEOUT_MS) done();
    else timers.after(TICK_MS, tick);
  };
  tick();
}

function isWaiting(session: Session): boolean {
  return session.isBehindOthers || session.blocked !== undefined || session.reader.hasUnfinished;
}
