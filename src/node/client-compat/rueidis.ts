/**
 * rueidis and its fork valkey-go become cluster clients if `CLUSTER SLOTS` succeeds, and then panic
 * at a command with keys in several slots. So a standalone node refuses it to them, as Redis does.
 */
import type { Session } from '../connection/session.ts';

export function isRueidis({ labels }: Pick<Session, 'labels'>): boolean {
  return /^(?:rueidis|valkey)(?:\(|$)/.test(labels.libraryName);
}
