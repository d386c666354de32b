/**
 * The namespace lock. A request that outlasts its first slice is suspended, and holds its namespace on
 * this node until it ends. Its slices take their turns among the tenant's requests, and are charged
 * like them. A script also waits between slices while it delays a tenant of higher priority, unless
 * the cluster or another tenant waits for it. Nothing sees or acts on half of it:
 *
 * - **Requests** that use the namespace's keys are blocked, and resume in order. Clients blocked on
 *   its keys are served at the end, also under the lock if they are many. None times out before that.
 * - **`INFO`, metrics and heartbeats** have the key counts from before it: see `added-keys.ts`. `INFO` waits
 *   after a `SWAPDB`.
 * - **Expiry and eviction** skip its domains (`Domain.isLocked`), and catch up at the end: see
 *   `late-expiry.ts`. A write that would evict from them borrows from the headroom instead, and the lock
 *   is held until that is repaid. One that cannot may wait: see `locked-memory.ts`.
 * - **Its view is fixed**: see `atomic-execution.ts` and `suspended-work.ts`.
 * - **Messages and keyspace events** are sent at the end: see `held-messages.ts`. So are
 *   invalidations for many clients. Others need not wait: the read that follows one is blocked.
 *   Pub/Sub commands may have to: see `channel-waits.ts`.
 * - **Replication.** Its changes enter the stream as one block at the end. Other namespaces' writes
 *   to the shard go first, which is safe because they share no key, and what it has freed still
 *   counts as used. The reply then waits for replicas and the lease like any other.
 * - **A full sync** waits before it reads a namespace that may get such changes. Afterwards it gets
 *   its turn: see `followers-turns.ts`.
 * - **On a replica** the stream's changes of the namespace wait, and are applied at the end, under the
 *   lock: see `replication/deferred-effects.ts`.
 * - **A switchover, a move or a shutdown** goes ahead only once the work has ended: see `handovers.ts`.
 * - **A split** leaves it running if all its changes are in one slot. They go to that slot's new shard.
 *   A read of one slot of a replica also outlasts a change of the primary, unless changes wait for it.
 * - **A demotion or a fence** cannot wait, and there is no rollback. The work first runs to its end
 *   without a pause. If the node crashes instead, replicas have none of it.
 * - **Deleting the namespace** aborts the work, and discards its changes.
 * - **Its client may vanish.** The work goes on, and the session is released afterwards. For the rest of
 *   its pipeline, see `departed-clients.ts`.
 * - **`SCRIPT KILL`** aborts it if it has not written.
 *
 * A standalone node has one namespace.
 */
import type { ShardId } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import { channelUseOf, ChannelWaits, type ChannelUse } from './channel-waits.ts';
import type { Command } from './command.ts';
import { DepartedClients } from './departed-clients.ts';
import { FollowersTurns, type Keyspace } from './followers-turns.ts';
import { Handovers } from './handovers.ts';
import { expireLate } from './late-expiry.ts';
import { LockedMemory } from './locked-memory.ts';
import { SuspendedWork } from './suspended-work.ts';
import { COMPILED_AT_ONCE_BYTES, isLongRequest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

/** Each holds a Lua machine and its replies. Further scripts and transactions wait. */
const SUSPENDED_MAX = 16;
const SUSPENDED_PER_TENANT_MAX = 2;
/** How often a waiting script rechecks whether it still has to wait. */
const RECHECK_MS = 20;
/** After a first slice this long, as when Lua has started, waiting input is read before the next. */
const OVERRUN_US = 8000;

/** Others may borrow as fast as it repays. */
const REPAYING_SLICES_MAX = 1024;

/** A follower that is behind gets up to this multiple of the time that the write took. */
const CATCH_UP_FACTOR = 8;
const DELETED = 'ERR the tenant or namespace of this connection was deleted';

/** `CLIENT UNPAUSE`, like `CLIENT UNBLOCK`, must not overtake the waiting command that it cancels. */
const KEYLESS_WAITERS = new Set(['config|set', 'client|pause', 'client|unpause']);

interface Lock {
  readonly tenant: NamespaceState['tenant'] | undefined;
  readonly keyspace: Keyspace;
  /** Undefined if it serves blocked clients. */
  readonly work: SuspendedWork | undefined;
  /** Yields after each slice. The lock is released at its end. */
  readonly slices: Work;
  /** Whether it excludes other requests. */
  readonly isExclusive: boolean;
  isReleased: boolean;
  /** Whether a write of another namespace, or of the replica that it reads, waits for it. */
  isAwaited?: boolean;
  /** Since when a full sync has waited for it. */
  syncSinceUs?: number;
}

export class Suspensions {
  /** Whether any namespace is locked, or leaves its turn to followers, a handover or another client. */
  isUsed = false;
  readonly followers: FollowersTurns;
  readonly handovers: Handovers;
  readonly departed: DepartedClients;
  readonly memory: LockedMemory;
  readonly #node: WorkHost;
  readonly #channelWaits = new ChannelWaits();
  readonly #locks = new Map<Keyspace, Lock>();
  /** For a client that keeps its place among the blocked ones: whether it still has to wait. */
  readonly #keepsPlace = new WeakMap<Session, () => boolean>();
  /** Set once the node is stopping. */
  #whenStopped: (() => void) | undefined;
  /** The number of requests that have ended, and whose replies are not sent whole. */
  #unanswered = 0;

  constructor(node: WorkHost) {
    this.#node = node;
    this.followers = new FollowersTurns(node, () => this.#resumeBlocked());
    this.departed = new DepartedClients(node, () => this.#resumeBlocked());
    this.memory = new LockedMemory(
      node,
      this.#locks,
      () => this.#resumeBlocked(),
      (keyspace) => this.#wake(this.#locks.get(keyspace)),
    );
    const isUsed = (shard: ShardId): boolean => this.uses(shard);
    this.handovers = new Handovers(node, isUsed, () => this.#resumeBlocked());
  }

  /**
   * Whether work that is in its first slice may be suspended.
   *
   * @param slot the slot of its keys; undefined: it may use any that this node serves
   */
  allows(session: Session, slot: number | undefined): boolean {
    const { atomic, cluster, proxyHook, databases } = this.#node;
    if (this.#whenStopped !== undefined || this.#locks.has(databases.of(session))) return false;
    // A proxy serves no slot, and suspends only Lua code: the libraries that it checks.
    if (proxyHook !== undefined) return atomic.running !== undefined;
    if (cluster === undefined) return true;
    return (
      session.namespace !== undefined && (slot === undefined || cluster.routing.isServing(slot))
    );
  }

  /** Takes over the node's running request, which has just paused for the first time. */
  add(call: Call, rest: Work, out: OutputBuffer, replyStart: number): void {
    const work = new SuspendedWork(this.#node, call, rest, out, replyStart);
    this.hold(work.session, this.#thenRepay(work), work);
  }

  /** Its slices, and then the removals and changes that its lock has prevented, before another takes it. */
  *#thenRepay(work: SuspendedWork): Work {
    const node = this.#node;
    const { slices, session, atomic, domain } = work;
    const [keyspace, tenant] = [node.databases.of(session), session.namespace?.tenant];
    yield* slices;
    yield* expireLate(node, keyspace, work);
    for (let left = REPAYING_SLICES_MAX; left > 0 && atomic.mayPause; left--) {
      const owing = [...keyspace.values()].find(({ isOwing }) => isOwing);
      if (owing === undefined) break;
      node.beginBatch();
      this.#applyPolicy(tenant, keyspace);
      node.engine.allocator.repayOthers(owing);
      if (owing.isOwing) yield;
    }
    this.#applyPolicy(tenant, keyspace);
    yield* node.cluster?.replication.deferred.apply(domain.account) ?? [];
  }

  /** A change of the policy waits only for the request, whose reservation depends on the old one. */
  #applyPolicy(tenant: Lock['tenant'], keyspace: Keyspace): void {
    for (const domain of keyspace.values())
      if (tenant && !domain.isLeaving) this.#node.engine.setPolicy(domain, tenant.record.policy);
  }

  /** Keeps the client's namespace locked until the slices end. It must be `allowed`. */
  hold(session: Session, slices: Work, work?: SuspendedWork): void {
    const keyspace = this.#node.databases.of(session);
    const tenant = session.namespace?.tenant;
    const isExclusive = work === undefined || this.#node.rules.locksNamespace(work.command);
    const lock = { tenant, keyspace, work, slices, isExclusive, isReleased: false };
    this.#locks.set(keyspace, lock);
    this.isUsed = true;
    setLocked(keyspace, true);
    if ((work?.tookUs ?? 0) < OVERRUN_US) this.#schedule(lock);
    else this.#node.runtime.timers.defer(() => this.#schedule(lock));
  }

  #schedule(lock: Lock): void {
    if (lock.work?.atomic.isWaiting === true) return;
    const { turn, runtime, workingMemory, cluster } = this.#node;
    const runSlice = (): void => {
      if (lock.isReleased) return;
      if (lock.tenant !== undefined) cluster?.tenants.wake(lock.tenant, cluster.nowUs);
      if (lock.work?.session.labels.isBackground === true) turn.cpu.inBackground();
      const owedMs = Math.min(this.#owedMs(lock), RECHECK_MS);
      if (owedMs > 0) runtime.timers.after(owedMs, () => this.#schedule(lock));
      else if (!this.#runSlice(lock)) this.#schedule(lock);
      else if (lock.work?.isOnReplica === true) cluster?.replication.readEnded();
    };
    turn.schedule(lock.tenant, runSlice, workingMemory.weightFor(lock.tenant));
  }

  #wake(lock: Lock | undefined): void {
    if (lock?.work?.atomic.isWaiting !== true) return;
    lock.work.atomic.isWaiting = false;
    this.#schedule(lock);
  }

  /** How long a script must leave the CPU to tenants of higher priority. */
  #owedMs(lock: Lock): number {
    const { tenant } = lock;
    const atomic = lock.work?.atomic;
    if (tenant?.isOutranked !== true || atomic?.running === undefined) return 0;
    const isAwaited =
      this.#whenStopped !== undefined ||
      placesOf(this.#locks.values()) >= SUSPENDED_MAX ||
      lock.isAwaited === true ||
      lock.syncSinceUs !== undefined ||
      (lock.work !== undefined && this.handovers.waitFor(lock.work));
    if (isAwaited || atomic.abortedWith !== undefined) return 0;
    return Math.max(0, tenant.priorityDebt.waitMs(this.#node.runtime.clock.monotonicUs()));
  }

  /** Returns whether the lock was released. */
  #runSlice(lock: Lock): boolean {
    setLocked(lock.keyspace, false);
    if (lock.slices.next().done === true) this.#release(lock);
    else setLocked(lock.keyspace, true);
    return lock.isReleased;
  }

  #finish(lock: Lock): void {
    if (lock.work !== undefined) lock.work.atomic.mayPause = false;
    while (!lock.isReleased) this.#runSlice(lock);
  }

  /** Clients continue in later turns, so that this is safe in the middle of a map change. */
  #release(lock: Lock): void {
    const node = this.#node;
    const { tenant, work, keyspace } = lock;
    lock.isReleased = true;
    this.#locks.delete(keyspace);
    this.#applyPolicy(tenant, keyspace);
    for (const other of this.#locks.values()) this.#wake(other);
    if (work !== undefined && (work.atomic.budget.hasWritten || lock.syncSinceUs !== undefined)) {
      const limitUs = CATCH_UP_FACTOR * work.tookUs;
      this.followers.give(keyspace, work.atomic.slot, limitUs, lock.syncSinceUs);
    }
    // Not at once: a map that has forced it to end decides whether the reply may be sent.
    if (work !== undefined) node.turn.afterReplies(() => this.#reply(lock, work));
    if (work !== undefined) this.#unanswered++;
    node.turn.favorPipelines(tenant, work?.tookUs ?? 0);
    node.tracking.flushBroadcasts();
    node.waiting.unlocked();
    if (keyspace.get(0)?.isLeaving !== true) node.waiting.serve();
    node.waiting.endOverdue();
    node.cluster?.replication.writer.pump();
    this.handovers.released(keyspace, work);
    this.#resumeBlocked(lock);
    this.#stopIfIdle();
  }

  #resumeBlocked(released?: Lock): void {
    const { followers, handovers, memory } = this;
    for (const client of this.#node.blocked.of('namespace')) {
      if (!this.locks(client) || this.#channelWaits.has(client))
        this.#resumeLater(client, 'namespace');
    }
    if (released !== undefined) memory.released(released);
    const turns = followers.size + handovers.size + memory.turnsDue + this.#channelWaits.size;
    this.isUsed = this.#locks.size + turns + this.departed.size > 0;
    if (!this.isUsed) memory.clear();
  }

  #reply(lock: Lock, work: SuspendedWork): void {
    let part = work.reply.next();
    while (part.done !== true && this.#whenStopped !== undefined) part = work.reply.next();
    if (part.done !== true)
      return this.#node.turn.schedule(lock.tenant, () => this.#reply(lock, work));
    if (!work.session.reader.hasMore) work.session.pipeline.end();
    // Behind the clients that have waited, or its next request could take the lock again first.
    if (part.value) this.#resumeLater(work.session, 'steps');
    this.#unanswered--;
    this.#stopIfIdle();
  }

  /** A stop follows the replies of the last work, and of the clients that it has woken. */
  #stopIfIdle(): void {
    if (this.#whenStopped !== undefined && this.#locks.size + this.#unanswered === 0)
      this.#node.turn.afterReplies(this.#whenStopped);
  }

  #resumeLater(client: Session, reason: 'namespace' | 'steps'): void {
    this.#node.turn.schedule(client.namespace?.tenant, () => {
      if (reason === 'namespace' && this.#keepsPlace.get(client)?.() === true) return;
      // The clients of a deleted namespace are being disconnected.
      if (!client.domain.isLeaving) client.resume(reason);
      if (client.isClosing || client.blocked?.reason !== 'namespace') this.#endChannelWait(client);
    });
  }

  /**
   * Whether this use of its tenant's channels has to wait. Ask again until it does not.
   *
   * @param goesAhead whether it otherwise takes effect now, so that its wait ends
   */
  delaysChannels(session: Session, use: ChannelUse, goesAhead = true): boolean {
    const mustWait =
      use !== undefined &&
      this.#channelWaits.mustWait(session, use === 'changes', this.#workOf(session));
    if (!mustWait && goesAhead) this.#endChannelWait(session);
    return mustWait;
  }

  #endChannelWait(client: Session): void {
    if (this.#channelWaits.end(client)) this.#resumeBlocked();
  }

  /** Whether the command has to wait; its client is then blocked. */
  blocks(call: Call, command: Command): boolean {
    const { session } = call;
    if (this.#node.waiting.isServing) return false;
    const hasWaited = this.#channelWaits.has(session);
    const mayDisturb = this.delaysChannels(session, channelUseOf(session, command));
    const needsLock = command.usesKeyspace || isLongWithoutKeys(call, command);
    const isHeldBack = needsLock && this.followers.holdsBack(call, command);
    const isLocked = needsLock && this.locks(session);
    const hasNoPlace = needsLock && !isLocked && this.#hasNoPlace(session, command, hasWaited);
    const isOrdered =
      needsLock || KEYLESS_WAITERS.has(command.fullName) || command.fullName === 'client|unblock';
    const isOwnWait =
      (isOrdered && this.departed.holdsBack(session)) ||
      mayDisturb ||
      isHeldBack ||
      isLocked ||
      (needsLock && this.handovers.holdsBack(call, command));
    const mustWait =
      isOwnWait ||
      hasNoPlace ||
      (command.usesKeyspace
        ? this.memory.delays(call, command)
        : this.#wouldDisturb(session, command));
    if (!mustWait) return false;
    // Otherwise the next request of a pipeline, or a busier namespace, would overtake it after every turn.
    if (isHeldBack) this.#keepsPlace.set(session, () => Boolean(this.followers.of(session)));
    else if (hasNoPlace) this.#keepsPlace.set(session, () => this.#hasNoPlace(session, command));
    else this.#keepsPlace.delete(session);
    const isWhole = session.transaction === undefined || command.isExec;
    const managesCode = command.isOfScripting && !command.isScript;
    const mayBeOvertaken = command.usesKeyspace && !managesCode && !isOwnWait && isWhole;
    session.block({ reason: 'namespace', request: call.keepForExecution(), mayBeOvertaken });
    return true;
  }

  /** Whether a command without keys would see or change what a suspended request of its tenant uses. */
  #wouldDisturb(session: Session, { fullName, isOfScripting, isWork }: Command): boolean {
    if (KEYLESS_WAITERS.has(fullName)) return this.locks(session);
    if (fullName === 'info') return this.#workOf(session).some(({ atomic }) => atomic.hasSwapped);
    // A stopping proxy repeats it until it takes effect, and sends it for all tenants on one connection.
    if (fullName === 'client|unblock')
      return session.origin.kind !== 'proxy' && this.locks(session);
    if (!isOfScripting || !isWork) return false;
    // A transaction may still call a script by its hash.
    return this.#workOf(session).some(
      ({ atomic, command }) =>
        atomic.hasUsedCode || (fullName === 'script|flush' && command.isExec),
    );
  }

  /**
   * Whether a request that may be suspended has to wait for other work.
   *
   * @param hasWaited for channels. Those that hold back their tenant's scripts go ahead together.
   */
  #hasNoPlace(
    session: Session,
    command: Command,
    hasWaited = this.#channelWaits.has(session),
  ): boolean {
    if (!takesPlace(command)) return false;
    // A proxy forwards all but these.
    if (this.#node.proxyHook !== undefined && command.proxy !== 'functions') return false;
    // A proxy loads a script just before its call, so no other client could overtake that.
    if (!command.usesKeyspace && session.origin.kind === 'proxy') return false;
    // A stopping node suspends nothing, so it could not wait for memory that a lock keeps.
    if (this.#whenStopped !== undefined && this.#locks.size > 0) return true;
    if (!hasWaited && this.#channelWaits.holdsBack(session)) return true;
    const own = placesOf(this.#locksOf(session));
    return own >= SUSPENDED_PER_TENANT_MAX || placesOf(this.#locks.values()) >= SUSPENDED_MAX;
  }

  /** The locks of the client's tenant. */
  #locksOf({ namespace }: Session): Lock[] {
    return [...this.#locks.values()].filter((it) => it.tenant === namespace?.tenant);
  }

  /** The contexts of the tenant's suspended transactions. */
  transactionsOf(tenant: number): AtomicExecution[] {
    if (!this.isUsed) return [];
    const locks = [...this.#locks.values()].filter(
      (it) => (it.tenant?.record.number ?? 0) === tenant,
    );
    return locks.flatMap(({ work }) => (work?.command.isExec === true ? work.atomic : []));
  }

  #workOf(session: Session): SuspendedWork[] {
    return this.#locksOf(session).flatMap(({ work }) => work ?? []);
  }

  /** Whether the client's namespace is locked. */
  locks(session: Pick<Session, 'namespace'>): boolean {
    return this.#locks.get(this.#node.databases.of(session))?.isExclusive === true;
  }

  /** The keys that suspended work has added to the shard so far, unless it may use other slots too. */
  keysAddedIn(shard: ShardId): number {
    if (!this.isUsed) return 0;
    const shardBySlot = this.#node.cluster?.routing.shardBySlot;
    const own = [...this.#locks.values()].filter(
      ({ work }) => work?.onlySlot !== undefined && shardBySlot?.[work.onlySlot] === shard,
    );
    const domains = own.flatMap(({ keyspace }) => [...keyspace.values()]);
    return domains.reduce((sum, { addedItems }) => sum + addedItems, 0);
  }

  /** Whether a disconnected client's work still needs its session. It is then forgotten later. */
  keeps(session: Session): boolean {
    const work = [...this.#locks.values()].find((it) => it.work?.session === session)?.work;
    this.#endChannelWait(session);
    if (work === undefined) this.memory.end(session);
    else work.isAbandoned = true;
    return work !== undefined;
  }

  /** `SCRIPT KILL` and `FUNCTION KILL`, for the tenant's suspended work that runs such code. */
  kill(call: Call, kind: 'script' | 'function'): void {
    const running = this.#workOf(call.session).filter(({ atomic }) => atomic.running === kind);
    const killed = running.filter((work) => !work.hasWritten);
    for (const { atomic } of killed) {
      atomic.abortedWith = `ERR Script killed by user with ${kind.toUpperCase()} KILL...`;
    }
    for (const lock of this.#locksOf(call.session)) this.#wake(lock);
    if (killed.length > 0) call.ok();
    else if (running.length === 0) call.fail('NOTBUSY No scripts in execution right now.');
    else call.fail('UNKILLABLE the script has written, so only script-hard-timeout can stop it');
  }

  /**
   * Whether the domain's records in the shard may have or get changes that are not in its stream yet. Work
   * that has not written counts too: by its fixed clock it may still renew a key that a sync would skip.
   */
  isHalfWritten(shard: ShardId, domain: Domain): boolean {
    if (!domain.isLocked) return false;
    const lock = this.#using(shard).find(({ keyspace }) => [...keyspace.values()].includes(domain));
    if (lock?.work?.mayWrite !== true) return false;
    lock.syncSinceUs ??= this.#node.runtime.clock.monotonicUs();
    return true;
  }

  /** The databases that suspended work reads in this node's replica of the shard. */
  domainsRead(shard: ShardId): Domain[] {
    return this.#readers(shard).flatMap(({ keyspace }) => [...keyspace.values()]);
  }

  /** Whether a change of this node's replica must wait for suspended work. Without domains, it changes any. */
  isRead(shard: ShardId, domains?: ReadonlySet<Domain | undefined>): boolean {
    const readers = this.#readers(shard).filter(({ keyspace }) =>
      [...keyspace.values()].some((domain) => domains?.has(domain) !== false),
    );
    for (const lock of readers) lock.isAwaited = true;
    return readers.length > 0;
  }

  /** Runs the work that reads a replica of any of these shards to its end, now. */
  finishReads(shards: Iterable<ShardId>, isKept?: (slot: number) => boolean): void {
    if (!this.isUsed) return;
    const deferred = this.#node.cluster?.replication.deferred;
    const isDue = (lock: Lock): boolean =>
      mustEnd(lock, isKept) ||
      (lock.work !== undefined && deferred?.has(lock.work.domain.account) === true);
    for (const shard of shards)
      for (const lock of this.#readers(shard).filter(isDue)) this.#finish(lock);
  }

  #readers(shard: ShardId): Lock[] {
    return this.#using(shard).filter(({ work }) => work?.isOnReplica === true);
  }

  uses(shard: ShardId): boolean {
    return this.#using(shard).length > 0;
  }

  mayChange(shard: ShardId): boolean {
    return this.#using(shard).some(({ work }) => work?.mayWrite ?? true);
  }

  #using(shard: ShardId): Lock[] {
    return [...this.#locks.values()].filter(({ work }) => work?.uses(shard) ?? true);
  }

  /**
   * Runs the work that uses any of these shards to its end, now.
   *
   * @param isKept whether work on this slot alone may go on
   */
  finishOn(shards: readonly ShardId[], isKept?: (slot: number) => boolean): void {
    const isDue = (lock: Lock): boolean => mustEnd(lock, isKept);
    for (const shard of shards) {
      // Its end may wake many clients, who take the lock in turn.
      for (let lock; (lock = this.#using(shard).find(isDue)) !== undefined;) this.#finish(lock);
    }
  }

  /** Aborts the work of deleted namespaces. */
  abort(namespaces: readonly NamespaceState[]): void {
    for (const { databases } of namespaces) {
      const lock = this.#locks.get(databases);
      if (lock === undefined) continue;
      lock.work?.atomic.discard(DELETED);
      this.#finish(lock);
    }
  }

  /** Suspends no more work, and calls back once none is left. */
  stop(done: () => void): void {
    const pending = [done];
    this.#whenStopped = () => pending.pop()?.();
    if (this.#locks.size + this.#unanswered === 0) this.#whenStopped();
  }
}

const mustEnd = ({ work }: Lock, isKept?: (slot: number) => boolean): boolean =>
  work?.onlySlot === undefined ||
  isKept?.(work.onlySlot) !== true ||
  work.shardsRead.some(({ slotFirst, slotLast }) => !isKept(slotFirst) || !isKept(slotLast));

/** Such as `SCRIPT LOAD` or `CONFIG GET`. It could not be suspended beside another request of its namespace. */
function isLongWithoutKeys(call: Call, { isOfScripting, spec }: Command): boolean {
  if (!isOfScripting && spec.group !== 'server') return false;
  return isLongRequest(call) || call.ends[call.count - 1] - call.starts[0] > COMPILED_AT_ONCE_BYTES;
}

const takesPlace = ({ isOfScripting, isExec }: Command): boolean => isOfScripting || isExec;

const placesOf = (locks: Iterable<Lock>): number =>
  [...locks].filter(({ work }) => work !== undefined && takesPlace(work.command)).length;

function setLocked(keyspace: Keyspace, isLocked: boolean): void {
  for (const domain of keyspace.values()) domain.isLocked = isLocked;
}
