/** Tracks how long a client has read none of its output. */
export class StuckOutput {
  #bytes = 0;
  #sinceMs = 0;

  /**
   * Returns that time. Call it periodically.
   *
   * @param queuedBytes the output that the network has not accepted
   */
  forMs(queuedBytes: number, nowMs: number): number {
    if (queuedBytes === 0 || queuedBytes !== this.#bytes) {
      this.#bytes = queuedBytes;
      this.#sinceMs = nowMs;
    }
    return nowMs - this.#sinceMs;
  }
}
