/**
 * Collects the changes of a transaction or script, and writes them to the stream as one block. A
 * frame never ends within a block, and a follower applies a frame at once. So no client sees half a
 * transaction, even after a failover.
 *
 * Only each key's final state is written. The exception is a large collection that is renamed or
 * copied: followers replay that operation, so its earlier changes are written first.
 *
 * One instance is reused with its buffers: allocating them would take longer than a short script.
 */
import { REPLICATED_VALUE_BYTES_MAX } from '../../model/index.ts';
import { replacesWhole, isOfOther, JournalReader, type Domain } from '../../engine/index.ts';
import { haveSameBytes, OutputBuffer } from '../../base/runtime/index.ts';
import { appendEdit, appendRecord, appendRemoval } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import type { KeySpaces } from './shard-records.ts';
import type { Ranges } from './string-patches.ts';

export interface ChangedKey {
  domain: Domain;
  readonly key: OutputBuffer;
  isCollection: boolean;
  /** The collection's edits, in order. */
  readonly edits: OutputBuffer;
  /** The written ranges of a long string, if the key had no other kind of change. */
  ranges: number[] | undefined;
  /** The next key in this hash chain. */
  alike: ChangedKey | undefined;
}

interface ChangedShard {
  /** In the order of their first changes. */
  readonly keys: ChangedKey[];
  readonly byHash: Map<number, ChangedKey>;
  readonly domains: Domain[];
  /** Effects that come before those of `keys`. */
  readonly effects: OutputBuffer;
}

/** The limit for one transaction or script: a follower would reject a larger frame. */
const BLOCK_BYTES_MAX = REPLICATED_VALUE_BYTES_MAX;
/** A string with more written ranges is sent whole. */
const RANGES_MAX = 65_536;
const EDITS_BYTES = 256;
const EDITS_BYTES_KEPT = 4096;
const KEY_BYTES = 64;
const EFFECTS_BYTES = 1024;
const EFFECTS_BYTES_KEPT = 256 * 1024;
const SPARE_KEYS_MAX = 64;
const SPARE_SHARDS_MAX = 2;

export class AtomicEffects {
  readonly #changed = new Map<HeldShard, ChangedShard>();
  readonly #spaces: KeySpaces;
  readonly #spareKeys: ChangedKey[] = [];
  readonly #spareShards: ChangedShard[] = [];

  constructor(spaces: KeySpaces) {
    this.#spaces = spaces;
  }

  /** Whether it has a key of this domain in this shard. */
  hasChanged(held: HeldShard, domain: Domain): boolean {
    return this.#changed.get(held)?.domains.includes(domain) === true;
  }

  /**
   * Records a change of the key in `bytes[start, end)`.
   *
   * @param edits the collection's edits; undefined for a string or a deletion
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
    const shard = this.#changed.get(held) ?? this.#addShard(held);
    let changed = this.#find(shard, domain, bytes, start, end - start);
    if (changed === undefined) {
      changed = this.#addKey(shard, domain, bytes, start, end - start);
      changed.ranges = ranges && [];
    }
    const all = changed.ranges;
    if (ranges === undefined || all === undefined || all.length > 2 * RANGES_MAX) {
      changed.ranges = undefined;
    } else {
      for (const bound of ranges) all.push(bound);
    }
    changed.isCollection = edits !== undefined;
    if (edits === undefined) {
      changed.edits.length = 0;
      return;
    }
    const isOther = edits.length > 0 && isOfOther(edits.bytes[0]);
    // A new collection makes earlier edits irrelevant.
    if (isOther || replacesWhole(edits)) changed.edits.length = 0;
    changed.edits.append(edits.bytes, 0, edits.length);
    if (!isOther) return;
    const reader = new JournalReader();
    reader.begin(edits.bytes, 0, edits.length);
    reader.next();
    const { nameStart, nameLength } = reader;
    const source = this.#find(shard, domain, edits.bytes, nameStart, nameLength);
    if (source !== undefined) this.#write(shard.effects, source);
    this.#write(shard.effects, changed);
  }

  /**
   * Emits the final state of the changed keys, shard by shard.
   *
   * @param report called for each key before its effect is written
   * @param write `effects` is undefined if they exceed the frame limit: followers need a full sync
   */
  end(
    report: (held: HeldShard, changed: ChangedKey) => void,
    write: (held: HeldShard, effects: OutputBuffer | undefined) => void,
  ): void {
    try {
      for (const [held, { keys, effects }] of this.#changed) {
        for (const changed of keys) {
          report(held, changed);
          this.#write(effects, changed);
        }
        write(held, effects.length > BLOCK_BYTES_MAX ? undefined : effects);
      }
    } finally {
      this.clear();
    }
  }

  clear(): void {
    for (const shard of this.#changed.values()) this.#recycle(shard);
    this.#changed.clear();
  }

  #addShard(held: HeldShard): ChangedShard {
    const shard = this.#spareShards.pop() ?? {
      keys: [],
      byHash: new Map(),
      domains: [],
      effects: new OutputBuffer(EFFECTS_BYTES, EFFECTS_BYTES_KEPT),
    };
    this.#changed.set(held, shard);
    return shard;
  }

  #find(
    { byHash }: ChangedShard,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): ChangedKey | undefined {
    let changed = byHash.get(this.#spaces.engine.hash.of(bytes, start, length));
    for (; changed !== undefined; changed = changed.alike) {
      const { key } = changed;
      const mayBe = changed.domain === domain && key.length === length;
      if (mayBe && haveSameBytes(bytes, start, key.bytes, 0, length)) break;
    }
    return changed;
  }

  #addKey(
    { keys, byHash, domains }: ChangedShard,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): ChangedKey {
    const changed = this.#spareKeys.pop() ?? {
      domain,
      key: new OutputBuffer(KEY_BYTES),
      isCollection: false,
      edits: new OutputBuffer(EDITS_BYTES, EDITS_BYTES_KEPT),
      ranges: undefined,
      alike: undefined,
    };
    const hash = this.#spaces.engine.hash.of(bytes, start, length);
    changed.domain = domain;
    changed.key.append(bytes, start, start + length);
    changed.alike = byHash.get(hash);
    byHash.set(hash, changed);
    keys.push(changed);
    if (!domains.includes(domain)) domains.push(domain);
    return changed;
  }

  #recycle(shard: ChangedShard): void {
    for (const changed of shard.keys) {
      if (this.#spareKeys.length === SPARE_KEYS_MAX) break;
      changed.key.clear();
      changed.edits.clear();
      changed.ranges = changed.alike = undefined;
      this.#spareKeys.push(changed);
    }
    shard.keys.length = shard.domains.length = 0;
    shard.byHash.clear();
    shard.effects.clear();
    if (this.#spareShards.length < SPARE_SHARDS_MAX) this.#spareShards.push(shard);
  }

  /** Appends the key's current state, and clears its edits. */
  #write(effects: OutputBuffer, { domain, key, isCollection, edits, ranges }: ChangedKey): void {
    if (effects.length > BLOCK_BYTES_MAX) return;
    const { engine } = this.#spaces;
    const ref = engine.findCopy(domain, key.bytes, 0, key.length);
    const namespace = this.#spaces.numberOf(domain);
    if (ref === 0) appendRemoval(effects, namespace, key.bytes.subarray(0, key.length));
    else if (isCollection) appendEdit(effects, namespace, engine.arena, ref, edits);
    else appendRecord(effects, namespace, engine.arena, ref, ranges);
    edits.length = 0;
  }
}
