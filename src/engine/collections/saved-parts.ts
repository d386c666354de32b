/**
 * The copies of the parts that have changed since a snapshot was taken. They share pages, since an array
 * for each would take up to eight times their size. A page is freed with the last snapshot that uses it.
 */
import { giveBytes, takeBytes } from '../../base/runtime/index.ts';
import type { PartWatcher, SavedPart } from './parts.ts';

const PAGE_BYTES_MAX = 64 * 1024;

interface Page {
  readonly octets: Uint8Array<ArrayBuffer>;
  end: number;
  users: number;
}

export interface Copy extends SavedPart {
  readonly page: Page;
}

export class SavedParts implements PartWatcher {
  /** Their total size. */
  bytes = 0;
  readonly #copies = new Map<number, Copy>();
  readonly #pages = new Set<Page>();
  #open: Page | undefined;

  seen(part: number): SavedPart | undefined {
    return this.#copies.get(part);
  }

  /** Copies a part's contents, for `add`. */
  copy(contents: Uint8Array): Copy {
    const { length } = contents;
    let page = this.#open;
    if (page === undefined || page.end + length > page.octets.length) {
      // A large part would leave much of a page unused.
      const size = 8 * length > PAGE_BYTES_MAX ? 0 : Math.min(this.bytes, PAGE_BYTES_MAX);
      page = { octets: takeBytes(length, Math.max(length, size)), end: 0, users: 0 };
      if (size > 0) this.#open = page;
    }
    page.octets.set(contents, page.end);
    return { page, octets: page.octets, start: page.end, end: (page.end += length) };
  }

  add(part: number, copy: Copy): void {
    this.#copies.set(part, copy);
    this.bytes += copy.end - copy.start;
    if (!this.#pages.has(copy.page)) copy.page.users++;
    this.#pages.add(copy.page);
  }

  free(): void {
    for (const page of this.#pages) if (--page.users === 0) giveBytes(page.octets);
    this.#open = undefined;
    this.#pages.clear();
    this.#copies.clear();
  }
}
