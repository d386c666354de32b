/**
 * The directory of tracking pages, indexed by the low bits of a key's hash. A full page is split,
 * and two sparse ones are merged, so that no call moves more than a page (R. Fagin et al.,
 * "Extendible hashing", 1979).
 */
import { CHUNK_BYTES, type OtherTables } from '../../engine/index.ts';
import { TrackingPage } from './tracking-page.ts';

/** Limits the directory: a page whose keys' hashes do not spread is not split further. */
const PLACES_PER_PAGE_MAX = 16;
/** Chunks allocated in advance. Allocating one may move records. */
const CHUNKS_READY = 8;

export class TrackingPages {
  count = 0;
  readonly #memory: OtherTables;
  readonly #countMax: () => number;
  /** A page whose depth is below the directory's appears in several entries. */
  #pages: TrackingPage[] = [];
  #chunksReady: number[] = [];

  constructor(memory: OtherTables, countMax: () => number) {
    this.#memory = memory;
    this.#countMax = countMax;
  }

  get bytes(): number {
    return (this.count + this.#chunksReady.length) * CHUNK_BYTES;
  }

  get isOver(): boolean {
    return this.count > this.#countMax();
  }

  /** Allocates chunks for the next command's reads. Call it while no record is in use. */
  makeReady(): void {
    if (this.#chunksReady.length === CHUNKS_READY) return;
    const wanted = Math.min(CHUNKS_READY, this.#countMax() - this.count);
    while (this.#chunksReady.length < wanted) {
      const chunk = this.#memory.take();
      if (chunk === undefined) return;
      this.#chunksReady.push(chunk);
    }
  }

  /** Undefined while there is none. */
  of(hash: number): TrackingPage | undefined {
    return this.#pages[hash & (this.#pages.length - 1)];
  }

  /** The page at this directory index, modulo its size; undefined if it has a lower index too. */
  at(place: number): TrackingPage | undefined {
    const number = place & (this.#pages.length - 1);
    const page = this.#pages[number];
    return page !== undefined && number < 2 ** page.depth ? page : undefined;
  }

  /** Creates the first page, or splits the hash's page; false if that is not possible. */
  grow(hash: number): boolean {
    const page = this.of(hash);
    if (this.count >= this.#countMax()) return false;
    if (page !== undefined && 2 ** page.depth > PLACES_PER_PAGE_MAX * this.count) return false;
    const chunk = this.#chunksReady.pop();
    if (chunk === undefined) return false;
    this.count++;
    if (page === undefined) {
      this.#pages = [new TrackingPage(chunk, this.#memory.words(chunk), 0)];
      return true;
    }
    if (2 ** page.depth === this.#pages.length) this.#pages = [...this.#pages, ...this.#pages];
    page.depth++;
    const other = new TrackingPage(chunk, this.#memory.words(chunk), page.depth);
    page.split(other);
    this.#put(other, (hash | (1 << (page.depth - 1))) & (2 ** page.depth - 1));
    return true;
  }

  /** Merges the hash's page with its buddy, if together they have at most `wordsMax` live words. */
  join(hash: number, wordsMax: number): void {
    const page = this.of(hash);
    if (page === undefined || page.depth === 0 || page.wordsLive > wordsMax) return;
    const bit = 1 << (page.depth - 1);
    const buddy = this.of(hash ^ bit);
    if (buddy?.depth !== page.depth || page.wordsLive + buddy.wordsLive > wordsMax) return;
    page.join(buddy);
    page.depth--;
    this.#put(page, hash & (2 ** page.depth - 1));
    this.count--;
    this.#memory.give(buddy.chunk);
  }

  clear(): void {
    for (const { chunk } of new Set(this.#pages)) this.#memory.give(chunk);
    for (const chunk of this.#chunksReady) this.#memory.give(chunk);
    this.#pages = [];
    this.#chunksReady = [];
    this.count = 0;
  }

  /** Points all directory entries with these low bits at the page. */
  #put(page: TrackingPage, bits: number): void {
    const stride = 2 ** page.depth;
    for (let place = bits; place < this.#pages.length; place += stride) this.#pages[place] = page;
  }
}
