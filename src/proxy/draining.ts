/**
 * A proxy's graceful shutdown: each client is disconnected once it has nothing in flight. New
 * clients are still served, since a load balancer takes a moment to notice.
 */
import type { NodeParts, Session } from '../node/index.ts';

const LOOK_MS = 50;
/** A client that has been silent this long is considered idle. */
const SILENT_MS = 250;
/** After this, clients are disconnected once answered. Draining ends at `PATIENCE_MS`. */
const POLITE_MS = 1500;
const PATIENCE_MS = 3000;

/** Calls back once all clients have left, or at the timeout. */
export function drain(node: NodeParts, done: () => void): void {
  const { clock, timers } = node.runtime;
  const sinceUs = clock.monotonicUs();
  const look = (): void => {
    const ageMs = (clock.monotonicUs() - sinceUs) / 1000;
    const activeMs = clock.wallUs() / 1000 - (ageMs < POLITE_MS ? SILENT_MS : 0);
    for (const session of node.sessions.values()) {
      if (isWaiting(session) || session.lastActiveMs > activeMs) continue;
      session.close();
    }
    if (node.sessions.size === 0 || ageMs > PATIENCE_MS) done();
    else timers.after(LOOK_MS, look);
  };
  look();
}

function isWaiting(session: Session): boolean {
  return session.isBehindOthers || session.blocked !== undefined || session.reader.hasUnfinished;
}
