/** Extra work for a client when a node's reply arrives, besides relaying it. */
import type { Arguments, Command, NodeParts, Session } from '../node/index.ts';
import { give, receiverFor, whenWhole, type ReplyReceiver } from './request.ts';
import type { Script } from './script-texts.ts';

export interface ReplyWork {
  readonly scripts?: readonly Script[];
  /** Called just before the client gets the end of the reply. */
  readonly onReply?: (() => void) | undefined;
  /** Gets the node's whole reply, and calls `done` with the client's, at once or later. */
  readonly onWhole?: ((reply: Uint8Array, done: (reply: Uint8Array) => void) => void) | undefined;
}

/** @param number the reply's sequence number at the client */
export function receiverWith(session: Session, number: number, work: ReplyWork): ReplyReceiver {
  const { scripts = [], onReply, onWhole } = work;
  const client = receiverFor(session);
  const receiver =
    onWhole === undefined
      ? client
      : whenWhole(client, (reply) =>
          onWhole(reply, (final) => give({ receiver: client, number }, final)),
        );
  return {
    clients: [session],
    scripts,
    giveReply(_, bytes, start, end, isWhole) {
      if (isWhole) onReply?.();
      receiver.giveReply(number, bytes, start, end, isWhole);
    },
    loseReply: () => receiver.loseReply(number),
  };
}

/**
 * Copies of the keys that a client-side cache may keep from this request. Of a script: those it
 * declares.
 */
export function trackedKeys(request: Arguments, command: Command): Uint8Array[] {
  if (!command.isTracked && !command.isScript) return [];
  const { bytes, starts, ends } = request;
  const keys = command.keysOf(request);
  return Array.from({ length: keys.count }, (_, key) =>
    bytes.slice(starts[keys.at(key)], ends[keys.at(key)]),
  );
}

/**
 * Remembers the keys when their values arrive, and not before: the node's invalidation follows the
 * reply on the same connection.
 */
export function trackOnReply(
  { tracking }: NodeParts,
  session: Session,
  keys: readonly Uint8Array[],
): () => void {
  const { domain } = session;
  return () => {
    for (const key of keys) tracking.note(session, domain, key);
  };
}

/**
 * For keys that are read on a client's own connection, which does not stay open for invalidations:
 * the client is told right after the reply that it must not keep them.
 */
export function invalidateOnReply(
  { tracking }: NodeParts,
  session: Session,
  keys: readonly Uint8Array[],
): () => void {
  return () => {
    for (const key of keys) tracking.send(session, [key]);
  };
}
