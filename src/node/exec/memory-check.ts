/**
 * Decides whether a write may run when memory is short, by the command's flags, as Redis does.
 *
 * - A `denyoom` command is refused while its domain is full. Other commands may use the headroom.
 *   Unlike in Redis, a single write to an existing string, such as `INCR`, works if it needs no
 *   more memory.
 * - A transaction or script is checked once, before its first write. All its writes may then use
 *   the headroom. It is refused if it would begin with less than half of the headroom left.
 */
import type { Domain, Engine } from '../../engine/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { ERRORS } from './errors.ts';
import { growthOf } from './growth.ts';
import type { Transaction } from './transaction.ts';

export interface MemoryCheckHost {
  readonly engine: Engine;
  readonly rules: { checksMemoryOnce(): boolean };
  readonly settings: { readonly valueBytesMax: number };
  /** Undefined: the node is standalone. */
  readonly cluster: { readonly routing: { isPrimaryOf(slot: number): boolean } } | undefined;
}

export class MemoryCheck {
  /** `single`: no transaction or script is running. `undecided`: one is, and has not written. */
  #state: 'single' | 'undecided' | 'admitted' | 'refused' = 'single';
  /** What the running transaction or script is expected to add. */
  #expectedBytes = 0;
  #wasRefused = false;
  /** Set while a script with the flag `allow-oom` runs. */
  allowsOom = false;
  readonly #node: MemoryCheckHost;

  constructor(node: MemoryCheckHost) {
    this.#node = node;
  }

  readonly growthOf = (call: Call, command: Command): number =>
    growthOf(call, command, this.#node.settings.valueBytesMax);

  /** Whether a transaction or script is running whose first write is still to be admitted. */
  get isUndecided(): boolean {
    return this.#state === 'undecided';
  }

  /** Whether a command that changes keys may run now; otherwise it replies with an error. */
  admits(call: Call, command: Command): boolean {
    const { allocator } = this.#node.engine;
    const isSingle = this.#state === 'single';
    const isAdmitted = isSingle
      ? !command.deniesOom || !allocator.isFull(call.domain) || this.#isExempt(call, command)
      : this.#admitsPart(call, command);
    if (!isAdmitted) {
      this.#wasRefused = true;
      command.rejected++;
      call.fail(ERRORS.outOfMemory);
      return false;
    }
    allocator.mayUseHeadroom = !isSingle || !command.deniesOom;
    allocator.replacedBytes = allocator.mayUseHeadroom ? replacedBytesOf(call, command) : 0;
    return true;
  }

  #isExempt(call: Call, { hasKeys, hasOneKey, spec }: Command): boolean {
    // A cluster keeps function libraries in its metadata.
    if (!hasKeys) return this.#node.cluster !== undefined;
    // It is queued here for a transaction that another node executes.
    if (this.#node.cluster?.routing.isPrimaryOf(call.slot) === false) return true;
    const isOnString = hasOneKey && (spec.group === 'string' || spec.group === 'bitmap');
    return isOnString && call.session.transaction === undefined && call.find(1) !== 0;
  }

  #admitsPart(call: Call, command: Command): boolean {
    if (this.#state !== 'undecided') return this.#state === 'admitted';
    const ownBytes = this.growthOf(call, command);
    const bytes = Math.max(this.#expectedBytes, ownBytes);
    if (!this.#mayBegin(call.domain, command.deniesOom && !this.allowsOom, bytes)) return false;
    this.#state = 'admitted';
    return true;
  }

  #mayBegin(domain: Domain, deniesOom: boolean, bytes: number): boolean {
    const { allocator } = this.#node.engine;
    const isFull = allocator.isFull(domain);
    return !(isFull && deniesOom) && allocator.canFinish(domain, bytes);
  }

  /** A transaction with a `denyoom` command is refused as a whole. */
  admitsTransaction({ domain }: Call, transaction: Transaction): boolean {
    return !transaction.deniesOom || this.#mayBegin(domain, true, expectedOf(domain, transaction));
  }

  /** To be called after `admitsTransaction`. */
  beginTransaction({ domain }: Call, transaction: Transaction): void {
    if (!this.#node.rules.checksMemoryOnce()) return;
    const isDecided = transaction.deniesOom || transaction.growthBytes === 0;
    this.#state = isDecided ? 'admitted' : 'undecided';
    this.#expectedBytes = expectedOf(domain, transaction);
    this.#wasRefused = false;
  }

  /** For a script outside a transaction. */
  beginScript(call: Call): void {
    if (!this.#node.rules.checksMemoryOnce()) return;
    const { command } = call;
    this.#state = 'undecided';
    this.#expectedBytes = command ? this.growthOf(call, command) : 0;
  }

  /** Whether a script with a `#!lua` line that allows writes but not `allow-oom` may start. */
  admitsDeclaredScript({ domain }: Call): boolean {
    if (this.#state === 'undecided' && this.#mayBegin(domain, true, this.#expectedBytes)) {
      this.#state = 'admitted';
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
    this.#node.engine.allocator.mayUseHeadroom = false;
  }
}

/** A domain that evicts needs free memory for only one command at a time. */
function expectedOf(domain: Domain, { growthBytes, growthBytesMax }: Transaction): number {
  return domain.evictsAnyKey ? growthBytesMax : growthBytes;
}

/** A string that is overwritten, extended or renamed exists twice for a moment. */
function replacedBytesOf(call: Call, command: Command): number {
  if (call.domain.evictsAnyKey || command.fullName === 'copy') return 0;
  const { arena } = call.engine;
  const ref = command.mayGrow ? call.find(1) : 0;
  return ref === 0 || arena.isCollection(ref) ? 0 : arena.recordBytes(ref);
}
