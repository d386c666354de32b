/**
 * The keys that an import has copied into a namespace, and those that it has skipped. It is the proof
 * that the way back needs: cachectl lacks a key that it never got as it lacks one that was deleted.
 * So does it lack a key that it has lost, so the proof holds only while the dataset ID is the same.
 *
 * It holds hashes of names, under the namespace's own database numbers.
 */
import { createHash } from 'node:crypto';
import { KeySet } from './key-set.ts';
import type { DatabaseMap } from './selection.ts';

const FORMAT = 'cachectl import record 2';
const DIGEST_BYTES = 32;

export class ImportRecord {
  /** The namespace's before the first write, or at the cutover of a live import. NaN if it was unknown. */
  datasetId: number;
  #copied = new KeySet();
  #skipped = new KeySet();
  readonly #databases: DatabaseMap | undefined;

  /** @param databases the namespace's number for each database that is noted */
  constructor(datasetId: number | undefined, databases?: DatabaseMap) {
    this.datasetId = datasetId ?? NaN;
    this.#databases = databases;
  }

  /** Undefined if the bytes are damaged, or in another format. */
  static decode(bytes: Buffer): ImportRecord | undefined {
    const body = bytes.subarray(0, -DIGEST_BYTES);
    const digest = createHash('sha256').update(FORMAT).update(body).digest();
    if (!digest.equals(bytes.subarray(-DIGEST_BYTES))) return undefined;
    let at = 0;
    const take = (count: number): Uint32Array => {
      const words = new Uint32Array(count);
      at += body.copy(new Uint8Array(words.buffer), 0, at, at + words.byteLength);
      return words;
    };
    const record = new ImportRecord(new Float64Array(take(2).buffer)[0]);
    record.#copied = KeySet.decode(take);
    record.#skipped = KeySet.decode(take);
    return record;
  }

  encode(write: (bytes: Uint8Array) => void): void {
    const digest = createHash('sha256').update(FORMAT);
    const id = Float64Array.of(this.datasetId);
    for (const words of [id, ...this.#copied.encode(), ...this.#skipped.encode()]) {
      const bytes = new Uint8Array(words.buffer);
      digest.update(bytes);
      write(bytes);
    }
    write(digest.digest());
  }

  /** Notes the latest outcome for a key. */
  note(outcome: 'copied' | 'skipped' | 'deleted', database: number, key: Uint8Array): void {
    const own = this.#databases?.get(database) ?? database;
    if (outcome === 'copied') this.#copied.add(own, key);
    else this.#copied.delete(own, key);
    if (outcome === 'skipped') this.#skipped.add(own, key);
    else this.#skipped.delete(own, key);
  }

  wasCopied(database: number, key: Uint8Array): boolean {
    return this.#copied.has(database, key);
  }

  wasSkipped(database: number, key: Uint8Array): boolean {
    return this.#skipped.has(database, key);
  }
}
