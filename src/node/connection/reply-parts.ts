/** The parts of a client's replies that a proxy keeps until it can merge them. They count as unread. */

export interface PartsHolder {
  /** Frees the parts, because the client has left. */
  dropParts(): void;
}

export class ReplyParts {
  bytes = 0;
  readonly #holders = new Map<PartsHolder, number>();

  /** @param bytes all that it holds now */
  set(holder: PartsHolder, bytes: number): void {
    this.bytes += bytes - (this.#holders.get(holder) ?? 0);
    if (bytes === 0) this.#holders.delete(holder);
    else this.#holders.set(holder, bytes);
  }

  drop(): void {
    for (const holder of this.#holders.keys()) holder.dropParts();
  }
}
