/** A set of concurrent tasks. After one fails, every wait throws that first error. */
export class InFlight {
  readonly #tasks = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;

  get count(): number {
    return this.#failure === undefined ? this.#tasks.size : Infinity;
  }

  add(work: Promise<void>): void {
    const task = work
      .catch((error: unknown) => void (this.#failure ??= { error }))
      .finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }

  /** Waits until at most `count` tasks are left. */
  async downTo(count: number): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (this.#tasks.size <= count) return;
      await Promise.race(this.#tasks);
    }
  }
}
