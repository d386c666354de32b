/**
 * Collects the changes of a transaction or script, and writes them to the stream as one block. A
 * frame never ends within a block, and a follower shows none of a frame until it has applied all of
 * it. So no client sees half a transaction, even after a failover.
 *
 * Usually only each key's final state is written. There are two exceptions:
 *
 * - Followers replay the renaming or copying of a large collection, so its earlier changes are
 *   written first.
 * - Suspended work that changes very many keys or elements writes them between its slices, and again if they
 *   change again. Keeping a million changes on the heap would cause long garbage collections.
 *
 * A large block is encoded in steps, and long edits of a collection become several effects, so that
 * a follower can apply it in steps too.
 *
 * One instance is reused with its buffers: allocating them would take longer than a short script.
 */
import { REPLICATED_VALUE_BYTES_MAX } from '../../model/index.ts';
import { replacesWhole, isOfOther, JournalReader, type Domain } from '../../engine/index.ts';
import { invariant, OutputBuffer } from '../../base/runtime/index.ts';
import { ChangedKeys, type ChangedKey } from './changed-keys.ts';
import { appendEdit, appendRecord, appendRecordHead, appendRemoval } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import { LongBlock, PIECE_BYTES as STEP_BYTES } from './long-block.ts';
import type { KeySpaces } from './shard-records.ts';
import type { Ranges } from './string-patches.ts';

export interface BlockWriter {
  /** Called with the edits of the collection in a record, before they enter the stream. */
  edited(held: HeldShard, domain: Domain, ref: number, edits: OutputBuffer): void;
  /** `effects` is undefined if they exceed the frame limit: followers need a full sync. */
  writeBlock(held: HeldShard, effects: OutputBuffer | LongBlock | undefined, writes: number): void;
}

/** The limit for one transaction or script: a follower would reject a larger frame. */
const BLOCK_BYTES_MAX = REPLICATED_VALUE_BYTES_MAX;
/** A string with more written ranges is sent whole. */
const RANGES_MAX = 65_536;
/** The edits in one effect, unless a single one is longer. */
const PIECE_BYTES = 8 * 1024;
/** With `STEP_BYTES`, the limit of one step of encoding. */
const STEP_KEYS = 1024;
/** `encodeEarly` waits for this many keys or a step of edits, and skips larger changes. */
const EARLY_KEYS = 512;
const EARLY_STRING_BYTES_MAX = 1024;
const EARLY_EDITS_BYTES_MAX = 8 * STEP_BYTES;
const EDITS_BYTES = 64;
const EFFECTS_BYTES = 1024;
const SHARDS_KEPT = 2;
const NO_EDITS = new OutputBuffer(0);

/** The changes of one shard, and how far they are encoded. */
class ChangedShard extends ChangedKeys {
  /** The changes that commands have made, as `HeldShard.writes` counts them. */
  writes = 0;
  /** The encoded effects: those in `earlier`, then those in `effects`. */
  earlier: LongBlock | undefined;
  readonly effects = new OutputBuffer(EFFECTS_BYTES, STEP_BYTES);
  /** How many of the keys are encoded with their final state. */
  encoded = 0;
  /** How much of the next key's value is encoded, if that is a long string. */
  valueBytes = 0;
  /** The edits noted since `encodeEarly` has last run. */
  editBytes = 0;
  /** How many keys `encodeEarly` has last kept, and the size at which it stops. */
  kept = 0;
  earlyBytesMax = 0;

  get bytes(): number {
    return this.effects.length + (this.earlier?.length ?? 0);
  }

  /** Moves the latest effects to the earlier ones, and returns those. */
  spill(): LongBlock {
    (this.earlier ??= new LongBlock()).append(this.effects.bytes, 0, this.effects.length);
    this.effects.length = 0;
    return this.earlier;
  }

  override clear(): void {
    super.clear();
    this.effects.clear();
    this.earlier?.release();
    this.earlier = undefined;
    this.writes = this.encoded = this.valueBytes = 0;
    this.editBytes = this.kept = this.earlyBytesMax = 0;
  }
}

export class AtomicEffects {
  /** Whether it has evictions or expiries, which may be in any slot of a shard. */
  hasRemovals = false;
  readonly #held: HeldShard[] = [];
  /** In the order of `#held`, followed by spare ones. */
  readonly #shards: ChangedShard[] = [];
  readonly #spaces: KeySpaces;
  readonly #writer: BlockWriter;
  readonly #reader = new JournalReader();
  readonly #piece = new OutputBuffer(0, 4 * PIECE_BYTES);

  constructor(spaces: KeySpaces, writer: BlockWriter) {
    this.#spaces = spaces;
    this.#writer = writer;
  }

  /** Moves the changes of a shard that was split to this part of it, which has all their keys. */
  followSplit(part: HeldShard): void {
    const at = this.#held.findIndex(
      (held) => held.parts.length > 0 && held.hasSlot(part.slotFirst),
    );
    if (at !== -1) this.#held[at] = part;
  }

  /** Whether it has a key of this domain in this shard. */
  hasChanged(held: HeldShard, domain: Domain): boolean {
    const at = this.#held.indexOf(held);
    return at !== -1 && this.#shards[at].hasDomain(domain);
  }

  countWrite(held: HeldShard): void {
    this.#shardOf(held).writes++;
  }

  /**
   * Records a change of the key in `bytes[start, end)`.
   *
   * @param edits the collection's edits, which it may take away; undefined for a string or a deletion
   */
  note(
    held: HeldShard,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    edits: OutputBuffer | undefined,
    ranges?: Ranges,
  ): void {
    const shard = this.#shardOf(held);
    let key = shard.find(domain, bytes, start, end - start);
    if (key === undefined) {
      key = shard.add(domain, bytes, start, end - start);
      key.ranges = ranges && [];
    }
    const all = key.ranges;
    if (ranges === undefined || all === undefined || all.length > 2 * RANGES_MAX) {
      key.ranges = undefined;
    } else {
      for (const bound of ranges) all.push(bound);
    }
    key.isCollection = edits !== undefined;
    const isOther = edits !== undefined && edits.length > 0 && isOfOther(edits.bytes[0]);
    // A new value makes earlier edits irrelevant.
    if (edits === undefined || isOther || replacesWhole(edits)) {
      if (key.edits !== undefined) key.edits.length = 0;
      key.earlier = undefined;
    }
    if (edits === undefined) return;
    if (!isOther) {
      shard.editBytes += edits.length;
      addEdits(key, edits);
      return;
    }
    const reader = this.#reader;
    reader.begin(edits.bytes, 0, edits.length);
    reader.next();
    const source = shard.find(domain, edits.bytes, reader.nameStart, reader.nameLength);
    if (source !== undefined) while (!this.#write(shard, source, undefined));
    (key.edits ??= newEdits()).append(edits.bytes, 0, edits.length);
    this.#write(shard, key, undefined);
  }

  /**
   * Encodes and forgets the small changes, if there are many. Call it between two commands, or edits.
   * Keys that change again and again would make the block grow, so it stops at twice the size of the data.
   */
  encodeEarly(): void {
    for (const [at, held] of this.#held.entries()) {
      const shard = this.#shards[at];
      const dataBytes = Math.min(2 * shard.domainBytes, BLOCK_BYTES_MAX / 2);
      shard.earlyBytesMax = Math.max(shard.earlyBytesMax, dataBytes);
      const isDue =
        shard.count >= 2 * shard.kept + EARLY_KEYS ||
        shard.editBytes >= STEP_BYTES + shard.kept * EDITS_BYTES;
      if (!isDue || shard.bytes > shard.earlyBytesMax) continue;
      const kept: ChangedKey[] = [];
      for (let index = 0; index < shard.count; index++) {
        const key = shard.at(index);
        if (this.#isSmall(shard, key)) while (!this.#write(shard, key, held));
        else kept.push(key);
      }
      shard.keepOnly(kept);
      shard.kept = kept.length;
      shard.editBytes = 0;
    }
  }

  #isSmall({ names }: ChangedKeys, key: ChangedKey): boolean {
    const editBytes = key.earlier?.reduce((sum, { length }) => sum + length, 0) ?? 0;
    if (key.isCollection) return editBytes <= EARLY_EDITS_BYTES_MAX;
    const { engine } = this.#spaces;
    const ref = engine.findCopy(key.domain, names, key.start, key.length);
    return ref === 0 || engine.arena.valueLength(ref) <= EARLY_STRING_BYTES_MAX;
  }

  /**
   * Encodes the final state of some changed keys, and returns whether that was all. No key may change
   * from the first call on.
   */
  encodeSome(): boolean {
    let keysLeft = STEP_KEYS;
    for (let at = 0; at < this.#held.length; at++) {
      const shard = this.#shards[at];
      const end = shard.bytes + STEP_BYTES;
      while (shard.encoded < shard.count) {
        if (keysLeft-- === 0 || shard.bytes > end) return false;
        if (this.#write(shard, shard.at(shard.encoded), this.#held[at])) shard.encoded++;
      }
    }
    return true;
  }

  /** Writes the block, shard by shard. */
  end(): void {
    try {
      while (!this.encodeSome());
      for (let at = 0; at < this.#held.length; at++) {
        const shard = this.#shards[at];
        const all = shard.earlier === undefined ? shard.effects : shard.spill();
        const effects = all.length > BLOCK_BYTES_MAX ? undefined : all;
        this.#writer.writeBlock(this.#held[at], effects, shard.writes);
      }
    } finally {
      this.clear();
    }
  }

  clear(): void {
    this.hasRemovals = false;
    while (this.#held.pop() !== undefined) this.#shards[this.#held.length].clear();
    if (this.#shards.length > SHARDS_KEPT) this.#shards.length = SHARDS_KEPT;
  }

  #shardOf(held: HeldShard): ChangedShard {
    let at = this.#held.indexOf(held);
    if (at === -1) at = this.#held.push(held) - 1;
    return (this.#shards[at] ??= new ChangedShard(this.#spaces.engine.hash));
  }

  /**
   * Appends an effect with the key's current state, or with the next piece of its edits or value. Returns
   * whether it was the last.
   *
   * @param held if given, the edits are reported
   */
  #write(shard: ChangedShard, key: ChangedKey, held: HeldShard | undefined): boolean {
    if (shard.bytes > BLOCK_BYTES_MAX) return true;
    const { effects } = shard;
    if (effects.length > STEP_BYTES) shard.spill();
    const { engine } = this.#spaces;
    const { domain, start, length } = key;
    const ref = engine.findCopy(domain, shard.names, start, length);
    const namespace = this.#spaces.numberOf(domain);
    invariant(ref !== 0 || shard.valueBytes === 0, 'a string was removed while it was encoded');
    if (ref === 0) {
      appendRemoval(effects, namespace, shard.names.subarray(start, start + length));
    } else if (key.isCollection) {
      const piece = this.#nextPiece(key);
      const edits = piece ?? key.edits ?? NO_EDITS;
      if (held !== undefined) this.#writer.edited(held, domain, ref, edits);
      appendEdit(effects, namespace, engine.arena, ref, edits);
      edits.length = 0;
      return piece === undefined;
    } else if (key.ranges === undefined && engine.arena.valueLength(ref) > STEP_BYTES) {
      return this.#writeLongString(shard, namespace, ref);
    } else {
      appendRecord(effects, namespace, engine.arena, ref, key.ranges);
    }
    return true;
  }

  #writeLongString(shard: ChangedShard, namespace: number, ref: number): boolean {
    const { arena } = this.#spaces.engine;
    if (shard.valueBytes === 0) appendRecordHead(shard.effects, namespace, arena, ref);
    const [start, length] = [arena.valueStart(ref), arena.valueLength(ref)];
    const end = Math.min(length, shard.valueBytes + STEP_BYTES);
    shard.spill().append(arena.octets(ref), start + shard.valueBytes, start + end);
    shard.valueBytes = end === length ? 0 : end;
    return end === length;
  }

  /** Takes whole entries from the beginning of the key's earlier edits, if it has any. */
  #nextPiece({ earlier }: ChangedKey): OutputBuffer | undefined {
    const bytes = earlier?.at(0);
    if (earlier === undefined || bytes === undefined) return undefined;
    const reader = this.#reader;
    reader.begin(bytes, 0, bytes.length);
    while (reader.position < PIECE_BYTES && reader.next());
    const end = Math.min(reader.position, bytes.length);
    if (end === bytes.length) earlier.shift();
    else earlier[0] = bytes.subarray(end);
    this.#piece.clear();
    this.#piece.append(bytes, 0, end);
    return this.#piece;
  }
}

const newEdits = (): OutputBuffer => new OutputBuffer(EDITS_BYTES, PIECE_BYTES);

/** Long edits are kept in several arrays, since growing one would copy all of it in one turn. */
function addEdits(key: ChangedKey, edits: OutputBuffer): void {
  const own = (key.edits ??= newEdits());
  if (own.length + edits.length <= PIECE_BYTES) {
    own.append(edits.bytes, 0, edits.length);
    return;
  }
  const earlier = (key.earlier ??= []);
  if (own.length > 0) earlier.push(own.bytes.slice(0, own.length));
  own.length = 0;
  if (edits.length <= PIECE_BYTES) own.append(edits.bytes, 0, edits.length);
  else if (edits.length <= STEP_BYTES) earlier.push(edits.bytes.slice(0, edits.length));
  else {
    earlier.push(edits.view());
    edits.release();
  }
}
