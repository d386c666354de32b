/**
 * The context of an executing command: its arguments, reply buffer, session and database.
 *
 * One instance serves all of a node's commands in turn, so that a call allocates nothing.
 */
import {
  type Domain,
  type Engine,
  fitsInPlace,
  KEY_LENGTH_MAX,
  PATCHED_BYTES_MIN,
} from '../../engine/index.ts';
import {
  encodeError,
  REPLIES,
  writeEncoded,
  writeInteger,
  writeNull,
  type RespVersion,
} from '../../base/resp/index.ts';
import { invariant, type OutputBuffer } from '../../base/runtime/index.ts';
import type { Command } from './command.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import { ERRORS } from './errors.ts';
import { parseInt64, parseInteger } from '../request/numbers.ts';
import { Arguments, type RequestArguments } from '../request/request.ts';
import { discarded } from './scan-size.ts';
import { take } from './taken-requests.ts';
import { WrongTypeError } from './wrong-type.ts';
import type { LentValues } from '../connection/lent-values.ts';
import type { Session } from '../connection/session.ts';
import type { CrossSlots } from '../stats/cross-slots.ts';
import type { Ranges } from '../replication/index.ts';
import type { NodeSettings } from '../settings.ts';
import { slotIn } from '../slots.ts';
import { ITEMS_AT_ONCE } from './work.ts';

export { latin1, untilNul } from '../request/request.ts';

const NO_RANGES: Ranges = [];
const NO_REPLY = new Uint8Array(0);
/** The longest error whose reply is kept for reuse. */
const ERROR_KEPT_MAX = 256;

/** What a call needs of the node. Commands receive the node's components separately. */
export interface CallHost {
  readonly engine: Engine;
  /** The reply buffer of the current batch. */
  readonly out: OutputBuffer;
  readonly outputs: { readonly lent: LentValues };
  readonly requestSettings: Pick<NodeSettings, 'keyBytesMax' | 'valueBytesMax'>;
  readonly fills: {
    changed(domain: Domain, bytes: Uint8Array, start: number, end: number): void;
  };
  readonly observers: { emitEvent(call: Call, index: number, event: string): void };
  keyChanged(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
    ref: number,
    writer: Session | undefined,
    ranges?: Ranges,
  ): void;
  changes: number;
  /** Undefined: the node is standalone. */
  readonly cluster:
    | {
        changed: CallHost['keyChanged'];
        readonly dataPath: { refusedForMemory(tenant: TenantState | undefined): void };
      }
    | undefined;
  countError(text: string): void;
  readonly stats: { readonly crossSlots: Pick<CrossSlots, 'add'> };
}

export class Call extends Arguments {
  readonly #node: CallHost;
  readonly engine: Engine;
  out: OutputBuffer;
  /** Parts of the reply that are not in `out`. An error replaces them. */
  readonly lent: LentValues;
  session: Session;
  domain: Domain;
  /** Undefined until the first request was resolved. */
  command: Command | undefined;
  version: RespVersion = 2;
  /** In a cluster, the slot of its keys, as found by routing. */
  slot = 0;
  /** Unix milliseconds, the same for a whole batch. */
  nowMs = 0;
  /** The monotonic time at which the command began. Valid only for one that `mayBeSlow`. */
  beganAtUs = 0;
  /** Set by `fail`. */
  failed = false;
  /** The keyspace event of the current change, if it differs from the command's default. */
  event: string | undefined;
  /** Set while one command changes its key in several steps, so that each event is sent once. */
  eventsSent: Set<string> | undefined;
  /** Set while a command only computes its result, to add the size here: see `transaction-needs.ts`. */
  measured: { bytes: number; elementBytesMax: number } | undefined;
  #lastError: string | undefined;
  #lastErrorReply: Uint8Array = NO_REPLY;

  constructor(node: CallHost, session: Session) {
    super();
    this.#node = node;
    this.engine = node.engine;
    this.out = node.out;
    this.lent = node.outputs.lent;
    this.session = session;
    this.domain = session.domain;
  }

  override keep(): RequestArguments {
    return take(this, this.session, false) ? this.view() : super.keep();
  }

  /** Like `keep`, but valid only until the request has been executed. */
  keepForExecution(): RequestArguments {
    return take(this, this.session, true) ? this.view() : super.keep();
  }

  /** Whether this command has already sent the event; see `eventsSent`. */
  repeats(event: string): boolean {
    const { eventsSent } = this;
    return eventsSent !== undefined && eventsSent.size === eventsSent.add(event).size;
  }

  /** Keeps the command's keys from eviction. A request with very many pins them as it looks them up. */
  pinKeys(): void {
    const { command, engine, domain, bytes, starts } = this;
    if (command === undefined || (this.count > ITEMS_AT_ONCE && !command.hasOneKey)) return;
    const keys = command.keysOf(this);
    for (let key = 0; key < keys.count; key++) {
      const index = keys.at(key);
      engine.pin(domain, bytes, starts[index], this.length(index));
    }
    engine.allocator.claim.replacedBytes = this.replacedBytes(command);
  }

  /** Continues in the database to which key 1 is copied or moved, which must not evict it. */
  continueIn(target: Domain): void {
    if (target === this.domain) return;
    this.engine.pin(this.domain, this.bytes, this.starts[1], this.length(1));
    this.domain = target;
  }

  /** A string that is overwritten, extended or renamed exists twice for a moment. */
  replacedBytes({ mayGrow, fullName }: Command): number {
    const { engine } = this;
    if (!mayGrow || fullName === 'copy' || this.count < 2 || this.length(1) > KEY_LENGTH_MAX)
      return 0;
    const ref = engine.findCopy(this.domain, this.bytes, this.starts[1], this.length(1));
    return ref === 0 || engine.arena.isCollection(ref) ? 0 : engine.arena.recordBytes(ref);
  }

  /** A proxy may name keys of several slots in one command. After a split, those are in several shards. */
  get maySpanSlots(): boolean {
    return this.command?.hasOneKey === false && this.session.origin.routesItself;
  }

  /** The cluster slot of the key in this argument. */
  slotOf(index: number): number {
    return slotIn(this.domain, this.bytes, this.starts[index], this.ends[index]);
  }

  /** The record of the key in this argument, or 0. */
  find(index: number): number {
    return this.engine.find(this.domain, this.bytes, this.starts[index], this.length(index));
  }

  /** Like `find`, but counts as a read: a hit or a miss, and a use of the key. */
  read(index: number): number {
    const start = this.starts[index];
    const length = this.ends[index] - start;
    if (this.session.noTouch)
      return this.engine.readUntouched(this.domain, this.bytes, start, length);
    return this.engine.read(this.domain, this.bytes, start, length);
  }

  /** Returns `ref`, or aborts the command with `WRONGTYPE` if it is a collection. */
  string(ref: number): number {
    if (ref !== 0 && this.engine.arena.isCollection(ref)) throw new WrongTypeError();
    return ref;
  }

  /** Like `read`, but does not count as a use of the key. */
  peek(index: number): number {
    const start = this.starts[index];
    return this.engine.readUntouched(this.domain, this.bytes, start, this.length(index));
  }

  /** Stores `source[start, end)` at the key in this argument, and reports it; false: OOM. */
  store(
    index: number,
    source: Uint8Array,
    start: number,
    end: number,
    deadlineMs: number,
  ): boolean {
    const ref = this.engine.set(
      this.domain,
      this.bytes,
      this.starts[index],
      this.length(index),
      source,
      start,
      end - start,
      deadlineMs,
    );
    if (ref === 0) return false;
    this.changed(index, ref);
    return true;
  }

  /**
   * Stores one argument as the value of the key in another. On failure, an error replaces the reply
   * from `replyStart` on.
   */
  storeArgument(
    key: number,
    value: number,
    deadlineMs: number,
    replyStart = this.out.length,
  ): boolean {
    const { keyBytesMax, valueBytesMax } = this.#node.requestSettings;
    const start = this.starts[value];
    const end = this.ends[value];
    if (this.length(key) > keyBytesMax || end - start > valueBytesMax) {
      this.out.length = replyStart;
      this.fitsLimits(key, end - start);
      return false;
    }
    if (this.store(key, this.bytes, start, end, deadlineMs)) return true;
    this.out.length = replyStart;
    this.fail(ERRORS.outOfMemory);
    return false;
  }

  /** Like `fitsLimits`, without a reply. */
  isWithinLimits(index: number, valueLength: number): boolean {
    const { keyBytesMax, valueBytesMax } = this.#node.requestSettings;
    return this.length(index) <= keyBytesMax && valueLength <= valueBytesMax;
  }

  /** Checks the size limits for this key and a value of this length, or replies with an error. */
  fitsLimits(index: number, valueLength: number): boolean {
    const { keyBytesMax, valueBytesMax } = this.#node.requestSettings;
    if (this.length(index) > keyBytesMax) {
      const length = this.length(index);
      this.fail(
        `ERR key of ${length} bytes exceeds the limit of ${keyBytesMax} bytes (max-key-size)`,
      );
      return false;
    }
    if (valueLength > valueBytesMax) {
      this.fail(ERRORS.valueTooLong);
      return false;
    }
    return true;
  }

  /** Whether this many bytes of keys and values can fit; otherwise replies with an error. */
  hasMemoryFor(bytes: number): boolean {
    if (this.engine.hasMemoryFor(this.domain, bytes)) return true;
    this.fail(ERRORS.outOfMemory);
    return false;
  }

  /** Whether limits and guardrails let the key in this argument have this length; otherwise replies with an error. */
  allowsLength(index: number, lengthBefore: number, valueLength: number): boolean {
    if (!this.fitsLimits(index, valueLength)) return false;
    return lengthBefore === valueLength || this.allowsGrowth(valueLength);
  }

  /**
   * Reserves memory for a value of this length at the key in this argument, or replies with an
   * error. An immediate `resize` to that length then succeeds. An unchanged length needs no memory.
   */
  reserve(index: number, valueLength: number): boolean {
    const ref = this.find(index);
    if (ref !== 0 && this.engine.arena.valueLength(ref) === valueLength) return true;
    if (ref !== 0 && fitsInPlace(this.engine.arena, ref, valueLength)) return true;
    if (this.engine.reserve(this.domain, this.length(index), valueLength, ref)) return true;
    this.fail(ERRORS.outOfMemory);
    return false;
  }

  /** Whether the guardrails let a value change to this length; otherwise replies with an error. */
  allowsGrowth(valueLength: number): boolean {
    const rules = this.session.namespace?.rules?.requests;
    if (rules === undefined || this.command === undefined) return true;
    return rules.allowsGrowth(this, this.command, valueLength);
  }

  /** Resizes the value of the key in this argument, after `reserve`; see `Engine.resize`. */
  resize(index: number, valueLength: number): number {
    const { engine, domain, bytes, starts } = this;
    const ref = engine.allocator.asReserved(() =>
      engine.resize(domain, bytes, starts[index], this.length(index), valueLength),
    );
    invariant(ref !== 0, 'resize failed after reserve');
    return ref;
  }

  /** Removes the record of the key in this argument. */
  remove(index: number, ref: number): void {
    this.engine.remove(this.domain, ref);
    this.changed(index, 0);
  }

  /** Reports the deletion of a missing key, which still invalidates a fill in progress. */
  missed(index: number): void {
    this.#node.fills.changed(this.domain, this.bytes, this.starts[index], this.ends[index]);
  }

  /** Reports a new value or expiry time of the key in this argument. `ref` is 0 for a deletion. */
  changed(index: number, ref: number, ranges?: Ranges): void {
    this.#node.keyChanged(
      this.domain,
      this.bytes,
      this.starts[index],
      this.ends[index],
      this.#slotOfChange(index),
      ref,
      this.session,
      ranges,
    );
  }

  #slotOfChange(index: number): number {
    return this.maySpanSlots ? this.slotOf(index) : this.slot;
  }

  /** Like `changed`, for a string of `lengthBefore` bytes of which only `ranges` were written. */
  patched(index: number, ref: number, lengthBefore: number, ranges: Ranges): void {
    this.changed(index, ref, lengthBefore >= PATCHED_BYTES_MIN ? ranges : undefined);
  }

  /** Sets the expiry time of the key in this argument; 0 removes it. */
  setDeadline(index: number, ref: number, deadlineMs: number): void {
    this.engine.setDeadline(this.domain, ref, deadlineMs);
    this.patched(index, ref, this.engine.arena.valueLength(ref), NO_RANGES);
  }

  /** Replicates a change of the key in this argument without notifying clients. */
  replicateOnly(index: number, ref: number): void {
    const { domain, bytes, starts, ends, session, engine } = this;
    const slot = this.#slotOfChange(index);
    this.#node.changes++;
    this.#node.cluster?.changed(domain, bytes, starts[index], ends[index], slot, ref, session);
    engine.collections.store.journal.out.clear();
  }

  /** Like `changed`, with an explicit keyspace event. */
  changedBy(index: number, ref: number, event: string): void {
    this.event = event;
    this.changed(index, ref);
    this.event = undefined;
  }

  /** Emits an additional keyspace event for the key in this argument. */
  emitEvent(index: number, event: string): void {
    this.#node.observers.emitEvent(this, index, event);
  }

  /**
   * Replies with an error. `text` begins with its code, such as `ERR`, and is Latin-1, like the
   * result of `text()`. Trailing line breaks are removed, and others become spaces.
   */
  fail(text: string): undefined {
    if (text === ERRORS.outOfMemory) this.refusedForMemory();
    this.failAsScript(text);
  }

  /** Counts the request for the cluster's health. */
  refusedForMemory(): void {
    this.#node.cluster?.dataPath.refusedForMemory(this.session.namespace?.tenant);
  }

  /** The same for a text that a script has chosen, which says nothing about the node's health. */
  failAsScript(text: string): void {
    this.failed = true;
    if (this.out === discarded) return;
    if (this.out === this.#node.out) this.lent.drop();
    this.#node.countError(text);
    this.session.namespace?.tenant.service?.failed(text);
    writeEncoded(this.out, text === this.#lastError ? this.#lastErrorReply : this.#encode(text));
  }

  /** A flood of refusals repeats one text, and encoding it each time would mean more collections. */
  #encode(text: string): Uint8Array {
    const reply = encodeError(text);
    if (text.length > ERROR_KEPT_MAX) return reply;
    this.#lastError = text;
    return (this.#lastErrorReply = reply);
  }

  /** Like `fail`, for keys in different slots; see `CrossSlots`. */
  failCrossSlot(text: string, command: string, isBatch = false): void {
    this.#node.stats.crossSlots.add(this, command, isBatch);
    this.fail(text);
  }

  failArity(): undefined {
    this.fail(`ERR wrong number of arguments for '${this.commandName}' command`);
  }

  /** For a subcommand with a wrong number of arguments that its arity does not catch. */
  failSubcommand(): void {
    const container = this.text(0).toUpperCase();
    this.fail(
      `ERR unknown subcommand or wrong number of arguments for '${this.quoted(1)}'. ` +
        `Try ${container} HELP.`,
    );
  }

  get valueBytesMax(): number {
    return this.#node.requestSettings.valueBytesMax;
  }

  /** The name used in error replies. */
  get commandName(): string {
    return this.command?.fullName ?? '';
  }

  /** The integer in an argument, see `parseInteger`; NaN after it has replied with an error. */
  integer(index: number, errorText: string = ERRORS.notInteger): number {
    const value = parseInteger(this.bytes, this.starts[index], this.ends[index]);
    if (Number.isNaN(value)) this.fail(errorText);
    return value;
  }

  /** Compares two integer arguments exactly, even if they round to the same double. */
  isAbove(index: number, other: number): boolean {
    const [a, b] = [index, other].map((at) =>
      parseInt64(this.bytes, this.starts[at], this.ends[at]),
    );
    return a !== undefined && b !== undefined && a > b;
  }

  /** Like `integer`, for one that must be from `min` to `max`. */
  integerWithin(index: number, min: number, max: number): number {
    const value = this.integer(index);
    if (Number.isNaN(value) || (value >= min && value <= max)) return value;
    // Redis' text, including its grammar.
    this.fail(`ERR value is out of range, value must between ${min} and ${max}`);
    return NaN;
  }

  replyInteger(value: number): void {
    writeInteger(this.out, value);
  }

  ok(): void {
    writeEncoded(this.out, REPLIES.ok);
  }

  null(): void {
    writeNull(this.out, this.version);
  }
}
