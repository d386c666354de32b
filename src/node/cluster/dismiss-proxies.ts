/** Closes the connections of proxies so that they can resend their unanswered requests. */
import { hasFeature } from '../../model/index.ts';
import type { Session } from '../connection/session.ts';
import { CLOSING_NOTICE } from '../routing/proxied.ts';

/**
 * Closes the connections of proxies whose unanswered requests have not begun. Call it before the node
 * leaves the cluster: without the notice, a proxy must disconnect each client whose write is unanswered.
 */
export function dismissProxies(sessions: Iterable<Session>, featureVersion: number): void {
  if (!hasFeature(featureVersion, 'closingNotices')) return;
  for (const session of [...sessions]) {
    const isSettled = !session.owesReplies || session.blocked?.reason === 'key';
    if (session.origin.kind !== 'proxy' || !isSettled) continue;
    session.push((out) => out.append(Buffer.from(CLOSING_NOTICE)));
    session.close();
  }
}

/**
 * Closes forwarding connections after a removal. Some are those of remaining members: they were opened
 * before the upgrade was finalized, or with a certificate that has since expired.
 */
export function closeUnproven(sessions: readonly Session[], featureVersion: number): void {
  dismissProxies(sessions, featureVersion);
  for (const session of sessions) if (!session.isClosing) session.destroy();
}
