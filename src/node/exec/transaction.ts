/** The requests that a client has queued between `MULTI` and `EXEC`. */
import { REPLIES, writeEncoded } from '../../base/resp/index.ts';
import { freeNow, invariant, OutputBuffer } from '../../base/runtime/index.ts';
import type { OpenTransaction, SessionState } from '../connection/session-state.ts';
import type { Call } from './call.ts';
import { TRAIT, type Command } from './command.ts';
import { ERRORS } from './errors.ts';
import type { RequestArguments } from '../request/request.ts';
import { extraGrowthOf, ownGrowthOf, UNKNOWN_SIZES } from './growth.ts';

/** A request within a transaction or script. */
export interface QueuedRequest extends RequestArguments {
  readonly command: Command;
  /** The slot of its keys, in a cluster. */
  readonly slot: number;
  /** Whether it or a later command of its transaction may write. */
  readonly hasWritesLeft?: boolean;
}

/** The memory overhead of a request, and of an argument. */
const REQUEST_BYTES = 100;
const ARGUMENT_BYTES = 8;
const ARGUMENTS_INITIAL = 32;
const BUFFER_BYTES = 512;
/** A longer buffer does not grow, since that would copy it in one turn. */
const COPIED_BYTES_MAX = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);
export const NO_SLOT = -1;

/** Requests share a buffer until it is full and large. `seek` selects the one that the `QueuedRequest` fields show. */
export class Transaction implements OpenTransaction, QueuedRequest {
  /** The number of its requests. */
  count = 0;
  isBroken = false;
  quotaRefusal: string | undefined;
  hasWritesLeft = false;
  unknownCommand: string | undefined;
  /** The slot of all keys so far. */
  commonSlot = NO_SLOT;
  isAcrossSlots = false;
  /** The slots of a proxy's commands, besides those of their first keys. */
  furtherSlots: Set<number> | undefined;
  /** A representative command for routing: a write if there is one, else one with keys. */
  typical: Command | undefined;
  /** The memory that its commands' arguments are expected to add: in total, and the most for one of them. */
  growthBytes = 0;
  growthBytesMax = 0;
  /** The most that they can add beyond that, whatever the data. */
  extraBytesMax = 0;
  slot = NO_SLOT;
  argumentCount = 0;
  starts = new Int32Array(ARGUMENTS_INITIAL);
  ends = new Int32Array(ARGUMENTS_INITIAL);
  argumentBytes: Uint8Array = NO_BYTES;
  readonly #out = new OutputBuffer(BUFFER_BYTES);
  /** By request, for those that are not in `#out`: their full buffer. */
  readonly #full: Array<Uint8Array<ArrayBuffer>> = [];
  #fullBytes = 0;
  /** By request. Those from `count` on are stale: emptying an array is slow. */
  readonly #commands: Command[] = [];
  readonly #slots: number[] = [];
  /** The index of each request's first argument among those of the transaction, and the end. */
  readonly #firsts = [0];
  /** Where each argument begins and ends. */
  #places = new Int32Array(ARGUMENTS_INITIAL * 2);
  #command: Command | undefined;
  /** Those of any of its commands. */
  #traits = 0;
  #lastWrite = -1;
  #hasKeylessScript = false;
  readonly #isInCluster: boolean;

  constructor(isInCluster: boolean) {
    this.#isInCluster = isInCluster;
  }

  get bytes(): number {
    const own = this.count * REQUEST_BYTES + this.#firsts[this.count] * ARGUMENT_BYTES;
    return own + this.#fullBytes + this.#out.bytes.length;
  }

  get hasOperations(): boolean {
    return (this.#traits & TRAIT.operation) !== 0;
  }

  get writesOrPublishes(): boolean {
    return (this.#traits & TRAIT.writesOrPublishes) !== 0;
  }

  get hasScripts(): boolean {
    return (this.#traits & TRAIT.script) !== 0;
  }

  /** The bits of `TRAIT` that any of its commands has. */
  get traits(): number {
    return this.#traits;
  }

  /** Whether one of its commands, such as `DBSIZE`, is on all keys. */
  get isOnAllKeys(): boolean {
    return (this.#traits & TRAIT.onAllKeys) !== 0;
  }

  /** Whether any of its commands is refused when memory is full. */
  get deniesOom(): boolean {
    return (this.#traits & TRAIT.deniesOom) !== 0;
  }

  /** Whether all its commands are stateless; see `CommandSpec`. */
  get isStateless(): boolean {
    return (this.#traits & (TRAIT.stateful | TRAIT.blocking)) === 0;
  }

  /** The same, but also allowing blocking commands, which do not block in a transaction. */
  get isOnKeys(): boolean {
    return (this.#traits & TRAIT.stateful) === 0;
  }

  /** Whether all the keys that it can use are in the shard of `commonSlot`. */
  get isRoutedWhole(): boolean {
    return this.commonSlot !== NO_SLOT && !this.#hasKeylessScript;
  }

  /** The only slot that it can use; undefined if it may use any. */
  get onlySlot(): number | undefined {
    return this.isRoutedWhole && !this.isAcrossSlots ? this.commonSlot : undefined;
  }

  get command(): Command {
    invariant(this.#command !== undefined, 'a queued request is read before seek');
    return this.#command;
  }

  /** @param command undefined if the request was refused or is blocked */
  add(call: Call, command: Command | undefined): void {
    const refusal = command && this.#refusalOf(call, command);
    if (refusal !== undefined) call.fail(refusal);
    else if (command !== undefined && keysFit(call, command)) this.#keep(call, command);
    if (call.failed) this.isBroken = true;
  }

  #refusalOf({ domain }: Call, command: Command): string | undefined {
    // A flush would use other shards than the transaction's, and a change of functions the metadata.
    const isElsewhere = domain.slot < 0 || command.isOfScripting;
    const isRefused = this.#isInCluster && command.isOnAllKeys && command.isWrite && isElsewhere;
    return isRefused ? ERRORS.notInTransaction : command.notInTransaction;
  }

  #keep(call: Call, command: Command): void {
    const { bytes, starts, ends, count, slot } = call;
    const first = this.#firsts[this.count];
    const places = this.#placesFor(first + count);
    const { length } = this.#out;
    if (length > COPIED_BYTES_MAX && length + ends[count - 1] - starts[0] > this.#out.bytes.length)
      this.#beginBuffer();
    const shift = this.#out.length - starts[0];
    this.#out.append(bytes, starts[0], ends[count - 1]);
    for (let index = 0, at = first * 2; index < count; index++, at += 2) {
      places[at] = starts[index] + shift;
      places[at + 1] = ends[index] + shift;
    }
    if (command.isWrite) this.#lastWrite = this.count;
    this.#commands[this.count] = command;
    this.#slots[this.count] = slot;
    this.#firsts[++this.count] = first + count;
    this.#note(command, slotOf(call, command));
    if (!command.hasOneKey && call.session.origin.routesItself)
      this.#noteFurtherSlots(call, command);
    const growthBytes = ownGrowthOf(call, command);
    this.extraBytesMax += extraGrowthOf(call, command, UNKNOWN_SIZES);
    this.growthBytes += growthBytes;
    this.growthBytesMax = Math.max(this.growthBytesMax, growthBytes);
    writeEncoded(call.out, REPLIES.queued);
  }

  #placesFor(argumentCount: number): Int32Array {
    if (argumentCount * 2 <= this.#places.length) return this.#places;
    const larger = new Int32Array(argumentCount * 4);
    larger.set(this.#places);
    return (this.#places = larger);
  }

  #beginBuffer(): void {
    const { bytes } = this.#out;
    while (this.#full.length < this.count) this.#full.push(bytes);
    this.#fullBytes += bytes.length;
    this.#out.release();
  }

  #note(command: Command, slot: number): void {
    this.#traits |= command.traits;
    if (slot === NO_SLOT && command.isScript) this.#hasKeylessScript = true;
    if (slot !== NO_SLOT) {
      if (this.commonSlot === NO_SLOT) this.commonSlot = slot;
      else if (this.commonSlot !== slot) this.isAcrossSlots = true;
    }
    if (this.typical?.isWrite !== true && (slot !== NO_SLOT || command.isWrite)) {
      this.typical = command;
    }
  }

  #noteFurtherSlots(call: Call, command: Command): void {
    const keys = command.keysOf(call);
    for (let key = 1; key < keys.count; key++) {
      const slot = call.slotOf(keys.at(key));
      if (slot === call.slot) continue;
      (this.furtherSlots ??= new Set()).add(slot);
      this.isAcrossSlots = true;
    }
  }

  /** Selects the request at this index. */
  seek(index: number): void {
    const first = this.#firsts[index];
    const count = (this.argumentCount = this.#firsts[index + 1] - first);
    this.argumentBytes = index < this.#full.length ? this.#full[index] : this.#out.bytes;
    this.#command = this.#commands[index];
    this.slot = this.#slots[index];
    this.hasWritesLeft = index <= this.#lastWrite;
    if (count > this.starts.length) {
      this.starts = new Int32Array(count * 2);
      this.ends = new Int32Array(count * 2);
    }
    const { starts, ends } = this;
    const places = this.#places;
    for (let argument = 0, at = first * 2; argument < count; argument++, at += 2) {
      starts[argument] = places[at];
      ends[argument] = places[at + 1];
    }
  }

  /** Frees its full buffers, which V8 would keep for several more transactions. Its requests are lost. */
  free(): void {
    if (this.#out.length > COPIED_BYTES_MAX) this.#beginBuffer();
    if (this.#full.length === 0) return;
    for (const { buffer } of new Set(this.#full.splice(0))) freeNow(buffer);
  }

  /** Resets one that has a single buffer, and keeps that. */
  clear(): void {
    this.isBroken = this.isAcrossSlots = this.#hasKeylessScript = false;
    this.growthBytes = this.growthBytesMax = this.extraBytesMax = this.#traits = 0;
    this.commonSlot = NO_SLOT;
    this.#lastWrite = -1;
    this.unknownCommand = this.quotaRefusal = undefined;
    this.typical = this.#command = this.furtherSlots = undefined;
    this.#out.length = this.count = 0;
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

  constructor(isInCluster: boolean) {
    this.#isInCluster = isInCluster;
  }

  /** Returns an empty transaction. */
  take(): Transaction {
    return this.#spare.pop() ?? new Transaction(this.#isInCluster);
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

/** The slot of a request that has not been routed yet; `NO_SLOT` if it may use any. */
export function requestSlotOf(call: Call, command: Command): number {
  const { first } = command.keysOf(call);
  if (first !== 0) return call.slotOf(first);
  return (command.isExec ? transactionOf(call.session)?.onlySlot : undefined) ?? call.domain.slot;
}
