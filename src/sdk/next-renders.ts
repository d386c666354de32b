/**
 * When the renders in progress began. `cacheHandler` is not told, but Next.js reads a key before it
 * renders it. If several renders of a key overlap, each is dated to the earliest.
 */
const KEYS_MAX = 10_000;

interface Start {
  readonly startedMs: number;
  /** Reads that no write has followed yet. */
  reads: number;
  /** A render is certainly in progress, so a later read does not replace this start. */
  isRendering: boolean;
}

export class RenderStarts {
  readonly #starts = new Map<string, Start>();

  /** @param isMiss a hit can also start a render: Next.js judges its age */
  onRead(key: string, isMiss: boolean): void {
    const start = this.#starts.get(key);
    if (start?.isRendering === true) {
      start.reads++;
      return;
    }
    this.#starts.delete(key);
    this.#starts.set(key, { startedMs: Date.now(), reads: 1, isRendering: isMiss });
    const [oldest] = this.#starts.keys();
    if (this.#starts.size > KEYS_MAX) this.#starts.delete(oldest);
  }

  /** @returns when the render began, or undefined if no read preceded it */
  onWrite(key: string): number | undefined {
    const start = this.#starts.get(key);
    if (start === undefined) return undefined;
    start.isRendering = false;
    if (--start.reads === 0) this.#starts.delete(key);
    return start.startedMs;
  }
}
