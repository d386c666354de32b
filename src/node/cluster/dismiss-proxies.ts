/** A stopping node's last word to the proxies. */
import { hasFeature } from '../../model/index.ts';
import type { Session } from '../connection/session.ts';
import { CLOSING_NOTICE } from '../routing/proxied.ts';

/**
 * Closes the connections of proxies that have no request in progress. Call it before the node leaves
 * the cluster: without the notice, a proxy must disconnect each client whose write is unanswered.
 */
export function dismissProxies(sessions: Iterable<Session>, featureVersion: number): void {
  if (!hasFeature(featureVersion, 'closingNotices')) return;
  for (const session of [...sessions]) {
    const isSettled = !session.isWaiting || session.blocked?.reason === 'key';
    if (session.origin.kind !== 'proxy' || !isSettled) continue;
    session.push((out) => out.append(Buffer.from(CLOSING_NOTICE)));
    session.close();
  }
}
