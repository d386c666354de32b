/** Request generators: the workload itself, the fill before it and the cleanup after it. */
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { SeededRandom } from './random.ts';
import type { RequestWriter } from './requests.ts';
import type { Workload } from './workload.ts';
import { Zipf } from './zipf.ts';

export interface Source {
  /** Appends the next request; returns whether it is a read. */
  append(output: OutputBuffer): boolean;
}

/** Random reads and writes according to the workload; deterministic for each stream. */
export class LoadSource implements Source {
  readonly #writer: RequestWriter;
  readonly #random: SeededRandom;
  readonly #keyCount: number;
  readonly #readFraction: number;
  readonly #zipf: Zipf | undefined;

  /** @param stream distinguishes the threads and rounds that share a seed */
  constructor(workload: Workload, writer: RequestWriter, stream: number) {
    this.#writer = writer;
    this.#random = new SeededRandom(workload.seed, stream);
    this.#keyCount = workload.keyCount;
    this.#readFraction = workload.readFraction;
    this.#zipf = workload.theta === 0 ? undefined : new Zipf(workload.keyCount, workload.theta);
  }

  append(output: OutputBuffer): boolean {
    const random = this.#random;
    const isRead = random.fraction() < this.#readFraction;
    const key = this.#zipf === undefined ? random.below(this.#keyCount) : this.#zipf.draw(random);
    if (isRead) this.#writer.appendRead(output, key);
    else this.#writer.appendWrite(output, key, random);
    return isRead;
  }
}

/** Writes each key once, last to first, so that the most popular keys are the newest. */
export class FillSource implements Source {
  readonly #writer: RequestWriter;
  readonly #random: SeededRandom;
  #next: number;

  /** Starts at key `end - 1`. The run's request count determines where it stops. */
  constructor(workload: Workload, writer: RequestWriter, end: number) {
    this.#writer = writer;
    this.#random = new SeededRandom(workload.seed);
    this.#next = end;
  }

  append(output: OutputBuffer): boolean {
    this.#next--;
    this.#writer.appendWrite(output, this.#next, this.#random);
    return false;
  }
}

/** Deletes each key once. */
export class ClearSource implements Source {
  readonly #writer: RequestWriter;
  #next: number;

  /** As with `FillSource`. */
  constructor(writer: RequestWriter, end: number) {
    this.#writer = writer;
    this.#next = end;
  }

  append(output: OutputBuffer): boolean {
    this.#next--;
    this.#writer.appendDelete(output, this.#next);
    return false;
  }
}
