/**
 * Maps keys to the clients that have read them, for the default mode of `CLIENT TRACKING`.
 *
 * It uses the engine's memory, and so counts against the memory limit. The number of keys is
 * limited too. Above either limit a key is evicted, and invalidated as if it had changed. The same
 * goes for any key that cannot be stored: an extra invalidation costs a client one read, while a
 * missing one would leave it with a stale value.
 */
import { CHUNK_BYTES, type Domain, type KeyHash, type OtherTables } from '../../engine/index.ts';
import { sizeFor } from './reader-set.ts';
import { PAGE_WORDS, TrackingPage } from './tracking-page.ts';
import { TrackingPages } from './tracking-pages.ts';

/** A client that reads keys. */
export interface Reader<Client> {
  readonly number: number;
  /** Undefined once it has stopped tracking, though entries may still refer to it. */
  client: Client | undefined;
  /** The number of entries that refer to it. */
  keys: number;
}

/** The keys of a domain, until it is flushed. */
interface Scope {
  readonly number: number;
  readonly domain: Domain;
  keys: number;
  isGone: boolean;
}

export interface TrackingLimits {
  readonly keysMax: number;
  readonly bytesMax: number;
}

/** A longer key is invalidated as soon as it is read. */
const KEY_BYTES_MAX = 4096;
/** An entry that would be larger is invalidated instead. */
const ENTRY_WORDS_MAX = PAGE_WORDS / 2;
const SCOPES_MAX = 65_535;
/** A full page is split if more than this is live, and compacted otherwise. */
const WORDS_SPLIT = PAGE_WORDS * 0.75;
/** Two pages with at most this much together are merged. */
const WORDS_JOINED = PAGE_WORDS * 0.5;

export class TrackingTable<Client> {
  /** Tracked keys, without those of flushed domains. */
  keys = 0;
  /** The total number of readers over all keys. */
  items = 0;
  readonly #hash: Pick<KeyHash, 'of'>;
  readonly #limits: () => TrackingLimits;
  readonly #onDrop: (key: Uint8Array, clients: readonly Client[]) => void;
  readonly #pages: TrackingPages;
  readonly #scopes = new Map<Domain, Scope>();
  /** Scopes by number, starting at 1, and the free numbers. */
  readonly #scopesAll: Array<Scope | undefined> = [undefined];
  readonly #scopesFree: number[] = [];
  /** Approximately the scope with the most keys. Its keys are evicted first. */
  #largest: Scope | undefined;
  readonly #readers: Array<Reader<Client> | undefined> = [];
  readonly #readersFree: number[] = [];
  /** Removed readers and scopes that entries still refer to. */
  #gone = 0;
  /** The cursor of `tidy`. */
  #place = 0;

  /** @param onDrop called with a key that is evicted, or cannot be stored */
  constructor(
    hash: Pick<KeyHash, 'of'>,
    memory: OtherTables,
    limits: () => TrackingLimits,
    onDrop: (key: Uint8Array, clients: readonly Client[]) => void,
  ) {
    this.#hash = hash;
    this.#limits = limits;
    this.#onDrop = onDrop;
    this.#pages = new TrackingPages(memory, () =>
      Math.max(1, Math.floor(limits().bytesMax / CHUNK_BYTES)),
    );
  }

  get bytes(): number {
    return this.#pages.bytes;
  }

  /** Allocates memory for the next command's reads. Call it while no record is in use. */
  makeReady(): void {
    this.#pages.makeReady();
  }

  /** Registers a client as a reader. */
  join(client: Client): Reader<Client> {
    const number = this.#readersFree.pop() ?? this.#readers.length;
    return (this.#readers[number] = { number, client, keys: 0 });
  }

  /** Unregisters a reader. `tidy` removes it from the entries later. */
  leave(reader: Reader<Client>): void {
    reader.client = undefined;
    this.#gone++;
    if (reader.keys === 0) this.#forgetReader(reader);
  }

  /** Records a read of the key `bytes[start, end)`. */
  add(domain: Domain, bytes: Uint8Array, start: number, end: number, reader: Reader<Client>): void {
    const length = end - start;
    const scope = length > KEY_BYTES_MAX ? undefined : this.#scopeOf(domain);
    if (scope === undefined) {
      this.#notify(bytes.slice(start, end), [reader.number]);
      return;
    }
    const hash = this.#hash.of(bytes, start, length);
    const page = this.#pages.of(hash);
    const at = page?.find(hash, scope.number, bytes, start, length) ?? 0;
    // Counted first, so that an eviction below cannot free the scope.
    scope.keys++;
    const readers = [reader.number];
    if (page !== undefined && at !== 0) {
      const addition = page.addReader(at, reader.number);
      if (addition === 'added') this.#countReader(reader.number, 1);
      if (addition !== 'full') {
        scope.keys--;
        return;
      }
      readers.push(...page.readersOf(at).filter((number) => this.#isHere(number)));
      this.#remove(page, at);
    }
    if (!this.#append(hash, scope, bytes.subarray(start, end), readers)) {
      this.#notify(bytes.slice(start, end), readers);
      this.#removedFrom(scope);
    }
  }

  /** Removes a changed key, and returns the clients that have read it. With too many, it does neither. */
  take(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    countMax = Infinity,
  ): readonly Client[] | undefined {
    const scope = this.#scopes.get(domain);
    const length = end - start;
    if (scope === undefined || length > KEY_BYTES_MAX) return [];
    const hash = this.#hash.of(bytes, start, length);
    const page = this.#pages.of(hash);
    const at = page?.find(hash, scope.number, bytes, start, length) ?? 0;
    if (page === undefined || at === 0) return [];
    const readers = page.readersOf(at, countMax);
    if (readers.length > countMax) return undefined;
    const clients = this.#clientsOf(readers);
    this.#remove(page, at);
    this.#pages.join(hash, WORDS_JOINED);
    return clients;
  }

  /** Drops all keys of a flushed domain. `tidy` reclaims their memory later. */
  forget(domain: Domain): void {
    const scope = this.#scopes.get(domain);
    if (scope === undefined) return;
    this.#scopes.delete(domain);
    scope.isGone = true;
    this.keys -= scope.keys;
    this.#gone++;
    if (this.#largest === scope) this.#largest = undefined;
  }

  /** Empties the table, once no reader is left. */
  clear(): void {
    this.#pages.clear();
    this.#scopes.clear();
    this.#scopesAll.length = 1;
    this.#scopesFree.length = 0;
    this.#largest = undefined;
    this.#readers.length = 0;
    this.#readersFree.length = 0;
    this.#gone = 0;
    this.keys = 0;
    this.items = 0;
  }

  /**
   * Cleans one page of removed readers and scopes, and evicts keys if a limit was lowered. Returns
   * whether there is more to do.
   */
  tidy(): boolean {
    if (this.#pages.count === 0 || !this.#isUntidy()) return false;
    const place = this.#place++;
    const page = this.#pages.at(place);
    if (page !== undefined) {
      for (let at = page.after(0); at !== 0; at = page.after(at)) this.#tidyEntry(page, at);
      this.#pages.join(place, this.#pages.isOver ? PAGE_WORDS : WORDS_JOINED);
    }
    return this.#isUntidy();
  }

  #isUntidy(): boolean {
    return this.#gone > 0 || this.#isOver();
  }

  #isOver(): boolean {
    return this.keys > this.#limits().keysMax || this.#pages.isOver;
  }

  #tidyEntry(page: TrackingPage, at: number): void {
    const gone = page.readersOf(at).filter((number) => !this.#isHere(number));
    for (const number of gone) {
      page.removeReader(at, number);
      this.#countReader(number, -1);
    }
    const isGone = this.#scopesAll[page.scopeOf(at)]?.isGone === true;
    if (isGone || page.readersOf(at).length === 0) this.#remove(page, at);
    else if (this.#isOver()) this.#drop(page, at);
  }

  /** Adds a new key; false if it does not fit. */
  #append(hash: number, scope: Scope, key: Uint8Array, readers: readonly number[]): boolean {
    const size = sizeFor(readers.length, this.#readers.length);
    const words = TrackingPage.wordsFor(key.length, size);
    const page = words > ENTRY_WORDS_MAX ? undefined : this.#pageFor(hash, words);
    if (page === undefined) return false;
    const at = page.append(hash, scope.number, key, size);
    for (const number of readers) {
      page.addReader(at, number);
      this.#countReader(number, 1);
    }
    this.keys++;
    if (scope.keys > (this.#largest?.keys ?? 0)) this.#largest = scope;
    if (this.keys > this.#limits().keysMax) this.#dropOne(page);
    return true;
  }

  /** The hash's page, with space for `words` more; undefined if no page can be allocated. */
  #pageFor(hash: number, words: number): TrackingPage | undefined {
    for (;;) {
      const page = this.#pages.of(hash);
      if (page?.hasMemoryFor(words) === true) return page;
      const isDense = page === undefined || page.wordsLive + words > WORDS_SPLIT;
      if (isDense && this.#pages.grow(hash)) continue;
      if (page === undefined) return undefined;
      while (page.wordsLive + words > WORDS_SPLIT) this.#dropOne(page);
      page.compact();
    }
  }

  /** Evicts the page's oldest key of the largest scope, or else its oldest key. */
  #dropOne(page: TrackingPage): void {
    let at = page.after(0);
    const oldest = at;
    while (at !== 0 && page.scopeOf(at) !== this.#largest?.number) at = page.after(at);
    this.#drop(page, at === 0 ? oldest : at);
  }

  #drop(page: TrackingPage, at: number): void {
    const readers = page.readersOf(at);
    const key = page.keyOf(at);
    this.#remove(page, at);
    this.#notify(key, readers);
  }

  #notify(key: Uint8Array, readers: readonly number[]): void {
    this.#onDrop(key, this.#clientsOf(readers));
  }

  #clientsOf(readers: readonly number[]): Client[] {
    const clients: Client[] = [];
    for (const number of readers) {
      const client = this.#readers[number]?.client;
      if (client !== undefined) clients.push(client);
    }
    return clients;
  }

  #remove(page: TrackingPage, at: number): void {
    for (const number of page.readersOf(at)) this.#countReader(number, -1);
    const scope = this.#scopesAll[page.scopeOf(at)];
    page.remove(at);
    if (scope === undefined) return;
    if (!scope.isGone) this.keys--;
    this.#removedFrom(scope);
  }

  #removedFrom(scope: Scope): void {
    scope.keys--;
    if (scope.keys === 0) this.#forgetScope(scope);
  }

  #isHere(reader: number): boolean {
    return this.#readers[reader]?.client !== undefined;
  }

  /** Counts an added or removed reference to a reader. */
  #countReader(number: number, change: 1 | -1): void {
    this.items += change;
    const reader = this.#readers[number];
    if (reader === undefined) return;
    reader.keys += change;
    if (reader.keys === 0 && reader.client === undefined) this.#forgetReader(reader);
  }

  #forgetReader({ number }: Reader<Client>): void {
    this.#readers[number] = undefined;
    this.#readersFree.push(number);
    this.#gone--;
  }

  /** Undefined if scope numbers are exhausted. */
  #scopeOf(domain: Domain): Scope | undefined {
    const known = this.#scopes.get(domain);
    if (known !== undefined) return known;
    const number = this.#scopesFree.pop() ?? this.#scopesAll.length;
    if (number > SCOPES_MAX) return undefined;
    const scope = { number, domain, keys: 0, isGone: false };
    this.#scopes.set(domain, scope);
    return (this.#scopesAll[number] = scope);
  }

  #forgetScope(scope: Scope): void {
    if (scope.isGone) this.#gone--;
    else this.#scopes.delete(scope.domain);
    if (this.#largest === scope) this.#largest = undefined;
    this.#scopesAll[scope.number] = undefined;
    this.#scopesFree.push(scope.number);
  }
}
