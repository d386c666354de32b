/**
 * The rest of a suspended recursion, such as that of `cjson.encode`, as a stack of callbacks.
 *
 * A function that wants to suspend calls `add` with what it has left to do, and returns. Each of its
 * callers then finds `isSuspended` set, and does the same.
 */
export class Continuations {
  isSuspended = false;
  /** Outermost first. */
  readonly #waiting: Array<() => void> = [];
  /** Those of the latest suspension, innermost first. */
  readonly #added: Array<() => void> = [];

  add(rest: () => void): void {
    this.isSuspended = true;
    this.#added.push(rest);
  }

  /** Drops what is left, after an exception. */
  clear(): void {
    this.#waiting.length = this.#added.length = 0;
  }

  /** Continues until everything is done, or is suspended again. */
  resume(): void {
    this.#waiting.push(...this.#added.splice(0).toReversed());
    this.isSuspended = false;
    while (this.#waiting.length > 0 && this.#added.length === 0) this.#waiting.pop()?.();
  }
}
