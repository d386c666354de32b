/**
 * The state of a blocked client, and the queues of such clients.
 *
 * A blocked client's further requests stay unread. A block ends exactly once, in one of four ways:
 * the client is resumed, it is answered, another block replaces it, or the connection closes.
 * `onEnd` is called in all four, so no other component has to detect disconnects.
 */
import type { Runtime, Timer } from '../../base/runtime/index.ts';
import type { RequestArguments } from '../request/request.ts';
import { TransientSet } from './transient-set.ts';

/** Why a request cannot be admitted yet. It has not been charged to its tenant. */
const ADMISSION_REASONS = [
  /** `CLIENT PAUSE`. */
  'pause',
  /** A suspended request has locked its namespace. */
  'namespace',
  /** Its shard is moving, or the node has no lease. */
  'shard',
  /** Other nodes have yet to answer earlier requests of the client. */
  'order',
  /** Its tenant has CPU time to repay. */
  'cpu',
] as const;

export type BlockReason =
  | (typeof ADMISSION_REASONS)[number]
  /** A blocking command, such as `BLPOP`. */
  | 'key'
  /** `LEASE.GET … WAIT`. */
  | 'fill-lease'
  /** `WAIT`. */
  | 'replicas'
  /** Its command runs over several turns of the event loop. */
  | 'steps'
  /** Its command waits for working memory. */
  | 'memory'
  /** Its reply is ready, and is sent at the end of the turn. */
  | 'reply'
  /** It is over a quota, and is not read for a while. */
  | 'quota'
  /** Its secret is being verified. */
  | 'login'
  /** The meta leader has yet to store a change to function libraries. */
  | 'functions'
  /** At a proxy: there is no shard map yet. */
  | 'map'
  /** At a proxy: the nodes have yet to confirm a subscription. */
  | 'feed'
  /** `DEBUG SLEEP`. */
  | 'sleep'
  | 'shutdown';

/** Waits of the node's own making, after which a half-closed client's other requests still run. */
export const BRIEF_REASONS = new Set<BlockReason>([
  'steps',
  'namespace',
  'cpu',
  'memory',
  'shard',
  'quota',
]);

export interface Block {
  readonly reason: BlockReason;
  /** Executed again when the client is resumed. Absent: the caller of `block` writes the reply. */
  readonly request?: RequestArguments;
  /** Whether it waits for another namespace, so that a proxy's other clients need not wait behind it. */
  readonly mayBeOvertaken?: boolean;
  /** The memory that the wait takes besides its request. */
  readonly bytes?: number | undefined;
  /** Default: no timeout. */
  readonly timeoutMs?: number;
  /** Default: `Session.expire`. */
  readonly onTimeout?: () => void;
  /** `CLIENT UNBLOCK`. It runs within that command, and so answers later. Absent: it has no effect. */
  readonly onUnblock?: (isError: boolean) => void;
  readonly onEnd?: () => void;
}

/** What a request that is executed again keeps from its earlier attempts. */
export interface Retry {
  /** Whether it arrived alone, not in a pipeline. */
  readonly isAlone: boolean;
  /** Whether it has passed admission once. */
  isAdmitted: boolean;
  /** When the command's own timeout ends, by the monotonic clock. */
  commandDeadlineMs: number | undefined;
  /** The reason of a block that has timed out. */
  overdue: BlockReason | undefined;
}

export interface Blocked {
  readonly block: Block;
  readonly reason: BlockReason;
  /** By the monotonic clock; Infinity: none. */
  readonly deadlineMs: number;
  readonly retry: Retry;
  readonly timer: Timer | undefined;
}

/** The size of a request that waits to be admitted; otherwise 0. */
export function unadmittedBytesOf(blocked: Blocked | undefined): number {
  const request = blocked?.retry.isAdmitted === false ? blocked.block.request : undefined;
  return request === undefined ? 0 : request.ends[request.argumentCount - 1] - request.starts[0];
}

/** An argument's start and end. */
const ARGUMENT_BYTES = 8;

interface Waiter {
  readonly blocked: Blocked | undefined;
  readonly proxy: { readonly blockedBytes: number };
}

/** What counts as the client's input: a request that has had no effect yet, and its wait. */
export function bytesOfWait({ blocked, proxy }: Waiter): number {
  if (blocked === undefined) return proxy.blockedBytes;
  const { reason, request, bytes = 0 } = blocked.block;
  if (request === undefined || reason === 'reply') return bytes;
  const { starts, ends, argumentCount } = request;
  return bytes + ends[argumentCount - 1] - starts[0] + argumentCount * ARGUMENT_BYTES;
}

interface Client {
  resume(reason: BlockReason): void;
  expire(reason: BlockReason): void;
}

export class BlockedClients<Session extends Client> {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** In the order in which they were blocked. */
  readonly #queues = new Map<BlockReason, TransientSet<Session>>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Resumes the clients blocked for this reason, oldest first. They may block again. */
  resumeAll(reason: BlockReason, isDue: (session: Session) => boolean = () => true): void {
    for (const session of this.of(reason)) {
      if (isDue(session)) session.resume(reason);
    }
  }

  /** The clients blocked for this reason, oldest first. */
  of(reason: BlockReason): Session[] {
    return this.#queues.get(reason)?.toArray() ?? [];
  }

  /** For `Session.block`. */
  add(session: Session, block: Block, retry: Retry): Blocked {
    const { reason, timeoutMs = Infinity } = block;
    const { clock, timers } = this.#runtime;
    const nowMs = timeoutMs === Infinity ? 0 : clock.monotonicUs() / 1000;
    let deadlineMs = nowMs + timeoutMs;
    if (reason === 'key' || reason === 'fill-lease') {
      deadlineMs = retry.commandDeadlineMs ??= deadlineMs;
    }
    retry.isAdmitted ||= !ADMISSION_REASONS.some((other) => other === reason);
    const onTimeout = block.onTimeout ?? ((): void => session.expire(reason));
    const timer =
      deadlineMs === Infinity
        ? undefined
        : timers.after(Math.max(0, deadlineMs - nowMs), onTimeout);
    const queue = this.#queues.get(reason) ?? new TransientSet();
    queue.add(session);
    this.#queues.set(reason, queue);
    return { block, reason, deadlineMs, retry, timer };
  }

  /** For the session whose block ends. */
  remove(session: Session, { block, reason, timer }: Blocked): void {
    timer?.cancel();
    this.#queues.get(reason)?.delete(session);
    block.onEnd?.();
  }
}
