/**
 * A locked namespace cannot be evicted from. Where that would fail a request or break the memory bound,
 * one waits for the other:
 *
 * - A large write waits for the locks as soon as its size is known. So does a small one that would be
 *   refused, because its tenant has nothing to evict in their place.
 * - A script or transaction that has written waits for them before any write that lacks memory.
 * - A request that may lock the keys that a reserved write will evict waits for that write.
 * - So does one whose namespace has kept a write waiting twice, or two could shut that out by turns.
 *   The write's own namespace is then held back too.
 *
 * Each waits for a limited number of a namespace's locks, and only if they are not waiting themselves.
 * A write that has its reservation can always go on, so it is woken for those that have none.
 */
import { fitsInPlace, type Domain } from '../../engine/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import type { Keyspace } from './followers-turns.ts';
import { growthOf, ownGrowthOf, sizeAt } from './growth.ts';
import { isCheckedAtExec, isOnExistingString, MARGIN_BYTES } from './memory-check.ts';
import { lacksRoom } from './reservations.ts';
import type { SuspendedWork } from './suspended-work.ts';
import { requestSlotOf, transactionOf } from './transaction.ts';
import { BYTES_AT_ONCE, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

const GROWING = new Set(['append', 'setrange', 'setbit', 'bitfield']);
const LOCKS_MAX = 2;
/** For a write that would otherwise be refused: other waiting writes may lock a namespace that it holds back. */
const LOCKS_BEFORE_REFUSAL = 8;

interface Lock {
  readonly keyspace: Keyspace;
  readonly work: SuspendedWork | undefined;
  isAwaited?: boolean;
}

/** Once it is over, it makes the request go ahead. */
interface Wait {
  /** By namespace, the number of locks that have been released meanwhile. */
  readonly counts: Map<Keyspace, number>;
  /** The namespaces that must not be locked again. */
  readonly held: Set<Keyspace>;
  /** What it lacks; undefined if it waits for another's write. */
  write: Readonly<{ domain: Domain; bytes: number; isReserved?: boolean }> | undefined;
}

export class LockedMemory {
  /** The number of waiting requests that have not had their turn since a lock was released. */
  turnsDue = 0;
  readonly #node: WorkHost;
  readonly #locks: ReadonlyMap<unknown, Lock>;
  readonly #resumeBlocked: () => void;
  readonly #wake: (keyspace: Keyspace) => void;
  readonly #waiting = new Map<Session, Wait>();
  /** Those of them that hold back a namespace. */
  readonly #holding = new Set<Wait>();

  constructor(
    node: WorkHost,
    locks: ReadonlyMap<unknown, Lock>,
    resumeBlocked: () => void,
    wake: (keyspace: Keyspace) => void,
  ) {
    this.#wake = wake;
    this.#node = node;
    this.#locks = locks;
    this.#resumeBlocked = resumeBlocked;
  }

  /** Whether a request that has not begun must wait. */
  delays(call: Call, command: Command): boolean {
    const { capacity } = this.#node.engine.allocator;
    const { session, domain } = call;
    const { isExec, isScript, mayGrow, spec } = command;
    if (!(mayGrow || isExec || isScript)) return false;
    const slot = requestSlotOf(call, command);
    if (slot >= 0 && this.#node.cluster?.routing.isPrimaryOf(slot) === false) return false;
    const transaction = transactionOf(session);
    // A queued command needs no memory yet, but is refused if there is none.
    const isQueued = transaction !== undefined && !isExec;
    if (isQueued && isCheckedAtExec(session)) return false;
    const bytes = isQueued ? 0 : isExec ? (transaction?.growthBytes ?? 0) : needOf(call, command);
    // A script waits only once it adds something: see `delaysPart`.
    const adds = isExec ? transaction?.deniesOom === true : command.deniesOom && !isScript;
    const isStarved =
      adds && capacity.isStarvedByLocks(domain, bytes) && !isOnExistingString(call, command);
    if (isStarved || capacity.lacksMuchForLocks(domain, bytes))
      return this.#waits(session, this.#locks.values(), { domain, bytes });
    if (isQueued) return this.end(session);
    const isLarge = bytes > BYTES_AT_ONCE || lacksRoom(call, bytes);
    const mayLock = isExec || isScript || spec.storesResult === true || isLarge;
    const isReserver = ({ work }: Lock): boolean =>
      work !== undefined &&
      work.atomic.running === undefined &&
      capacity.paysReserved(domain, work.domain);
    const hasReservers = mayLock && capacity.reservedBytes > 0;
    const reservers = hasReservers ? [...this.#locks.values()].filter(isReserver) : undefined;
    const isFirst = this.#waiting.get(session)?.write !== undefined;
    return this.#waits(session, reservers) || (mayLock && !isFirst && this.#isHeld(session));
  }

  #isHeld(session: Session): boolean {
    if (this.#holding.size === 0) return false;
    const keyspace = this.#node.databases.of(session);
    return [...this.#holding].some(({ held }) => held.has(keyspace));
  }

  /** The same for a command of the running request, which must then yield. It sets `isWaiting`. */
  delaysPart(call: Call, command: Command): boolean {
    const { atomic } = this.#node;
    atomic.isWaiting = false;
    const { memory } = atomic;
    const mayNeed = command.mayGrow || (command.changesKeys && memory.isUndecided);
    if (!mayNeed || !this.#mayWait(call)) return false;
    call.domain = call.session.domain;
    const bytes = Math.max(needOf(call, command), memory.undecidedBytes) + MARGIN_BYTES;
    const { capacity } = this.#node.engine.allocator;
    const { domain } = call;
    // Once it has written, a small write waits too, rather than fail.
    const isShort =
      !atomic.claim.covers(domain.account, bytes) &&
      (atomic.budget.hasWritten
        ? capacity.lacksForLocks(domain, bytes)
        : capacity.lacksMuchForLocks(domain, bytes) ||
          (command.deniesOom && capacity.isStarvedByLocks(domain, bytes - MARGIN_BYTES)));
    return this.#pauses(call, bytes, isShort);
  }

  /**
   * For a request that has learnt its need, before it reserves that or evicts for it.
   *
   * @returns whether it has waited
   */
  *awaitRoom(call: Call, bytes: number, isReserved = false): Work<boolean> {
    const { atomic, engine } = this.#node;
    const lacks = (): boolean =>
      (isReserved || !atomic.claim.covers(call.domain.account, bytes)) &&
      engine.allocator.capacity.lacksMuchForLocks(call.domain, bytes);
    let hasWaited = false;
    try {
      // If it is still waiting, its caller could not pause.
      for (
        ;
        !atomic.isWaiting && this.#mayWait(call) && this.#pauses(call, bytes, lacks(), isReserved);
        yield
      )
        hasWaited = true;
      return hasWaited;
    } finally {
      atomic.isWaiting = false;
    }
  }

  #mayWait(call: Call): boolean {
    const { atomic } = this.#node;
    const hasOthers = this.#locks.size > Number(atomic.wasSuspended);
    return hasOthers && atomic.abortedWith === undefined && atomic.canPause(call);
  }

  #pauses({ session, domain }: Call, bytes: number, isShort: boolean, isReserved = false): boolean {
    const locks = isShort ? this.#locks.values() : undefined;
    return (this.#node.atomic.isWaiting = this.#waits(session, locks, {
      domain,
      bytes,
      isReserved,
    }));
  }

  /** Call when a lock has been released, and the turns of the waiting requests are scheduled. */
  released(lock: Lock): void {
    for (const [session, wait] of this.#waiting) {
      this.#count(session, wait, lock);
      this.turnsDue++;
      this.#node.turn.schedule(session.namespace?.tenant, () => {
        const isWaiting =
          session.blocked?.reason === 'namespace' ||
          this.#workOf(session)?.atomic.isWaiting === true;
        // It has gone ahead or was refused, or something else holds it up.
        if (!isWaiting) this.end(session);
        if (--this.turnsDue === 0) this.#resumeBlocked();
      });
    }
  }

  #count(session: Session, wait: Wait, { keyspace, work }: Lock): void {
    const { counts, held, write } = wait;
    const own = this.#node.databases.of(session);
    // It has had no turn if another request has locked its own namespace.
    if (this.#locks.has(own) && !this.#workOf(session) && !held.has(own) && write) return;
    const count = (counts.get(keyspace) ?? 0) + 1;
    counts.set(keyspace, count);
    if (write === undefined || work === undefined || count < LOCKS_MAX) return;
    const { capacity } = this.#node.engine.allocator;
    if (keyspace !== own && !capacity.mayPay(work.domain, write.domain, write.bytes)) return;
    held.add(keyspace).add(own);
    this.#holding.add(wait);
  }

  #workOf(session: Session): SuspendedWork | undefined {
    const work = this.#locks.get(this.#node.databases.of(session))?.work;
    return work?.session === session ? work : undefined;
  }

  /** @param locks undefined if it has no reason to wait */
  #waits(session: Session, locks: Iterable<Lock> | undefined, write?: Wait['write']): boolean {
    if (locks === undefined) return this.end(session);
    const wait: Wait = this.#waiting.get(session) ?? { counts: new Map(), held: new Set(), write };
    wait.write = write;
    const mayGoOn = (work: SuspendedWork | undefined): boolean =>
      work?.atomic.isWaiting !== true ||
      (write?.isReserved !== true && this.#waiting.get(work.session)?.write?.isReserved === true);
    const locksMax = this.#locksMaxFor(write);
    const awaited = [...locks].filter(
      ({ keyspace, work }) =>
        (wait.counts.get(keyspace) ?? 0) < locksMax && work?.session !== session && mayGoOn(work),
    );
    if (awaited.length === 0) return this.end(session);
    for (const lock of awaited) {
      lock.isAwaited = true;
      this.#wake(lock.keyspace);
    }
    this.#waiting.set(session, wait);
    return true;
  }

  #locksMaxFor(write: Wait['write']): number {
    if (write === undefined) return 1;
    const { capacity } = this.#node.engine.allocator;
    const isRefused =
      write.isReserved !== true && capacity.isRefusedForLocks(write.domain, write.bytes);
    return isRefused ? LOCKS_BEFORE_REFUSAL : LOCKS_MAX;
  }

  /** Call when nothing is left to wait for, since requests then pass unchecked. */
  clear(): void {
    this.#waiting.clear();
    this.#holding.clear();
  }

  /** Ends the client's wait, if any. */
  end(session: Session): false {
    const wait = this.#waiting.get(session);
    if (wait === undefined) return false;
    this.#waiting.delete(session);
    if (this.#holding.delete(wait)) this.#resumeBlocked();
    return false;
  }
}

/** What a command is known to need before it runs. Unlike `growthOf`, it includes a value that is copied. */
function needOf(call: Call, command: Command): number {
  const { arena } = call.engine;
  const { fullName } = command;
  if (fullName === 'copy') return sizeAt(call, 1) - sizeAt(call, 2);
  const bytes = growthOf(call, command);
  if (!GROWING.has(fullName)) return bytes;
  const addedBytes = fullName === 'append' ? call.length(2) : bytes - ownGrowthOf(call, command);
  const ref = addedBytes > 0 ? call.find(1) : 0;
  const isCopied =
    ref !== 0 &&
    !arena.isCollection(ref) &&
    !fitsInPlace(arena, ref, arena.valueLength(ref) + addedBytes);
  return isCopied ? bytes + arena.recordBytes(ref) : bytes;
}
