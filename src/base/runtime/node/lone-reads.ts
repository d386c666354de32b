/**
 * Recognizes a read that is probably the only one of its turn, which can then end at once. Ending a turn
 * later takes an `Immediate`: time before the reply, and most of the garbage of a short request.
 *
 * libuv does not tell how many sockets are ready. So a read counts as alone if the loop has waited for
 * it, and had also waited for the one before. A wrong guess only splits one turn in two.
 */
export class LoneReads {
  /** Only for processes that serve clients. */
  isOn = false;
  readonly #idleMs: () => number;
  #idleMsBefore = 0;
  #wasAwaited = false;

  /** @param idleMs the total time that the loop has waited for events */
  constructor(idleMs: () => number) {
    this.#idleMs = idleMs;
  }

  /** Call once for each read. */
  isAlone(): boolean {
    if (!this.isOn) return false;
    const idleMs = this.#idleMs();
    const wasAwaited = this.#wasAwaited;
    this.#wasAwaited = idleMs !== this.#idleMsBefore;
    this.#idleMsBefore = idleMs;
    return wasAwaited && this.#wasAwaited;
  }
}

const { nodeTiming } = performance;

export const loneReads = new LoneReads(() => nodeTiming.idleTime);
