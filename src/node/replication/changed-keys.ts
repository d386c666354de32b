/** The keys of one shard that a transaction or script has changed, in order of their first change. */
import type { Domain, KeyHash } from '../../engine/index.ts';
import { haveSameBytes, OutputBuffer } from '../../base/runtime/index.ts';

export interface ChangedKey {
  domain: Domain;
  /** Where its name is in `ChangedKeys.names`. */
  start: number;
  length: number;
  isCollection: boolean;
  /** A collection's edits: those in `earlier`, then those in `edits`. */
  earlier: Uint8Array[] | undefined;
  edits: OutputBuffer | undefined;
  /** The written ranges of a long string, if the key had no other kind of change. */
  ranges: number[] | undefined;
  /** The next key in this hash chain. */
  alike: ChangedKey | undefined;
}

/** Up to here, comparing with each key is cheaper than an index. */
const UNINDEXED_MAX = 16;
/** The index is split, because a single map of a million keys takes tens of milliseconds to grow. */
const INDEX_PARTS = 16;
const NAMES_BYTES = 512;
const NAMES_BYTES_KEPT = 16 * 1024;
const SPARE_MAX = 64;

export class ChangedKeys {
  count = 0;
  readonly #hash: KeyHash;
  /** Those from `count` on are spare. */
  readonly #keys: ChangedKey[] = [];
  readonly #names = new OutputBuffer(NAMES_BYTES, NAMES_BYTES_KEPT);
  readonly #domains: Domain[] = [];
  #index: Array<Map<number, ChangedKey> | undefined> | undefined;

  constructor(hash: KeyHash) {
    this.#hash = hash;
  }

  get names(): Uint8Array {
    return this.#names.bytes;
  }

  at(index: number): ChangedKey {
    return this.#keys[index];
  }

  /** The memory that the domains of its keys use. */
  get domainBytes(): number {
    return this.#domains.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  hasDomain(domain: Domain): boolean {
    return this.#domains.includes(domain);
  }

  find(domain: Domain, bytes: Uint8Array, start: number, length: number): ChangedKey | undefined {
    if (this.#index === undefined) {
      for (let at = 0; at < this.count; at++) {
        if (this.#is(this.#keys[at], domain, bytes, start, length)) return this.#keys[at];
      }
      return undefined;
    }
    const hash = this.#hash.of(bytes, start, length) | 0;
    let key = this.#index[(hash >>> 16) % INDEX_PARTS]?.get(hash);
    while (key !== undefined && !this.#is(key, domain, bytes, start, length)) key = key.alike;
    return key;
  }

  /** Adds a key that `find` has not found. */
  add(domain: Domain, bytes: Uint8Array, start: number, length: number): ChangedKey {
    const key = (this.#keys[this.count++] ??= {
      domain,
      start: 0,
      length,
      isCollection: false,
      earlier: undefined,
      edits: undefined,
      ranges: undefined,
      alike: undefined,
    });
    key.domain = domain;
    key.start = this.#names.length;
    key.length = length;
    this.#names.append(bytes, start, start + length);
    if (!this.hasDomain(domain)) this.#domains.push(domain);
    if (this.#index !== undefined) this.#addToIndex(key);
    else if (this.count > UNINDEXED_MAX) {
      for (let at = 0; at < this.count; at++) this.#addToIndex(this.#keys[at]);
    }
    return key;
  }

  /** Forgets all keys but these. `hasDomain` still counts them. */
  keepOnly(kept: readonly ChangedKey[]): void {
    const names = this.#names.bytes.slice(0, this.#names.length);
    const copies = kept.map((key) => ({ ...key }));
    for (const key of kept) key.edits = undefined;
    this.#forget();
    this.#names.length = 0;
    for (const { domain, start, length, isCollection, earlier, edits, ranges } of copies) {
      const key = this.add(domain, names, start, length);
      Object.assign(key, { isCollection, earlier, edits, ranges });
    }
  }

  clear(): void {
    if (this.#keys.length > SPARE_MAX) this.#keys.length = this.count = SPARE_MAX;
    this.#forget();
    while (this.#domains.pop() !== undefined);
    this.#names.clear();
  }

  #forget(): void {
    while (this.count > 0) {
      const key = this.#keys[--this.count];
      key.edits?.clear();
      key.earlier = key.ranges = key.alike = undefined;
    }
    this.#index = undefined;
  }

  #is(key: ChangedKey, domain: Domain, bytes: Uint8Array, start: number, length: number): boolean {
    const mayBe = key.domain === domain && key.length === length;
    return mayBe && haveSameBytes(bytes, start, this.#names.bytes, key.start, length);
  }

  #addToIndex(key: ChangedKey): void {
    const hash = this.#hash.of(this.#names.bytes, key.start, key.length) | 0;
    const part = ((this.#index ??= [])[(hash >>> 16) % INDEX_PARTS] ??= new Map<
      number,
      ChangedKey
    >());
    key.alike = part.get(hash);
    part.set(hash, key);
  }
}
