/**
 * Decides whether a write may run when memory is short, by the command's flags, as Redis does.
 *
 * - A `denyoom` command is refused while its domain is full. Other commands may use the headroom.
 *   Unlike in Redis, a single write to an existing string, such as `INCR`, works if it needs no
 *   more memory.
 * - A transaction or script is checked once, before its first write. All its writes may then use
 *   the headroom. It is refused if it would begin with less than half of the headroom left. What it is
 *   expected to add is reserved: see `transaction-needs.ts`.
 * - One that is known to have no `denyoom` command may begin within all of the headroom, like a
 *   single command. So a full cache can still be drained, and its locks released.
 */
import {
  DEFERRED_BYTES_MAX,
  type Domain,
  type Engine,
  type MemoryClaim,
} from '../../engine/index.ts';
import { latin1, type Call } from './call.ts';
import type { Command } from './command.ts';
import { ERRORS } from './errors.ts';
import { growthOf } from './growth.ts';
import { layoutBytesMaxOf } from './layout-growth.ts';
import type { Transaction } from './transaction.ts';
import { STEP_BYTES } from './work.ts';

export interface CheckedScript {
  /** Undefined for a function. */
  readonly body?: Uint8Array;
  /** Whether its text names a `denyoom` command, or may compute a command's name; set on demand. */
  mayAdd?: boolean;
}

/**
 * A command reserves more than it keeps. So a transaction that adds data, and may take all of the
 * headroom, needs this much on top.
 */
export const MARGIN_BYTES = 96 * 1024;

export const headroomOf = ({ domain, engine }: Call): number =>
  engine.allocator.capacity.headroomBytes(domain);

/**
 * Whether its commands are queued without a check. A proxy's connection cannot be detached in the middle
 * of a transaction, so a wait for memory there would hold up all its clients.
 */
export const isCheckedAtExec = ({ transaction, origin }: Call['session']): boolean =>
  transaction !== undefined && origin.kind === 'proxy';

const SEARCHED_BYTES_MAX = 256 * 1024;
/** Each `call` or `pcall`, with its command if that is a literal. */
const CALLS = /call\b(?:\s*\(\s*["']([a-z-]+)["']\s*[,)])?/gi;

export interface MemoryCheckHost {
  readonly table: { byName(name: string): Command | undefined };
  readonly engine: Engine;
  readonly rules: { checksMemoryOnce(): boolean; pinsKeys(): boolean; reservesMemory(): boolean };
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly routing: { isPrimaryOf(slot: number): boolean } } | undefined;
}

export class MemoryCheck {
  /** `single`: no transaction or script is running. `undecided`: one is, and has not written. */
  #state: 'single' | 'undecided' | 'admitted' | 'refused' = 'single';
  /** What the running transaction or script is expected to add. */
  #expectedBytes = 0;
  /** Whether the running transaction has memory for only a batch of each `XREADGROUP`. */
  deliversBatches = false;
  #wasRefused = false;
  /** Set while a script with the flag `allow-oom` runs. */
  allowsOom = false;
  /** Set while a script runs. */
  script: CheckedScript | undefined;
  /** Whether it is in a transaction that has scripts, which may add data after the first write. */
  #hasScripts = false;
  readonly #claim: MemoryClaim;
  readonly #node: MemoryCheckHost;

  constructor(node: MemoryCheckHost, claim: MemoryClaim) {
    this.#claim = claim;
    this.#node = node;
  }

  /** Whether a transaction or script is running whose first write is still to be admitted. */
  get isUndecided(): boolean {
    return this.#state === 'undecided';
  }

  /** Whether the reservation is a transaction's estimate of all its writes. */
  get isEstimated(): boolean {
    return this.#claim.isSettled && this.script === undefined && !this.#hasScripts;
  }

  /** The memory that such a request needs for its first write, whichever that is; otherwise 0. */
  get undecidedBytes(): number {
    return this.isUndecided ? this.#expectedBytes : 0;
  }

  /** Whether a command that changes keys may run now; otherwise it replies with an error. */
  admits(call: Call, command: Command): boolean {
    const { allocator } = this.#node.engine;
    const isSingle = this.#state === 'single';
    if (call.domain.isOverdrawn && isSingle && command.mayGrow) allocator.repay(call.domain);
    const isAdmitted = isSingle
      ? !command.deniesOom || !allocator.isFull(call.domain) || this.#isExempt(call, command)
      : this.#admitsPart(call, command);
    if (!isAdmitted) {
      this.#wasRefused = true;
      command.rejected++;
      call.fail(ERRORS.outOfMemory);
      return false;
    }
    const claim = this.#claim;
    claim.mayUseHeadroom = !isSingle || !command.deniesOom;
    claim.replacedBytes =
      claim.mayUseHeadroom && !call.domain.evictsAnyKey ? call.replacedBytes(command) : 0;
    return true;
  }

  /** Call when a command that changes keys has ended. */
  commandEnded(isPart: boolean): void {
    const claim = this.#claim;
    if (!isPart) return claim.end();
    claim.command = undefined;
    if (this.#state === 'admitted') claim.isSettled = true;
  }

  #isExempt(call: Call, command: Command): boolean {
    if (isCheckedAtExec(call.session)) return true;
    // A cluster keeps function libraries in its metadata.
    if (!command.hasKeys) return this.#node.cluster !== undefined;
    // It is queued here for a transaction that another node executes.
    if (this.#node.cluster?.routing.isPrimaryOf(call.slot) === false) return true;
    return isOnExistingString(call, command);
  }

  #admitsPart(call: Call, command: Command): boolean {
    const { script } = this;
    if (this.#state !== 'undecided') return this.#state === 'admitted';
    const { domain } = call;
    const bytes = Math.max(this.#expectedBytes, growthOf(call, command));
    if (this.#mayBegin(domain, command.deniesOom && !this.allowsOom, bytes)) {
      this.#admit(domain, bytes);
      return true;
    }
    if (command.deniesOom || this.#hasScripts || (script !== undefined && this.#mayAdd(script)))
      return false;
    const isRemoval = script !== undefined && !command.mayGrow;
    if (!isRemoval && !this.#node.engine.allocator.canFinish(domain, bytes, 1)) return false;
    this.#admit(domain, isRemoval ? 0 : bytes);
    return true;
  }

  #mayAdd(script: CheckedScript): boolean {
    const { body } = script;
    if (body === undefined || body.length > SEARCHED_BYTES_MAX) return true;
    const isAdding = ([, name]: RegExpExecArray): boolean =>
      name === undefined || this.#node.table.byName(name)?.deniesOom !== false;
    return (script.mayAdd ??= [...latin1(body, 0, body.length).matchAll(CALLS)].some(isAdding));
  }

  #admit(domain: Domain, bytes: number): void {
    const { rules, engine } = this.#node;
    this.#state = 'admitted';
    if (rules.reservesMemory()) this.#claim.reserve(domain.account, bytes);
    if (this.script !== undefined && bytes > DEFERRED_BYTES_MAX)
      this.#claim.mayPinVictims = !engine.allocator.isFreeFor(domain, bytes);
  }

  /** Evicts what earlier requests have borrowed. Call it before a transaction or script looks at a key. */
  repay({ domain }: Call): void {
    if (domain.isOverdrawn) this.#node.engine.allocator.repay(domain);
  }

  #mayBegin(domain: Domain, deniesOom: boolean, bytes: number): boolean {
    const { allocator } = this.#node.engine;
    const isFull = allocator.isFull(domain);
    return !(isFull && deniesOom) && allocator.canFinish(domain, bytes);
  }

  /** A transaction with a `denyoom` command is refused as a whole. */
  admitsTransaction({ domain }: Call, transaction: Transaction): boolean {
    // For more, `reserveForTransaction` decides, and can free expired keys in steps.
    const bytesMax = domain.evictsAnyKey ? STEP_BYTES : Infinity;
    const bytes = Math.min(bytesMax, expectedOf(domain, transaction));
    return !transaction.deniesOom || this.#mayBegin(domain, true, bytes);
  }

  /**
   * To be called after `admitsTransaction`.
   *
   * @returns false if it needs the closer estimate of `reserveForTransaction`: more than `smallBytes` may
   *   be missing, or much may be reserved in vain
   */
  beginTransaction(call: Call, transaction: Transaction, smallBytes: number): boolean {
    const { domain } = call;
    const { rules, engine } = this.#node;
    if (rules.pinsKeys()) this.#claim.begin(domain);
    if (!rules.checksMemoryOnce()) return true;
    const { deniesOom, growthBytes, extraBytesMax } = transaction;
    const bytesMax = growthBytes + extraBytesMax;
    this.#hasScripts = transaction.hasScripts;
    this.#state = deniesOom || bytesMax === 0 ? 'admitted' : 'undecided';
    this.#expectedBytes = expectedOf(domain, transaction);
    this.#wasRefused = false;
    if (!deniesOom && extraBytesMax === 0) return true;
    this.#claim.mayUseHeadroom = true;
    const layoutBytes = transaction.count * layoutBytesMaxOf(call);
    const isLarge =
      (bytesMax > smallBytes && (domain.policyName !== 'noeviction' || extraBytesMax > 0)) ||
      (deniesOom
        ? layoutBytes > smallBytes && layoutBytes > headroomOf(call) / 2
        : layoutBytes > MARGIN_BYTES / 3);
    // These bytes are a loose bound, and other tenants cannot have what is reserved in vain.
    const isTight =
      isLarge &&
      (extraBytesMax > headroomOf(call) ||
        !engine.allocator.isFreeFor(domain, bytesMax + layoutBytes));
    if (isTight && rules.pinsKeys()) {
      // It may reserve all of the headroom without a `denyoom` command, or if keys with a TTL can repay it.
      const isRepaid = !domain.evictsAnyKey && domain.evictableBytes >= bytesMax;
      this.#claim.isSettled = !deniesOom || isRepaid;
      this.#claim.mayPinVictims = this.#hasScripts && bytesMax > DEFERRED_BYTES_MAX;
      return false;
    }
    if (deniesOom) this.#admit(domain, isTight ? growthBytes : bytesMax);
    else this.#expectedBytes = bytesMax + MARGIN_BYTES;
    return true;
  }

  /** For a script outside a transaction. */
  beginScript(call: Call): void {
    if (this.#node.rules.pinsKeys()) this.#claim.begin(call.domain);
    if (!this.#node.rules.checksMemoryOnce()) return;
    const { command } = call;
    this.#state = 'undecided';
    this.#expectedBytes = command ? growthOf(call, command) : 0;
  }

  /** Whether a script with a `#!lua` line that allows writes but not `allow-oom` may start. */
  admitsDeclaredScript({ domain }: Call): boolean {
    if (this.#state === 'undecided' && this.#mayBegin(domain, true, this.#expectedBytes)) {
      this.#admit(domain, this.#expectedBytes);
    }
    this.#wasRefused ||= this.#state !== 'admitted';
    return this.#state === 'admitted';
  }

  /** Call when a queued command fails. If its first write was refused, so are all later writes. */
  partFailed(): void {
    if (this.#wasRefused && this.#state === 'undecided') this.#state = 'refused';
  }

  end(): void {
    this.#state = 'single';
    this.#hasScripts = this.deliversBatches = false;
    this.#claim.end();
  }
}

/** For a domain that evicts, `reserveForTransaction` has the closer estimate of the total. */
function expectedOf(domain: Domain, { growthBytes, growthBytesMax }: Transaction): number {
  return domain.evictsAnyKey ? growthBytesMax : growthBytes;
}

/** Such a single write is tried even if memory is full. */
export function isOnExistingString(call: Call, { hasOneKey, spec }: Command): boolean {
  const isOnString = hasOneKey && (spec.group === 'string' || spec.group === 'bitmap');
  return isOnString && call.session.transaction === undefined && call.find(1) !== 0;
}
