/**
 * The node's budget for what commands need beyond their input and reply: decompressed payloads,
 * sort keys, search candidates, indexes of set operations.
 *
 * Each command has a `Workspace`, and reserves memory there before allocating it. Past the budget
 * the command is refused; it has changed nothing by then. So that large commands take turns instead
 * of failing each other, one that runs in steps first claims the most it may need, and waits in
 * order of arrival until that is free. A waiting command holds nothing, so there is no deadlock.
 */
import type { KeyHash } from '../../engine/index.ts';
import {
  giveBytes,
  POOLED_BYTES_MIN,
  takeAtLeast,
  type Runtime,
} from '../../base/runtime/index.ts';
import type { Call } from './call.ts';

const MB = 1024 * 1024;
/** With full memory, the budget fits within the documented bound on resident memory. */
const SHARE_OF_MEMORY = 1 / 10;
const BASE_BYTES = 16 * MB;
/** A command may always have this much, so that large commands do not delay or fail small ones. */
const SMALL_BYTES = MB;

/** How often a blocked command rechecks its claim. */
const RETRY_MS = 1;

export interface WorkingMemoryHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly atomic: { readonly isRunning: boolean };
  readonly engine: {
    readonly memoryBytes: number;
    readonly hash: KeyHash;
    readonly arena: { readonly bytesReserved: number };
  };
}

/** Thrown by `Workspace.reserve`. Its message is the error reply. */
export class WorkingMemoryError extends Error {
  override readonly name = 'WorkingMemoryError';
}

export class WorkingMemory {
  /** Reserved by all commands. */
  bytesUsed = 0;
  /** The highest `bytesUsed` so far. */
  bytesPeak = 0;
  readonly #node: WorkingMemoryHost;
  readonly #claims = new Map<Workspace, number>();
  /** In order of arrival. */
  readonly #waiting = new Set<Workspace>();
  /** That of the blocked command that is being resumed. */
  #granted: Workspace | undefined;

  constructor(node: WorkingMemoryHost) {
    this.#node = node;
  }

  /** The keyed hash for indexes in working memory. */
  get hash(): KeyHash {
    return this.#node.engine.hash;
  }

  /** The budget. It includes the part of `memory` that holds no data. */
  get bytesMax(): number {
    const { memoryBytes, arena } = this.#node.engine;
    const ownBytes = Math.floor(memoryBytes * SHARE_OF_MEMORY) + BASE_BYTES;
    return ownBytes + Math.max(0, memoryBytes - arena.bytesReserved);
  }

  /**
   * The workspace of a command that is about to take the namespace lock. It does not wait under the lock:
   * undefined if its client is blocked until the memory is free. A transaction or script gets what is free.
   */
  takeOrBlock(call: Call, expectedBytes: number): Workspace | undefined {
    const granted = this.#granted;
    this.#granted = undefined;
    const space = granted ?? new Workspace(this);
    if (granted === undefined) space.expect(expectedBytes);
    if (space.isReady(!this.#node.atomic.isRunning)) return space;
    const { session } = call;
    session.block({ reason: 'memory', request: call.keep() });
    const { blocked } = session;
    const retry = (): void => {
      const isWanted = session.blocked === blocked;
      if (isWanted && !space.isReady(true)) {
        this.#node.runtime.timers.after(RETRY_MS, retry);
        return;
      }
      this.#granted = space;
      if (isWanted) session.resume('memory');
      this.#granted?.end();
      this.#granted = undefined;
    };
    retry();
    return undefined;
  }

  /** Whether the claim is granted. Otherwise it is queued, and the caller must ask again. */
  claim(space: Workspace, bytes: number): boolean {
    const [first] = this.#waiting.add(space);
    if (first !== space) return false;
    const claimed = [...this.#claims.values()].reduce((sum, each) => sum + each, 0);
    if (claimed > 0 && claimed + bytes > this.bytesMax) return false;
    this.#waiting.delete(space);
    this.#claims.set(space, bytes);
    return true;
  }

  /** Drops the claim, whether granted or queued. */
  withdraw(space: Workspace): void {
    this.#waiting.delete(space);
    this.#claims.delete(space);
  }

  /** The error reply if a command that holds `heldBytes` cannot have `bytes` more. */
  refusalOf(bytes: number, heldBytes = 0): string | undefined {
    if (heldBytes + bytes <= SMALL_BYTES) return undefined;
    const freeBytes = Math.max(0, this.bytesMax - this.bytesUsed + heldBytes);
    if (heldBytes + bytes <= freeBytes) return undefined;
    return (
      `OOM the command needs ${Math.ceil(heldBytes + bytes)} bytes of working memory or more, ` +
      `and ${freeBytes} are free: use it on less data at a time, or raise the node's memory`
    );
  }
}

/** One command's part of the working memory. */
export class Workspace {
  readonly memory: WorkingMemory;
  #bytes = 0;
  /** The arrays from `allocate`, with the bytes reserved for each. */
  #arrays: Map<Uint8Array<ArrayBuffer>, number> | undefined;
  #expectedBytes = 0;
  #hasClaimed = false;

  constructor(memory: WorkingMemory) {
    this.memory = memory;
  }

  /** Declares the most that the command may reserve. Call it before the first step. */
  expect(bytes: number): void {
    if (bytes > SMALL_BYTES) this.#expectedBytes = bytes;
  }

  get isExpecting(): boolean {
    return this.#expectedBytes > 0;
  }

  /**
   * Whether the command may begin or continue; false while others have claimed its memory.
   *
   * @param canWait otherwise it claims nothing, and gets what is free
   */
  isReady(canWait: boolean): boolean {
    if (!canWait) this.#expectedBytes = 0;
    if (this.#expectedBytes === 0) return true;
    this.#hasClaimed = true;
    if (!this.memory.claim(this, this.#expectedBytes)) return false;
    this.#expectedBytes = 0;
    return true;
  }

  /** Reserves memory that is about to be allocated, or throws a `WorkingMemoryError`. */
  reserve(bytes: number): void {
    const { memory } = this;
    const refusal = memory.refusalOf(bytes, this.#bytes);
    if (refusal !== undefined) throw new WorkingMemoryError(refusal);
    this.#bytes += bytes;
    memory.bytesUsed += bytes;
    memory.bytesPeak = Math.max(memory.bytesPeak, memory.bytesUsed);
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    this.memory.bytesUsed -= bytes;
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
    this.#expectedBytes = 0;
    if (this.#hasClaimed) this.memory.withdraw(this);
  }
}
