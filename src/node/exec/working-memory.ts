/**
 * The node's budget for what commands need beyond their input and reply: decompressed payloads,
 * sort keys, search candidates, indexes of set operations.
 *
 * Each command has a `Workspace`, and reserves memory there before allocating it. Past the budget
 * the command is refused; it has changed nothing by then. So that large commands take turns instead
 * of failing each other, one that runs in steps first claims the most it may need. Until that is
 * free its client is blocked, and holds neither memory nor a lock, so there is no deadlock. Tenants
 * are served in turn, and each one's commands in order of arrival.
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

const MB = 1024 * 1024;
/** With full memory, the budget fits within the documented bound on resident memory. */
const SHARE_OF_MEMORY = 1 / 10;
const BASE_BYTES = 16 * MB;
/** A command may always have this much, so that large commands do not delay or fail small ones. */
const SMALL_BYTES = MB;

export interface WorkingMemoryHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly atomic: { readonly isRunning: boolean };
  readonly engine: Engine;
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
  #claimedBytes = 0;
  #waiting: Array<{ readonly session: Session; readonly bytes: number }> = [];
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
   * The workspace of a command that may reserve this much; undefined if its client is blocked until
   * that is free. A request that already holds its namespace does not wait, and gets what is free.
   */
  takeOrBlock(call: Call, bytes: number): Workspace | undefined {
    const granted = this.#granted;
    this.#granted = undefined;
    if (granted !== undefined) return granted;
    if (bytes <= SMALL_BYTES || this.#node.atomic.isRunning) return new Workspace(this);
    if (this.#waiting.length === 0 && this.#isFree(bytes)) return new Workspace(this, bytes);
    const { session } = call;
    const onEnd = (): void => {
      this.#waiting = this.#waiting.filter((other) => other.session !== session);
      this.#node.runtime.timers.defer(this.#grantNext);
    };
    session.block({ reason: 'memory', request: call.keep(), onEnd });
    this.#waiting.push({ session, bytes });
    return undefined;
  }

  /** Adds a workspace's claim, or with negative bytes withdraws it. */
  claim(bytes: number): void {
    this.#claimedBytes += bytes;
    if (bytes < 0 && this.#waiting.length > 0) this.#node.runtime.timers.defer(this.#grantNext);
  }

  #isFree(bytes: number): boolean {
    return this.#claimedBytes === 0 || this.#claimedBytes + bytes <= this.bytesMax;
  }

  readonly #grantNext = (): void => {
    if (this.#waiting.length === 0 || !this.#isFree(this.#waiting[0].bytes)) return;
    const [{ session, bytes }, ...others] = this.#waiting;
    const rank = (other: Session): number =>
      Number(other.namespace?.tenant === session.namespace?.tenant);
    this.#waiting = others.toSorted((one, other) => rank(one.session) - rank(other.session));
    this.#granted = new Workspace(this, bytes);
    session.resume('memory');
    this.#granted?.end();
    this.#granted = undefined;
  };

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
  #claimedBytes: number;

  constructor(memory: WorkingMemory, claimedBytes = 0) {
    this.memory = memory;
    this.#claimedBytes = claimedBytes;
    memory.claim(claimedBytes);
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
    this.memory.claim(-this.#claimedBytes);
    this.#claimedBytes = 0;
  }
}
