/**
 * Locks the keys of commands that store their result incrementally. Writers of those keys block
 * until the command ends; readers see the old values.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import type { Transaction } from './transaction.ts';

interface KeyLocksHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly blocked: { resumeAll(reason: 'key-lock'): void };
}

export class KeyLocks {
  readonly #node: KeyLocksHost;
  /** The locked keys by session, each prefixed with its domain. */
  readonly #keys = new Map<Session, ReadonlySet<string>>();

  constructor(node: KeyLocksHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#keys.size > 0;
  }

  /** Locks the keys of the current command. */
  add(call: Call, command: Command): void {
    this.#keys.set(call.session, new Set(namesOf(call, command)));
  }

  /** Whether the command would write a locked key; its client is then blocked. */
  blocks(call: Call, command: Command): boolean {
    const { session } = call;
    const { transaction } = session;
    if (this.#keys.has(session)) return false;
    const isLocked =
      transaction === undefined
        ? command.writesOrPublishes && this.#isAnyLocked(call, command)
        : command.isExec && !transaction.isBroken && this.#isAnyLockedOf(call, transaction);
    if (isLocked) session.block({ reason: 'key-lock', request: call.keep() });
    return isLocked;
  }

  /** Releases a session's locks when its command ends or it disconnects. */
  end(session: Session): void {
    if (!this.#keys.delete(session)) return;
    // Deferred, because the client's own reply is being written.
    this.#node.runtime.timers.defer(() => this.#node.blocked.resumeAll('key-lock'));
  }

  #isAnyLocked(call: Call, command: Command): boolean {
    const names = namesOf(call, command);
    return [...this.#keys.values()].some((held) => names.some((name) => held.has(name)));
  }

  /** Whether a transaction would change a locked key. */
  #isAnyLockedOf(call: Call, transaction: Transaction): boolean {
    const { bytes, starts, ends, count } = call;
    let isHeld = false;
    for (let index = 0; index < transaction.count && !isHeld; index++) {
      transaction.seek(index);
      call.bytes = transaction.argumentBytes;
      call.starts = transaction.starts;
      call.ends = transaction.ends;
      call.count = transaction.argumentCount;
      const { command } = transaction;
      isHeld = command.writesOrPublishes && this.#isAnyLocked(call, command);
    }
    call.bytes = bytes;
    call.starts = starts;
    call.ends = ends;
    call.count = count;
    return isHeld;
  }
}

function namesOf(call: Call, command: Command): string[] {
  const keys = command.keysOf(call);
  const nameOf = (_: unknown, key: number): string =>
    `${call.domain.id}:${call.text(keys.at(key))}`;
  return Array.from({ length: keys.count }, nameOf);
}
