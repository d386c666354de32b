/** Counts a client's commands: in all, in the current batch, and in its pipeline, which may span batches. */
export class Pipeline {
  #count = 0;
  #countBeforeBatch = 0;
  #countBeforePipeline = 0;
  #isTooLong = false;

  /** Commands since the client connected. */
  get commandCount(): number {
    return this.#count;
  }

  /** Commands in the current batch so far. */
  get batchCount(): number {
    return this.#count - this.#countBeforeBatch;
  }

  /** The length of the pipeline so far, including the current request. */
  get length(): number {
    return this.#count - this.#countBeforePipeline;
  }

  countCommand(): void {
    this.#count++;
  }

  /** Whether it is too long. Once it is, so is the rest of it. */
  exceeds(requestsMax: number): boolean {
    if (this.length > requestsMax) this.#isTooLong = true;
    return this.#isTooLong;
  }

  /** While requests are waiting or over the limit, new input is part of the same pipeline. */
  inputCame(hasUnfinished: boolean, isWaiting: boolean): void {
    if (!hasUnfinished) this.#isTooLong = false;
    if (!this.#isTooLong && !isWaiting) this.#countBeforePipeline = this.#count;
  }

  /** Call when a client that stays blocked has all its replies. */
  end(): void {
    this.#countBeforePipeline = this.#count;
  }

  beginBatch(): void {
    this.#countBeforeBatch = this.#count;
  }

  /**
   * Adds a retried request to this batch only: it was counted when it arrived. One from a pipeline
   * brings a neighbor along, so that it does not seem to be alone.
   */
  addRetry(isAlone: boolean): void {
    this.#countBeforeBatch -= isAlone ? 1 : 2;
  }
}
