/**
 * The node's budget for what commands need beyond their input and reply: decompressed payloads,
 * sort keys, search candidates, indexes of set operations.
 *
 * Each command has a `Workspace`, and reserves memory there before allocating it. Past the budget
 * the command is refused; it has changed nothing by then. So that large commands take turns instead
 * of failing each other, one that runs in steps first claims the most it may need. Until that is
 * free it holds neither working memory nor a lock, so there is no deadlock. Tenants are served in
 * turn, and each one's commands in order of arrival.
 *
 * A transaction or script cannot wait, and a refusal would cut it. So these share a second budget.
 */
import type { Engine, KeyHash } from '../../engine/index.ts';
import {
  giveBytes,
  POOLED_BYTES_MIN,
  takeAtLeast,
  type Runtime,
} from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import { NEEDS_MEMORY } from './errors.ts';

const MB = 1024 * 1024;
/** With full memory, a budget of this size fits within the documented bound on resident memory. */
const budgetOf = (memoryBytes: number): number => Math.floor(memoryBytes / 10) + 16 * MB;
/** A command may always have this much, so that large commands do not delay or fail small ones. */
const SMALL_BYTES = MB;

export interface WorkingMemoryHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly atomic: { readonly isRunning: boolean; readonly hasParts: boolean };
  readonly engine: Engine;
}

/** Thrown by `Workspace.reserve`. Its message is the error reply. */
export class WorkingMemoryError extends Error {
  override readonly name = 'WorkingMemoryError';
}

export class WorkingMemory {
  /** Reserved by all commands. */
  bytesUsed = 0;
  /** The part of that in transactions and scripts. */
  bytesOfParts = 0;
  /** The highest `bytesUsed` so far. */
  bytesPeak = 0;
  /** The workspaces whose claims are granted. */
  readonly claims = new Set<Workspace>();
  readonly #node: WorkingMemoryHost;
  #waiting: Array<{ readonly session: Session; readonly space: Workspace }> = [];
  /** That of the blocked command that is being resumed. */
  #granted: Workspace | undefined;

  constructor(node: WorkingMemoryHost) {
    this.#node = node;
  }

  /** Whether the running command is a part of a transaction or script. */
  get isInParts(): boolean {
    return this.#node.atomic.hasParts;
  }

  /** The keyed hash for indexes in working memory. */
  get hash(): KeyHash {
    return this.#node.engine.hash;
  }

  /** The budget. It includes the part of `memory` that holds no data. */
  get bytesMax(): number {
    const { memoryBytes, arena } = this.#node.engine;
    return budgetOf(memoryBytes) + Math.max(0, memoryBytes - arena.bytesReserved);
  }

  /**
   * The workspace of a command that may reserve this much. It waits until that is free, unless the
   * request already holds its namespace: that gets what is free.
   */
  take(session: Session, bytes: number): Workspace {
    if (bytes <= SMALL_BYTES || this.#node.atomic.isRunning) return new Workspace(this);
    const space = new Workspace(this, bytes, session.namespace?.tenant);
    if (this.#waiting.length === 0 && this.#isFree(bytes)) this.claims.add(space);
    else this.#waiting.push({ session, space });
    return space;
  }

  /** For a command that will need the namespace lock. Undefined if its client is blocked meanwhile. */
  takeOrBlock(call: Call, bytes: number): Workspace | undefined {
    const space = this.#granted ?? this.take(call.session, bytes);
    this.#granted = undefined;
    if (!space.isWaiting) return space;
    const onEnd = (): void => (space.isWaiting ? space.end() : undefined);
    call.session.block({ reason: 'memory', request: call.keep(), onEnd });
    return undefined;
  }

  /** Whether another tenant waits for working memory. */
  isAwaitedBeside(tenant: object | undefined): boolean {
    return this.#waiting.some(({ session }) => session.namespace?.tenant !== tenant);
  }

  /** The highest weight of the tenants that wait for a claim of this one, which its long work inherits. */
  weightFor(tenant: object | undefined): number {
    if (this.#waiting.length === 0 || ![...this.claims].some((it) => it.tenant === tenant))
      return 0;
    return this.#waiting.reduce((most, { space }) => Math.max(most, space.tenant?.weight ?? 0), 0);
  }

  /** Drops the workspace's claim, whether granted or not. */
  withdraw(space: Workspace): void {
    if (!this.claims.delete(space))
      this.#waiting = this.#waiting.filter((it) => it.space !== space);
    if (this.#waiting.length > 0) this.#node.runtime.timers.defer(this.#grantNext);
  }

  #isFree(bytes: number): boolean {
    const claimed = [...this.claims].reduce((sum, { claimBytes }) => sum + claimBytes, 0);
    return claimed === 0 || claimed + bytes <= this.bytesMax;
  }

  readonly #grantNext = (): void => {
    if (this.#waiting.length === 0 || !this.#isFree(this.#waiting[0].space.claimBytes)) return;
    const [{ session, space }, ...others] = this.#waiting;
    const rank = (other: Session): number =>
      Number(other.namespace?.tenant === session.namespace?.tenant);
    this.#waiting = others.toSorted((one, other) => rank(one.session) - rank(other.session));
    this.claims.add(space);
    this.#node.runtime.timers.defer(this.#grantNext);
    if (session.blocked?.reason !== 'memory') return;
    this.#granted = space;
    session.resume('memory');
    this.#granted?.end();
    this.#granted = undefined;
  };

  /** The error reply if a command that holds `heldBytes` cannot have `bytes` more. */
  refusalOf(bytes: number, heldBytes = 0, isPart = this.isInParts): string | undefined {
    if (heldBytes + bytes <= SMALL_BYTES) return undefined;
    const secondBytes = Math.min(
      budgetOf(this.#node.engine.memoryBytes),
      isPart ? Infinity : this.bytesOfParts,
    );
    const freeBytes = Math.max(0, this.bytesMax + secondBytes - this.bytesUsed + heldBytes);
    if (heldBytes + bytes <= freeBytes) return undefined;
    return (
      `${NEEDS_MEMORY}${Math.ceil(heldBytes + bytes)} bytes of working memory or more, ` +
      `and ${freeBytes} are free: use it on less data at a time, or raise the node's memory`
    );
  }
}

/** One command's part of the working memory. */
export class Workspace {
  readonly memory: WorkingMemory;
  /** What it has claimed, or waits for. */
  claimBytes: number;
  /** The owner of that claim. */
  readonly tenant: { readonly weight: number } | undefined;
  readonly #isPart: boolean;
  #bytes = 0;
  /** The arrays from `allocate`, with the bytes reserved for each. */
  #arrays: Map<Uint8Array<ArrayBuffer>, number> | undefined;

  constructor(memory: WorkingMemory, claimBytes = 0, tenant?: Workspace['tenant']) {
    this.memory = memory;
    this.tenant = tenant;
    this.claimBytes = claimBytes;
    this.#isPart = memory.isInParts;
  }

  get isWaiting(): boolean {
    return this.claimBytes > 0 && !this.memory.claims.has(this);
  }

  /** Reserves memory that is about to be allocated, or throws a `WorkingMemoryError`. */
  reserve(bytes: number): void {
    const { memory } = this;
    const refusal = memory.refusalOf(bytes, this.#bytes, this.#isPart);
    if (refusal !== undefined) throw new WorkingMemoryError(refusal);
    this.#bytes += bytes;
    memory.bytesUsed += bytes;
    if (this.#isPart) memory.bytesOfParts += bytes;
    memory.bytesPeak = Math.max(memory.bytesPeak, memory.bytesUsed);
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    this.memory.bytesUsed -= bytes;
    if (this.#isPart) this.memory.bytesOfParts -= bytes;
  }

  /**
   * Reserves and returns an uninitialized array of at least this length. It is invalid after `free`
   * or `end`, which do not leave it to the garbage collector.
   */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    this.reserve(length);
    const array = takeAtLeast(Math.max(length, POOLED_BYTES_MIN));
    (this.#arrays ??= new Map()).set(array, length);
    return array;
  }

  free(array: Uint8Array<ArrayBuffer>): void {
    this.release(this.#arrays?.get(array) ?? 0);
    if (this.#arrays?.delete(array) === true) giveBytes(array);
  }

  /** Releases everything. It may be called repeatedly. */
  end(): void {
    if (this.#arrays !== undefined) for (const array of this.#arrays.keys()) this.free(array);
    this.release(this.#bytes);
    if (this.claimBytes > 0) this.memory.withdraw(this);
    this.claimBytes = 0;
  }
}
