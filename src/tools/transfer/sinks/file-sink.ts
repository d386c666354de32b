/** Writes each key once to an RDB file: a scan can repeat a key, and servers refuse a duplicate. */
import type { RdbEntry, RdbFileWriter } from '../../../base/rdb/index.ts';
import type { Sink } from '../contracts.ts';
import { KeySet } from '../key-set.ts';
import type { Selection } from '../selection.ts';
import type { Tally } from '../tally.ts';

export class FileSink implements Sink {
  readonly #writer: RdbFileWriter;
  readonly #tally: Tally;
  readonly #selection: Selection;
  readonly #written = new KeySet();

  constructor(writer: RdbFileWriter, tally: Tally, selection: Selection) {
    this.#selection = selection;
    this.#writer = writer;
    this.#tally = tally;
  }

  put(entry: RdbEntry): void {
    const key = entry.keyBytes();
    if (!this.#written.add(entry.database, key)) return;
    const refusal = this.#writer.put(entry, this.#selection.targetOf(entry.database));
    if (refusal === undefined) this.#tally.keys++;
    else this.#tally.skipped.add(refusal, entry.database, key);
  }

  remove(): void {}

  backPressure(): undefined {}

  async flush(): Promise<void> {}
}
