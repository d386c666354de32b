/**
 * Runs long transactions, scripts and commands (`atomic-command.ts`) in slices, and serves other
 * namespaces in between.
 *
 * Atomicity concerns one keyspace. So work that outlasts its first slice is suspended, and its
 * namespace is locked on this node until it ends. Its slices take their turns among the tenant's
 * requests, and are charged like them. A script also waits between slices while it delays a tenant
 * of higher priority, unless the cluster or another tenant waits for it. Nothing sees or acts on
 * half of it:
 *
 * - **Requests** that use the namespace's keys are blocked, and resume in order. Its commands that
 *   already run in steps are paused, and clients blocked on its keys are served at the end.
 * - **Expiry and eviction** skip its domains: see `Domain.isLocked`. A write that would evict from
 *   them borrows from the headroom instead.
 * - **The work's view is fixed** as of its start: the time, the lease, its user's permissions and
 *   the guardrails. A change of those cannot cut it in half.
 * - **Messages and keyspace events** are sent at the end: see `held-messages.ts`. Invalidations are
 *   not delayed. They carry no data, and the read that follows one is blocked.
 * - **Replication.** Its changes enter the stream as one block at the end. Other namespaces' writes
 *   to the shard go first, which is safe because they share no key. The reply then waits for
 *   replicas and the lease like any other.
 * - **A full sync** reads records, so it pauses while its shard has such changes.
 * - **On a replica** the stream waits before it changes the namespace: see `replication/long-frame.ts`.
 * - **A switchover, a move or a shutdown** goes ahead only once the work has ended.
 * - **A split** leaves it running if all its changes are in one slot. They go to that slot's new shard.
 * - **A demotion or a fence** cannot wait, and there is no rollback. The
 *   work first runs to its end without a pause, as if it had never been suspended. If the node
 *   crashes instead, replicas have none of it.
 * - **Deleting the namespace** aborts the work, and discards its changes.
 * - **Its client may vanish.** The work goes on, and the session is released afterwards.
 * - **`SCRIPT KILL`** aborts it if it has not written.
 * - **Other work** has its own `AtomicExecution`, `Call` and Lua machine, and may be suspended too.
 *
 * Not suspended: work on a standalone node, which has no other tenant and no heartbeats.
 */
import type { ShardId } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import { SHARD_ROLE } from '../cluster/routing.ts';
import type { Session } from '../connection/session.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { SuspendedWork, type SuspendedWorkHost } from './suspended-work.ts';

/** Each holds a Lua machine and its replies. Further scripts and transactions wait. */
const SUSPENDED_MAX = 16;
const SUSPENDED_PER_TENANT_MAX = 2;
/** How often a waiting script rechecks whether it still has to wait. */
const RECHECK_MS = 20;
const DELETED = 'ERR the tenant or namespace of this connection was deleted';

export interface SuspensionsHost extends SuspendedWorkHost {
  readonly proxyHook: unknown;
  readonly rules: { locksNamespace(): boolean };
  readonly turn: {
    schedule(namespace: NamespaceState, task: () => void): void;
    afterReplies(callback: () => void): void;
  };
  readonly blocked: { of(reason: 'namespace'): Session[] };
  readonly waiting: { unlocked(): void };
  readonly longCommands: { unlocked(): void };
  serveWaiting(): void;
  /** Releases all state of a disconnected client. */
  forget(session: Session): void;
}

interface Deferred {
  readonly shard: ShardId;
  /** The work that used the shard when this arrived. */
  readonly awaited: readonly SuspendedWork[];
  readonly act: () => void;
}

export class Suspensions {
  /** Whether any work is suspended. */
  isUsed = false;
  readonly #node: SuspensionsHost;
  readonly #works = new Map<NamespaceState, SuspendedWork>();
  #deferred: Deferred[] = [];
  /** Work that a full sync has waited for. */
  readonly #delayingSync = new WeakSet<SuspendedWork>();
  #isStopped = false;
  #whenStopped: (() => void) | undefined;

  constructor(node: SuspensionsHost) {
    this.#node = node;
  }

  /**
   * Whether work that is in its first slice may be suspended.
   *
   * @param slot the slot of its keys; undefined: it may use any that this node serves
   */
  allows({ namespace }: Session, slot: number | undefined): boolean {
    const { cluster, proxyHook } = this.#node;
    if (cluster === undefined || proxyHook !== undefined || this.#isStopped) return false;
    if (namespace === undefined || this.#works.has(namespace)) return false;
    const role = slot === undefined ? SHARD_ROLE.primary : cluster.routing.shardRoleOf(slot);
    return role === SHARD_ROLE.primary || role === SHARD_ROLE.replica;
  }

  /**
   * Takes over the node's running work, which has just been suspended for the first time.
   *
   * @param replyStart where its reply begins in the node's output
   */
  add(call: Call, replyStart: number): void {
    const work = new SuspendedWork(this.#node, call, replyStart);
    this.#works.set(work.namespace, work);
    this.isUsed = true;
    this.#schedule(work);
  }

  #schedule(work: SuspendedWork): void {
    this.#node.turn.schedule(work.namespace, () => {
      if (work.isDone) return;
      const waitMs = Math.min(this.#waitMs(work), RECHECK_MS);
      if (waitMs > 0) this.#node.runtime.timers.after(waitMs, () => this.#schedule(work));
      else if (work.runSlice()) this.#end(work);
      else this.#schedule(work);
    });
  }

  #waitMs(work: SuspendedWork): number {
    const { tenant } = work.namespace;
    if (!tenant.isOutranked || work.atomic.running === undefined) return 0;
    const isAwaited =
      this.#isStopped ||
      this.#works.size >= SUSPENDED_MAX ||
      this.#delayingSync.has(work) ||
      this.#deferred.some(({ awaited }) => awaited.includes(work));
    if (isAwaited || work.atomic.abortedWith !== undefined) return 0;
    return tenant.priorityDebt.waitMs(this.#node.runtime.clock.monotonicUs());
  }

  #finish(work: SuspendedWork): void {
    if (work.isDone) return;
    work.runToEnd();
    this.#end(work);
  }

  /** Clients continue in later turns, so that this is safe in the middle of a map change. */
  #end(work: SuspendedWork): void {
    const node = this.#node;
    const { session, namespace } = work;
    this.#works.delete(namespace);
    this.isUsed = this.#works.size > 0;
    // Not at once: a map that has forced it to end decides whether the reply may be sent.
    node.turn.afterReplies(() => this.#reply(work));
    if (!this.isUsed && this.#whenStopped !== undefined) node.turn.afterReplies(this.#whenStopped);
    node.waiting.unlocked();
    if (!session.domain.isLeaving) node.serveWaiting();
    node.longCommands.unlocked();
    node.cluster?.replication.writer.pump();
    if (work.isOnReplica) node.cluster?.replication.readEnded();
    this.#actOnDeferred();
    for (const client of node.blocked.of('namespace')) {
      const own = client.namespace ?? namespace;
      if (!this.#works.has(own)) this.#resumeLater(own, client, 'namespace');
    }
  }

  #reply(work: SuspendedWork): void {
    const { session, namespace } = work;
    while (!work.replySome()) {
      if (this.#isStopped) continue;
      this.#node.turn.schedule(namespace, () => this.#reply(work));
      return;
    }
    if (work.isAbandoned) this.#node.forget(session);
    this.#resumeLater(namespace, session, 'steps');
  }

  #resumeLater(namespace: NamespaceState, client: Session, reason: 'namespace' | 'steps'): void {
    this.#node.turn.schedule(namespace, () => {
      // The clients of a deleted namespace are being disconnected.
      if (!client.domain.isLeaving) client.resume(reason);
    });
  }

  /** Whether the command has to wait; its client is then blocked. */
  blocks(call: Call, command: Command): boolean {
    const { session } = call;
    const { namespace } = session;
    if (namespace === undefined || !command.usesKeyspace) return false;
    const isAtomic = command.isScript || command.isExec;
    const mustWait = this.locks(session) || (isAtomic && this.#isFullFor(namespace));
    if (mustWait) session.block({ reason: 'namespace', request: call.keep() });
    return mustWait;
  }

  #isFullFor({ tenant }: NamespaceState): boolean {
    let own = 0;
    for (const other of this.#works.keys()) if (other.tenant === tenant) own++;
    return own >= SUSPENDED_PER_TENANT_MAX || this.#works.size >= SUSPENDED_MAX;
  }

  /** Whether the client's namespace is locked. */
  locks({ namespace }: Session): boolean {
    const isLocked = namespace !== undefined && this.#works.has(namespace);
    return isLocked && this.#node.rules.locksNamespace();
  }

  /** Whether a disconnected client's work still needs its session. It is then forgotten later. */
  keeps(session: Session): boolean {
    const work = [...this.#works.values()].find((it) => it.session === session);
    if (work !== undefined) work.isAbandoned = true;
    return work !== undefined;
  }

  /** `SCRIPT KILL` and `FUNCTION KILL`, for the tenant's suspended work that runs such code. */
  kill(call: Call, kind: 'script' | 'function'): void {
    const tenant = call.session.namespace?.tenant;
    const running = [...this.#works.values()].filter(
      (work) => work.namespace.tenant === tenant && work.atomic.running === kind,
    );
    const killed = running.filter((work) => !work.hasWritten);
    for (const { atomic } of killed) {
      atomic.abortedWith = `ERR Script killed by user with ${kind.toUpperCase()} KILL...`;
    }
    if (killed.length > 0) call.ok();
    else if (running.length === 0) call.fail('NOTBUSY No scripts in execution right now.');
    else call.fail('UNKILLABLE the script has written, so only script-hard-timeout can stop it');
  }

  /** Whether the shard's records may have changes that are not in its stream yet. */
  isHalfWritten(shard: ShardId): boolean {
    if (!this.isUsed) return false;
    const writing = this.#using(shard).filter((it) => it.hasWritten || it.atomic.isStoring);
    for (const work of writing) this.#delayingSync.add(work);
    return writing.length > 0;
  }

  /** The domains that suspended work reads in this node's replica of the shard. */
  readIn(shard: ShardId): Domain[] {
    const readers = this.#using(shard).filter(({ isOnReplica }) => isOnReplica);
    return readers.flatMap(({ namespace }) => [...namespace.databases.values()]);
  }

  /** Runs the work that reads a replica of any of these shards to its end, now. */
  finishReads(shards: Iterable<ShardId>): void {
    if (!this.isUsed) return;
    for (const shard of shards) {
      for (const work of this.#using(shard)) if (work.isOnReplica) this.#finish(work);
    }
  }

  #using(shard: ShardId): SuspendedWork[] {
    return [...this.#works.values()].filter((work) => work.uses(shard));
  }

  /**
   * Calls `act` when no work uses the shard. It waits only for the work that does now, and finishes
   * any later work, so that overlapping scripts cannot postpone it forever.
   */
  whenIdle(shard: ShardId, act: () => void): void {
    const awaited = this.#using(shard);
    if (awaited.length === 0) act();
    else this.#deferred.push({ shard, awaited, act });
  }

  #actOnDeferred(): void {
    const due = this.#deferred.filter(({ awaited }) => awaited.every(({ isDone }) => isDone));
    this.#deferred = this.#deferred.filter((deferred) => !due.includes(deferred));
    for (const { shard, act } of due) {
      this.finishOn([shard]);
      act();
    }
  }

  /**
   * Runs the work that uses any of these shards to its end, now.
   *
   * @param isOnlySplit whether this node goes on leading the slot, in a part of its shard
   */
  finishOn(shards: readonly ShardId[], isOnlySplit?: (slot: number) => boolean): void {
    if (!this.isUsed) return;
    for (const work of shards.flatMap((shard) => this.#using(shard))) {
      const slot = work.onlySlot;
      if (slot === undefined || isOnlySplit?.(slot) !== true) this.#finish(work);
    }
  }

  /** Aborts the work of deleted namespaces. */
  abort(namespaces: readonly NamespaceState[]): void {
    for (const namespace of namespaces) {
      const work = this.#works.get(namespace);
      if (work === undefined) continue;
      work.atomic.discard(DELETED);
      this.#finish(work);
    }
  }

  /** Suspends no more work, and calls back once none is left. */
  stop(done: () => void): void {
    this.#isStopped = true;
    if (this.isUsed) this.#whenStopped = done;
    else done();
  }
}
