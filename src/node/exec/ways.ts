/**
 * How a command reaches admission. With the connection's origin (`access/origin.ts`: a client,
 * a forwarding node, a proxy) this covers every way in which a command can arrive.
 *
 * A way never decides which rights apply. It says only what has already been done for the request,
 * so that nothing is counted twice, and whether the request can still block or be rerouted.
 */
import type { QueuedRequest } from './transaction.ts';
import type { Session } from '../connection/session.ts';

export interface Way {
  /** As `ACL LOG` names it. */
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** Whether it was just read from the connection. */
  readonly isNew: boolean;
  /** Whether it is routed: it may be redirected, forwarded or blocked until its shard is served. */
  readonly isRouted: boolean;
  /** Whether it is a part of a transaction or script that is running, and so cannot wait. */
  readonly isAtomic: boolean;
  /** Whether guardrails have seen it before. */
  readonly wasGuarded: boolean;
  /** Whether guardrails check it again, because the data or the rules may have changed since. */
  readonly isRechecked: boolean;
  /** Whether it takes from its tenant's quota. A script and its commands are one operation. */
  readonly isCharged: boolean;
}

const direct: Way = {
  context: 'toplevel',
  isNew: true,
  isRouted: true,
  isAtomic: false,
  wasGuarded: false,
  isRechecked: true,
  isCharged: true,
};
const retried: Way = { ...direct, isNew: false };
const resumed: Way = { ...retried, wasGuarded: true, isCharged: false };
const woken: Way = { ...resumed, isRouted: false };
const transaction: Way = { ...woken, context: 'multi', isAtomic: true };
const committed: Way = { ...transaction, isRechecked: false };
const script: Way = { ...transaction, context: 'lua', wasGuarded: false };

export const WAYS = Object.freeze({
  /** From the connection, to be executed or queued after `MULTI`. */
  direct,
  /** Again, after admission had blocked it. */
  retried,
  /** Again, after it was admitted and then blocked itself. */
  resumed,
  /** A blocking command whose key has just been written at this node. */
  woken,
  /** A queued command during `EXEC`, after the transaction's last write. */
  transaction,
  /** The same up to that write. A refusal would cut it in half, or delete what was not read. */
  committed,
  /** From `redis.call`. */
  script,
});

export function wayOf({ retry }: Session): Way {
  if (retry === undefined) return WAYS.direct;
  return retry.isAdmitted ? WAYS.resumed : WAYS.retried;
}

export const wayOfQueued = ({ hasWritesLeft }: QueuedRequest): Way =>
  hasWritesLeft === true ? WAYS.committed : WAYS.transaction;
