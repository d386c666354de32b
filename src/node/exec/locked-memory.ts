/**
 * A locked namespace cannot be evicted from. Where that would fail a request or break the memory bound,
 * one waits for the other:
 *
 * - A large write waits for the locks before it begins.
 * - A script or transaction that has written waits for them before a write that lacks memory.
 * - A request that may lock the keys that a reserved write will evict waits for that write.
 *
 * Each waits only for locks that existed when it began to wait, and that are not waiting themselves.
 */
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { bytesOfArguments, growthOf, sizeAt } from './growth.ts';
import { MARGIN_BYTES } from './memory-check.ts';
import type { SuspendedWork } from './suspended-work.ts';
import { requestSlotOf, transactionOf } from './transaction.ts';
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
    const { atomic, engine } = this.#node;
    const { session } = call;
    atomic.isWaiting = false;
    if (this.#locks.size <= Number(atomic.wasSuspended) || !command.mayGrow) return false;
    if (!atomic.budget.hasWritten || atomic.abortedWith !== undefined || !atomic.canPause(call))
      return false;
    call.domain = session.domain;
    const isShort = engine.allocator.lacksForLocks(
      call.domain,
      needOf(call, command) + MARGIN_BYTES,
    );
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

/** Unlike `growthOf`, this includes what a command reserves by itself, and a string that may be copied. */
function needOf(call: Call, command: Command): number {
  const { reservesExtra, spec } = command;
  let bytes = growthOf(call, command);
  if (reservesExtra)
    bytes += bytesOfArguments(call.ends[call.count - 1] - call.starts[0], call.count);
  const isFromKeys = reservesExtra || spec.storesResult === true || GROWING.has(command.fullName);
  const keys = command.keysOf(call);
  for (let key = 0; isFromKeys && key < keys.count; key++) bytes += sizeAt(call, keys.at(key));
  return bytes;
}
