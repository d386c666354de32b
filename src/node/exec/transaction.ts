/** The requests that a client has queued between `MULTI` and `EXEC`. */
import { REPLIES, writeEncoded } from '../../base/resp/index.ts';
import { copyBytes, invariant, OutputBuffer } from '../../base/runtime/index.ts';
import type { OpenTransaction, SessionState } from '../connection/session-state.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { ERRORS } from './errors.ts';
import type { RequestArguments } from '../request/request.ts';
import { growthOf } from './growth.ts';

/** A request within a transaction or script. */
export interface QueuedRequest extends RequestArguments {
  readonly command: Command;
  /** The slot of its keys, in a cluster. */
  readonly slot: number;
  /** Whether it or a later command of its transaction may write. */
  readonly hasWritesLeft?: boolean;
}

/** Estimates the memory that a command adds. */
type GrowthOf = (call: Call, command: Command) => number;

interface Queued {
  command: Command;
  slot: number;
  /** The index of its first argument among those of the transaction. */
  first: number;
  count: number;
}

/** The memory overhead of a request, and of an argument. */
const REQUEST_BYTES = 100;
const ARGUMENT_BYTES = 8;
const ARGUMENTS_INITIAL = 32;
const BUFFER_BYTES = 512;
export const NO_SLOT = -1;

/** All requests share one buffer. `seek` selects the one that the `QueuedRequest` fields show. */
export class Transaction implements OpenTransaction, QueuedRequest {
  isBroken = false;
  quotaRefusal: string | undefined;
  hasWritesLeft = false;
  unknownCommand: string | undefined;
  /** The slot of all keys so far. */
  commonSlot = NO_SLOT;
  isAcrossSlots = false;
  hasOperations = false;
  /** A representative command for routing: a write if there is one, else one with keys. */
  typical: Command | undefined;
  writesOrPublishes = false;
  /** Whether all its commands are stateless; see `CommandSpec`. */
  isStateless = true;
  /** The same, but also allowing blocking commands, which do not block in a transaction. */
  isOnKeys = true;
  /** Whether any of its commands is refused when memory is full. */
  deniesOom = false;
  /** The memory that its commands are expected to add: in total, and the most for one of them. */
  growthBytes = 0;
  growthBytesMax = 0;
  starts = new Int32Array(ARGUMENTS_INITIAL);
  ends = new Int32Array(ARGUMENTS_INITIAL);
  readonly #out = new OutputBuffer(BUFFER_BYTES);
  /** The first `#count` are queued. The rest are kept for reuse: emptying an array is slow. */
  readonly #requests: Queued[] = [];
  #count = 0;
  /** Where each argument begins, and its length. */
  #places = new Int32Array(ARGUMENTS_INITIAL * 2);
  #arguments = 0;
  #at: Queued | undefined;
  #lastWrite = -1;
  #hasKeylessScript = false;
  readonly #isInCluster: boolean;
  readonly #growthOf: GrowthOf;

  constructor(isInCluster: boolean, estimate: GrowthOf) {
    this.#isInCluster = isInCluster;
    this.#growthOf = estimate;
  }

  get bytes(): number {
    const own = this.#count * REQUEST_BYTES + this.#arguments * ARGUMENT_BYTES;
    return own + this.#out.bytes.length;
  }

  /** The only slot that it can use; undefined if it may use any. */
  get onlySlot(): number | undefined {
    const mayUseAny = this.#hasKeylessScript || this.isAcrossSlots;
    return mayUseAny || this.commonSlot === NO_SLOT ? undefined : this.commonSlot;
  }

  get count(): number {
    return this.#count;
  }

  get argumentBytes(): Uint8Array {
    return this.#out.bytes;
  }

  get argumentCount(): number {
    return this.#current().count;
  }

  get command(): Command {
    return this.#current().command;
  }

  get slot(): number {
    return this.#current().slot;
  }

  #current(): Queued {
    invariant(this.#at !== undefined, 'a queued request is read before seek');
    return this.#at;
  }

  /** @param command undefined if the request was refused or is blocked */
  add(call: Call, command: Command | undefined): void {
    const refusal = command && this.#refusalOf(call, command);
    if (refusal !== undefined) call.fail(refusal);
    else if (command !== undefined && keysFit(call, command)) this.#keep(call, command);
    if (call.failed) this.isBroken = true;
  }

  #refusalOf({ domain }: Call, command: Command): string | undefined {
    // A flush would use other shards than the transaction's.
    const isOfShards =
      this.#isInCluster && command.isOnAllKeys && command.isWrite && domain.slot < 0;
    return isOfShards ? ERRORS.notInTransaction : command.notInTransaction;
  }

  #keep(call: Call, command: Command): void {
    const { bytes, starts, ends, count, slot } = call;
    const first = this.#arguments;
    this.#arguments += count;
    if (this.#arguments * 2 > this.#places.length) {
      const larger = new Int32Array(this.#arguments * 4);
      larger.set(this.#places);
      this.#places = larger;
    }
    const from = starts[0];
    const length = ends[count - 1] - from;
    const out = this.#out;
    out.reserve(length);
    copyBytes(bytes, from, out.bytes, out.length, length);
    for (let index = 0; index < count; index++) {
      this.#places[(first + index) * 2] = out.length + starts[index] - from;
      this.#places[(first + index) * 2 + 1] = ends[index] - starts[index];
    }
    out.length += length;
    if (command.isWrite) this.#lastWrite = this.#count;
    if (this.#count === this.#requests.length) this.#requests.push({ command, slot, first, count });
    const request = this.#requests[this.#count++];
    request.command = command;
    request.slot = slot;
    request.first = first;
    request.count = count;
    this.#note(command, slotOf(call, command));
    const growthBytes = this.#growthOf(call, command);
    this.growthBytes += growthBytes;
    this.growthBytesMax = Math.max(this.growthBytesMax, growthBytes);
    writeEncoded(call.out, REPLIES.queued);
  }

  #note(command: Command, slot: number): void {
    this.hasOperations ||= command.isOperation;
    this.writesOrPublishes ||= command.writesOrPublishes;
    this.deniesOom ||= command.deniesOom;
    this.#hasKeylessScript ||= command.isScript && slot === NO_SLOT;
    this.isStateless &&= command.isStateless;
    this.isOnKeys &&= command.isStateless || command.isBlocking;
    if (slot !== NO_SLOT) {
      if (this.commonSlot === NO_SLOT) this.commonSlot = slot;
      else if (this.commonSlot !== slot) this.isAcrossSlots = true;
    }
    if (this.typical?.isWrite !== true && (slot !== NO_SLOT || command.isWrite)) {
      this.typical = command;
    }
  }

  /** Selects the request at this index. */
  seek(index: number): void {
    const request = this.#requests[index];
    const { first, count } = request;
    this.#at = request;
    this.hasWritesLeft = index <= this.#lastWrite;
    if (count > this.starts.length) {
      this.starts = new Int32Array(count * 2);
      this.ends = new Int32Array(count * 2);
    }
    for (let argument = 0; argument < count; argument++) {
      const start = this.#places[(first + argument) * 2];
      this.starts[argument] = start;
      this.ends[argument] = start + this.#places[(first + argument) * 2 + 1];
    }
  }

  /** Resets it, but keeps its buffers. */
  clear(): void {
    this.isBroken = this.isAcrossSlots = this.writesOrPublishes = this.deniesOom = false;
    this.hasOperations = this.#hasKeylessScript = false;
    this.growthBytes = this.growthBytesMax = 0;
    this.isStateless = true;
    this.isOnKeys = true;
    this.commonSlot = NO_SLOT;
    this.#lastWrite = -1;
    this.unknownCommand = this.quotaRefusal = undefined;
    this.typical = this.#at = undefined;
    this.#out.length = this.#count = this.#arguments = 0;
  }
}

/** The client's open transaction, with its commands. */
export const transactionOf = ({ transaction }: SessionState): Transaction | undefined =>
  transaction instanceof Transaction ? transaction : undefined;

const SPARE_MAX = 64;
const SPARE_BYTES_MAX = 16 * 1024;

/** Reuses finished transactions with their buffers. */
export class Transactions {
  readonly #spare: Transaction[] = [];
  readonly #isInCluster: boolean;
  readonly #growthOf: GrowthOf;

  constructor(isInCluster: boolean, settings: { readonly valueBytesMax: number }) {
    this.#isInCluster = isInCluster;
    this.#growthOf = (call, command) => growthOf(call, command, settings.valueBytesMax);
  }

  /** Returns an empty transaction. */
  take(): Transaction {
    return this.#spare.pop() ?? new Transaction(this.#isInCluster, this.#growthOf);
  }

  recycle(transaction: Transaction): void {
    if (this.#spare.length === SPARE_MAX || transaction.bytes > SPARE_BYTES_MAX) return;
    transaction.clear();
    this.#spare.push(transaction);
  }
}

/**
 * The slot of the command's first key. In a one-shard namespace, scripts without declared keys and
 * commands on all keys have the namespace's slot.
 */
function slotOf(call: Call, command: Command): number {
  const { first } = command.keysOf(call);
  if (first !== 0) return call.slot;
  const isOnKeys = command.isScript || command.isOnAllKeys;
  return isOnKeys && call.domain.slot >= 0 ? call.domain.slot : NO_SLOT;
}

/** A key that is too long is refused now, when the whole transaction can still be discarded. */
function keysFit(call: Call, command: Command): boolean {
  if (!command.changesKeys) return true;
  const keys = command.keysOf(call);
  for (let key = 0; key < keys.count; key++) {
    if (call.isWithinLimits(keys.at(key), 0)) continue;
    const isCreated = command.mayCreate(keys.accessAt(key, call));
    if (isCreated && !call.fitsLimits(keys.at(key), 0)) return false;
  }
  return true;
}
