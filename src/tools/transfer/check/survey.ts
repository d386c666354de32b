/** Counts keys by type, finds those that a node refuses, and estimates the memory that they need. */
import { formatSize } from '../../../model/index.ts';
import { NODE_SETTINGS } from '../../../node/index.ts';
import type { RdbEntry } from '../../../base/rdb/index.ts';
import type { Sink } from '../contracts.ts';
import { readInfos, sumOf, type Server } from '../servers/index.ts';
import { LARGE_BYTES, ServerWriter } from '../sinks/index.ts';
import { keyText, Tally } from '../tally.ts';

const SAMPLE_KEYS = 20_000;
const SAMPLE_BYTES_MAX = 64 * 1024 * 1024;
/** Roughly what a key takes besides its name and value. The sample corrects the scale. */
const KEY_OVERHEAD_BYTES = 24;

export class Survey implements Sink {
  readonly types: Record<string, number> = {};
  largest: { database: number; key: string; bytes: number } | undefined;
  longestStringBytes = 0;
  readonly #tally: Tally;
  readonly #node: Server;
  readonly #sample: ServerWriter;
  readonly #sampledShare: number;
  #bytes = 0;
  #sampleBytes = 0;

  /** @param node an empty node, which stores a sample of the keys */
  constructor(node: Server, tally: Tally, keyCount: number) {
    this.#node = node;
    this.#tally = tally;
    this.#sample = new ServerWriter(node, new Tally());
    this.#sampledShare = SAMPLE_KEYS / keyCount;
  }

  put(entry: RdbEntry): void {
    const { database, size, key, deadlineMs } = entry;
    const { clock, random } = this.#node.endpoint.runtime;
    const tally = this.#tally;
    if (deadlineMs !== 0 && deadlineMs * 1000 <= clock.wallUs()) {
      tally.expired++;
      return;
    }
    tally.keys++;
    const keyBytes = key.end - key.start;
    const isLong = keyBytes > NODE_SETTINGS.keyBytesMax;
    if (entry.type === 'unsupported' || isLong) {
      const tooLong = `key longer than ${formatSize(NODE_SETTINGS.keyBytesMax)}`;
      tally.skipped.add(isLong ? tooLong : entry.description, database, entry.keyBytes());
      return;
    }
    const type = entry.type === 'timed hash' ? 'hash' : entry.type;
    this.types[type] = (this.types[type] ?? 0) + 1;
    if (type === 'string') this.longestStringBytes = Math.max(this.longestStringBytes, size);
    if (size > (this.largest?.bytes ?? 0)) {
      this.largest = { database, key: keyText(entry.keyBytes()), bytes: size };
    }
    const bytes = keyBytes + size + KEY_OVERHEAD_BYTES;
    this.#bytes += bytes;
    const fits = size <= 8 * LARGE_BYTES && this.#sampleBytes < SAMPLE_BYTES_MAX;
    if (!fits || random.uint32() / 2 ** 32 >= this.#sampledShare) return;
    this.#sampleBytes += bytes;
    this.#sample.put(entry);
  }

  remove(): void {}

  backPressure(): Promise<void> | undefined {
    return this.#sample.backPressure();
  }

  flush(): Promise<void> {
    return this.#sample.flush();
  }

  /** The memory of the scratch node's keys and indexes. */
  async usedBytes(): Promise<number> {
    const infos = [...(await readInfos(this.#node)).values()];
    return sumOf(infos, 'live_bytes') + sumOf(infos, 'index_bytes') + sumOf(infos, 'policy_bytes');
  }

  /** @param sampleUsedBytes what the sample has added to `usedBytes` */
  estimate(sampleUsedBytes: number): number {
    const scale = this.#sampleBytes === 0 ? 1 : sampleUsedBytes / this.#sampleBytes;
    return Math.ceil(this.#bytes * scale);
  }
}
