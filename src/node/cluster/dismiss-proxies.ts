/** Closes the connections of proxies so that they can resend their unanswered requests. */
import { hasFeature } from '../../model/index.ts';
import type { Timers } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import { CLOSING_NOTICE } from '../routing/proxied.ts';

/** Covers a TCP retransmission. A hung proxy delays the node's departure by this much. */
const CLOSE_WAIT_MS = 500;
const CLOSE_POLL_MS = 5;

/**
 * Closes the connections of proxies whose unanswered requests have not begun. Call it before the node
 * leaves the cluster: without the notice, a proxy must disconnect each client whose write is unanswered.
 *
 * @returns the sessions that were sent the notice
 */
export function dismissProxies(sessions: Iterable<Session>, featureVersion: number): Session[] {
  if (!hasFeature(featureVersion, 'closingNotices')) return [];
  const dismissed: Session[] = [];
  for (const session of [...sessions]) {
    const isSettled = !session.owesReplies || session.blocked?.reason === 'key';
    if (session.origin.kind !== 'proxy' || !isSettled) continue;
    session.push((out) => out.append(Buffer.from(CLOSING_NOTICE)));
    session.close();
    dismissed.push(session);
  }
  return dismissed;
}

/**
 * Calls `done` once the proxies have closed their ends, and so have read all replies and the notice.
 * A proxy that first gets a map without this node drops its connections with whatever is unread.
 */
export function whenProxiesClosed(
  timers: Timers,
  dismissed: readonly Session[],
  done: () => void,
): void {
  const poll = (leftMs: number): void => {
    if (leftMs <= 0 || dismissed.every(({ closed }) => closed)) done();
    else timers.after(CLOSE_POLL_MS, () => poll(leftMs - CLOSE_POLL_MS));
  };
  poll(CLOSE_WAIT_MS);
}

/**
 * Closes forwarding connections after a removal. Some are those of remaining members: they were opened
 * before the upgrade was finalized, or with a certificate that has since expired.
 */
export function closeUnproven(sessions: readonly Session[], featureVersion: number): void {
  dismissProxies(sessions, featureVersion);
  for (const session of sessions) if (!session.isClosing) session.destroy();
}
