/**
 * A locked namespace cannot be evicted from. Where that would fail a request or break the memory bound,
 * one waits for the other:
 *
 * - A large write waits for the locks as soon as its size is known.
 * - A script or transaction that has written waits for them before any write that lacks memory.
 * - A request that may lock the keys that a reserved write will evict waits for that write.
 *
 * Each waits only for locks that existed when it began to wait, and that are not waiting themselves.
 */
import { fitsInPlace } from '../../engine/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { growthOf, ownGrowthOf, sizeAt } from './growth.ts';
import { MARGIN_BYTES } from './memory-check.ts';
import type { SuspendedWork } from './suspended-work.ts';
import { requestSlotOf, transactionOf } from './transaction.ts';
import type { Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

const GROWING = new Set(['append', 'setrange', 'setbit', 'bitfield']);

interface Lock {
  readonly work: SuspendedWork | undefined;
  readonly isReleased: boolean;
  isAwaited?: boolean;
}

export class LockedMemory {
  readonly #node: WorkHost;
  readonly #locks: ReadonlyMap<unknown, Lock>;
  /** By client. Once a wait is over, its entry makes the request go ahead. */
  #awaited: WeakMap<Session, readonly Lock[]> | undefined;

  constructor(node: WorkHost, locks: ReadonlyMap<unknown, Lock>) {
    this.#node = node;
    this.#locks = locks;
  }

  /** Whether a request that has not begun must wait. */
  delays(call: Call, command: Command): boolean {
    const { allocator } = this.#node.engine;
    const { session, domain } = call;
    const { isExec, isScript, mayGrow, spec } = command;
    if (!(mayGrow || isExec || isScript) || (session.transaction !== undefined && !isExec))
      return false;
    const slot = requestSlotOf(call, command);
    if (slot >= 0 && this.#node.cluster?.routing.isPrimaryOf(slot) === false) return false;
    const bytes = isExec ? (transactionOf(session)?.growthBytes ?? 0) : needOf(call, command);
    if (allocator.lacksMuchForLocks(domain, bytes))
      return this.#waits(session, this.#locks.values());
    const mayLock =
      allocator.reservedBytes > 0 && (isExec || isScript || spec.storesResult === true);
    const isReserver = ({ work }: Lock): boolean =>
      work !== undefined &&
      work.atomic.running === undefined &&
      allocator.payerOf(work.domain)?.account === domain.account;
    return this.#waits(session, mayLock ? [...this.#locks.values()].filter(isReserver) : undefined);
  }

  /** The same for a command of the running request, which must then yield. It sets `isWaiting`. */
  delaysPart(call: Call, command: Command): boolean {
    const { atomic } = this.#node;
    atomic.isWaiting = false;
    const { memory } = atomic;
    const mayNeed = command.mayGrow || (command.changesKeys && memory.isUndecided);
    if (!mayNeed || !this.#mayWait(call)) return false;
    call.domain = call.session.domain;
    const bytes = Math.max(needOf(call, command), memory.undecidedBytes);
    return this.#pauses(call, bytes + MARGIN_BYTES, atomic.budget.hasWritten);
  }

  /** For a request that has learnt its need, before it reserves that. */
  *awaitRoom(call: Call, bytes: number): Work {
    const { atomic } = this.#node;
    try {
      // If it is still waiting, its caller could not pause.
      while (!atomic.isWaiting && this.#mayWait(call) && this.#pauses(call, bytes, false)) yield;
    } finally {
      atomic.isWaiting = false;
    }
  }

  #mayWait(call: Call): boolean {
    const { atomic } = this.#node;
    const hasOthers = this.#locks.size > Number(atomic.wasSuspended);
    return hasOthers && atomic.abortedWith === undefined && atomic.canPause(call);
  }

  /** @param waitsForLittle whether a small write waits too, rather than fail */
  #pauses({ session, domain }: Call, bytes: number, waitsForLittle: boolean): boolean {
    const {
      atomic,
      engine: { allocator },
    } = this.#node;
    const isShort =
      !allocator.claim.covers(domain.account, bytes) &&
      (waitsForLittle
        ? allocator.lacksForLocks(domain, bytes)
        : allocator.lacksMuchForLocks(domain, bytes));
    return (atomic.isWaiting = this.#waits(session, isShort ? this.#locks.values() : undefined));
  }

  /** Call when a lock has been released. */
  released(): void {
    if ([...this.#locks.values()].every(({ work }) => work?.atomic.isWaiting === true))
      this.#awaited = undefined;
  }

  /** @param locks undefined if it has no reason to wait */
  #waits(session: Session, locks: Iterable<Lock> | undefined): boolean {
    if (locks === undefined && this.#awaited === undefined) return false;
    const awaited = [...(locks === undefined ? [] : (this.#awaited?.get(session) ?? locks))].filter(
      ({ work, isReleased }) =>
        !isReleased && work?.session !== session && work?.atomic.isWaiting !== true,
    );
    for (const lock of awaited) lock.isAwaited = true;
    if (awaited.length === 0) this.#awaited?.delete(session);
    else (this.#awaited ??= new WeakMap()).set(session, awaited);
    return awaited.length > 0;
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
