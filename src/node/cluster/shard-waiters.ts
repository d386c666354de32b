/**
 * Clients that are blocked while a shard is handed over, or while an expired lease may still be
 * renewed, as after a leader change.
 *
 * A client waits two seconds for a shard, and once more if the node has a lease or may get one,
 * since the leader is then only slow. It waits for a lease as long as a renewal is expected. Then
 * it gets `CLUSTERDOWN`, but the shard stays frozen: only the leader knows the handover's outcome.
 */
import { TIMING, type ShardId } from '../../model/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { BlockedClients } from '../connection/blocked-clients.ts';
import type { Session } from '../connection/session.ts';

interface Lease {
  /** How much longer to wait for a renewal once the lease has expired. */
  leaseDueMs(): number;
}

export class ShardWaiters {
  readonly #blocked: BlockedClients<Session>;
  readonly #lease: Lease;
  /** Undefined: the request is about all keys. */
  readonly #shards = new Map<Session, ShardId | undefined>();

  constructor(blocked: BlockedClients<Session>, lease: Lease) {
    this.#blocked = blocked;
    this.#lease = lease;
  }

  /**
   * Blocks the client until the shard is released. Returns false if its wait has timed out.
   *
   * @param forLease whether it waits for the lease rather than for a handover
   */
  add(call: Call, command: Command, shard: ShardId | undefined, forLease: boolean): boolean {
    const { session } = call;
    if (session.overdue === 'shard') {
      session.timed?.replied(command);
      return false;
    }
    const request = call.keep();
    const wait = (isLast: boolean): void => {
      session.block({
        reason: 'shard',
        request,
        timeoutMs: forLease ? this.#lease.leaseDueMs() : TIMING.failoverMs,
        // The node's own stalls do not count toward the wait, so check again.
        onTimeout: () => {
          if (isLast || this.#lease.leaseDueMs() === 0) session.expire('shard');
          else wait(!forLease);
        },
        onEnd: () => void this.#shards.delete(session),
      });
      this.#shards.set(session, shard);
    };
    wait(false);
    return true;
  }

  /** Resumes the clients of these shards. They may block again. */
  release(isReleased: (shard: ShardId) => boolean): void {
    this.#blocked.resumeAll('shard', (session) => {
      const shard = this.#shards.get(session);
      return shard === undefined || isReleased(shard);
    });
  }

  releaseAll(): void {
    for (const session of [...this.#shards.keys()]) session.expire('shard');
  }
}
